package serverd

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/data/datafile"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

// This file rewrites the append-only file after a failed write. It has a goroutine of its own, so that
// readiness never waits for the disk.
//
// Rule: M-29.

// rewriter is the state of repairAppendOnly.
type rewriter struct {
	// problem is the step of the condition rewrite-needed, or nil.
	problem atomic.Pointer[string]

	mu    sync.Mutex
	files map[string]*appendedFile // by path

	// Only the goroutine uses these.
	attempts int
	busyAt   time.Time // when a rewrite was last requested or running
	refusal  error     // of the last request
}

// appendedFile is a file to which the server appends commands, or has since its last rewrite.
type appendedFile struct {
	identity os.FileInfo
	// wasLoaded is set if the file predates the server. It opens such a file in append mode, which leaves no gaps.
	wasLoaded bool
	checked   int64 // the offset up to which it has no gap
	isDamaged bool
}

// listFiles forgets the files that a rewrite or an operator has replaced, and returns the newest one or nil.
func (r *rewriter) listFiles(files dataFiles, areLoaded bool) (newest *appendedFile) {
	paths, err := files.appendedFiles()
	if err != nil {
		return nil // the next poll reads the manifest again
	}
	listed := map[string]*appendedFile{}
	for _, path := range paths {
		identity, err := os.Stat(path)
		if err != nil {
			continue
		}
		newest = r.files[path]
		if newest == nil || !os.SameFile(newest.identity, identity) {
			// Redis 6.2 opens its single file in append mode after a rewrite too.
			newest = &appendedFile{wasLoaded: areLoaded || path == files.single}
		}
		newest.identity, listed[path] = identity, newest
	}
	r.files = listed
	return newest
}

// findDamage reports whether a write to any of the present files has failed. INFO shows a failure only
// while it lasts, which can be shorter than a poll, so this also looks for the gap that it leaves.
func (r *rewriter) findDamage(files dataFiles, info reply.Fields) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	newest := r.listFiles(files, false)
	if newest != nil && isWriteFailing(info) {
		newest.isDamaged = true
	}
	for path, f := range r.files {
		if f.wasLoaded || f.isDamaged || f.checked >= f.identity.Size() {
			continue
		}
		file, err := os.Open(path)
		if err != nil {
			continue // a rewrite has just replaced it
		}
		f.checked, f.isDamaged = datafile.FindGap(file, f.checked, f.identity.Size())
		_ = file.Close()
	}
	return slices.ContainsFunc(slices.Collect(maps.Values(r.files)), func(f *appendedFile) bool { return f.isDamaged })
}

// hasGap reports whether a file that findDamage has listed would not load. A write that is still failing
// has left no gap yet.
func (r *rewriter) hasGap() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for path, f := range r.files {
		if f.wasLoaded || !f.isDamaged {
			continue
		}
		file, err := os.Open(path)
		if err != nil {
			continue
		}
		_, found := datafile.FindGap(file, f.checked, f.identity.Size())
		_ = file.Close()
		if found {
			return true
		}
	}
	return false
}

func isWriteFailing(info reply.Fields) bool {
	return info["aof_enabled"] == "1" && info["aof_last_write_status"] == "err"
}

// repairAppendOnly runs until ctx ends.
func (s *supervisor) repairAppendOnly(ctx context.Context) {
	s.checkDisk()
	for period := slowPoll; pause(ctx, period); {
		s.checkDisk()
		info, err := s.infoFields(ctx)
		if err == nil {
			s.rewriteIfNeeded(ctx, info)
		}
		// Until the rewrite has ended, a crash leaves a file that may not load.
		period = slowPoll
		if s.rewriter.problem.Load() != nil {
			period = fastPoll
		}
	}
}

func (s *supervisor) rewriteIfNeeded(ctx context.Context, info reply.Fields) {
	r, files := &s.rewriter, s.data.files
	// A server whose rewrite after a full sync has failed appends to no file, and retries only after minutes.
	hasFailedRewrite := info["aof_last_bgrewrite_status"] == "err"
	if info["aof_enabled"] != "1" || (!r.findDamage(files, info) && !hasFailedRewrite) {
		r.attempts, r.refusal = 0, nil
		if r.problem.Swap(nil) != nil {
			s.Log.Info("the server no longer uses the append-only file to which a write had failed")
		}
		return
	}
	size, _ := files.appendOnlySize() // findDamage has just listed the files
	if hasFailedRewrite {
		size = dataMemory(info) // the files may be those of other data
	}
	f := membership.FailedWrite{
		IsFailing: isWriteFailing(info), Free: files.freeSpace(), Memory: dataMemory(info), FileSize: size,
		Attempts: r.attempts, Idle: time.Since(r.busyAt),
	}
	switch {
	case isRewriting(info):
		r.busyAt = time.Now()
	case f.ShouldRewrite():
		s.Log.Info("rewriting the append-only file after a failed write")
		_, r.refusal = s.command(ctx, "BGREWRITEAOF")
		r.attempts, r.busyAt = r.attempts+1, time.Now()
	}
	dir, _ := filepath.Abs(filepath.Dir(files.snapshot))
	const megabyte = 1_000_000
	advice := fmt.Sprintf("Keep it running and free disk space: its supervisor rewrites the file once %s has %d MB free", dir, f.Room()/megabyte+1)
	if survey.Code(r.refusal) == "ERR" {
		advice = "It rejects BGREWRITEAOF (" + withoutArguments(r.refusal) + "). Restart its service, which replaces the file with a snapshot"
	}
	if r.problem.Swap(&advice) == nil {
		s.Log.Error("the server " + failedWrite + ". " + advice)
	}
}

const failedWrite = "has failed to write its append-only file, and may not be able to restart from it"

func (s *supervisor) neededRewrite() membership.Condition {
	step := s.rewriter.problem.Load()
	if step == nil {
		return membership.Condition{}
	}
	return membership.Condition{Code: membership.RewriteNeeded, Text: failedWrite, Step: *step}
}

// dataMemory is about the size of the server's data in an uncompressed file.
func dataMemory(info reply.Fields) int64 {
	return info.Number("used_memory") - info.Number("mem_total_replication_buffers")
}
