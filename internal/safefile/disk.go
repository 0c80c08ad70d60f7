package safefile

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/conf"
	"gosentinel/internal/readlimit"
)

// Disk is the file system that a Writer uses. Tests replace it to inject faults.
type Disk interface {
	// ReadFile reads a config file that we keep. One that another user can have
	// put there is an untrustedError.
	ReadFile(name string) ([]byte, error)
	// ReadCopy reads the copy beside the config file of; it is an untrustedError if
	// anybody but us and the owner of that file can have made it or can write it.
	ReadCopy(name, of string) ([]byte, error)
	// ClearCopy makes empty what ReadCopy would read.
	ClearCopy(name, of string) error
	// Inode tells files of one name apart, links followed.
	Inode(name string) (uint64, error)
	// Mode is the permission bits of a file, links followed.
	Mode(name string) (fs.FileMode, error)
	Open(name string, flag int, perm fs.FileMode) (File, error)
	Rename(from, to string) error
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
	switch {
	case errors.Is(err, syscall.ELOOP):
		return nil, untrustedError{"it is a symbolic link"}
	case errors.Is(err, syscall.ENXIO), errors.Is(err, syscall.EISDIR):
		return nil, untrustedError{"it is not a regular file"}
	case err != nil:
		var st unix.Stat_t
		if unix.Lstat(name, &st) == nil { // what others have put there may not even let us in
			err = cmp.Or(foreign(&st, of), err)
		}
		return nil, err
	}
	var st unix.Stat_t
	if err = unix.Fstat(int(f.Fd()), &st); err == nil {
		err = foreign(&st, of)
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// foreign says why what is at the name of the copy of a file is none that we have
// made, nil if it may be.
//
// Rule: R-26.
func foreign(st *unix.Stat_t, of string) error {
	owner, ok := OwnerOf(of)
	switch {
	case st.Mode&unix.S_IFMT != unix.S_IFREG:
		return untrustedError{"it is not a regular file"}
	case int(st.Uid) != os.Geteuid() && !(ok && st.Uid == owner):
		return untrustedError{"it belongs to another user"}
	case st.Mode&0o022 != 0:
		return untrustedError{"it is writable by group or others"}
	case st.Nlink != 1:
		return untrustedError{"it has more than one hard link"}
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
func (OSDisk) SyncDir(name string) error {
	d, err := os.Open(name)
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
