package logtest

import (
	"context"
	"log/slog"
	"regexp"
	"strings"
	"sync"
)

// Recorder is a slog.Handler that stores each message after its Redis level mark, as in "#
// text".
type Recorder struct {
	mu    sync.Mutex
	lines []string
}

// Enabled accepts every level.
func (l *Recorder) Enabled(context.Context, slog.Level) bool { return true }

// WithAttrs discards the attributes.
func (l *Recorder) WithAttrs([]slog.Attr) slog.Handler { return l }

// WithGroup discards the group.
func (l *Recorder) WithGroup(string) slog.Handler { return l }

// Handle stores one record.
func (l *Recorder) Handle(_ context.Context, r slog.Record) error {
	mark := map[slog.Level]string{slog.LevelDebug: ".", slog.LevelDebug + 2: "-", slog.LevelInfo: "*", slog.LevelWarn: "#"}[r.Level]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, mark+" "+r.Message)
	return nil
}

// Take returns the stored lines and clears them.
func (l *Recorder) Take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := l.lines
	l.lines = nil
	return lines
}

// Messages splits a Redis-format log into lines and strips the process ID and timestamp.
func Messages(log string) []string {
	prefix := regexp.MustCompile(`^[0-9]+:X [0-9]{2} [A-Z][a-z]{2} [0-9]{4} [0-9:]{8}\.[0-9]{3} `)
	var out []string
	for line := range strings.Lines(log) {
		out = append(out, prefix.ReplaceAllString(strings.TrimSuffix(line, "\n"), ""))
	}
	return out
}
