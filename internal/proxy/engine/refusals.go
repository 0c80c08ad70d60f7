package engine

import (
	"sync"
	"time"
)

// crossSlotLogInterval is longer than logInterval because an application repeats such a command
// until it is changed. Redisson, for example, renews its locks every 10 s.
const crossSlotLogInterval = time.Minute

// refusalLog limits the rate at which refused connections and commands are logged.
type refusalLog struct {
	mu       sync.Mutex
	messages map[string]refusalCount
}

type refusalCount struct {
	nextAt     time.Duration
	suppressed int
}

// admit reports whether a message may be logged, and how many like it were suppressed before it.
func (l *refusalLog) admit(message string, now, interval time.Duration) (suppressed int, due bool) {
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
	l.messages[message] = refusalCount{nextAt: now + interval}
	return count.suppressed, true
}

// LogRefusal logs why a connection was refused, at most once per message every 10 s. message must
// be a constant; details are the attributes of the log line.
//
// Rule: P-93.
func (e *Engine) LogRefusal(message string, details ...any) {
	e.warnAtMostEvery(logInterval, message, details...)
}

func (e *Engine) warnAtMostEvery(interval time.Duration, message string, details ...any) {
	suppressed, due := e.refusals.admit(message, e.options.Now(), interval)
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

// logCrossSlot logs a CROSSSLOT refusal, which some libraries hide from the application. It omits
// the keys, because their names can contain personal data.
//
// Rule: P-73.
func (s *session) logCrossSlot(commandName string) {
	const message = "refused a command with CROSSSLOT: the keys of a command, script or transaction must share a hash tag"
	s.worker.engine.warnAtMostEvery(crossSlotLogInterval, message, "command", commandName, "address", s.sock.PeerAddress())
}
