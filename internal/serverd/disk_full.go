package serverd

import (
	"path/filepath"

	"gosentinel/internal/sys/platform"
)

// checkDisk updates the condition disk-full. It can block on a hung disk, so registration only reads the result.
//
// Rule: M-26.
func (s *supervisor) checkDisk() (isFull bool) {
	if s.data.files.snapshot == "" {
		return false // the start has failed before the data files were known
	}
	dir, _ := filepath.Abs(filepath.Dir(s.data.files.snapshot))
	if !platform.IsDiskFull(dir) {
		s.fullDirectory.Store(nil)
		return false
	}
	s.fullDirectory.Store(&dir)
	return true
}

// fullDisk returns the text of the condition disk-full, or "".
func (s *supervisor) fullDisk() string {
	dir := s.fullDirectory.Load()
	if dir == nil {
		return ""
	}
	return "has a full disk. On host " + s.address.Host + ", free space on the file system of " + *dir +
		". Do not stop the server; if it has stopped, start it afterward"
}
