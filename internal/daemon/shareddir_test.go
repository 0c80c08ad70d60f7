package daemon

import (
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon/process"
	"gosentinel/internal/sys/safefile"
	"gosentinel/internal/testkit/logtest"
)

// plantedKinds make files that others can have made.
var plantedKinds = []struct {
	name string
	root bool
	make func(t *testing.T, name, victim string)
}{
	{"link", true, func(t *testing.T, name, victim string) {
		require.NoError(t, os.Symlink(victim, name))
		require.NoError(t, os.Lchown(name, otherUser, otherUser))
	}},
	{"second name", false, func(t *testing.T, name, victim string) { require.NoError(t, os.Link(victim, name)) }},
	{"pipe", false, func(t *testing.T, name, _ string) { require.NoError(t, syscall.Mkfifo(name, 0o666)) }},
	{"another owner", true, func(t *testing.T, name, _ string) {
		require.NoError(t, os.WriteFile(name, []byte("foreign\n"), 0o666))
		require.NoError(t, os.Chown(name, otherUser, otherUser))
	}},
}

// What is planted where others can make names is not read, written or waited
// for.
//
// Rule: R-26.
func TestPlantedFilesInASharedDirectory(t *testing.T) {
	uses := []struct {
		name string
		use  func(name string) bool // true: it was used
	}{
		{"pid file", func(name string) bool { return process.WritePIDFile(name, nil, slog.New(&logtest.Recorder{})) }},
		{"log file", func(name string) bool { return osHost{}.TryLog(name) == nil }},
		{"state file", func(name string) bool {
			_, err := osHost{log: slog.New(&logtest.Recorder{})}.ReadState(name)
			return err == nil
		}},
		{"rewrite", func(name string) bool {
			s := newWriter(safefile.OSDisk{})
			_, err := s.Read(name)
			return err == nil
		}},
		{"probe", func(name string) bool {
			s := newWriter(safefile.OSDisk{})
			return s.Probe(name) == nil
		}},
		{"write in place", func(name string) bool {
			s := newWriter(readOnlyDir{safefile.OSDisk{}})
			return s.Save(name, []byte("x")) == nil
		}},
	}
	for _, kind := range plantedKinds {
		for _, use := range uses {
			t.Run(kind.name+"/"+use.name, func(t *testing.T) {
				if kind.root && os.Geteuid() != 0 {
					t.Skip("needs root, to give files away")
				}
				dir := t.TempDir()
				name, victim := filepath.Join(dir, "x"), filepath.Join(t.TempDir(), "victim")
				require.NoError(t, os.Chmod(dir, 0o777|os.ModeSticky))
				require.NoError(t, os.WriteFile(victim, []byte("precious\n"), 0o600))
				kind.make(t, name, victim)
				inTime(t, func() { require.False(t, use.use(name)) })
				require.Equal(t, "precious\n", readFile(t, victim))
				if kind.name == "another owner" {
					require.Equal(t, "foreign\n", readFile(t, name))
				}
			})
		}
	}
	t.Run("our own", func(t *testing.T) {
		for _, use := range uses {
			dir := t.TempDir()
			name := filepath.Join(dir, "x")
			require.NoError(t, os.Chmod(dir, 0o777|os.ModeSticky))
			require.NoError(t, os.WriteFile(name, nil, 0o644))
			require.True(t, use.use(name), use.name)
		}
	})
}

// otherUser is a user who is neither us nor root.
const otherUser = 65534

// inTime fails the test instead of waiting for ever at a pipe.
func inTime(t *testing.T, f func()) {
	t.Helper()
	done := make(chan struct{})
	go func() { defer close(done); f() }()
	select {
	case <-done:
	case <-time.After(20 * time.Second):
		require.FailNow(t, "it waits for ever")
	}
}

// readOnlyDir is a disk on which no name can be made or removed.
type readOnlyDir struct{ safefile.Disk }

func (d readOnlyDir) Open(name string, flag int, perm os.FileMode) (safefile.File, error) {
	if flag&os.O_EXCL != 0 {
		return nil, &os.PathError{Op: "open", Path: name, Err: syscall.EACCES}
	}
	return d.Disk.Open(name, flag, perm)
}

func (readOnlyDir) Remove(name string) error {
	return &os.PathError{Op: "remove", Path: name, Err: syscall.EACCES}
}

func newWriter(d safefile.Disk) *safefile.Writer {
	return safefile.NewWriter(d, 0o022, slog.New(slog.DiscardHandler))
}
