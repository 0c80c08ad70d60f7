package testbed

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Event is one message that a Sentinel published.
type Event struct {
	At      time.Time // when it was received
	Node    string    // name of the Sentinel
	Name    string    // channel
	Payload string
}

func (e Event) String() string { return e.Node + " " + e.Name + " " + e.Payload }

// Events records what Sentinels publish. All methods are safe for concurrent
// use.
type Events struct {
	mu      sync.Mutex
	all     []Event
	clients []*Client
	latest  map[string]*subscription // by node
	wg      sync.WaitGroup
}

// subscription is the connection on which one Sentinel's events arrive.
type subscription struct {
	client *Client
	ended  chan struct{} // closed when its reader is done

	pings, pongs atomic.Int64
}

// Follow records every event of s from now on, until s ends or Close. After a
// restart of s it must be called again.
func (e *Events) Follow(s *Sentinel) error {
	c, err := Dial(s.Addr(), s.Pass)
	if err != nil {
		return err
	}
	if _, err := c.Do("PSUBSCRIBE", "*"); err != nil {
		c.Close()
		return err
	}
	c.Timeout = time.Hour // silence is no failure: Close or the end of s ends it
	e.mu.Lock()
	defer e.mu.Unlock()
	e.clients = append(e.clients, c)
	sub := &subscription{client: c, ended: make(chan struct{})}
	if e.latest == nil {
		e.latest = make(map[string]*subscription)
	}
	e.latest[s.Name] = sub
	e.wg.Go(func() {
		defer close(sub.ended)
		e.read(s.Name, sub)
	})
	return nil
}

func (e *Events) subscription(node string) *subscription {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.latest[node]
}

// Drained waits until all is recorded that a Sentinel, which has ended now,
// had published.
func (e *Events) Drained(node string) {
	if sub := e.subscription(node); sub != nil {
		<-sub.ended
	}
}

// Sync waits until every event that s has published so far is recorded. Events
// arrive on their own connection, so a query can show a change before its event
// is recorded. A subscriber's PONG follows all earlier events.
func (e *Events) Sync(s *Sentinel, patience time.Duration) error {
	sub := e.subscription(s.Name)
	if sub == nil {
		return nil
	}
	want := sub.pings.Add(1)
	// Client.Send is not safe while the reader is in Receive. If the write fails, the reader ends too.
	_, _ = sub.client.conn.Write([]byte("PING\r\n"))
	return Until(patience, func() error {
		select {
		case <-sub.ended:
			return nil
		default:
		}
		if sub.pongs.Load() < want {
			return fmt.Errorf("%s has not replied to its subscriber's PING", s.Name)
		}
		return nil
	})
}

func (e *Events) read(node string, sub *subscription) {
	for {
		v, err := sub.client.Receive()
		if err != nil {
			return
		}
		if len(v.Elems) == 2 && v.Elems[0].Str == "pong" {
			sub.pongs.Add(1)
		}
		if len(v.Elems) != 4 || v.Elems[0].Str != "pmessage" {
			continue
		}
		e.mu.Lock()
		e.all = append(e.all, Event{At: time.Now(), Node: node, Name: v.Elems[2].Str, Payload: v.Elems[3].Str})
		e.mu.Unlock()
	}
}

// Close ends the recording.
func (e *Events) Close() {
	e.mu.Lock()
	for _, c := range e.clients {
		c.Close()
	}
	e.mu.Unlock()
	e.wg.Wait()
}

// Since are the events received at t or later, in order of arrival.
func (e *Events) Since(t time.Time) []Event {
	e.mu.Lock()
	defer e.mu.Unlock()
	i := slices.IndexFunc(e.all, func(x Event) bool { return !x.At.Before(t) })
	if i < 0 {
		return nil
	}
	return slices.Clone(e.all[i:])
}

// Named are the events since t of one name, of one node or of all if node is
// "".
func (e *Events) Named(t time.Time, node, name string) []Event {
	return slices.DeleteFunc(e.Since(t), func(x Event) bool {
		return x.Name != name || node != "" && x.Node != node
	})
}

// Text is the transcript since t: milliseconds, node, event.
func (e *Events) Text(t time.Time) string {
	var s strings.Builder
	for _, x := range e.Since(t) {
		fmt.Fprintf(&s, "%8.1f ms  %s\n", float64(x.At.Sub(t).Microseconds())/1000, x)
	}
	return s.String()
}
