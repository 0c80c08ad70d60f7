package web

import (
	"net/http"
	"sync"
	"time"

	"gosentinel/sentinel/status"
)

const (
	keptEvents        = 10_000 // for all masters together
	defaultEventLimit = 200
)

// eventLog keeps the latest events in memory, for clients that were not connected when they occurred.
//
// Rule: O-28a.
type eventLog struct {
	mu     sync.Mutex
	events []loggedEvent // oldest first
	lastID uint64
	// completeSince is the time after which no event is missing.
	completeSince status.Moment
}

type loggedEvent struct {
	ID uint64 `json:"id"`
	told
}

type recentEvents struct {
	Events        []loggedEvent `json:"events"` // newest first
	CompleteSince status.Moment `json:"complete_since"`
}

func (l *eventLog) add(e told) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.events) == keptEvents {
		l.completeSince = max(l.completeSince, l.events[0].At)
		l.events = l.events[1:]
	}
	l.lastID++
	l.events = append(l.events, loggedEvent{l.lastID, e})
}

// markGap records that events were dropped before they reached the log.
func (l *eventLog) markGap() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.completeSince = status.Moment(time.Now().UnixMilli())
}

// latest returns the events of one master, or all events if master is empty.
func (l *eventLog) latest(master string, limit int) recentEvents {
	l.mu.Lock()
	defer l.mu.Unlock()
	found := recentEvents{Events: []loggedEvent{}, CompleteSince: l.completeSince}
	for i := len(l.events) - 1; i >= 0; i-- {
		e := &l.events[i]
		if master != "" && e.Master != master {
			continue
		}
		if len(found.Events) == limit {
			found.CompleteSince = max(found.CompleteSince, e.At)
			break
		}
		found.Events = append(found.Events, *e)
	}
	return found
}

func (s *Server) recentEvents(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	limit, bad := number(q.Get("limit"), defaultEventLimit)
	if bad {
		refuse(w, http.StatusBadRequest, badLimit)
		return
	}
	answer(w, http.StatusOK, s.events.latest(s.masterName(r.Context(), q.Get("master")), limit))
}
