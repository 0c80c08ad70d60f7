package safefile

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/internal/strerror"
)

// untrustedError explains why a file was refused. It unwraps to EACCES, which the kernel
// returns for the same cases under fs.protected_regular and fs.protected_symlinks.
type untrustedError struct{ why string }

func (e untrustedError) Error() string { return e.why }
func (e untrustedError) Unwrap() error { return syscall.EACCES }

// Owners lists the user IDs whose files are trusted, in addition to root and the process's own
// user.
type Owners []uint32

func (o Owners) trust(uid uint32) bool {
	return uid == 0 || int(uid) == os.Geteuid() || slices.Contains(o, uid)
}

// Open is os.OpenFile with extra checks in a world-writable directory such as /tmp. Another
// user could have created the name there as a link to a protected file, as a pipe that blocks
// forever, or as a configuration that runs scripts. Open refuses such a file with an error for
// which IsUntrusted is true.
//
// Rule: R-26.
func Open(name string, flag int, perm fs.FileMode, trusted Owners) (*os.File, error) {
	if !worldWritable(filepath.Dir(name)) {
		return os.OpenFile(name, flag, perm)
	}
	flag |= unix.O_NONBLOCK
	// Nothing may be cut before it is known whose it is.
	f, err := os.OpenFile(name, flag&^os.O_TRUNC|unix.O_NOFOLLOW, perm)
	if errors.Is(err, syscall.ELOOP) && trustedLink(name, trusted) {
		f, err = os.OpenFile(name, flag&^os.O_TRUNC, perm)
	}
	switch {
	case errors.Is(err, syscall.ELOOP):
		return nil, untrustedError{"it is a symbolic link"}
	case errors.Is(err, syscall.ENXIO):
		return nil, untrustedError{"it is not a regular file"}
	case err != nil:
		return nil, err
	}
	err = checkTrusted(f, trusted)
	if err == nil && flag&os.O_TRUNC != 0 {
		err = f.Truncate(0)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// checkTrusted returns nil if f is a regular file with a trusted owner and one hard link. A
// second link could belong to a file that an attacker wants overwritten.
func checkTrusted(f *os.File, trusted Owners) error {
	var st unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &st); err != nil {
		return err
	}
	switch {
	case st.Mode&unix.S_IFMT == unix.S_IFDIR:
		return syscall.EISDIR
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return untrustedError{"it is not a regular file"}
	case !trusted.trust(st.Uid):
		return untrustedError{"it belongs to another user"}
	case st.Nlink != 1:
		return untrustedError{"it has more than one hard link"}
	}
	return nil
}

// trustedLink tells whether the symbolic link at name was made by somebody
// whom we trust.
func trustedLink(name string, trusted Owners) bool {
	fd, err := unix.Open(name, unix.O_PATH|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	return unix.Fstat(fd, &st) == nil && trusted.trust(st.Uid)
}

// worldWritable tells whether any user can make names in a directory.
func worldWritable(dir string) bool {
	info, err := os.Stat(dir)
	return err == nil && info.Mode().Perm()&0o002 != 0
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

// Reason returns why a file is untrusted, or the strerror(3) text of any other error.
func Reason(err error) string {
	var foreign untrustedError
	if errors.As(err, &foreign) {
		return foreign.why
	}
	return strerror.Text(err)
}
