package serverd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: M-19.
func TestOnlyTheServersOwnFilesAreSetAside(t *testing.T) {
	own := strings.Fields("dump.rdb aof/a.manifest aof/a.1.base.rdb aof/a.1.incr.aof")
	all := append(strings.Fields("b.rdb aof/b.manifest aof/a2.1.incr.aof aof/a.2.manifest aof/a.2.1.base.rdb"), own...)
	for appendOnly, moved := range map[string][]string{"yes": own, "no": own[:1]} {
		dir := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(dir, "aof"), 0o700))
		for _, name := range all {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
		}
		config, err := readServerConfig([]string{"redis-server", "--dir", dir, "--appendonly", appendOnly, "--appenddirname", "aof", "--appendfilename", "a"})
		require.NoError(t, err)
		s := &supervisor{config: config, data: dataState{files: config.dataFiles()}}
		require.Contains(t, s.moveAdvice(), "mv "+strings.Join(moved, " ")+" $(")
		aside, err := s.data.files.setAside("damaged", s.ownDataFiles())
		require.NoError(t, err)
		for _, name := range all {
			want := dir
			if slices.Contains(moved, name) {
				want = aside
			}
			require.FileExists(t, filepath.Join(want, name))
		}
	}
}
