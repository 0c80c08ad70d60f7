package integration

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var switchovers = flag.Int("switchovers", 4, "how many masters TestSwitchoversUnderWrites moves in each way")

// writer sets one key after the other at the master that a Sentinel names, and asks
// again when it is refused or cut off.
type writer struct {
	id        int
	sentinels []*testbed.Sentinel
	every     time.Duration
	server    string // the address of its current connection

	mu      sync.Mutex
	exempt  string        // a server whose acknowledgements are not recorded
	refused int           // writes that got -READONLY
	acked   []int         // the keys that were acknowledged
	last    time.Time     // when the last one was
	gap     time.Duration // the longest time between two of them since the last reset …
	waited  time.Duration // … and that a reply took
}

func (w *writer) key(n int) string { return fmt.Sprintf("w%d:%d", w.id, n) }

// write goes on until stop.
func (w *writer) write(stop <-chan struct{}) {
	var c *testbed.Client
	pace := time.NewTicker(w.every)
	defer pace.Stop()
	for n, tried := 0, 0; ; n++ {
		select {
		case <-stop:
			if c != nil {
				c.Close()
			}
			return
		case <-pace.C:
		}
		if c == nil {
			tried++
			if c = w.connect(w.sentinels[tried%len(w.sentinels)]); c == nil {
				continue
			}
		}
		begin := time.Now()
		_, err := c.Do("SET", w.key(n), "1")
		now := time.Now()
		w.mu.Lock()
		w.waited = max(w.waited, now.Sub(begin))
		if err != nil && strings.Contains(err.Error(), "READONLY") {
			w.refused++
		}
		if err == nil {
			if !w.last.IsZero() {
				w.gap = max(w.gap, now.Sub(w.last))
			}
			if w.last = now; w.server != w.exempt {
				w.acked = append(w.acked, n)
			}
		}
		w.mu.Unlock()
		if err != nil {
			c.Close()
			c = nil
		}
	}
}

func (w *writer) connect(s *testbed.Sentinel) *testbed.Client {
	addr, err := s.Master("mm")
	if err != nil {
		return nil
	}
	c, err := testbed.Dial(addr, "")
	if err != nil {
		return nil
	}
	w.server = addr
	return c
}

// load is some writers.
type load struct {
	writers []*writer
	stop    chan struct{}
	ended   sync.WaitGroup
}

func startWriters(c *testbed.Cluster, n int) *load {
	l := &load{stop: make(chan struct{})}
	for id := range n {
		w := &writer{id: id, sentinels: c.Sentinels, every: 4 * time.Millisecond}
		l.writers = append(l.writers, w)
		l.ended.Go(func() { w.write(l.stop) })
	}
	return l
}

// longest gives the longest times since it was last called: between two
// acknowledged writes of one writer, and till an answer.
func (l *load) longest() (gap, waited time.Duration) {
	for _, w := range l.writers {
		w.mu.Lock()
		gap, waited = max(gap, w.gap), max(waited, w.waited)
		w.gap, w.waited = 0, 0
		w.mu.Unlock()
	}
	return gap, waited
}

// exempt stops recording the writes that one server acknowledges; "" records all again.
func (l *load) exempt(server string) {
	for _, w := range l.writers {
		w.mu.Lock()
		w.exempt = server
		w.mu.Unlock()
	}
}

// written is how many writes were acknowledged so far.
func (l *load) written() (n int) {
	for _, w := range l.writers {
		w.mu.Lock()
		n += len(w.acked)
		w.mu.Unlock()
	}
	return n
}

// refused is how many writes got -READONLY so far.
func (l *load) refused() (n int) {
	for _, w := range l.writers {
		w.mu.Lock()
		n += w.refused
		w.mu.Unlock()
	}
	return n
}

func enough(n, want int) error {
	if n < want {
		return fmt.Errorf("%d writes, %d wanted", n, want)
	}
	return nil
}

// lost ends the writing and counts the acknowledged writes, and those that the master
// does not hold.
func (l *load) lost(t *testing.T, master *testbed.Redis) (acked, lost int) {
	close(l.stop)
	l.ended.Wait()
	c := must(master.Dial())
	defer c.Close()
	for _, w := range l.writers {
		acked += len(w.acked)
		for some := range slices.Chunk(w.acked, 500) {
			args := []string{"EXISTS"}
			for _, n := range some {
				args = append(args, w.key(n))
			}
			v, err := c.Do(args...)
			require.NoError(t, err)
			lost += len(some) - int(v.Int)
		}
	}
	return acked, lost
}

// Masters that are moved while eight writers write: a coordinated failover loses no
// acknowledged write, with an original among the voters too, and keeps writers waiting
// for milliseconds. Beside it the plain one, of the original and of ours.
//
//	go test -C integration -run TestSwitchoversUnderWrites -v -args -switchovers 50
//
// Rule: I-20, I-21, G-17, G-26.
func TestSwitchoversUnderWrites(t *testing.T) {
	const o, x = testbed.Ours, testbed.Original
	for _, tc := range []struct {
		name  string
		kinds []testbed.Kind
		words []string
		keeps bool // no acknowledged write may be lost
	}{
		{"coordinated", []testbed.Kind{o, o, o}, []string{"COORDINATED"}, true},
		{"coordinated, an original votes", []testbed.Kind{o, o, x}, []string{"COORDINATED"}, true},
		{"plain", []testbed.Kind{o, o, o}, nil, false},
		{"plain, originals", []testbed.Kind{x, x, x}, nil, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fixture.NeedsOriginal(t)
			if !tc.keeps && *switchovers < 20 {
				t.Skip("measured only")
			}
			c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: tc.kinds, DownAfter: 5 * time.Second, FailoverTimeout: 3 * time.Second})
			l := startWriters(c, 8)
			var gaps, waits []time.Duration
			for range *switchovers {
				old := must(c.Master())
				from := l.written()
				fixture.Until(t, 20*time.Second, func() error { return enough(l.written()-from, 200) })
				l.longest()
				_, err := c.Sentinels[0].Do(append([]string{"SENTINEL", "FAILOVER", "mm"}, tc.words...)...)
				require.NoError(t, err)
				must(c.Agree(old, 40*time.Second))
				require.NoError(t, c.Settle(60*time.Second))
				gap, waited := l.longest()
				gaps, waits = append(gaps, gap), append(waits, waited)
			}
			acked, lost := l.lost(t, must(c.Master()))
			t.Logf("%d switchovers under %d writes: %d lost, %d got -READONLY; no write acknowledged for %s, an answer took %s",
				*switchovers, acked, lost, l.refused(), spread(gaps), spread(waits))
			require.Greater(t, acked, 100)
			if tc.keeps {
				require.Zero(t, lost, "acknowledged writes lost")
			}
		})
	}
}

// spread is the median, the 95th percentile and the greatest of some times.
func spread(all []time.Duration) string {
	slices.Sort(all)
	at := func(p int) string {
		return strings.TrimSuffix(all[min(len(all)-1, len(all)*p/100)].Round(100*time.Microsecond).String(), "s") + "s"
	}
	return "median " + at(50) + " p95 " + at(95) + " max " + at(100)
}

// A coordinated failover whose leader, target or master is killed at any moment of it:
// in the end there is one master, and nothing that was acknowledged is lost but what a
// master that dies has not sent yet.
//
//	go test -C integration -run TestInterruptedSwitchovers -v -args -switchovers 10
//
// Rule: I-20, I-21, I-23, G-23.
func TestInterruptedSwitchovers(t *testing.T) {
	for _, who := range []string{"leader", "target", "master"} {
		t.Run(who, func(t *testing.T) {
			t.Parallel()
			fixture.NeedsRedis(t)
			c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 2 * time.Second, FailoverTimeout: 3 * time.Second})
			l := startWriters(c, 4)
			var waits []time.Duration
			for k := range *switchovers {
				master := must(c.Master())
				target := c.Best(master)
				from := l.written()
				fixture.Until(t, 60*time.Second, func() error { return enough(l.written()-from, 100) })
				l.longest()
				victim := map[string]*testbed.Process{"leader": c.Sentinels[0].Process, "target": target.Process, "master": master.Process}[who]
				if who == "target" {
					// If it is killed after its promotion, it is a master that crashes (I-20).
					l.exempt(target.Addr())
				}
				ask := must(c.Sentinels[0].Dial())
				require.NoError(t, ask.Send("SENTINEL", "FAILOVER", "mm", "COORDINATED", "TO", target.Host, strconv.Itoa(target.Port)))
				// Each trial a little later: the whole takes about 40 ms.
				<-time.After(time.Duration(k) * 45 * time.Millisecond / time.Duration(max(1, *switchovers-1)))
				victim.Kill()
				ask.Close()
				from = l.written()
				fixture.Until(t, 60*time.Second, func() error { return enough(l.written()-from, 100) })
				l.exempt("")
				if who == "leader" {
					require.NoError(t, c.Sentinels[0].Up())
				} else {
					require.NoError(t, map[string]*testbed.Redis{"target": target, "master": master}[who].Up())
				}
				require.NoError(t, c.Settle(90*time.Second))
				_, waited := l.longest()
				waits = append(waits, waited)
			}
			acked, lost := l.lost(t, must(c.Master()))
			t.Logf("%d times the %s was killed, %d writes: %d lost; an answer took %s", *switchovers, who, acked, lost, spread(waits))
			if who != "master" {
				require.Zero(t, lost, "acknowledged writes lost")
			}
		})
	}
}

// A coordinated failover needs the right to FAILOVER at the instances, and says so; a
// plain one goes on without it.
//
// Rule: G-25, G-12.
func TestRightToFailover(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{FailoverTimeout: 3 * time.Second})
	for _, r := range c.Redis {
		must(must(r.Dial()).Do("ACL", "SETUSER", "default", "-failover"))
	}
	old := must(c.Master())
	_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED")
	require.ErrorContains(t, err, "ERR Coordinated failover is not possible: the master replied NOPERM")
	must(c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm"))
	old = must(c.Agree(old, 20*time.Second))
	require.NoError(t, c.Settle(60*time.Second))

	must(must(old.Dial()).Do("ACL", "SETUSER", "default", "+failover"))
	must(c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED"))
	must(c.Agree(old, 20*time.Second))
}
