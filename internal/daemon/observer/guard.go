package observer

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"time"
)

// logInterval is the minimum time between two log entries of one Guard.
const logInterval = time.Minute

// ErrPanicked reports that guarded code panicked.
var ErrPanicked = errors.New("internal error; see the Sentinel log")

// Guard contains the panics of one observer. It is safe for concurrent use.
//
// Rule: O-7a.
type Guard struct {
	name string
	log  *slog.Logger

	mu         sync.Mutex
	loggedAt   time.Time
	suppressed int
}

// NewGuard returns a Guard that names the observer in its log entries.
func NewGuard(name string, log *slog.Logger) *Guard { return &Guard{name: name, log: log} }

// Run calls f. If f panics, Run logs the panic and returns ErrPanicked. f must
// release its locks with defer.
func (g *Guard) Run(f func()) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			err = ErrPanicked
			g.logPanic(reason)
		}
	}()
	f()
	return nil
}

func (g *Guard) logPanic(reason any) {
	if !g.warn(fmt.Sprintf("Internal error in %s; monitoring and failover continue. Please report this panic: %v", g.name, reason)) {
		return
	}
	// One entry per line, because the log truncates long messages.
	for line := range strings.Lines(string(debug.Stack())) {
		g.log.Warn(strings.TrimRight(line, "\n"))
	}
}

// warn logs a message unless it logged one recently, and reports whether it did.
func (g *Guard) warn(message string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if time.Since(g.loggedAt) < logInterval {
		g.suppressed++
		return false
	}
	if g.suppressed > 0 {
		message += fmt.Sprintf(" (failures suppressed since the previous message: %d)", g.suppressed)
	}
	g.loggedAt, g.suppressed = time.Now(), 0
	g.log.Warn(message)
	return true
}
