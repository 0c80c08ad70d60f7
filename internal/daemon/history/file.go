package history

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"gosentinel/internal/daemon/observer"
	"gosentinel/sentinel/status"
)

// DefaultSize is how many bytes each of the two files may have, if nothing else is
// said.
const DefaultSize = 4 << 20

const (
	formatVersion = 1

	maxWaiting = 256             // reports that wait for the disk
	closeTime  = 2 * time.Second // how long a shutdown waits for the disk
)

// file writes reports to disk, in the background.
type file struct {
	path     string
	most     int64
	sentinel string
	header   []byte // the first line, with its line feed
	log      *slog.Logger
	open     func(name string, flag int, perm os.FileMode) (*os.File, error)
	queue    chan *status.Report
	done     chan struct{}
	failing  atomic.Bool

	// skippedBytes is the length of the unreadable lines in the file. They do not
	// count toward its size: an early rotation would discard the reports in ".1".
	skippedBytes int64
}

// header is the first line of a file.
type header struct {
	Version  int    `json:"gosentinel_history"`
	Sentinel string `json:"sentinel"`
}

// Options say where reports are kept on disk.
type Options struct {
	Path     string // absolute
	Size     int64  // bytes of the file, after which it becomes that with .1 behind its name; 0 = DefaultSize
	Sentinel string // our run id: a file of another is left alone
	Log      *slog.Logger
	// OpenFile opens the history files, and may refuse them. The default is os.OpenFile.
	OpenFile func(name string, flag int, perm os.FileMode) (*os.File, error)
}

// Open begins to keep reports in a file too, and to read what is there, both in the
// background. It is called once, before Keep. What cannot be read or written costs a
// warning and nothing else.
//
// Rule: O-41.
func (s *Store) Open(o Options) {
	head, _ := json.Marshal(header{formatVersion, o.Sentinel}) // cannot fail
	f := &file{
		path: o.Path, most: cmp.Or(o.Size, DefaultSize), sentinel: o.Sentinel, header: append(head, '\n'), log: o.Log,
		queue: make(chan *status.Report, maxWaiting), done: make(chan struct{}),
	}
	f.open = o.OpenFile
	if f.open == nil {
		f.open = os.OpenFile
	}
	s.file = f
	guard := observer.NewGuard("the history file", o.Log)
	go func() {
		defer close(f.done)
		_ = guard.Run(func() { s.load(f.path + ".1") }) // already logged
		var sc scan
		err := guard.Run(func() { sc = s.load(f.path) })
		if err == nil && !sc.writable() {
			err = errors.New(filepath.Base(f.path) + " belongs to another Sentinel or version, or is not a history file; move it away and restart")
		}
		if err != nil {
			f.fail(err)
		}
		f.skippedBytes = sc.skippedBytes
		for r := range f.queue {
			if err == nil && guard.Run(func() { f.append(r) }) != nil {
				f.fail(observer.ErrPanicked)
			}
		}
	}()
}

// Failing reports whether the last report could not be written.
func (s *Store) Failing() bool { return s.file != nil && s.file.failing.Load() }

// Close writes pending reports, but waits at most closeTime for a stalled disk.
// Keep must not be called afterwards.
func (s *Store) Close() {
	if s.file != nil {
		close(s.file.queue)
		select {
		case <-s.file.done:
		case <-time.After(closeTime):
			s.file.log.Warn("Writing history file " + s.file.path + " timed out; the latest reports may be missing from it")
		}
	}
}

// write queues a report; with too many waiting it is lost to the file.
func (f *file) write(r *status.Report) {
	select {
	case f.queue <- r:
	default:
		f.fail(errors.New("the disk is too slow"))
	}
}

// fail tells of the first of some errors in a row.
func (f *file) fail(err error) {
	if !f.failing.Swap(true) {
		f.log.Warn(fmt.Sprintf("Cannot write the history file, so failover reports are kept in memory only: %s", err))
	}
}

// append writes a report, after a header if the file is new.
func (f *file) append(r *status.Report) {
	line, err := encodeLine(r, int(min(maxLine, f.most-int64(len(f.header)))))
	if err != nil {
		f.fail(fmt.Errorf("cannot write report %s: %w", r.ID, err))
		return
	}
	if info, err := os.Stat(f.path); err == nil && info.Size()-f.skippedBytes+int64(len(line)) > f.most {
		if err := os.Rename(f.path, f.path+".1"); err != nil {
			f.fail(err)
			return
		}
	}
	out, err := f.open(f.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o640)
	if err != nil {
		f.fail(err)
		return
	}
	defer out.Close()
	if end, err := out.Seek(0, io.SeekEnd); err == nil && end == 0 {
		line, f.skippedBytes = slices.Concat(f.header, line), 0
	} else if !endsLine(f.path, end) {
		line = slices.Insert(line, 0, '\n') // behind one that a crash has torn
	}
	if _, err := out.Write(line); err != nil {
		f.fail(err)
		return
	}
	if f.failing.Swap(false) {
		f.log.Info("Failover reports are being written to the history file again")
	}
}

// endsLine reports whether the byte before end is the end of a line.
func endsLine(path string, end int64) bool {
	in, err := os.Open(path)
	if err != nil {
		return true
	}
	defer in.Close()
	last := make([]byte, 1)
	_, err = in.ReadAt(last, end-1)
	return err != nil || last[0] == '\n'
}
