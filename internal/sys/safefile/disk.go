package safefile

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/sys/readlimit"
)

// Disk is the file system that a Writer uses. Tests replace it to inject faults.
type Disk interface {
	// ReadFile reads a config file that we keep. One that another user can have
	// put there is an untrustedError.
	ReadFile(name string) ([]byte, error)
	// ReadCopy reads the copy beside the config file of; it is an untrustedError if
	// a user who cannot write that file can have created the copy or can write it.
	ReadCopy(name, of string) ([]byte, error)
	// ClearCopy makes empty what ReadCopy would read.
	ClearCopy(name, of string) error
	// Inode tells files of one name apart, links followed.
	Inode(name string) (uint64, error)
	// Mode is the permission bits of a file, links followed.
	Mode(name string) (fs.FileMode, error)
	Open(name string, flag int, perm fs.FileMode) (File, error)
	Rename(from, to string) error
	// Exchange is Rename, but keeps the former file under the name from if it can.
	Exchange(from, to string) error
	Remove(name string) error
	SyncDir(name string) error
}

// File is an open file of a Disk.
type File = interface {
	Write(p []byte) (int, error)
	Truncate(size int64) error
	Chmod(mode fs.FileMode) error
	Sync() error
	Close() error
}

// OSDisk is the real file system. Its methods implement Disk.
type OSDisk struct {
	// Trusted holds the owner of the main configuration file.
	Trusted Owners
}

// ReadFile implements Disk.
func (d OSDisk) ReadFile(name string) ([]byte, error) {
	f, err := Open(name, os.O_RDONLY|unix.O_NONBLOCK, 0, d.Trusted)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readlimit.Opened(f, conf.MaxSize)
}

// maxCopySize is the size limit of a recovery copy, which holds a header, the new
// content and the old content.
const maxCopySize = 2*conf.MaxSize + 1<<20

// ReadCopy implements Disk.
func (d OSDisk) ReadCopy(name, of string) ([]byte, error) {
	f, err := openCopy(name, of, os.O_RDONLY)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readlimit.Opened(f, maxCopySize)
}

// ClearCopy implements Disk.
func (d OSDisk) ClearCopy(name, of string) error {
	f, err := openCopy(name, of, os.O_WRONLY)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(0), f.Sync(), f.Close())
}

// openCopy opens the copy of a config file, whose name anybody can guess, and
// looks at what it has opened, not at the name.
//
// Rule: R-26.
func openCopy(name, of string, flag int) (*os.File, error) {
	f, err := os.OpenFile(name, flag|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	var st unix.Stat_t
	if err != nil {
		// A link, a pipe or another user's file explains the failure better than the errno.
		if unix.Lstat(name, &st) == nil {
			err = cmp.Or(checkCopy(name, &st, of), err)
		}
		return nil, err
	}
	err = unix.Fstat(int(f.Fd()), &st)
	if err == nil {
		err = checkCopy(name, &st, of)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// checkCopy accepts a recovery copy if every user who can have written it could also write
// the original. It applies in any directory: a user who can create files next to a bind mount
// still cannot replace the mounted file.
//
// Rule: R-26.
func checkCopy(name string, st *unix.Stat_t, original string) error {
	var file unix.Stat_t
	isRegular := unix.Lstat(original, &file) == nil && file.Mode&unix.S_IFMT == unix.S_IFREG
	anyoneWrites := isRegular && file.Mode&unix.S_IWOTH != 0
	// Kubernetes makes every file of a volume writable by the pod's fsGroup.
	groupWrites := isRegular && file.Mode&unix.S_IWGRP != 0 && file.Gid == st.Gid
	hasOtherWriters := st.Mode&unix.S_IWOTH != 0 || st.Mode&unix.S_IWGRP != 0 && !groupWrites

	dir := directoryOf(name)
	owner, hasOwner := OwnerOf(original)
	// In a world-writable directory, a setgid bit would give any user's file that group.
	isFromGroup := groupWrites && dir.mode&unix.S_IWOTH == 0
	ownerWrites := anyoneWrites || isFromGroup || hasOwner && st.Uid == owner

	const ifTrusted = "remove it, or, to restore a copy that you trust, "
	switch {
	case st.Mode&unix.S_IFMT == unix.S_IFLNK:
		return untrustedError{"it is a symbolic link", "remove it"}
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return untrustedError{"it is not a regular file", "remove it"}
	case !ownerWrites && !dir.isOwn(st.Uid):
		cause := fmt.Sprintf("it belongs to another user (uid %d)", st.Uid)
		return untrustedError{cause, fmt.Sprintf("%srun 'chown %d %s' and restart", ifTrusted, os.Geteuid(), name)}
	case hasOtherWriters && !anyoneWrites:
		return untrustedError{"it is writable by group or others", ifTrusted + "run 'chmod go-w " + name + "' and restart"}
	case st.Nlink > 1:
		return untrustedError{"it has more than one hard link", ifTrusted + "remove its other links and restart"}
	}
	return nil
}

// Inode implements Disk.
func (OSDisk) Inode(name string) (uint64, error) {
	var st unix.Stat_t
	err := unix.Stat(name, &st)
	return st.Ino, err
}

// Mode implements Disk.
func (OSDisk) Mode(name string) (fs.FileMode, error) {
	info, err := os.Stat(name)
	if err != nil {
		return 0, err
	}
	return info.Mode().Perm(), nil
}

// Open implements Disk.
func (d OSDisk) Open(name string, flag int, perm fs.FileMode) (File, error) {
	f, err := Open(name, flag, perm, d.Trusted)
	if err != nil {
		return nil, err // not f, which would be a File that is not nil
	}
	return f, nil
}

// Rename implements Disk.
func (OSDisk) Rename(from, to string) error { return os.Rename(from, to) }

// Remove implements Disk.
func (OSDisk) Remove(name string) error { return os.Remove(name) }

// SyncDir makes what happened to the names in a directory durable. File systems
// that cannot do this to a directory are no failure.
//
// Rule: C-106.
func (OSDisk) SyncDir(name string) error { return syncDirectory(os.Open, name) }

func syncDirectory(open func(string) (*os.File, error), name string) error {
	d, err := open(name)
	if err != nil {
		return err
	}
	defer d.Close()
	err = d.Sync()
	if errors.Is(err, syscall.EBADF) || errors.Is(err, syscall.EINVAL) {
		return nil
	}
	return err
}
