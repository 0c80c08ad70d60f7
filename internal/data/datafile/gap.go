package datafile

import (
	"errors"
	"io"
)

// FindGap reads the entries of a growing append-only file from an offset, and returns the end of the
// last complete one. It reports whether zeros follow in place of the next entry. A server leaves
// them after a partial write, because it truncates the file and then continues at its old offset.
//
// Rule: M-29.
func FindGap(file io.ReaderAt, from, size int64) (end int64, found bool) {
	entries := NewReader(io.NewSectionReader(file, from, max(0, size-from)))
	entry, err := entries.Next()
	for end = from; err == nil; entry, err = entries.Next() {
		end = from + entry.End
	}
	if !errors.Is(err, ErrFormat) {
		return end, false
	}
	// If another file has been copied over this one, the offset can be at a zero inside a value.
	boundary := "\n\x00"
	if end == 0 {
		boundary = "\x00"
	}
	text := make([]byte, len(boundary))
	_, err = file.ReadAt(text, max(0, end-1))
	return end, err == nil && string(text) == boundary
}
