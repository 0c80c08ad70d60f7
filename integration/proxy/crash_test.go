package proxy

import (
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// writer sets one key after the other, and connects again if its connection is closed.
type writer struct {
	prefix string
	begun  atomic.Int64 // the number that it is at

	mu    sync.Mutex
	acked []int64
	cuts  int // closed connections
}

// write goes on until stop. An error reply is one too many.
func (w *writer) write(d *door, stop *atomic.Bool) error {
	var c *testbed.Client
	pace := time.NewTicker(5 * time.Millisecond)
	defer pace.Stop()
	for !stop.Load() {
		if c == nil {
			var err error
			if c, err = d.dial(); err != nil {
				return err
			}
			defer c.Close()
		}
		n := w.begun.Add(1)
		_, err := c.Do("SET", w.prefix+strconv.FormatInt(n, 10), "1")
		if refused, ok := errors.AsType[testbed.ReplyError](err); ok {
			return refused
		}
		w.mu.Lock()
		if err == nil {
			w.acked = append(w.acked, n)
		} else {
			w.cuts++
			c = nil
		}
		w.mu.Unlock()
		<-pace.C
	}
	return nil
}

// known are the writes that were acknowledged so far.
func (w *writer) known() []int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.acked[:len(w.acked):len(w.acked)]
}

// writers are some of them at one proxy.
type writers struct {
	all   []*writer
	stop  atomic.Bool
	ended sync.WaitGroup
}

func startWriters(t *testing.T, d *door, n int) *writers {
	ws := &writers{}
	for k := range n {
		w := &writer{prefix: fmt.Sprintf("w%d:", k)}
		ws.all = append(ws.all, w)
		ws.ended.Go(func() {
			if err := w.write(d, &ws.stop); err != nil {
				t.Errorf("writer %s: %v", w.prefix, err)
			}
		})
	}
	t.Cleanup(ws.end)
	return ws
}

func (ws *writers) end() {
	ws.stop.Store(true)
	ws.ended.Wait()
}

// goOn waits until each has had some more writes acknowledged.
func (ws *writers) goOn(t *testing.T, more int) {
	t.Helper()
	for _, w := range ws.all {
		from := len(w.known())
		fixture.Until(t, patience, func() error {
			if n := len(w.known()) - from; n < more && !t.Failed() {
				return fmt.Errorf("%s: %d more writes, want %d", w.prefix, n, more)
			}
			return nil
		})
	}
	require.False(t, t.Failed(), "a writer has failed")
}

// A master that dies, or hangs, while clients write: each loses its connection once at
// most, with the one write that was on its way, and nobody is refused. Who had asked for
// nothing notices nothing, and who reads then is answered. What had reached the replicas
// is kept, and so is all that was acknowledged since: none of it went to the old master,
// which comes back on its old address, and takes itself for the master at first.
//
// Rule: P-12, P-14, P-44, P-46, P-51, P-54.
func TestCrashThroughTheProxy(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name string
		hit  func(*testbed.Redis)
		heal func(*testbed.Redis) error
	}{
		{"kill -9", func(r *testbed.Redis) { r.Kill() }, (*testbed.Redis).Up},
		{"SIGSTOP", func(r *testbed.Redis) { r.Signal(syscall.SIGSTOP) }, func(r *testbed.Redis) error {
			r.Signal(syscall.SIGCONT)
			return nil
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			crash(t, tc.hit, tc.heal)
		})
	}
}

func crash(t *testing.T, hit func(*testbed.Redis), heal func(*testbed.Redis) error) {
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 3 * time.Second, FailoverTimeout: 30 * time.Second})
	d := open(t, bed, c.Sentinels, "--hold", longest)
	idle := d.client(t)
	require.Equal(t, "OK", text(t, idle, "SET", "idle", "kept"))
	ws := startWriters(t, d, 4)
	ws.goOn(t, 50)

	old, err := c.Master()
	require.NoError(t, err)
	kept := make([]int, len(ws.all))
	for k, w := range ws.all {
		kept[k] = len(w.known())
	}
	reachReplicas(t, c, old)
	hit(old)
	since := make([]int64, len(ws.all)) // what is begun later is not executed by the old master
	for k, w := range ws.all {
		since[k] = w.begun.Load()
	}
	require.Equal(t, "kept", text(t, idle, "GET", "idle"))
	ws.goOn(t, 20)
	require.NoError(t, heal(old))
	ws.goOn(t, 20)
	require.NoError(t, c.Settle(patience))
	ws.goOn(t, 20)
	ws.end()
	require.Equal(t, "kept", text(t, idle, "GET", "idle"))
	ws.check(t, c, old, kept, since)
}

// check compares what was acknowledged with what the master holds. Of each writer the
// first kept writes had reached all replicas when the old master was hit, and it was at
// number since.
func (ws *writers) check(t *testing.T, c *testbed.Cluster, old *testbed.Redis, kept []int, since []int64) {
	t.Helper()
	master, err := c.Master()
	require.NoError(t, err)
	require.NotSame(t, old, master)
	at, err := master.Dial()
	require.NoError(t, err)
	defer at.Close()
	for k, w := range ws.all {
		require.LessOrEqual(t, w.cuts, 1, "closed connections of %s", w.prefix)
		lag := 0
		for i, n := range w.acked {
			v, err := at.Do("EXISTS", w.prefix+strconv.FormatInt(n, 10))
			require.NoError(t, err)
			if v.Int == 0 {
				lag++
				require.True(t, i >= kept[k] && n <= since[k], "%s%d is lost: %d of %d, the master was hit at %d", w.prefix, n, i, len(w.acked), since[k])
			}
		}
		t.Logf("%s %d writes, %d closed connections, %d lost that no replica had", w.prefix, len(w.acked), w.cuts, lag)
	}
}

// reachReplicas waits until all replicas have what the master has acknowledged.
func reachReplicas(t *testing.T, c *testbed.Cluster, master *testbed.Redis) {
	t.Helper()
	at, err := master.Dial()
	require.NoError(t, err)
	defer at.Close()
	at.Timeout = patience
	text(t, at, "SET", "reached", "1") // WAIT is about what its own connection has written
	v, err := at.Do("WAIT", strconv.Itoa(len(c.Redis)-1), "0")
	require.NoError(t, err)
	require.EqualValues(t, len(c.Redis)-1, v.Int)
}
