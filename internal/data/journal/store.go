package journal

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"time"

	"gosentinel/internal/rules/timeline"
	"gosentinel/internal/sys/platform"
)

// Store is the supervisor's list of periods. Any goroutine may use it. No disk operation holds its
// mutex, so a stalled disk delays neither the registration nor the deletion of old files.
type Store struct {
	dir, manifest string
	limits        timeline.Limits
	log           *slog.Logger

	mu        sync.Mutex
	entries   []entry
	next      int // the number of the next period
	memory    int64
	bytes     int64
	limitedBy timeline.Cause
}

type entry struct {
	timeline.Period // zero if it cannot be restored
	dir             string
	// endedAt has a monotonic reading, so that a clock step does not expire the journal.
	endedAt   time.Time
	baseBytes int64
	sizes     map[uint64]int64 // by inode
}

func inodeOf(info fs.FileInfo) uint64 { return info.Sys().(*syscall.Stat_t).Ino }

// sizesIn leaves out what it cannot read. The check of the free space still covers those files.
func sizesIn(dir string) map[uint64]int64 {
	sizes := map[uint64]int64{}
	files, _ := os.ReadDir(dir)
	for _, file := range files {
		info, err := file.Info()
		if err == nil && file.Name() != recordName {
			sizes[inodeOf(info)] = info.Size()
		}
	}
	return sizes
}

// Recover opens the journal of a server that is about to start. It only logs errors, because the server must start anyway.
func Recover(manifest string, limits timeline.Limits, log *slog.Logger) *Store {
	s := &Store{dir: Dir(manifest), manifest: manifest, limits: limits, log: log}
	dirs, _ := periodDirs(s.dir) // the first period reports an unusable directory
	for _, dir := range dirs {
		s.next, _ = strconv.Atoi(filepath.Base(dir)) // the name has only digits
		s.next++
		e, err := recoverEntry(dir)
		if err != nil {
			log.Warn("a period of the journal cannot be restored", "directory", dir, "error", err)
		}
		s.entries = append(s.entries, e)
	}
	s.Prune()
	return s
}

// recoverEntry returns an entry even with an error, so that its files expire.
func recoverEntry(dir string) (entry, error) {
	e := entry{dir: dir, sizes: sizesIn(dir)}
	p, err := readPeriod(dir)
	if err != nil {
		return e, err
	}
	age := time.Since(time.UnixMicro(int64(p.Until)))
	e.endedAt = time.Now().Add(-max(0, age))
	err = p.trim()
	if err != nil {
		return e, errors.Join(err, os.Remove(filepath.Join(dir, recordName)))
	}
	e.Period, e.baseBytes = p.Period, p.BaseBytes
	return e, nil
}

// newDir makes the directory of the next period.
func (s *Store) newDir() (string, error) {
	s.mu.Lock()
	dir := filepath.Join(s.dir, fmt.Sprintf("%010d", s.next))
	s.next++
	s.mu.Unlock()
	return dir, os.MkdirAll(dir, 0o700)
}

// put adds or updates a period that has been saved.
func (s *Store) put(p *period) {
	e := entry{p.Period, p.dir, time.Now(), p.BaseBytes, sizesIn(p.dir)}
	s.mu.Lock()
	defer s.mu.Unlock()
	k := slices.IndexFunc(s.entries, func(other entry) bool { return other.dir == p.dir })
	switch {
	case k >= 0:
		s.entries[k] = e
	case len(e.sizes) > 0: // otherwise it has just expired
		s.entries = append(s.entries, e)
	}
}

// Summary describes the journal.
func (s *Store) Summary() timeline.Summary {
	s.mu.Lock()
	defer s.mu.Unlock()
	var periods []timeline.Period
	for _, e := range s.entries {
		periods = append(periods, e.Period)
	}
	summary := timeline.Summarize(periods)
	summary.Bytes, summary.LimitedBy = s.bytes, s.limitedBy
	return summary
}

// Prune deletes the periods that exceed a limit.
//
// Rule: M-84.
func (s *Store) Prune() {
	disk, err := s.disk()
	if err != nil {
		s.forgetDeleted()
		return
	}
	for _, dir := range s.expired(disk, sizesIn(filepath.Dir(s.manifest))) {
		// Without its record, a half-deleted period is not offered.
		_ = os.Remove(filepath.Join(dir, recordName))
		err = os.RemoveAll(dir)
		if err != nil {
			s.log.Warn("cannot delete an expired period of the journal; delete it manually", "error", err)
		}
	}
}

// forgetDeleted drops the periods that an operator has deleted.
func (s *Store) forgetDeleted() {
	s.mu.Lock()
	listed := slices.Clone(s.entries)
	s.mu.Unlock()
	deleted := map[string]bool{}
	for _, e := range listed {
		_, err := os.Stat(e.dir)
		deleted[e.dir] = errors.Is(err, fs.ErrNotExist)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.entries = slices.DeleteFunc(s.entries, func(e entry) bool { return deleted[e.dir] })
}

func (s *Store) disk() (timeline.Disk, error) {
	dir, err := os.Open(s.dir)
	if err != nil {
		return timeline.Disk{}, err
	}
	defer platform.UnlockAndClose(dir)
	// In this order, the files of a command that has just ended do not count.
	lockErr := platform.TryLock(dir)
	var stat syscall.Statfs_t
	err = syscall.Fstatfs(int(dir.Fd()), &stat)
	return timeline.Disk{
		Free: int64(stat.Bavail) * int64(stat.Bsize), Total: int64(stat.Blocks) * int64(stat.Bsize),
		InUse: errors.Is(lockErr, syscall.EWOULDBLOCK),
	}, err
}

// expired removes periods from the list and returns their directories. counted has the server's own files.
func (s *Store) expired(disk timeline.Disk, counted map[uint64]int64) (dirs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	disk.Memory = s.memory
	kept := make([]timeline.Kept, len(s.entries))
	for k, e := range slices.Backward(s.entries) {
		kept[k].Age = time.Since(e.endedAt)
		disk.Snapshot = max(disk.Snapshot, e.baseBytes)
		var input int64
		for inode, size := range e.sizes {
			input += size
			_, isShared := counted[inode]
			if !isShared {
				kept[k].Bytes += size
				counted[inode] = size
			}
		}
		disk.Input = max(disk.Input, input)
	}
	count, cause := timeline.Expire(kept, s.limits, disk)
	if cause == timeline.BySpace && s.limitedBy != cause {
		s.log.Warn("deleting the oldest files of the journal early, because disk space is low", "free-bytes", disk.Free, "reserved-bytes", disk.Reserve())
	}
	if count > 0 {
		s.limitedBy = cause
	}
	for _, e := range s.entries[:count] {
		dirs = append(dirs, e.dir)
	}
	s.entries, s.bytes = s.entries[count:], 0
	for _, k := range kept[count:] {
		s.bytes += k.Bytes
	}
	return dirs
}
