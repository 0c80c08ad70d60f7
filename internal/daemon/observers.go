package daemon

import (
	"log/slog"
	"sync/atomic"
	"time"

	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

const (
	// maxPendingUpdates is how many events and reports may wait for one observer.
	// It leaves room for an event about every instance of several thousand masters.
	maxPendingUpdates = 16384

	// observerFlushTime is how long a reader or a shutdown waits for pending updates.
	observerFlushTime = 250 * time.Millisecond
)

// historyFeed delivers reports from the event loop to the history.
//
// Rule: O-7a.
type historyFeed struct {
	isCluster func(name string) bool // false for every name until the core exists

	store *history.Store
	guard *observer.Guard
	queue *observer.Queue
}

func newHistoryFeed(store *history.Store, log *slog.Logger) *historyFeed {
	guard := observer.NewGuard("the failover history", log)
	return &historyFeed{func(string) bool { return false }, store, guard, observer.NewQueue(guard, maxPendingUpdates)}
}

func (f *historyFeed) report(r *status.Report) { f.queue.Put(func() { f.store.Keep(r) }) }

// command replies to SENTINEL HISTORY on the client's goroutine. It flushes first,
// so that a client finds the report of a change that it has just made.
func (f *historyFeed) command(args [][]byte, watched func(string) bool) (reply resp.Value) {
	f.queue.Flush(observerFlushTime)
	if err := f.guard.Run(func() { reply = f.store.Command(args, watched, f.isCluster) }); err != nil {
		return resp.Err("ERR " + err.Error())
	}
	return reply
}

func (f *historyFeed) close() {
	f.queue.Flush(observerFlushTime)
	f.queue.Close()
	f.store.Close()
}

// eventSink is the HTTP server as a receiver of updates.
type eventSink interface {
	watcher
	// Gap reports that updates were dropped.
	Gap()
}

// eventFeed delivers events and reports from the event loop to the HTTP server.
//
// Rule: O-7a, O-28.
type eventFeed struct {
	sink    eventSink
	queue   *observer.Queue
	dropped atomic.Bool
}

func newEventFeed(sink eventSink, log *slog.Logger) *eventFeed {
	return &eventFeed{sink: sink, queue: observer.NewQueue(observer.NewGuard("the HTTP event stream", log), maxPendingUpdates)}
}

func (f *eventFeed) event(e event.Event) { f.put(func() { f.sink.Event(e) }) }

func (f *eventFeed) report(r *status.Report) { f.put(func() { f.sink.Report(r) }) }

func (f *eventFeed) put(update func()) {
	queued := f.queue.Put(func() {
		update()
		// Signal the gap after the backlog, so that no stale update follows it.
		if f.queue.Len() == 0 && f.dropped.Swap(false) {
			f.sink.Gap()
		}
	})
	if !queued {
		f.dropped.Store(true)
	}
}

// Event implements watcher.
func (p *service) Event(e event.Event) {
	if p.events != nil {
		p.events.event(e)
	}
}

// Report implements watcher.
func (p *service) Report(r *status.Report) {
	p.reports.report(r)
	if p.events != nil {
		p.events.report(r)
	}
}

// observe runs metrics and watcher code on the event loop and contains its panics.
//
// Rule: O-7a.
func (n *node) observe(f func()) {
	_ = n.observers.Run(f) // already logged
}
