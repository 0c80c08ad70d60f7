package observer

import (
	"fmt"
	"time"
)

// Queue runs the updates of one observer in order, on its own goroutine and under
// a Guard. It is safe for concurrent use.
//
// Rule: O-7a.
type Queue struct {
	guard   *Guard
	updates chan func()
	closed  chan struct{}
}

// NewQueue starts a Queue that holds at most size pending updates.
func NewQueue(guard *Guard, size int) *Queue {
	q := &Queue{guard: guard, updates: make(chan func(), size), closed: make(chan struct{})}
	go q.run()
	return q
}

// Put queues an update and never blocks. If the queue is full, Put drops the
// update, logs that and returns false.
func (q *Queue) Put(update func()) bool {
	select {
	case q.updates <- update:
		return true
	default:
		q.guard.warn(fmt.Sprintf("Dropping updates for %s: its queue of %d is full; monitoring and failover continue", q.guard.name, cap(q.updates)))
		return false
	}
}

// Len returns the number of pending updates.
func (q *Queue) Len() int { return len(q.updates) }

// Flush waits until all earlier updates have run, for at most timeout.
func (q *Queue) Flush(timeout time.Duration) {
	done, expired := make(chan struct{}), time.After(timeout)
	select {
	case q.updates <- func() { close(done) }:
	case <-expired:
		return
	}
	select {
	case <-done:
	case <-expired:
	}
}

// Close stops the Queue. Pending and later updates may never run.
func (q *Queue) Close() { close(q.closed) }

func (q *Queue) run() {
	for {
		select {
		case update := <-q.updates:
			_ = q.guard.Run(update) // already logged
		case <-q.closed:
			return
		}
	}
}
