package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/testkit/logtest"
	"gosentinel/sentinel"
)

// Rule: C-93.
func TestEditSurvivesASaveOfTheDataHistory(t *testing.T) {
	const original = "sentinel monitor m 10.0.0.1 6379 2\nsentinel down-after-milliseconds m 10000\n"
	for name, tc := range map[string]struct {
		edit       func(string) string
		isReplaced bool
	}{
		"changed value": {func(text string) string { return strings.Replace(text, "m 10000", "m 20000", 1) }, true},
		"removed line": {func(text string) string {
			return strings.Replace(text, "sentinel down-after-milliseconds m 10000\n", "", 1)
		}, true},
		"template": {func(string) string { return strings.Replace(original, "m 10000", "m 20000", 1) }, true},
		"comment":  {func(text string) string { return "# managed by a tool\n" + text }, false},
	} {
		path, log := filepath.Join(t.TempDir(), "sentinel.conf"), &logtest.Recorder{}
		require.NoError(t, os.WriteFile(path, []byte(original), 0o600))
		loaded := ReadConfig(path, nil).Config
		p := &persister{writer: newWriter(safefile.OSDisk{}), log: slog.New(log), path: path, values: loaded.Values, known: []byte(original)}
		save := func(seq, required sentinel.Seq) string {
			loaded.State.Masters[0].DataHistory = strings.Repeat("x", int(seq))
			require.NoError(t, p.do(saveJob{state: loaded.State, seq: seq, required: required}).err)
			text, err := os.ReadFile(path)
			require.NoError(t, err)
			return string(text)
		}
		saved := save(1, 0)
		require.Contains(t, saved, "data-history m x\n", name)

		edited := tc.edit(saved)
		require.NoError(t, os.WriteFile(path, []byte(edited), 0o600))
		edited = strings.Replace(edited, "data-history m x\n", "data-history m xx\n", 1)
		require.Equal(t, edited, save(2, 0), name)

		log.Take()
		require.Contains(t, save(3, 3), "down-after-milliseconds m 10000", name)
		require.Equal(t, tc.isReplaced, strings.Contains(strings.Join(log.Take(), ""), "has replaced an edit"), name)
		require.Contains(t, save(4, 3), "data-history m xxxx\n", name)
	}
}

// Rule: C-93.
func TestEditInUTF16(t *testing.T) {
	const original = "sentinel monitor m 10.0.0.1 6379 2\n#gosentinel data-history m x\n"
	const edited = "# managed by a tool\n" + original
	encoded := []byte("\xff\xfe" + strings.Join(strings.Split(edited, ""), "\x00") + "\x00")
	require.False(t, undoesEdit([]byte(original), encoded, []byte(edited)))

	path := filepath.Join(t.TempDir(), "sentinel.conf")
	require.NoError(t, os.WriteFile(path, []byte(original), 0o600))
	loaded := ReadConfig(path, nil).Config
	p := &persister{writer: newWriter(safefile.OSDisk{}), log: slog.New(slog.DiscardHandler), path: path, values: loaded.Values, known: []byte(original)}
	require.NoError(t, os.WriteFile(path, encoded, 0o600))
	loaded.State.Masters[0].DataHistory = "y"
	require.NoError(t, p.do(saveJob{state: loaded.State, seq: 1}).err)
	saved, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, strings.Replace(edited, "m x", "m y", 1), string(saved))
}

// Rule: R-8.
func TestOnlyASentinelThatMustSaveReservesSpace(t *testing.T) {
	plain, synchronous := &conf.Master{}, &conf.Master{Options: conf.Options{SyncReplicas: 1}}
	require.False(t, needsReserve(&conf.State{Masters: []*conf.Master{plain}}))
	for _, state := range []conf.State{{Leases: true}, {StrictDurability: true}, {Masters: []*conf.Master{plain, synchronous}}} {
		require.True(t, needsReserve(&state))
	}
}
