package proxy

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// crowd is clients of a proxy that do all kinds of things. Each has one connection for
// as long as it lives, and no error is expected.
type crowd struct {
	t       *testing.T
	d       *door
	members []*member
	exact   atomic.Bool // nothing that was acknowledged may be lost from now on
	over    atomic.Bool
	busy    sync.WaitGroup // those that end when it is over …
	waiting sync.WaitGroup // … and those that wait for another client
	once    sync.Once
}

// member is one client. What it does has results that grow by one.
type member struct {
	*testbed.Client
	name    string
	waits   bool // for what another does
	exact   bool // as that of the crowd was when its last turn began
	last    int64
	aborted int // transactions that the change of the master has ended
	turns   atomic.Int64
}

func gather(t *testing.T, d *door) *crowd {
	g := &crowd{t: t, d: d}
	t.Cleanup(g.end)
	return g
}

// add has another client do the same thing again and again. first is sent once before,
// if there is any.
func (g *crowd) add(name string, waits bool, do func(*member) error, first ...string) *member {
	g.t.Helper()
	c, err := g.d.dial()
	require.NoError(g.t, err)
	if len(first) > 0 {
		_, err := c.Do(first...)
		require.NoError(g.t, err, name)
	}
	m := &member{Client: c, name: name, waits: waits}
	g.members = append(g.members, m)
	all := &g.busy
	if waits {
		all = &g.waiting
	}
	all.Go(func() { g.live(m, do) })
	return m
}

func (g *crowd) live(m *member, do func(*member) error) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for !g.over.Load() {
		m.exact = g.exact.Load()
		if err := do(m); err != nil {
			if !m.waits || !g.over.Load() {
				g.t.Errorf("%s, behind %d: %v", m.name, m.last, err)
			}
			return
		}
		m.turns.Add(1)
		if !m.waits {
			<-pace.C
		}
	}
}

// goesOn waits until each client has had some more turns.
func (g *crowd) goesOn(turns int64) {
	g.t.Helper()
	from := make([]int64, len(g.members))
	for k, m := range g.members {
		from[k] = m.turns.Load()
	}
	for k, m := range g.members {
		fixture.Until(g.t, patience, func() error {
			if n := m.turns.Load() - from[k]; n < turns && !g.t.Failed() {
				return fmt.Errorf("%s has had %d turns of %d", m.name, n, turns)
			}
			return nil
		})
		require.False(g.t, g.t.Failed(), "a client has failed")
	}
}

// end has all clients finish what they do.
func (g *crowd) end() {
	g.once.Do(func() {
		g.over.Store(true)
		g.busy.Wait()
		for _, m := range g.members {
			m.Close()
		}
		g.waiting.Wait()
	})
}

// got takes the next result.
func (m *member) got(n int64) error {
	if m.exact && n != m.last+1 {
		return fmt.Errorf("%d follows %d", n, m.last)
	}
	m.last = n
	return nil
}

// counted checks the next result of INCR on a key that no other client writes to.
func (m *member) counted(n int64) error {
	if n > m.last+1 {
		return fmt.Errorf("%d follows %d: something was executed twice", n, m.last)
	}
	return m.got(n)
}

// counts adds one to a key.
func counts(key string) func(*member) error {
	return func(m *member) error {
		v, err := m.Do("INCR", key)
		if err != nil {
			return err
		}
		return m.counted(v.Int)
	}
}

// sets writes one key after the other.
func sets(prefix string) func(*member) error {
	return func(m *member) error {
		if _, err := m.Do("SET", prefix+strconv.FormatInt(m.last+1, 10), "1"); err != nil {
			return err
		}
		return m.got(m.last + 1)
	}
}

// transacts adds one to each of two keys, which never differ for anybody.
func transacts(m *member) error {
	for _, args := range [][]string{{"MULTI"}, {"INCR", "{twin}:a"}, {"INCR", "{twin}:b"}} {
		if _, err := m.Do(args...); err != nil {
			return fmt.Errorf("%q: %w", args, err)
		}
	}
	v, err := m.Do("EXEC")
	if err != nil {
		return fmt.Errorf("EXEC: %w", err)
	}
	if len(v.Elems) != 2 || v.Elems[0].Int != v.Elems[1].Int {
		return fmt.Errorf("EXEC: %v", v)
	}
	return m.counted(v.Elems[0].Int)
}

// compares looks at both keys of transacts.
func compares(m *member) error {
	v, err := m.Do("MGET", "{twin}:a", "{twin}:b")
	if err == nil && (len(v.Elems) != 2 || v.Elems[0].Str != v.Elems[1].Str) {
		err = fmt.Errorf("half a transaction: %v", v)
	}
	return err
}

// watches increments a watched key that no other client writes to.
func watches(key string) func(*member) error {
	return func(m *member) error {
		if _, err := m.Do("WATCH", key); err != nil {
			return fmt.Errorf("WATCH: %w", err)
		}
		v, err := m.Do("GET", key)
		if err != nil {
			return fmt.Errorf("GET: %w", err)
		}
		was, _ := strconv.ParseInt(v.Str, 10, 64)
		for _, args := range [][]string{{"MULTI"}, {"SET", key, strconv.FormatInt(was+1, 10)}} {
			if _, err := m.Do(args...); err != nil {
				return fmt.Errorf("%q: %w", args, err)
			}
		}
		v, err = m.Do("EXEC")
		switch {
		case err != nil:
			return fmt.Errorf("EXEC: %w", err)
		case v.Kind == resp.NullArray:
			m.aborted++
			return nil
		}
		return m.counted(was + 1)
	}
}

// pushes gives the worker that pops something to do.
func pushes(list string) func(*member) error {
	return func(m *member) error {
		if _, err := m.Do("RPUSH", list, strconv.FormatInt(m.last+1, 10)); err != nil {
			return err
		}
		return m.got(m.last + 1)
	}
}

func pops(list string) func(*member) error {
	return func(m *member) error {
		v, err := m.Do("BLPOP", list, "0")
		if err != nil {
			return err
		}
		if len(v.Elems) != 2 {
			return fmt.Errorf("BLPOP without a timeout gives %v", v)
		}
		n, err := strconv.ParseInt(v.Elems[1].Str, 10, 64)
		if err != nil {
			return err
		}
		return m.got(n)
	}
}

// expires waits for what never comes.
func expires(m *member) error {
	v, err := m.Do("BLPOP", "no jobs", "0.02")
	if err == nil && v.Kind != resp.NullArray {
		err = fmt.Errorf("BLPOP of nothing gives %v", v)
	}
	return err
}

// carries writes what is longer than any buffer of the proxy, and reads it back.
func carries(m *member) error {
	value := strings.Repeat(strconv.FormatInt(m.last+1, 10)+" ", 10000)
	if _, err := m.Do("SET", "large", value); err != nil {
		return err
	}
	v, err := m.Do("GET", "large")
	if err == nil && m.exact && v.Str != value {
		err = fmt.Errorf("%d bytes are read back, %.20q …, not the %d that were written, %.20q …", len(v.Str), v.Str, len(value), value)
	}
	if err != nil {
		return err
	}
	return m.got(m.last + 1)
}

// publishes tells the one who listens something.
func publishes(m *member) error {
	if _, err := m.Do("PUBLISH", "news", strconv.FormatInt(m.last+1, 10)); err != nil {
		return err
	}
	return m.got(m.last + 1)
}

func listens(m *member) error {
	v, err := m.Receive()
	if err != nil {
		return err
	}
	if len(v.Elems) != 3 || v.Elems[0].Str != "message" {
		return fmt.Errorf("no message: %v", v)
	}
	n, err := strconv.ParseInt(v.Elems[2].Str, 10, 64)
	if err != nil {
		return err
	}
	return m.got(n)
}

// pipeline is how many requests are sent at once.
const pipeline = 16

// hurries sends many requests before it reads an answer.
func hurries(m *member) error {
	for range pipeline {
		if err := m.Send("INCR", "hurried"); err != nil {
			return err
		}
	}
	for range pipeline {
		v, err := m.Receive()
		if err != nil {
			return err
		}
		if err := m.counted(v.Int); err != nil {
			return err
		}
	}
	return nil
}
