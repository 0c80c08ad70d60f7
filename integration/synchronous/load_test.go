package synchronous

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// load is clients that append unique numbers to their own lists. Client k pipelines k+1 writes,
// each followed by a read.
type load struct {
	proxy   *proxy
	writers [4]writer
	stop    func()
}

type writer struct {
	key          string
	rounds       atomic.Int64
	sent         int
	acknowledged []string
	failures     []error
}

func startLoad(t *testing.T, p *proxy) *load {
	t.Helper()
	l := &load{proxy: p}
	done := make(chan struct{})
	var running sync.WaitGroup
	for k := range l.writers {
		w := &l.writers[k]
		w.key = "list" + strconv.Itoa(k)
		running.Add(1)
		go func() {
			defer running.Done()
			w.run(p.addr, k+1, done)
		}()
	}
	l.stop = sync.OnceFunc(func() { close(done); running.Wait() })
	t.Cleanup(l.stop)
	l.awaitProgress(t)
	return l
}

func (w *writer) run(addr string, depth int, done <-chan struct{}) {
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	var c *testbed.Client
	for {
		var err error
		select {
		case <-done:
			if c != nil {
				c.Close()
			}
			return
		case <-pace.C:
		}
		if c == nil {
			c, err = testbed.DialTimeout(addr, "", patience)
		}
		if err == nil {
			c.Timeout = patience
			if err = w.round(c, depth); err != nil {
				c.Close()
			}
		}
		if err != nil {
			c, w.failures = nil, append(w.failures, err)
		}
	}
}

func (w *writer) round(c *testbed.Client, depth int) error {
	first := w.sent
	w.sent += depth
	for n := first; n < w.sent; n++ {
		if err := errors.Join(c.Send("RPUSH", w.key, strconv.Itoa(n)), c.Send("LINDEX", w.key, "-1")); err != nil {
			return err
		}
	}
	for n := first; n < w.sent; n++ {
		if _, err := c.Receive(); err != nil {
			return err
		}
		w.acknowledged = append(w.acknowledged, strconv.Itoa(n))
		if v, err := c.Receive(); err != nil || v.Str != strconv.Itoa(n) {
			return fmt.Errorf("read %q after writing %d: %v", v.Str, n, err)
		}
	}
	w.rounds.Add(1)
	return nil
}

// awaitProgress waits until each client has had further writes acknowledged.
func (l *load) awaitProgress(t *testing.T) {
	t.Helper()
	var want [len(l.writers)]int64
	for k := range want {
		want[k] = l.writers[k].rounds.Load() + 10
	}
	fixture.Until(t, patience, func() error {
		for k := range want {
			if l.writers[k].rounds.Load() < want[k] {
				return fmt.Errorf("client %d makes no progress", k)
			}
		}
		return nil
	})
}

// finish stops the clients and checks that each acknowledged write is stored exactly once.
// It returns the errors that the clients got.
func (l *load) finish(t *testing.T) (failures []error) {
	t.Helper()
	l.stop()
	for k := range l.writers {
		w := &l.writers[k]
		stored := map[string]int{}
		for _, n := range testbed.Texts(do(t, l.proxy, "LRANGE", w.key, "0", "-1")) {
			stored[n]++
		}
		for _, n := range w.acknowledged {
			require.Equal(t, 1, stored[n], "copies of the acknowledged number %s in %s", n, w.key)
		}
		failures = append(failures, w.failures...)
	}
	return failures
}
