package bootstrap

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/hostplan"
)

func errorOf(_ string, err error) error { return err }

// Rule: M-20, M-66.
func TestInvalidGroupWritesNothing(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name, hosts, witnesses string
		port                   int
		want                   string
	}{
		{"../m", "a", "", 6379, "invalid group name"},
		{"m", "a", "", 80, "invalid port 80"},
		{"m", "", "", 6379, "no host is given"},
		{"m", "a 127.0.0.1", "", 6379, "cannot reach a loopback address"},
		{"m", "a private", "", 6379, "the name of another directory"},
		{"m", "a", "w", 6379, "needs at least two other hosts"},
	} {
		g, root := testGroup, filepath.Join(t.TempDir(), "new")
		g.Name, g.ServerPort, g.Witnesses = tc.name, tc.port, strings.Fields(tc.witnesses)
		require.ErrorContains(t, errorOf(Create(root, g, strings.Fields(tc.hosts), createdAt)), tc.want)
		require.NoDirExists(t, root)
	}
}

// Rule: M-20, M-21.
func TestCommandsOverwriteNoSecret(t *testing.T) {
	t.Parallel()
	root := create(t, testGroup)
	before := readTree(t, root)
	require.ErrorContains(t, errorOf(Create(root, testGroup, testHosts, createdAt)), "init overwrites nothing")
	require.ErrorContains(t, errorOf(NewCA(root, "main", createdAt)), "init overwrites nothing")
	require.ErrorContains(t, errorOf(Remove(root, "main", []string{"x"}, createdAt)), "is not in the group")
	require.Equal(t, before, readTree(t, root))

	for _, tc := range []struct{ file, line, want string }{
		{"server.conf", "user peer on ~*", "cannot keep a password file"},
		{"server.conf", "user ../x on ~*", "cannot keep a password file"},
		{"private/layout", "3", "layout of a later release"},
		{".applied", "damaged", "delete it"},
		{"b.test/app.pass", "edit", "make that edit in " + filepath.Join(root, "private/app.pass")},
		{"private/app.pass", "", "app.pass is missing"},
		{"private/ca.key", "", "cannot issue certificates"},
	} {
		path := filepath.Join(root, tc.file)
		appendLine(t, root, tc.file, tc.line)
		if tc.line == "" {
			require.NoError(t, os.Remove(path))
		}
		requireAddRefused(t, root, tc.want)
		require.NoError(t, os.WriteFile(path, []byte(before[tc.file]), 0o600))
	}
}

// Rule: M-21, M-66.
func TestMembershipChangesThatCannotWork(t *testing.T) {
	t.Parallel()
	g, root := testGroup, t.TempDir()
	g.Async, g.NoTLS = true, true
	require.NoError(t, errorOf(Create(root, g, []string{"a", "b", "c"}, createdAt)))
	require.ErrorContains(t, errorOf(Remove(root, "main", []string{"b", "c"}, createdAt)), "must keep at least 2 hosts;")
	require.NoError(t, errorOf(Remove(root, "main", []string{"c"}, createdAt)))
	require.ErrorContains(t, errorOf(Add(root, "main", nil, createdAt, "c")), "before you add it in another role")
	require.NoError(t, errorOf(SetEndpoint(root, "main", "new.test", createdAt)))

	// A merge in git can bring back the mark of a host that is a member again.
	for _, name := range []string{"removed/a", "removed/.gitkeep", "a/notes~", "private/ca.key"} {
		appendLine(t, root, name, "")
	}
	d := derive(t, root)
	defer d.Close()
	require.Equal(t, []string{"c"}, d.Removed())
	require.NotContains(t, d.Files["a"], "notes~")
	require.NotContains(t, d.Files["a"], "tls.crt", "a stray key does not turn TLS on")
	d.Witnesses = []string{"x"}
	require.ErrorContains(t, d.checkWitnesses(), "must also be listed in hosts")
}

// Rule: M-60.
func TestDamagedSourceIsRefused(t *testing.T) {
	t.Parallel()
	source, err := ReadSource(hostplan.Files{}, "main")
	require.NoError(t, err)
	require.Nil(t, source)
	eachAppliedHost(t, func(t *testing.T, _ string, files hostplan.Files, source *Source) {
		for name, damage := range map[string]func(*Source){
			"later version":       func(s *Source) { s.Version++ },
			"foreign host":        func(s *Source) { s.Host, s.Copies, s.Files = "x", nil, hostplan.Files{groupPath: s.Files[groupPath]} },
			"path outside":        func(s *Source) { s.Files["scripts/../../x"] = nil },
			"another host's file": func(s *Source) { s.Files["w.test/tls.key"] = nil },
			"CA key":              func(s *Source) { s.Files["private/ca.key"] = nil },
		} {
			damaged := *source
			damaged.Files = maps.Clone(source.Files)
			damage(&damaged)
			files[hostplan.SourceName], err = json.Marshal(damaged)
			require.NoError(t, err)
			_, err = ReadSource(files, "main")
			require.ErrorContains(t, err, "is damaged", name)
		}
	})
}
