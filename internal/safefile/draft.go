package safefile

import (
	"bytes"
	"io/fs"
	"log/slog"
	"os"
	"syscall"
)

// draftSuffix names the temporary file that Prepare writes. The name is fixed so
// that the next start can remove a draft that a crash left behind.
const draftSuffix = ".gosentinel-draft"

// draft is a flushed temporary file that a later Save may use.
type draft struct {
	path string // of the file that it would replace
	data []byte
	mode fs.FileMode
}

// Prepare flushes data to a temporary file in advance, so that a Save of exactly
// this data only has to rename it. It never modifies path. A failure is neither
// returned nor logged: Save then performs every step and reports its own errors.
//
// Rule: R-27.
func (s *Writer) Prepare(path string, data []byte) {
	if s.keepOwner {
		return
	}
	next := &draft{path, data, s.mode(path)}
	if s.draft.equal(next) {
		return
	}
	s.Discard(path)
	f, err := s.disk.Open(path+draftSuffix, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return
	}
	if fill(f, data, next.mode, slog.New(slog.DiscardHandler)) != nil {
		s.remove(path + draftSuffix)
		return
	}
	s.draft = next
	// A rename that drops the last reference to the old file also frees its blocks,
	// which can wait for the device. An open descriptor defers that until Discard.
	if old, err := s.disk.Open(path, os.O_RDONLY|syscall.O_NONBLOCK, 0); err == nil {
		s.pinned = old
	}
}

// Discard releases what Prepare holds and removes the draft of path, including one
// that an earlier process left behind. Call it even if Save has used the draft.
func (s *Writer) Discard(path string) {
	if s.pinned != nil {
		s.pinned.Close()
	}
	s.draft, s.pinned = nil, nil
	s.remove(path + draftSuffix)
}

// renameDraft replaces path with its draft if that holds exactly data, and reports
// whether it did. The draft is gone afterwards in either case.
func (s *Writer) renameDraft(path string, data []byte) bool {
	if s.draft == nil {
		return false
	}
	if s.draftHolds(path, data) && s.disk.Rename(path+draftSuffix, path) == nil {
		s.draft = nil
		return true
	}
	s.Discard(s.draft.path)
	return false
}

// draftHolds reports whether the draft is what Save would write now. It reads the
// file back because its name is predictable and it has existed for a while.
func (s *Writer) draftHolds(path string, data []byte) bool {
	if !s.draft.equal(&draft{path, data, s.mode(path)}) {
		return false
	}
	stored, err := s.disk.ReadCopy(path+draftSuffix, path)
	return err == nil && bytes.Equal(stored, data)
}

func (d *draft) equal(other *draft) bool {
	return d != nil && d.path == other.path && d.mode == other.mode && bytes.Equal(d.data, other.data)
}
