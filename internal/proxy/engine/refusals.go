package engine

import (
	"sync"
	"time"
)

// refusalLog limits the rate at which refused connections are logged.
type refusalLog struct {
	mu       sync.Mutex
	messages map[string]refusalCount
}

type refusalCount struct {
	nextAt     time.Duration
	suppressed int
}

// admit reports whether a message may be logged, and how many like it were suppressed before it.
func (l *refusalLog) admit(message string, now time.Duration) (suppressed int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.messages == nil {
		l.messages = map[string]refusalCount{}
	}
	count := l.messages[message]
	if now < count.nextAt {
		count.suppressed++
		l.messages[message] = count
		return 0, false
	}
	l.messages[message] = refusalCount{nextAt: now + logInterval}
	return count.suppressed, true
}

// LogRefusal logs why a connection was refused, at most once per message every 10 s. message must
// be a constant; details are the attributes of the log line.
//
// Rule: P-93.
func (e *Engine) LogRefusal(message string, details ...any) {
	suppressed, due := e.refusals.admit(message, e.options.Now())
	if !due {
		return
	}
	if suppressed > 0 {
		details = append(details, "suppressed", suppressed)
	}
	e.options.Log.Warn(message, details...)
}

func (s *session) logFailedHandshake() {
	err := s.sock.HandshakeError()
	if err != nil {
		s.worker.engine.LogRefusal("refused a client: the TLS handshake failed", "address", s.sock.PeerAddress(), "error", err)
	}
}
