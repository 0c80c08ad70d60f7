package safefile

import (
	"errors"
	"os"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"
)

// On a full disk, Save overwrites a reserve file and exchanges the two names. That needs no free block
// or inode. The former file is the next reserve, and takes over the blocks that the save has left unused.
// Deleting a reserve would not do, because whatever has filled the disk takes the space first.
//
// Rule: R-8.

const (
	reserveSuffix = ".gosentinel-reserve"
	// reserveMargin lets the content grow by many lines, even if XFS keeps some freed blocks for itself.
	reserveMargin = 128 << 10
	blockSize     = 4 << 10
)

func isDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// Reserve allocates space for later saves of path, whose content has the given size. If that fails, as
// on a disk that is full already, the next call tries again.
func (s *Writer) Reserve(path string, size int) {
	_, err := s.disk.Inode(path + reserveSuffix)
	if err == nil && s.reserved >= size+reserveMargin/2 {
		return
	}
	s.reserved = 0
	if s.fillReserve(path, os.O_CREATE, size+reserveMargin) == nil {
		s.reserved = size + reserveMargin
	}
}

func (s *Writer) openReserve(path string, flag int) (File, error) {
	return s.disk.Open(path+reserveSuffix, os.O_WRONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK|flag, 0o600)
}

// fillReserve writes zeros, which also removes the passwords of a former file.
func (s *Writer) fillReserve(path string, flag, size int) error {
	f, err := s.openReserve(path, flag)
	if err != nil {
		return err
	}
	// XFS rejects a whole write if only a part of it fits.
	for block := range slices.Chunk(make([]byte, size), blockSize) {
		if _, err = f.Write(block); err != nil {
			break
		}
	}
	return errors.Join(err, f.Sync(), f.Close())
}

// stageInReserve is stage for a full disk. It reports whether the reserve holds data now.
func (s *Writer) stageInReserve(path string, data []byte) bool {
	f, err := s.openReserve(path, 0)
	if err != nil {
		return false
	}
	s.reserved = 0
	if f.Chmod(s.mode(path)) != nil {
		f.Close()
		return false
	}
	if s.overwrite(f, data) != nil {
		return false
	}
	s.log.Warn("The disk of " + path + " is full, so this save uses the reserved space. Free some space")
	return true
}

// Exchange implements Disk.
func (OSDisk) Exchange(from, to string) error {
	// The former file will be overwritten, so it must not be a link or have another name.
	var st unix.Stat_t
	isPrivate := unix.Lstat(to, &st) == nil && st.Mode&unix.S_IFMT == unix.S_IFREG && st.Nlink == 1
	if isPrivate && int(st.Uid) == os.Geteuid() && exchange(from, to) == nil {
		return nil
	}
	return os.Rename(from, to)
}
