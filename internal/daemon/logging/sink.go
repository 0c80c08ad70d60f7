package logging

import (
	"context"
	"io"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/sys/safefile"
)

// The Redis log levels as slog levels. Info is notice and Warn is warning; verbose lies
// between debug and notice.
const (
	LevelDebug   = slog.LevelDebug
	LevelVerbose = slog.Level(-2)
	LevelNotice  = slog.LevelInfo
	LevelWarning = slog.LevelWarn
	levelNothing = slog.Level(100) // `loglevel nothing`: above every line
)

const (
	// MaxMessage is the length in bytes at which a message is truncated.
	MaxMessage = 1023

	// logQueueBytes bounds the lines that wait for a slow disk or a full pipe;
	// lines past it are counted and dropped, so that a stuck log never stops
	// the Sentinel.
	logQueueBytes = 4 << 20

	// logFileMode is the mode of a new log file, before the umask.
	//
	// Rule: C-114.
	logFileMode = 0o666
)

// parseLevel reads a loglevel as the directive spells it, in any case.
func parseLevel(name string) (l slog.Level, ok bool) {
	switch strings.ToLower(name) {
	case "debug":
		return LevelDebug, true
	case "verbose":
		return LevelVerbose, true
	case "notice":
		return LevelNotice, true
	case "warning":
		return LevelWarning, true
	case "nothing":
		return levelNothing, true
	default:
		return 0, false
	}
}

// Sink writes log lines in order to standard output or a log file, and optionally to syslog. A
// background goroutine does the writing, so logging never waits for a disk or a pipe. A Sink
// is safe for concurrent use.
//
// Rule: C-113 to C-115, C-117.
type Sink struct {
	pid    string
	level  atomic.Int64
	stdout io.Writer

	mu      sync.Mutex
	form    Format
	changed sync.Cond       // the queue, the writer's state or the targets changed
	file    string          // "" is stdout
	trusted safefile.Owners // whose log files may be appended to
	lines   []byte          // not yet taken by the writer
	sys     []sysMessage
	syslog  *Syslog // nil is off
	dropped int     // lines lost since the writer last took some
	busy    bool    // the writer is writing what it took
	closed  bool

	refusal string // the last reported reason for not trusting the log file; only the writer uses it
}

// NewSink starts a sink that writes to stdout at level notice. Each line starts with pid.
func NewSink(pid int, stdout io.Writer) *Sink {
	s := &Sink{pid: strconv.Itoa(pid), stdout: stdout}
	s.changed.L = &s.mu
	s.level.Store(int64(LevelNotice))
	go s.write()
	return s
}

// Logger returns a logger that writes to the sink.
func (s *Sink) Logger() *slog.Logger { return slog.New(lineHandler{s}) }

// SetLevel sets the lowest level that is written. It reports whether name is a valid loglevel.
func (s *Sink) SetLevel(name string) bool {
	l, ok := parseLevel(name)
	if ok {
		s.level.Store(int64(l))
	}
	return ok
}

// SetTrusted sets the users who may own the log file. Call it before SetFile.
func (s *Sink) SetTrusted(trusted safefile.Owners) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trusted = trusted
}

// OpenFile opens a log file for appending, creating it if necessary.
//
// Rule: C-114, R-26.
func OpenFile(path string, trusted safefile.Owners) (*os.File, error) {
	return safefile.Open(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, logFileMode, trusted)
}

// SetFile sends subsequent lines to path, or to stdout if path is empty. Lines already queued
// go to the previous destination.
func (s *Sink) SetFile(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if path == s.file {
		return
	}
	for len(s.lines) > 0 || s.busy {
		s.changed.Wait()
	}
	s.file = path
}

// SetSyslog also sends messages to w; nil turns that off.
func (s *Sink) SetSyslog(w *Syslog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.sys) > 0 || s.busy {
		s.changed.Wait()
	}
	s.syslog = w
}

// Enabled reports whether lines of level l are written.
func (s *Sink) Enabled(l slog.Level) bool {
	return int64(l) >= s.level.Load() && s.level.Load() != int64(levelNothing)
}

// add queues the line of a message.
func (s *Sink) add(t time.Time, l slog.Level, msg string, attrs []slog.Attr) {
	msg = printable(msg[:min(len(msg), MaxMessage)])
	msg = msg[:min(len(msg), MaxMessage)]
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.roomFor(len(msg)) {
		return
	}
	s.lines = s.form.append(s.lines, s.pid, t, l, msg, attrs)
	if s.syslog != nil {
		s.sys = append(s.sys, sysMessage{t, l, msg})
	}
	s.changed.Broadcast()
}

// Raw queues a line without a prefix and does not send it to syslog. In a structured format
// the line becomes the message of a record.
func (s *Sink) Raw(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.roomFor(len(line)) {
		return
	}
	if s.form.structured() {
		s.lines = s.form.append(s.lines, s.pid, time.Now(), LevelWarning, line, nil)
	} else {
		s.lines = append(append(s.lines, line...), '\n')
	}
	s.changed.Broadcast()
}

// roomFor reports whether n bytes more may wait, and counts the line as lost
// if not. The caller holds mu.
func (s *Sink) roomFor(n int) bool {
	if s.closed || len(s.lines)+n > logQueueBytes {
		s.dropped++
		return false
	}
	return true
}

// Flush waits until all queued lines are written or the timeout expires.
func (s *Sink) Flush(timeout time.Duration) {
	expired := false
	timer := time.AfterFunc(timeout, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		expired = true
		s.changed.Broadcast()
	})
	defer timer.Stop()
	s.mu.Lock()
	defer s.mu.Unlock()
	for (len(s.lines) > 0 || s.busy) && !expired {
		s.changed.Wait()
	}
}

// Close flushes the sink and stops its goroutine. Later lines are discarded.
func (s *Sink) Close(timeout time.Duration) {
	s.Flush(timeout)
	s.mu.Lock()
	s.closed = true
	s.changed.Broadcast()
	s.mu.Unlock()
}

// write is the writer goroutine. It writes all queued lines in one batch, and reopens the file each
// time.
func (s *Sink) write() {
	var spare []byte
	var spareSys []sysMessage
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		for len(s.lines) == 0 && !s.closed {
			s.changed.Wait()
		}
		if len(s.lines) == 0 {
			return
		}
		if s.dropped > 0 {
			msg := "Dropped " + plural.Count(s.dropped, "log line") + " because the log could not be written fast enough."
			s.lines = s.form.append(s.lines, s.pid, time.Now(), LevelWarning, msg, nil)
			s.dropped = 0
		}
		lines, sys, file, trusted, syslog := s.lines, s.sys, s.file, s.trusted, s.syslog
		s.lines, s.sys, s.busy = spare[:0], spareSys[:0], true
		s.mu.Unlock()
		s.writeOut(file, trusted, lines)
		if syslog != nil {
			syslog.write(sys)
		}
		s.mu.Lock()
		clear(sys)
		spare, spareSys, s.busy = lines, sys, false
		s.changed.Broadcast()
	}
}

// writeOut appends lines to the file, or to stdout. What cannot be written is
// lost, silently unless the file is not trusted.
//
// Rule: C-114.
func (s *Sink) writeOut(file string, trusted safefile.Owners, lines []byte) {
	if file == "" {
		_, _ = s.stdout.Write(lines)
		return
	}
	f, err := OpenFile(file, trusted)
	if safefile.IsUntrusted(err) {
		s.reportRefusal("Dropping log lines because " + file + " is not trusted: " + err.Error())
	}
	if err != nil {
		return
	}
	s.refusal = ""
	_, _ = f.Write(lines)
	_ = f.Close()
}

// reportRefusal writes message to stdout, unless it repeats the previous one.
//
// Rule: R-26.
func (s *Sink) reportRefusal(message string) {
	if message == s.refusal {
		return
	}
	s.refusal = message
	s.mu.Lock()
	line := s.form.append(nil, s.pid, time.Now(), LevelWarning, message, nil)
	s.mu.Unlock()
	_, _ = s.stdout.Write(line)
}

// levelMark is the character that shows a level.
func levelMark(l slog.Level) byte {
	switch {
	case l >= LevelWarning:
		return '#'
	case l >= LevelNotice:
		return '*'
	case l >= LevelVerbose:
		return '-'
	default:
		return '.'
	}
}

// LevelOfMark returns the level that a Redis level mark (. - * #) stands for.
func LevelOfMark(mark byte) slog.Level {
	switch mark {
	case '#':
		return LevelWarning
	case '*':
		return LevelNotice
	case '-':
		return LevelVerbose
	default:
		return LevelDebug
	}
}

// lineHandler lets slog print to a sink. The message is the original's text
// and stands alone: attributes are shown in JSON only.
type lineHandler struct{ sink *Sink }

func (h lineHandler) Enabled(_ context.Context, l slog.Level) bool { return h.sink.Enabled(l) }

func (h lineHandler) Handle(_ context.Context, r slog.Record) error {
	var attrs []slog.Attr
	r.Attrs(func(a slog.Attr) bool { attrs = append(attrs, a); return true })
	h.sink.add(r.Time, r.Level, r.Message, attrs)
	return nil
}

func (h lineHandler) WithAttrs([]slog.Attr) slog.Handler { return h }
func (h lineHandler) WithGroup(string) slog.Handler      { return h }
