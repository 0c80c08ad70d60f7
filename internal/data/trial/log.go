package trial

import "sync"

// logEndBytes is how much of each end of a log is kept. A crash report follows the cause of a failure,
// and a checker prints its result at the end.
const logEndBytes = 128 << 10

// Log keeps both ends of a program's output. Any goroutine may use it.
type Log struct {
	mu         sync.Mutex
	head, tail []byte
}

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	room := min(len(p), logEndBytes-len(l.head))
	l.head = append(l.head, p[:room]...)
	l.tail = append(l.tail, p[room:]...)
	l.tail = l.tail[max(0, len(l.tail)-logEndBytes):]
	return len(p), nil
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.head) + string(l.tail)
}

// Cause returns the warnings that explain a failure, or else err with the start of the log.
func (l *Log) Cause(err error) string {
	_, reason := cause(l.String(), err)
	return reason
}
