package serverd

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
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

// Rule: M-19.
func TestOnlyTemporaryFilesOfEndedProcessesAreRemoved(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows the directory of a process")
	}
	h := newHost(t)
	runIn := func(dir string) string {
		process := exec.CommandContext(t.Context(), "sleep", "60")
		process.Dir = dir
		require.NoError(t, process.Start())
		t.Cleanup(func() { _ = process.Wait() })
		return strconv.Itoa(process.Process.Pid)
	}
	t.Chdir(h.dir)
	const ended = "99999999" // above the kernel's highest process ID
	isKept := map[string]bool{
		"temp-" + ended + ".rdb":                     false,
		"temp-rewriteaof-bg-" + ended + ".aof":       false,
		"temp-" + runIn(t.TempDir()) + ".rdb":        false,
		"temp-" + strconv.Itoa(os.Getpid()) + ".rdb": false,
		"temp-" + runIn(h.dir) + ".rdb":              true,
		"temp-1." + ended + ".rdb":                   true, // it is dbfilename
		"temp-backup.rdb":                            true,
	}
	for name := range isKept {
		h.write(name, emptySnapshot)
	}
	h.start("dbfilename temp-1." + ended + ".rdb")
	for name, want := range isKept {
		require.Equal(t, want, stampOf(h.path(name)).exists(), name)
	}
}
