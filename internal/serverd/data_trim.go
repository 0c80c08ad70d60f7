package serverd

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/sys/readlimit"
)

// trimZeroTail removes the zeros that a power cut leaves if a file's size has reached the disk and
// its last writes have not. No server loads such a file.
//
// Rule: M-27.
func (s *supervisor) trimZeroTail() {
	if s.config.persistence() != membership.AppendOnlyFile {
		return
	}
	paths, _ := s.data.files.appendedFiles() // the server rejects an unusable manifest
	for _, path := range slices.Backward(paths) {
		size, err := s.trimFile(path, stampOf(path))
		if errors.Is(err, fs.ErrNotExist) {
			return
		}
		if err != nil {
			s.Log.Warn("not trimming the append-only file", "file", path, "error", err)
			return
		}
		// A rewrite begins a new file. Once that has commands, zeros in the previous one are a gap in the history.
		if size > 0 {
			return
		}
	}
}

// trimFile returns the size that the file has afterwards. It truncates only a file that still matches before.
func (s *supervisor) trimFile(path string, before stamp) (int64, error) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	tail, err := datafile.FindTail(file, before.Size)
	if err != nil || tail.Zeros == before.Size {
		return before.Size, err
	}
	// A server would drop an unfinished command or transaction too, but only from its last file.
	size := tail.Complete
	if strings.EqualFold(s.config.value("aof-load-truncated"), "no") {
		size = tail.Zeros // the operator wants to decide that
	}
	if stampOf(path) != before {
		return 0, errors.New("another process is writing it")
	}
	err = file.Truncate(size)
	if err != nil {
		return 0, err
	}
	s.Log.Warn("trimmed zero bytes from the end of the append-only file; a power cut leaves them in place of writes that had not reached the disk",
		"file", path, "zero-bytes", before.Size-tail.Zeros, "unfinished-bytes", tail.Zeros-size, "new-size", size)
	return size, file.Sync()
}

// appendedFiles returns the files to which the server has appended commands, oldest first. A base
// file is not among them: it is synced before the manifest names it.
func (f dataFiles) appendedFiles() (paths []string, err error) {
	text, err := readlimit.File(f.manifest, datafile.MaxManifestBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return []string{f.single}, nil
	}
	if err != nil {
		return nil, err
	}
	manifest, err := datafile.ParseManifest(text)
	for _, name := range manifest.Increments {
		paths = append(paths, filepath.Join(filepath.Dir(f.manifest), name))
	}
	return paths, err
}
