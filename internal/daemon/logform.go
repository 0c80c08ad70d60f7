package daemon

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

// logForm is how lines are written; the zero logForm is that of C-113.
//
// Rule: O-77, C-134.
type logForm struct {
	json      bool   // `#gosentinel log-format json`; it takes precedence over format
	format    string // `log-format`
	timestamp string // `log-timestamp-format`
	journal   bool   // each line begins with its priority, which the journal of systemd takes off
}

// newLogForm returns the form that a configuration selects.
func newLogForm(cfg *conf.Config) logForm {
	return logForm{
		json:      cfg.State.LogFormat == "json",
		format:    cfg.Settings.LogFormat,
		timestamp: cfg.Settings.LogTimestamp,
		journal:   cfg.Settings.LogFile == "" && toJournal(os.Stdout),
	}
}

// structured reports whether a parser expects every line to be a record.
func (f logForm) structured() bool { return f.json || f.format == "json" || f.format == "logfmt" }

// levelNames are the levels in JSON.
var levelNames = map[slog.Level]string{levelDebug: "debug", levelVerbose: "verbose", levelNotice: "notice", levelWarning: "warning"}

// append appends a line.
func (f logForm) append(b []byte, pid string, t time.Time, l slog.Level, msg string, attrs []slog.Attr) []byte {
	if !f.json {
		if f.journal {
			b = fmt.Appendf(b, "<%d>", severity(l))
		}
		return f.appendServerLine(b, pid, t, l, msg)
	}
	var line bytes.Buffer
	h := slog.NewJSONHandler(&line, &slog.HandlerOptions{Level: levelDebug, ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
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

// setForm changes how the lines that follow are written.
func (s *logSink) setForm(f logForm) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.form = f
}
