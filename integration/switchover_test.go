package integration

import (
	"flag"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var switchovers = flag.Int("switchovers", 4, "how many masters TestSwitchoversUnderWrites moves in each way")

// load is a group of writers that find the master through the Sentinels.
type load struct {
	testbed.Writers
	measuredAt time.Time // of the last call of longest
	exemptions []exemption
}

// exemption excludes a server's acknowledgements from the counts, until the next exemption begins.
type exemption struct {
	server string
	from   time.Time
}

func startWriters(t *testing.T, c *testbed.Cluster, n int) *load {
	l := &load{}
	for id := range n {
		tried := 0
		connect := func() (*testbed.Client, error) {
			tried++
			addr, err := c.Sentinels[tried%len(c.Sentinels)].Master("mm")
			if err != nil {
				return nil, err
			}
			return testbed.Dial(addr, "")
		}
		l.Writers = append(l.Writers, testbed.StartWriter(testbed.WriterOptions{
			Key: fmt.Sprintf("w%d:", id), KeyPerWrite: true, Connect: connect, Pace: 4 * time.Millisecond, FixedRate: true,
		}))
	}
	t.Cleanup(l.Stop)
	return l
}

// longest returns the longest gap between a writer's acknowledgements and the longest wait for a reply, since its last call.
func (l *load) longest() (gap, waited time.Duration) {
	now := time.Now()
	for _, w := range l.Writers {
		attempts := w.Attempts()
		gap = max(gap, testbed.LongestPause(attempts, l.measuredAt, now))
		for _, a := range attempts {
			if a.Server != "" && a.End.After(l.measuredAt) {
				waited = max(waited, a.End.Sub(a.Begin))
			}
		}
	}
	l.measuredAt = now
	return gap, waited
}

// exempt stops counting the writes that one server acknowledges; "" counts all again.
func (l *load) exempt(server string) {
	l.exemptions = append(l.exemptions, exemption{server, time.Now()})
}

func (l *load) isExempt(a testbed.Attempt) bool {
	for _, e := range slices.Backward(l.exemptions) {
		if a.End.After(e.from) {
			return a.Server == e.server
		}
	}
	return false
}

// written counts the acknowledged writes that are not exempt.
func (l *load) written() (n int) {
	for _, w := range l.Writers {
		n += len(slices.DeleteFunc(w.Acknowledged(), l.isExempt))
	}
	return n
}

// refused counts the writes that got -READONLY.
func (l *load) refused() (n int) {
	for _, a := range l.Failures() {
		if strings.Contains(a.Err.Error(), "READONLY") {
			n++
		}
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
	l.Stop()
	missing, err := l.Lost(master)
	require.NoError(t, err)
	return l.written(), len(slices.DeleteFunc(missing, l.isExempt))
}

// Masters are switched while eight clients write. A coordinated failover loses no acknowledged write,
// even with a Redis Sentinel among the voters, and delays writers by milliseconds. So does a plain one.
// Redis Sentinel's own failover runs for comparison.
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
		{"plain, an original votes", []testbed.Kind{o, o, x}, nil, true},
		{"plain, originals", []testbed.Kind{x, x, x}, nil, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fixture.NeedsOriginal(t)
			if !tc.keeps && *switchovers < 20 {
				tier.NotApplicable(t, "this case only measures, with a count of 20 or more")
			}
			c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{Kinds: tc.kinds, DownAfter: fixture.LongDownAfter, FailoverTimeout: 3 * time.Second})
			l := startWriters(t, c, 8)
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
			l := startWriters(t, c, 4)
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
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: fixture.LongDownAfter, FailoverTimeout: 3 * time.Second})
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
