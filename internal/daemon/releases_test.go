package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/supervisor"
	"gosentinel/sentinel"
)

const releaseFixtures = "../../testdata/releases/"

// eachRelease runs test on a private copy of the files of each release.
func eachRelease(t *testing.T, test func(t *testing.T, dir string)) {
	paths, err := filepath.Glob(releaseFixtures + "*/sentinel.conf")
	require.NoError(t, err)
	require.GreaterOrEqual(t, len(paths), 2)
	for _, path := range paths {
		t.Run(filepath.Base(filepath.Dir(path)), func(t *testing.T) {
			dir := t.TempDir()
			for _, name := range []string{"sentinel.conf", "with-state.conf", "state.conf", "users.acl"} {
				text := readFile(t, filepath.Join(filepath.Dir(path), name))
				if name == "sentinel.conf" {
					text = strings.ReplaceAll(text, "/srv/gosentinel/a", dir)
				}
				require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
			}
			test(t, dir)
		})
	}
}

// loadThroughCore loads a file and returns the state that a core saves from it.
func loadThroughCore(t *testing.T, path string) (*conf.Config, conf.State) {
	cfg, err := conf.Load(&lookHost{dir: filepath.Dir(path)}, conf.Checks{Command: isCommand}, conf.Input{File: path})
	require.NoError(t, err)
	_, err = supervisor.New(cfg)
	require.NoError(t, err)
	core, err := sentinel.New(sentinel.Stamp{}, cfg.State, 1)
	require.NoError(t, err)
	state, _ := core.Durable()
	return cfg, state
}

// requireSameSettings checks that a rewrite has kept every line. It rewrites an
// empty file too, where a line can only come from what was loaded.
func requireSameSettings(t *testing.T, text string, cfg *conf.Config, state conf.State, users []string) {
	lines := func(text string) []string {
		return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return line == "" })
	}
	require.Subset(t, lines(string(conf.Rewrite([]byte(text), cfg.Values, users, state))), lines(text))
	fromMemory := lines(string(conf.Rewrite(nil, cfg.Values, users, state)))
	for _, line := range lines(text) {
		if words := strings.Fields(line); words[0] == "sentinel" || words[0] == "#gosentinel" && slices.Contains([]string{"main", "shards"}, words[2]) {
			require.Contains(t, fromMemory, line)
		}
	}
}

// Rule: C-92, R-23.
func TestFilesOfReleasesOpen(t *testing.T) {
	eachRelease(t, func(t *testing.T, dir string) {
		cfg, state := loadThroughCore(t, filepath.Join(dir, "sentinel.conf"))
		table, err := commandTable(nil)
		require.NoError(t, err)
		aclFile := filepath.Join(dir, cfg.Settings.ACLFile)
		users, err := loadUsers(cfg, aclFile, table, slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		require.Equal(t, readFile(t, aclFile), strings.Join(users.Lines(), "\n")+"\n")
		require.NotNil(t, users.Authenticate([]byte("observer"), []byte("observer-password")))
		require.True(t, state.StrictDurability)
		require.Equal(t, "first.trace", cfg.State.TraceFile)
		requireSameSettings(t, readFile(t, cfg.File), cfg, state, nil)

		cfg, state = loadThroughCore(t, filepath.Join(dir, "with-state.conf"))
		require.Equal(t, 6380, state.Masters[0].Addr.Port, "the state file has the failover")
		require.Equal(t, 3, state.Masters[0].ParallelSyncs, "it was set at run time")
		require.True(t, cfg.StateOutdated())
		migrated := conf.Rewrite(cfg.Saved.Text, cfg.Values, nil, state)
		require.NotContains(t, string(migrated), "fixture-password")
		require.NoError(t, os.WriteFile(filepath.Join(dir, "state.conf"), migrated, 0o600))
		again, after := loadThroughCore(t, filepath.Join(dir, "with-state.conf"))
		require.Equal(t, state, after)
		require.False(t, again.StateOutdated())
	})
}
