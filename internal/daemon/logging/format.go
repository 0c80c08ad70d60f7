package logging

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"os"
	"syscall"
	"time"

	"gosentinel/conf"
)

// Format selects how lines are written. The zero Format is the Redis log format.
//
// Rule: O-77, C-134.
type Format struct {
	JSON      bool   // `#gosentinel log-format json`; it takes precedence over Style
	Style     string // `log-format`
	Timestamp string // `log-timestamp-format`
	Journal   bool   // prefix each line with its priority, which journald strips
}

// FormatOf returns the format that a configuration selects.
func FormatOf(cfg *conf.Config) Format {
	return Format{
		JSON:      cfg.State.LogFormat == "json",
		Style:     cfg.Settings.LogFormat,
		Timestamp: cfg.Settings.LogTimestamp,
		Journal:   cfg.Settings.LogFile == "" && toJournal(os.Stdout),
	}
}

// structured reports whether a parser expects every line to be a record.
func (f Format) structured() bool { return f.JSON || f.Style == "json" || f.Style == "logfmt" }

// levelNames are the levels in JSON.
var levelNames = map[slog.Level]string{LevelDebug: "debug", LevelVerbose: "verbose", LevelNotice: "notice", LevelWarning: "warning"}

// append appends a line.
func (f Format) append(b []byte, pid string, t time.Time, l slog.Level, msg string, attrs []slog.Attr) []byte {
	if !f.JSON {
		if f.Journal {
			b = fmt.Appendf(b, "<%d>", severity(l))
		}
		return f.appendServerLine(b, pid, t, l, msg)
	}
	var line bytes.Buffer
	h := slog.NewJSONHandler(&line, &slog.HandlerOptions{Level: LevelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		switch a.Key {
		case slog.TimeKey:
			a.Value = slog.StringValue(t.Format("2006-01-02T15:04:05.000Z07:00"))
		case slog.LevelKey:
			a.Value = slog.StringValue(levelNames[l])
		}
		return a
	}})
	r := slog.NewRecord(t, l, msg, 0)
	r.AddAttrs(slog.String("pid", pid), slog.String("role", "sentinel"))
	r.AddAttrs(attrs...)
	_ = h.Handle(context.Background(), r) // a buffer takes all
	return append(b, line.Bytes()...)
}

// toJournal tells whether a file is the journal of systemd, by what that says of it.
func toJournal(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	st, ok := info.Sys().(*syscall.Stat_t)
	return ok && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", st.Dev, st.Ino)
}

// SetFormat sets the format of subsequent lines.
func (s *Sink) SetFormat(f Format) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.form = f
}
