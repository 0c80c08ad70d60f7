package integration

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	volumeHostUser      = 1000
	volumeContainerUser = 999
	volumeGroup         = 2000
	stickyVolume        = 0o777 | fs.ModeSticky
)

// volumeSetup describes a config file and a log file of the host's user, in separate directories of root.
type volumeSetup struct {
	name                          string
	configDir, logDir, configMode fs.FileMode
	redisSaves                    bool // Redis Sentinel starts and saves twice too
}

// prepare returns a Sentinel that runs as the container's user, and the path of its log file.
func (v volumeSetup) prepare(t *testing.T, kind testbed.Kind) (s *testbed.Sentinel, logFile string) {
	setpriv, err := exec.LookPath("setpriv")
	fixture.Needs(t, err == nil && os.Geteuid() == 0, "root and setpriv")
	root := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(root), 0o755))
	require.NoError(t, os.Chmod(root, 0o755))
	create := func(dir, name, text string, dirMode, mode fs.FileMode) string {
		path := filepath.Join(root, dir, name)
		require.NoError(t, os.Mkdir(filepath.Dir(path), 0o700))
		require.NoError(t, os.Chown(filepath.Dir(path), 0, volumeGroup))
		require.NoError(t, os.Chmod(filepath.Dir(path), dirMode))
		// A process forked during the write would hold the file open, and executing it would fail with ETXTBSY.
		syscall.ForkLock.RLock()
		err := os.WriteFile(path, []byte(text), 0o600)
		syscall.ForkLock.RUnlock()
		require.NoError(t, err)
		require.NoError(t, os.Chown(path, volumeHostUser, volumeGroup))
		require.NoError(t, os.Chmod(path, mode))
		return path
	}
	bed := fixture.Bed(t)
	s, err = bed.PrepareSentinel("sentinel", testbed.SentinelOptions{Kind: kind, Port: bed.Port()})
	require.NoError(t, err)
	source := bed.Programs.Ours
	if kind == testbed.Original {
		source = bed.Programs.Original
	}
	// The container's user may be unable to reach the program where it was built.
	program := create("bin", "redis-sentinel", readText(t, source), 0o755, 0o755)
	logFile = create("log", "sentinel.log", "", v.logDir, 0o666)
	text := fmt.Sprintf("bind %s\nport %d\ndir %s\nlogfile %s\nsentinel monitor mm 127.0.0.1 %d 2\n", s.Host, s.Port, root, logFile, bed.Port())
	s.Conf = create("config", "sentinel.conf", text, v.configDir, v.configMode)
	s.Argv = []string{
		setpriv, "--pdeathsig=keep", fmt.Sprint("--reuid=", volumeContainerUser), fmt.Sprint("--regid=", volumeContainerUser),
		fmt.Sprint("--groups=", volumeGroup), program, s.Conf,
	}
	return s, logFile
}

// A save can change the owner of sentinel.conf. The next start must work anyway.
//
// Rule.
func TestRestartInAVolume(t *testing.T) {
	t.Parallel()
	for _, v := range []volumeSetup{
		{"host directories", 0o777, 0o777, 0o666, true},
		{"fsGroup", 0o775 | fs.ModeSetgid, 0o777 | fs.ModeSetgid, 0o660, true},
		{"config writable only through its group", 0o775, 0o775, 0o460, true},
		// Redis Sentinel cannot replace the first config file, and fs.protected_regular can deny it both logs.
		{"sticky directories", stickyVolume, stickyVolume, 0o666, false},
		{"sticky log directory", 0o777, stickyVolume, 0o666, false},
	} {
		for _, kind := range []testbed.Kind{testbed.Ours, testbed.Original} {
			if kind == testbed.Original && !v.redisSaves {
				continue
			}
			t.Run(v.name+"/"+kind.String(), func(t *testing.T) {
				t.Parallel()
				s, logFile := v.prepare(t, kind)
				for _, quorum := range []string{"3", "4"} {
					require.NoError(t, s.Start())
					require.NoError(t, s.Ready())
					_, err := s.Do("SENTINEL", "SET", "mm", "quorum", quorum)
					require.NoError(t, err)
					require.Regexp(t, `sentinel monitor mm 127.0.0.1 \d+ `+quorum+"\n", readText(t, s.Conf))
					s.Kill()
				}
				require.NotEmpty(t, readText(t, logFile))
			})
		}
	}
}

// Rule: R-26.
func TestRefusalsNameCauseAndRemedy(t *testing.T) {
	t.Parallel()
	const thirdUser = 65534
	v := volumeSetup{configDir: 0o777, logDir: stickyVolume, configMode: 0o666}
	t.Run("log file", func(t *testing.T) {
		t.Parallel()
		s, logFile := v.prepare(t, testbed.Ours)
		require.NoError(t, os.Chown(logFile, thirdUser, thirdUser))
		require.NoError(t, s.Start())
		require.True(t, s.Wait(time.Minute), "the startup must fail")
		require.Contains(t, readText(t, s.Log), "Can't open the log file: "+logFile+" is not trusted: it belongs to another user (uid 65534)")
		require.Contains(t, readText(t, s.Log), "run 'chown 999 "+logFile+"'")

		require.NoError(t, os.Chown(logFile, volumeContainerUser, thirdUser))
		require.NoError(t, s.Start())
		require.NoError(t, s.Ready())
	})
	t.Run("history file", func(t *testing.T) {
		t.Parallel()
		s, logFile := v.prepare(t, testbed.Ours)
		history := filepath.Join(filepath.Dir(logFile), "history")
		require.NoError(t, os.Symlink(history+".target", history))
		require.NoError(t, os.Lchown(history, thirdUser, thirdUser))
		s.Argv = append(s.Argv, "--gosentinel-history", history)
		require.NoError(t, s.Start())
		require.NoError(t, s.Ready())
		s.Log = logFile
		fixture.Logged(t, s.Process, history+" is not trusted: it is a symbolic link of another user (uid 65534)")
	})
}
