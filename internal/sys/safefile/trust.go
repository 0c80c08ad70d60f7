package safefile

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/strerror"
)

// maxLinks is the number of symbolic links that Open follows, as in Linux.
const maxLinks = 40

// untrustedError explains why a file was refused. It matches EACCES, which the kernel returns
// under fs.protected_regular and fs.protected_symlinks. It does not wrap that errno, because
// package strerror would then replace the explanation with "Permission denied".
type untrustedError struct{ cause, remedy string }

func (e untrustedError) Error() string { return e.cause + "; " + e.remedy }

func (e untrustedError) Is(target error) bool { return errors.Is(syscall.EACCES, target) }

// Owners lists the user IDs whose files are trusted in addition to those that Open always trusts.
type Owners []uint32

// directory is the directory that contains a name.
type directory struct {
	path  string // ends with a slash
	owner uint32
	mode  uint32 // 0 if the directory cannot be examined
}

func directoryOf(name string) directory {
	// filepath.Dir would fold "..", which is wrong after a symbolic link.
	path, _ := filepath.Split(name)
	path = cmp.Or(path, "./")
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil {
		return directory{path: path}
	}
	return directory{path: path, owner: st.Uid, mode: uint32(st.Mode)}
}

// isShared reports whether the directory is sticky and world-writable, like /tmp. Only there
// does a file's owner show who controls it. Without the sticky bit, everyone who can write
// the directory can replace any file in it, and volumes use that mode to admit any user ID.
func (d directory) isShared() bool {
	const shared = unix.S_ISVTX | unix.S_IWOTH
	return d.mode&shared == shared
}

// trusts reports whether a file of uid in a shared directory may be used.
func (d directory) trusts(uid uint32, trusted Owners) bool {
	return uid == d.owner || slices.Contains(trusted, uid) || d.isOwn(uid)
}

// isOwn reports whether uid is root or stands for this process in the directory.
func (d directory) isOwn(uid uint32) bool {
	if uid == 0 || int(uid) == os.Geteuid() {
		return true
	}
	creator, known := d.creator()
	return known && uid == creator
}

// creators caches directory.creator, because the log file is reopened for every write.
// Its keys are the few directories that the configuration names.
var creators sync.Map

// creator returns the owner that this process's new files get in the directory. NFS with
// squashing, SMB and some container mounts assign another user ID, and only creating a file
// reveals which.
func (d directory) creator() (uid uint32, known bool) {
	cached, known := creators.Load(d)
	if known {
		return cached.(uint32), true
	}
	name := d.path + ".gosentinel-probe-" + rand.Text()
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return 0, false
	}
	defer os.Remove(name)
	defer f.Close() // before the removal, or NFS would rename the file instead
	var st unix.Stat_t
	if unix.Fstat(int(f.Fd()), &st) != nil {
		return 0, false
	}
	creators.Store(d, st.Uid)
	return st.Uid, true
}

// Open is os.OpenFile with extra checks in a sticky, world-writable directory such as /tmp.
// Another user could have created the name there as a link to a protected file, as a pipe
// that blocks forever, or as a configuration that runs scripts. Open refuses such a file with
// an error for which IsUntrusted is true, and whose text has the cause and the remedy.
//
// It trusts root, the process's user, the owner that the file system gives the process's new
// files, the owner of the directory, and the users in trusted.
//
// Rule: R-26.
func Open(name string, flag int, perm fs.FileMode, trusted Owners) (*os.File, error) {
	for range maxLinks {
		dir := directoryOf(name)
		// O_EXCL never opens an existing file or follows a link.
		if flag&os.O_EXCL != 0 || !dir.isShared() {
			return os.OpenFile(name, flag, perm)
		}
		var st unix.Stat_t
		err := unix.Lstat(name, &st)
		if errors.Is(err, fs.ErrNotExist) && flag&os.O_CREATE != 0 {
			f, err := os.OpenFile(name, flag|os.O_EXCL, perm)
			if errors.Is(err, fs.ErrExist) {
				continue
			}
			return f, err
		}
		if err != nil {
			return nil, &fs.PathError{Op: "open", Path: name, Err: err}
		}
		err = dir.check(name, &st, trusted)
		if err != nil {
			return nil, err
		}
		if st.Mode&unix.S_IFMT != unix.S_IFLNK {
			return dir.openExisting(name, flag, trusted)
		}
		// The sticky bit keeps other users from replacing a trusted link.
		name, err = dir.linkTarget(name)
		if err != nil {
			return nil, err
		}
	}
	return nil, &fs.PathError{Op: "open", Path: name, Err: syscall.ELOOP}
}

func (d directory) linkTarget(name string) (string, error) {
	target, err := os.Readlink(name)
	if err != nil || filepath.IsAbs(target) {
		return target, err
	}
	return d.path + target, nil
}

// openExisting checks the open file again, because the name may have changed. It omits
// O_CREAT, with which fs.protected_regular would refuse some trusted owners, and truncates
// only after the check.
func (d directory) openExisting(name string, flag int, trusted Owners) (*os.File, error) {
	f, err := os.OpenFile(name, flag&^(os.O_CREATE|os.O_TRUNC)|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, err
	}
	var st unix.Stat_t
	err = unix.Fstat(int(f.Fd()), &st)
	if err == nil {
		err = d.check(name, &st, trusted)
	}
	if err == nil && flag&os.O_TRUNC != 0 {
		err = f.Truncate(0)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// check accepts a regular file or a symbolic link that has a trusted owner and no second hard
// link. A second link could belong to a file that an attacker wants overwritten.
func (d directory) check(name string, st *unix.Stat_t, trusted Owners) error {
	kind := st.Mode & unix.S_IFMT
	var cause, remedy string
	switch {
	case kind == unix.S_IFDIR:
		return syscall.EISDIR
	case kind != unix.S_IFREG && kind != unix.S_IFLNK:
		cause = "it is not a regular file"
		remedy = "remove " + name
	case kind == unix.S_IFLNK && !d.trusts(st.Uid, trusted):
		cause = fmt.Sprintf("it is a symbolic link of another user (uid %d)", st.Uid)
		remedy = "remove " + name
	case !d.trusts(st.Uid, trusted):
		cause = fmt.Sprintf("it belongs to another user (uid %d)", st.Uid)
		remedy = fmt.Sprintf("run 'chown %d %s' if you trust the file", os.Geteuid(), name)
	case st.Nlink > 1:
		cause = "it has more than one hard link"
		remedy = "replace " + name + " with a copy if you trust the file"
	default:
		return nil
	}
	return untrustedError{
		cause:  cause + ", and any user can create files in the sticky directory " + filepath.Clean(d.path),
		remedy: remedy + ", or use a private directory",
	}
}

// Needed reports whether Open accepts name only because its owner, or the owner of the file
// that it links to, is in o.
//
// Rule: R-26.
func (o Owners) Needed(name string) bool {
	target, _ := filepath.EvalSymlinks(name) // "" for a missing file, which Lstat does not find either
	for _, path := range []string{name, target} {
		var st unix.Stat_t
		if unix.Lstat(path, &st) != nil || !slices.Contains(o, st.Uid) {
			continue
		}
		dir := directoryOf(path)
		if dir.isShared() && !dir.trusts(st.Uid, nil) {
			return true
		}
	}
	return false
}

// OwnerOf returns the user ID of the owner of a file, following symbolic links.
func OwnerOf(name string) (uid uint32, ok bool) {
	var st unix.Stat_t
	err := unix.Stat(name, &st)
	return st.Uid, err == nil
}

// IsUntrusted reports whether a file was refused because another user could control it.
func IsUntrusted(err error) bool {
	var foreign untrustedError
	return errors.As(err, &foreign)
}

// Reason returns why a file is untrusted and what to do, or the strerror(3) text of any other error.
func Reason(err error) string {
	if foreign, ok := errors.AsType[untrustedError](err); ok {
		return foreign.Error()
	}
	return strerror.Text(err)
}
