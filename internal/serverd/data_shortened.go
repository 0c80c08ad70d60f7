package serverd

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/reply"
)

// A group's server starts even if its append-only file has lost synced writes, because it may have the only
// copy. It starts as a replica, so it overwrites nothing, and a marker makes the Sentinels prefer a complete copy.
//
// Rule: SY-32.

// markShortened runs before the server starts from its append-only files.
func (s *supervisor) markShortened() {
	if s.config.isNode() || !s.config.syncsFiles() {
		return
	}
	name := s.data.files.shortenedFile()
	if name == "" {
		return
	}
	s.isShortened.Store(true)
	// Priority 0 forbids a promotion, which the marker would allow.
	if s.config.priority() != "0" {
		s.config.options = append(s.config.options, "--replica-priority", strconv.Itoa(membership.ShortenedPriority))
	}
	kept, err := s.keepShortened()
	if err != nil {
		s.Log.Warn("cannot keep the shortened append-only files, which a full sync may replace", "error", err)
	}
	s.Log.Warn("the append-only file has lost synced writes, so the Sentinels prefer any complete copy; delete the kept files once you have checked the data",
		"file", name, "kept-in", kept)
}

// keepShortened gives the files second names, because an operator may have cut them on purpose, and the other
// copies may be older still. The directory is named after the record, so repeated starts share it.
func (s *supervisor) keepShortened() (dir string, err error) {
	files := s.data.files
	dir = filepath.Join(filepath.Dir(files.snapshot), "shortened-"+modifiedAt(files.syncedPath()).UTC().Format("20060102T150405Z"))
	for _, path := range s.ownDataFiles() {
		target := filepath.Join(dir, files.relative(path))
		err = os.MkdirAll(filepath.Dir(target), 0o700)
		if err == nil {
			err = os.Link(path, target)
		}
		if err == nil {
			err = errors.Join(syncName(target), syncName(filepath.Dir(target)), syncName(dir))
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			return "", err
		}
	}
	return dir, nil
}

// trackShortened removes the marker once the server's data is the group's.
func (s *supervisor) trackShortened(ctx context.Context, info reply.Fields) {
	hasGroupData := info["role"] == "master" || info["master_link_status"] == "up"
	if !s.isShortened.Load() || !hasGroupData {
		return
	}
	// A priority that was set in the meantime stays. A master does not report its own.
	hasMarker := info["role"] == "master" || info.Number("slave_priority") == membership.ShortenedPriority
	if hasMarker && !s.stopping && !s.config.renamesConfig {
		_, err := s.command(ctx, "CONFIG", "SET", "replica-priority", s.config.priority())
		if err != nil {
			return // the next poll tries again
		}
	}
	s.isShortened.Store(false)
}
