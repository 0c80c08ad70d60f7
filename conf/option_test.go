package conf

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// makeOwn lets an option be one of our own for a test.
func makeOwn(t *testing.T, name, ownName string) {
	o := FindOption(name)
	was := *o
	t.Cleanup(func() { *o = was })
	o.Name, o.Alias = ownOption+ownName, ""
}

// An option of our own stands in a line that is a comment to the original: in
// its place, or behind the lines of its master. There is none at the default.
//
// Rule: docs/how-it-works.md, settings.
func TestOwnOptions(t *testing.T) {
	makeOwn(t, "master-reboot-down-after-period", "patience")
	makeOwn(t, "rename-command", "word")
	file := lines("#gosentinel PATIENCE m 5", "sentinel monitor m 10.0.0.1 1 1", "#gosentinel word m a b", "#gosentinel word gone a b",
		"sentinel monitor n 10.0.0.2 1 1", "#gosentinel patience gone 7")
	cfg, err := load(file)
	require.NoError(t, err)
	m, n := cfg.State.Masters[0], cfg.State.Masters[1]
	require.Equal(t, 5*time.Millisecond, m.RebootDownAfter)
	require.Equal(t, []Rename{{"a", "b"}}, m.Renames)
	require.Equal(t, []LogLine{
		{Level: '#', Text: "#gosentinel word gone: no such master, ignored", Ours: true},
		{Level: '#', Text: "#gosentinel patience gone: no such master, ignored", Ours: true},
	}, cfg.Log)

	rewrite := func(old string) string { return string(Rewrite([]byte(old), cfg.Values, nil, cfg.State)) }
	n.RebootDownAfter = time.Second
	m.Renames = append(m.Renames, Rename{"c", "d e"})
	written := rewrite(file)
	require.True(t, strings.HasPrefix(written, strings.Replace(file, "PATIENCE", "patience", 1)), written)
	require.Contains(t, written, "\nsentinel leader-epoch m 0\n#gosentinel word m c \"d e\"\nsentinel config-epoch n 0\nsentinel leader-epoch n 0\n#gosentinel patience n 1000\n")
	again, err := load(written)
	require.NoError(t, err)
	require.Equal(t, cfg.State.Masters[0].Options, again.State.Masters[0].Options)
	require.Equal(t, cfg.State.Masters[1].Options, again.State.Masters[1].Options)

	rest := []string{"#gosentinel word gone a b", "#gosentinel patience gone 7"}
	all := cfg.State.Masters
	cfg.State.Masters = nil
	require.Equal(t, rest, ownLines(rewrite(written)), "those of masters that are removed go with them")
	cfg.State.Masters = all
	m.RebootDownAfter, n.RebootDownAfter, m.Renames = 0, 0, nil
	written = rewrite(written)
	require.Equal(t, rest, ownLines(written), "the default has no line")
	cfg.State.Masters = append(cfg.State.Masters, &Master{Name: "gone", Options: DefaultOptions(1)})
	require.Empty(t, ownLines(rewrite(written)), "it is watched now, and has the defaults")
	require.NotEmpty(t, ownLines(written))
}

// Rule: G-30.
func TestAdoptHandover(t *testing.T) {
	for value, want := range map[string]bool{"yes": true, "NO": false, "no": false} { // any order: each for itself
		cfg, err := load("sentinel monitor m 10.0.0.1 1 1\n#gosentinel adopt-handover m " + value)
		require.NoError(t, err)
		require.Equal(t, want, cfg.State.Masters[0].AdoptHandover, value)
		require.Equal(t, !want, strings.Contains(string(Rewrite(nil, cfg.Values, nil, cfg.State)), "#gosentinel adopt-handover m no\n"), "the default has no line")
	}
	_, err := load("sentinel monitor m 10.0.0.1 1 1\n#gosentinel adopt-handover m maybe")
	requireFatal(t, err, 2, "#gosentinel adopt-handover m maybe", msgBool)
}

// Rule: G-45.
func TestMaxLag(t *testing.T) {
	for value, want := range map[string]int{"0": 0, "1048576": 1 << 20} { // any order: each for itself
		cfg, err := load("sentinel monitor m 10.0.0.1 1 1\n#gosentinel max-lag m " + value)
		require.NoError(t, err)
		require.Equal(t, want, cfg.State.Masters[0].MaxLag)
		require.Equal(t, want != 0, strings.Contains(string(Rewrite(nil, cfg.Values, nil, cfg.State)), "#gosentinel max-lag m "+value+"\n"), "the default has no line")
	}
	for _, value := range []string{"-1", "1xb", "2147483648"} {
		_, err := load("sentinel monitor m 10.0.0.1 1 1\n#gosentinel max-lag m " + value)
		require.Error(t, err, value)
	}
}

func ownLines(text string) (found []string) {
	for _, line := range strings.Split(text, "\n") {
		if isOwn(line) {
			found = append(found, line)
		}
	}
	return found
}

// Rule: docs/how-it-works.md, settings.
func TestOwnOptionsAreChecked(t *testing.T) {
	makeOwn(t, "master-reboot-down-after-period", "patience")
	for _, tc := range []struct{ line, message string }{
		{"#gosentinel patience m -1", msgTimeNegative},
		{"#gosentinel patience m x", msgInt},
		{"#gosentinel patience m", msgArgCount},
		{"#gosentinel patience m 1 2", msgArgCount},
		{"sentinel gosentinel-patience m 1", msgUnrecognized}, // no original would load it
		{"sentinel master-reboot-down-after-period m 1", msgUnrecognized},
	} {
		_, err := load("sentinel monitor m 10.0.0.1 1 1\n" + tc.line)
		requireFatal(t, err, 2, tc.line, tc.message)
	}
	cfg, err := loadFiles(map[string]string{mainFile: monitor}, "", mainFile, "--gosentinel-patience", "m", "9")
	require.NoError(t, err)
	require.Equal(t, 9*time.Millisecond, cfg.State.Masters[0].RebootDownAfter)
}

// What the main file sets of our own a state file can set back.
//
// Rule: R-23.
func TestOwnOptionsInAStateFile(t *testing.T) {
	makeOwn(t, "master-reboot-down-after-period", "patience")
	makeOwn(t, "auth-user", "note")
	makeOwn(t, "rename-command", "word")
	main := lines("sentinel state-config-file state", "sentinel monitor m 10.0.0.1 1 1", "#gosentinel patience m 5", "#gosentinel note m x", "#gosentinel word m a b")
	cfg, err := loadWithState(main, "")
	require.NoError(t, err)
	m := cfg.State.Masters[0]
	m.RebootDownAfter, m.AuthUser, m.Renames = 0, nil, []Rename{{"c", "d"}}
	written := string(Rewrite(nil, cfg.Values, nil, cfg.State))
	require.Equal(t, []string{"#gosentinel patience m 0", "#gosentinel word m c d", "#gosentinel unset m gosentinel-note"}, ownLines(written))
	again, err := loadWithState(main, written)
	require.NoError(t, err)
	require.Equal(t, m.Options, again.State.Masters[0].Options)
}

// An address means an instance however it is spelt, and a limit is one that can be kept.
//
// Rule: G-83, G-85, CL-5.
func TestValuesThatHaveAForm(t *testing.T) {
	var o Options
	candidate, limit := FindOption("gosentinel-candidate"), FindOption("gosentinel-failover-limit")
	for typed, want := range map[string]string{
		"fd00::2:7000": "[fd00::2]:7000", "[fd00:0:0::2]:7000": "[fd00::2]:7000", "10.0.0.2:07000": "10.0.0.2:7000", "Redis1.example:7000": "redis1.example:7000",
	} {
		o.Candidates = nil
		_, ok := candidate.Set(&o, []string{typed, "never"})
		require.True(t, ok, typed)
		require.Equal(t, []Pair{{want, "never"}}, o.Candidates)
		_, ok = candidate.Set(&o, []string{typed, "normal"})
		require.True(t, ok, typed)
		require.Empty(t, o.Candidates)
	}
	_, ok := limit.Set(&o, []string{"64", "1000"})
	require.True(t, ok)
	bad, ok := limit.Set(&o, []string{"65", "1000"})
	require.False(t, ok)
	require.Equal(t, "65", bad)
}
