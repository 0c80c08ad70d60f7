package safefile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/strerror"
)

const (
	hostUser = 1000
	fsGroup  = 2000
	sticky   = 0o777 | fs.ModeSticky
	appendTo = os.O_WRONLY | os.O_APPEND | os.O_CREATE
)

// volume returns a new directory that other users can reach.
func volume(t *testing.T, owner int, mode fs.FileMode) string {
	if os.Geteuid() != 0 || runtime.GOOS != "linux" {
		t.Skip("needs root on Linux")
	}
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	setAccess(t, dir, owner, fsGroup, mode)
	return dir
}

func setAccess(t *testing.T, path string, owner, group int, mode fs.FileMode) {
	require.NoError(t, os.Chown(path, owner, group))
	require.NoError(t, os.Chmod(path, mode))
}

// squashed runs f as on NFS with root_squash: the process is root, but it has
// the permissions of otherUser and its new files belong to that user.
func squashed(f func() error) error {
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // never unlocked: the thread ends with the goroutine
		err := setFileUser(otherUser)
		if err == nil {
			err = f()
		}
		done <- err
	}()
	return <-done
}

func appendLine(path string) error {
	f, err := Open(path, appendTo, 0o644, nil)
	if err != nil {
		return err
	}
	_, err = f.WriteString("line\n")
	return errors.Join(err, f.Close())
}

// Rule: R-26.
func TestFileOfTheHostUserInAVolume(t *testing.T) {
	for _, tc := range []struct {
		name    string
		owner   int
		mode    fs.FileMode
		refused bool
	}{
		{"world-writable", 0, 0o777, false},
		{"emptyDir with fsGroup", 0, 0o777 | fs.ModeSetgid, false},
		{"sticky, of the host user", hostUser, sticky, false},
		{"sticky, of root", 0, sticky, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(volume(t, tc.owner, tc.mode), "log")
			require.NoError(t, os.WriteFile(path, nil, 0o600))
			setAccess(t, path, hostUser, hostUser, 0o666)
			err := appendLine(path)
			if !tc.refused {
				require.NoError(t, err)
				require.Equal(t, "line\n", readFile(t, path))
				return
			}
			want := fmt.Sprintf("it belongs to another user (uid 1000), and any user can create files in the sticky directory %s; "+
				"run 'chown 0 %s' if you trust the file, or use a private directory", filepath.Dir(path), path)
			require.Equal(t, want, strerror.Text(err))
			require.EqualError(t, strerror.Plain(err), want)
			require.ErrorIs(t, err, fs.ErrPermission)
			require.Empty(t, readFile(t, path))
		})
	}
}

// Rule.
func TestOwnFilesWithRootSquash(t *testing.T) {
	for _, mode := range []fs.FileMode{0o777, sticky} {
		t.Run(mode.String(), func(t *testing.T) {
			dir := volume(t, 0, mode)
			log, state, mounted := filepath.Join(dir, "log"), filepath.Join(dir, "state"), filepath.Join(dir, "mounted")
			for _, content := range []string{"first\n", "second\n"} {
				s, _ := newTestWriter(OSDisk{})
				require.NoError(t, squashed(func() error {
					return errors.Join(appendLine(log), s.Probe(state), s.Save(state, []byte(content)))
				}))
				require.Equal(t, content, readFile(t, state))
			}
			require.Equal(t, "line\nline\n", readFile(t, log))

			// Only the copy remains, so the owner of the file cannot vouch for it.
			plant(t, mounted, twoEpochs)
			setAccess(t, mounted+copySuffix, otherUser, otherUser, 0o600)
			s, _ := newTestWriter(OSDisk{})
			require.NoError(t, squashed(func() error { return s.recover(mounted) }))
			require.Equal(t, twoEpochs, readFile(t, mounted))

			entries, err := os.ReadDir(dir)
			require.NoError(t, err)
			require.Len(t, entries, 3, "no probe or temporary file remains")
		})
	}
}

// Rule.
func TestRecoveryCopyInAVolume(t *testing.T) {
	for _, tc := range []struct {
		name                        string
		dirMode, fileMode, copyMode fs.FileMode
		copyOwner, copyGroup        int
		restored                    bool
	}{
		{"fsGroup", 0o775, 0o664, 0o664, 0, fsGroup, true},
		{"fsGroup and a new user ID", 0o775, 0o664, 0o664, otherUser, fsGroup, true},
		{"fixed modes, as on SMB", 0o777, 0o777, 0o777, hostUser, fsGroup, true},
		{"another group", 0o775, 0o664, 0o664, 0, fsGroup + 1, false},
		{"the group cannot write the file", 0o775, 0o644, 0o644, otherUser, fsGroup, false},
		{"others cannot write the file", 0o775, 0o664, 0o666, 0, fsGroup, false},
		{"any user's file gets the group", sticky | fs.ModeSetgid, 0o664, 0o664, otherUser, fsGroup, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := filepath.Join(volume(t, 0, tc.dirMode), "s.conf")
			require.NoError(t, os.WriteFile(path, []byte("old\n"), 0o600))
			plant(t, path, "new\n")
			setAccess(t, path, hostUser, fsGroup, tc.fileMode)
			setAccess(t, path+copySuffix, tc.copyOwner, tc.copyGroup, tc.copyMode)
			s, _ := newTestWriter(OSDisk{Trusted: Owners{hostUser}})
			require.NoError(t, s.recover(path))
			require.Equal(t, tc.restored, readFile(t, path) == "new\n")
		})
	}
}

// Rule: R-26.
func TestOwnLinkInASharedDirectory(t *testing.T) {
	dir := volume(t, 0, sticky)
	link := func(name, target string) string {
		path := filepath.Join(dir, name)
		require.NoError(t, os.Symlink(target, path))
		return path
	}
	require.NoError(t, appendLine(link("relative", "new")))
	require.Equal(t, "line\n", readFile(t, filepath.Join(dir, "new")))
	require.ErrorIs(t, appendLine(link("loop", "loop")), syscall.ELOOP)

	// A container's log is often a link to the pipe of its standard output.
	pipe := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(pipe, 0o600))
	reader, err := os.OpenFile(pipe, os.O_RDWR, 0)
	require.NoError(t, err)
	defer reader.Close()
	require.NoError(t, appendLine(link("stdout", pipe)))

	victim := filepath.Join(t.TempDir(), "victim")
	planted := link("planted", victim)
	require.NoError(t, os.Lchown(planted, otherUser, otherUser))
	err = appendLine(link("own", "planted"))
	require.ErrorContains(t, err, "it is a symbolic link of another user (uid 65534)")
	require.ErrorContains(t, err, "remove "+planted)
	require.NoFileExists(t, victim)
}
