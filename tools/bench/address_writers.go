package main

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// writersEach is how many clients write through each way.
	writersEach = 4
	// writePace is between two writes of one client, retryPace before it connects anew.
	writePace, retryPace = 2 * time.Millisecond, 50 * time.Millisecond
	// writePatience is how long a client waits for a connection, and for an answer.
	writePatience = 5 * time.Second
	// steadyWrites of each client in a row show that it is served.
	steadyWrites = 50
)

// attempt is one write, and how it ended. Its key is its place in the log.
type attempt struct {
	at  time.Time // of its end
	end ending
}

type ending int

const (
	written ending = iota // acknowledged
	refused               // an error reply, or a new connection that served nothing
	cut                   // a connection that had served was closed, or silent for too long
)

// notice is what one client has noticed.
type notice struct {
	gap          time.Duration // the longest between two writes
	errors, cuts int
	written      []int // numbers of the keys that were acknowledged
}

// noticed looks at a part of a log.
func noticed(log []attempt, from, to time.Time) (n notice) {
	last := from
	for k, a := range log {
		if a.at.After(to) {
			break
		}
		switch since := a.at.After(from); {
		case !since && a.end == written:
			last = a.at
		case !since:
		case a.end == written:
			n.written = append(n.written, k)
			n.gap = max(n.gap, a.at.Sub(last))
			last = a.at
		case a.end == refused:
			n.errors++
		case a.end == cut:
			n.cuts++
		}
	}
	n.gap = max(n.gap, to.Sub(last))
	return n
}

// writer sets one key after the other on one connection, and makes another after each
// request that failed, as clients do at an error that tells of a replica.
type writer struct {
	door   *door
	prefix string // of its keys

	mu     sync.Mutex
	log    []attempt // to be read without the lock once it has ended
	steady int       // writes since the last failure or goOn
}

func (w *writer) run(stop <-chan struct{}) {
	var c *testbed.Client
	served := false
	for n := 0; ; n++ {
		var err error
		if c == nil {
			served = false
			c, err = testbed.DialTimeout(w.door.addr(), "", writePatience)
		}
		if err == nil {
			c.Timeout = writePatience
			_, err = c.Do("SET", w.prefix+strconv.Itoa(n), "1")
		}
		end, pace := written, writePace
		if err != nil {
			end, pace = refused, retryPace
			if _, replied := errors.AsType[testbed.ReplyError](err); served && !replied {
				end = cut
			}
			if c != nil {
				c.Close()
				c = nil
			}
		}
		served = err == nil
		w.note(end)
		select {
		case <-stop:
			if c != nil {
				c.Close()
			}
			return
		case <-time.After(pace):
		}
	}
}

func (w *writer) note(end ending) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = append(w.log, attempt{time.Now(), end})
	w.steady++
	if end != written {
		w.steady = 0
	}
}

// writers are those of all ways.
type writers struct {
	all   []*writer
	stop  chan struct{}
	once  sync.Once
	ended sync.WaitGroup
}

func startWriters(doors []*door) *writers {
	ws := &writers{stop: make(chan struct{})}
	for _, d := range doors {
		for k := range writersEach {
			w := &writer{door: d, prefix: fmt.Sprintf("%d.%d:", d.way, k)}
			ws.all = append(ws.all, w)
			ws.ended.Go(func() { w.run(ws.stop) })
		}
	}
	return ws
}

// end waits until all have ended.
func (ws *writers) end() {
	ws.once.Do(func() { close(ws.stop) })
	ws.ended.Wait()
}

// of are the writers of one way.
func (ws *writers) of(d *door) (some []*writer) {
	for _, w := range ws.all {
		if w.door == d {
			some = append(some, w)
		}
	}
	return some
}

// goOn waits until each is served again and again.
func (ws *writers) goOn() error {
	for _, w := range ws.all {
		w.mu.Lock()
		w.steady = 0
		w.mu.Unlock()
	}
	return testbed.Until(healPatience, func() error {
		for _, w := range ws.all {
			w.mu.Lock()
			n := w.steady
			w.mu.Unlock()
			if n < steadyWrites {
				return fmt.Errorf("%v: a client has written %d times in a row", w.door.way, n)
			}
		}
		return nil
	})
}
