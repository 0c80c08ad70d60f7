package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/sys/httpserve"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

const (
	ringSize     = 4096
	coalesce     = 100 * time.Millisecond // changes of masters within it are told together
	vitalsEvery  = 10 * time.Second
	maxPerSecond = 64 // masters that are looked at again at once
	retryMillis  = 2000
)

// stream holds the recent events for all subscribers. Each has its own position, and one that is too
// slow is told that it has missed events. No subscriber delays the publisher or another subscriber.
//
// Rule: O-28.
type stream struct {
	s    *Server
	boot string

	mu      sync.Mutex
	ring    [ringSize]message
	next    uint64 // the number of the next message
	news    chan struct{}
	readers int
	dirty   map[string]bool // masters that have changed
	looking bool
	beating bool
}

type message struct {
	kind   string
	master string
	data   []byte
}

func newStream(s *Server) *stream {
	return &stream{s: s, boot: strconv.FormatInt(time.Now().UnixMilli(), 36), news: make(chan struct{}), dirty: map[string]bool{}}
}

// told is an event as the stream has it.
type told struct {
	Name     string        `json:"name"`
	Payload  string        `json:"payload"`
	At       status.Moment `json:"at"`
	Level    string        `json:"level"`
	Master   string        `json:"master,omitempty"`
	Kind     string        `json:"kind,omitempty"`
	Instance string        `json:"instance,omitempty"`
	RunID    string        `json:"run_id,omitempty"`
	Epoch    uint64        `json:"epoch,omitempty"`
}

var levels = [...]string{event.LevelDebug: "debug", event.LevelVerbose: "verbose", event.LevelNotice: "notice", event.LevelWarning: "warning"}

func (t *stream) event(e event.Event) {
	if e.LogOnly {
		return
	}
	t.s.masters.changed(e.Master)
	shown := told{e.Name, e.Payload, status.Moment(time.Now().UnixMilli()), levels[e.Level], e.Master, e.Kind, e.Instance, e.RunID, e.Epoch}
	t.s.events.add(shown)
	t.put("event", e.Master, shown)
	t.markChanged(e.Master)
}

// markChanged schedules a message with the current state of a master.
func (t *stream) markChanged(master string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if master != "" && t.readers > 0 {
		t.dirty[master] = true
		if !t.looking {
			t.looking = true
			time.AfterFunc(coalesce, t.look)
		}
	}
}

// put adds a message about a master, or about none if master is empty.
func (t *stream) put(kind, master string, v any) {
	data, err := escape.Marshal(v)
	if err != nil {
		return // every type that is published here can be encoded
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ring[t.next%ringSize] = message{kind, master, data}
	t.next++
	close(t.news)
	t.news = make(chan struct{})
}

// look tells how the masters are that have changed.
func (t *stream) look() {
	t.mu.Lock()
	var names []string
	for name := range t.dirty {
		if len(names) < maxPerSecond {
			names = append(names, name)
			delete(t.dirty, name)
		}
	}
	t.mu.Unlock()
	ctx, stop := context.WithTimeout(context.Background(), httpserve.WriteTimeout)
	defer stop()
	for _, name := range names {
		_ = t.s.panics.Run(func() { t.putMaster(ctx, name) }) // net/http does not recover on a timer's goroutine
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.looking = len(t.dirty) > 0 && t.readers > 0; t.looking {
		time.AfterFunc(coalesce, t.look)
	}
}

// putMaster adds a message with the current state of a master.
func (t *stream) putMaster(ctx context.Context, name string) {
	switch o, ok, err := t.s.overview(ctx, name); {
	case errors.Is(err, observer.ErrPanicked): // a retry would fail the same way
	case err != nil:
		t.markChanged(name)
	case ok:
		t.put("master", name, o)
	default:
		t.put("gone", name, map[string]string{"name": name})
	}
}

// serve streams events to one client.
func (t *stream) serve(w http.ResponseWriter, r *http.Request) {
	at, ok := t.join(r.Header.Get("Last-Event-ID"))
	if !ok {
		busy(w, fmt.Errorf("too many event streams (the limit is %d); retry later", maxStreams))
		return
	}
	defer t.leave()
	defer httpserve.Pin(r)()
	control := http.NewResponseController(w)
	w.Header().Set("Content-Type", "text/event-stream")
	fmt.Fprintf(w, "retry: %d\n\n", retryMillis)
	master := t.s.masterName(r.Context(), r.URL.Query().Get("master"))
	if v, err := t.s.vitals(r.Context()); err == nil {
		data, _ := escape.Marshal(v) // it has a form
		fmt.Fprintf(w, "event: vitals\ndata: %s\n\n", data)
	}
	for {
		// Before the first write: a batch that exceeds the buffer is sent before the flush.
		if control.SetWriteDeadline(time.Now().Add(httpserve.WriteTimeout)) != nil {
			return
		}
		batch, next, gap, news := t.since(at)
		if gap {
			fmt.Fprintf(w, "event: gap\nid: %s-%d\ndata: {}\n\n", t.boot, next)
		}
		for i, m := range batch {
			if master == "" || m.master == master || m.kind == "gap" {
				fmt.Fprintf(w, "event: %s\nid: %s-%d\ndata: %s\n\n", m.kind, t.boot, next-uint64(len(batch)-i)+1, m.data)
			}
		}
		at = next
		if control.Flush() != nil {
			return
		}
		select {
		case <-news:
		case <-r.Context().Done():
			return
		case <-t.s.ending:
			return
		}
	}
}

// beat tells all how this Sentinel is, while anybody follows: one look for all of them.
func (t *stream) beat() {
	ctx, stop := context.WithTimeout(context.Background(), httpserve.WriteTimeout)
	defer stop()
	_ = t.s.panics.Run(func() { // already logged
		if v, err := t.s.vitals(ctx); err == nil {
			t.put("vitals", "", v)
		}
	})
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.beating = t.readers > 0; t.beating {
		time.AfterFunc(vitalsEvery, t.beat)
	}
}

// join gives the place of a new reader, who may have been here before.
func (t *stream) join(last string) (at uint64, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.readers == maxStreams {
		return 0, false
	}
	t.readers++
	if !t.beating {
		t.beating = true
		time.AfterFunc(vitalsEvery, t.beat)
	}
	at = t.next
	if last != "" {
		at = 0 // of another life, unless it says otherwise: that is a gap
		if boot, number, found := strings.Cut(last, "-"); found && boot == t.boot {
			if n, err := strconv.ParseUint(number, 10, 64); err == nil && n <= t.next {
				at = n
			}
		}
		if at == 0 && t.next <= ringSize {
			at = missed
		}
	}
	return at, true
}

// missed is the position of a client whose last event came from an earlier process.
const missed = ^uint64(0)

func (t *stream) leave() {
	t.mu.Lock()
	t.readers--
	t.mu.Unlock()
}

// since gives the messages from a place on, and what is closed when there are more.
func (t *stream) since(at uint64) (batch []message, next uint64, gap bool, news <-chan struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if at == missed || t.next > ringSize && at < t.next-ringSize {
		return nil, t.next, true, t.news
	}
	for ; at < t.next; at++ {
		batch = append(batch, t.ring[at%ringSize])
	}
	return batch, t.next, false, t.news
}
