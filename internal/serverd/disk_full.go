package serverd

import (
	"path/filepath"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/membership"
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
func (s *supervisor) fullDisk() membership.Condition {
	dir := s.fullDirectory.Load()
	if dir == nil {
		return membership.Condition{}
	}
	step := advice.Group{Deployment: advice.SupervisedAt(s.address.Host)}.FreeSpace(s.address.Host, *dir)
	return membership.Condition{Code: membership.DiskFull, Text: "has a full disk", Step: step + ". Do not stop the server; if it has stopped, start it afterward"}
}
