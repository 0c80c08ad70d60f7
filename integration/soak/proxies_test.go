package soak

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// door is one proxy.
type door struct {
	*testbed.Process
	addr string
	life int // how often it has ended
}

// street is a soak of proxies.
type street struct {
	*soak
	doors  []*door
	guests *visitors
	j      *journal
	rough  []string // planned switches that have closed connections
}

// mishaps are what may happen to proxies, and to what is behind them. Each leaves
// everything running.
var mishaps = []struct {
	name string
	do   func(*street)
}{
	{"master killed", func(s *street) { s.killRedis(s.master()) }},
	{"master stopped", func(s *street) { s.stopRedis(s.master()) }},
	{"master hangs", func(s *street) { s.freeze(s.master().Process, 4*time.Second) }},
	{"master hangs for about down-after", func(s *street) { s.hang(s.master().Process, downAfter-100*time.Millisecond, 300) }},
	{"master restarted at once", func(s *street) { m := s.master(); m.Kill(); s.up(m) }},
	{"master killed, and its replicas have missed the last", func(s *street) { s.lag() }},
	{"replica killed", func(s *street) { s.killRedis(s.replica()) }},
	{"Sentinel killed", func(s *street) { s.killSentinel(s.mortal()) }},
	{"all Sentinels but one killed", func(s *street) { s.outage() }},
	{"failover by hand", func(s *street) { s.planned(s.failover) }},
	{"coordinated failover", func(s *street) { s.planned(s.coordinate) }},
	{"coordinated failover, master killed", func(s *street) {
		m := s.master()
		s.coordinate()
		s.blink(50)
		m.Kill()
		s.later(4)
		s.up(m)
	}},
	{"failover by hand, its Sentinel killed", func(s *street) { s.failoverAndKill() }},
	{"proxy killed", func(s *street) { d := s.mortalDoor(); d.Kill(); d.life++; s.later(1); s.reopen(d) }},
	{"proxy stopped", func(s *street) {
		d := s.mortalDoor()
		require.True(s.t, d.Stop(20*time.Second), "%s does not end at SIGTERM", d.Name)
		require.Zero(s.t, d.ExitCode())
		d.life++
		s.reopen(d)
	}},
	{"proxies hang while the master fails", func(s *street) {
		m := s.master()
		m.Signal(syscall.SIGSTOP)
		s.blink(1000)
		for _, d := range s.doors {
			d.Signal(syscall.SIGSTOP)
		}
		s.later(5)
		m.Signal(syscall.SIGCONT) // it has a successor by now, or will have none
		s.blink(20)
		for _, d := range s.doors {
			d.Signal(syscall.SIGCONT)
		}
	}},
	{"proxy hangs while the master is moved", func(s *street) {
		d := s.doors[s.rand.IntN(len(s.doors))]
		d.Signal(syscall.SIGSTOP)
		s.failover()
		s.later(2)
		d.Signal(syscall.SIGCONT)
	}},
	{"connections cut at the master", func(s *street) {
		for range 1 + s.rand.IntN(5) {
			_, err := s.master().Do("CLIENT", "KILL", "TYPE", []string{"normal", "pubsub"}[s.rand.IntN(2)])
			require.NoError(s.t, err)
			s.blink(200)
		}
	}},
	{"master takes no new clients", func(s *street) {
		c, err := s.master().Dial()
		require.NoError(s.t, err)
		defer c.Close()
		for _, most := range []string{"12", "10000"} {
			_, err := c.Do("CONFIG", "SET", "maxclients", most)
			require.NoError(s.t, err)
			s.later(3)
		}
		_, err = c.Do("CONFIG", "REWRITE") // a failover may have written the other number down
		require.NoError(s.t, err)
	}},
}

const downAfter = 2 * time.Second

// Clients of all kinds at three proxies, while everything behind them and they themselves
// fail at random. What was answered as done is done, once, by the master of its time, and is
// lost only with a master that was lost.
//
// Rule: P-35, P-42, P-44, P-46, P-53, I-40.
func TestSoakOfProxies(t *testing.T) {
	tier.OnRequest(t)
	fixture.NeedsRedis(t)
	t.Logf("seed %d", *seed)
	bed, err := testbed.New(fixture.Programs)
	require.NoError(t, err)
	s := &street{soak: &soak{t: t, rand: rand.New(rand.NewPCG(*seed, 1)), samples: map[int][]usage{}, names: map[int]string{}, did: map[string]int{}}}
	defer func() {
		if s.guests != nil {
			for k := range s.guests.over {
				s.guests.over[k].now.Store(true)
			}
		}
		if t.Failed() {
			t.Log("\n" + bed.Logs(8000))
		}
		s.c.Events.Close()
		require.NoError(t, bed.Close())
	}()
	begin := time.Now()
	s.c, err = bed.Cluster(testbed.ClusterOptions{DownAfter: downAfter, FailoverTimeout: 10 * time.Second})
	require.NoError(t, err)
	s.keep()
	s.open(bed)
	s.j = newJournal(s.c)
	empty := s.descriptors(s.doors[0])
	s.gather(*crowds)
	s.goOn()
	for time.Since(begin) < time.Duration(*minutes*float64(time.Minute)/2) {
		s.mishap()
	}
	s.part()
	s.quiet(empty)
	s.tell(begin)
}

// keep has the servers hold what they have answered over a restart.
func (s *street) keep() {
	for _, r := range s.c.Redis {
		for _, args := range [][]string{{"SET", "appendfsync", "no"}, {"SET", "appendonly", "yes"}, {"REWRITE"}} {
			_, err := r.Do(append([]string{"CONFIG"}, args...)...)
			require.NoError(s.t, err)
		}
	}
}

// mishap has something happen, and looks whether all is well again.
func (s *street) mishap() {
	f := mishaps[s.rand.IntN(len(mishaps))]
	at := time.Now()
	s.t.Logf("%v %s", at.Format("15:04:05.000"), f.name)
	f.do(s)
	s.did[f.name]++
	err := s.c.Settle(settlePatience)
	s.races()
	if err != nil {
		s.t.Fatalf("after %s: %v\n%s", f.name, err, s.c.Events.Text(at))
	}
	s.goOn()
	if err := s.j.check(settlePatience); err != nil {
		s.t.Fatalf("after %s, seed %d: %v\n%s", f.name, *seed, err, s.c.Events.Text(at))
	}
	s.measure()
}

// open starts the proxies. The first one is never killed.
func (s *street) open(bed *testbed.Bed) {
	for k, hold := range []string{"", "20000", "500"} {
		addr := "127.0.0.1:" + strconv.Itoa(bed.Port())
		args := []string{fixture.Programs.Ours, "proxy", "--listen", addr, "--master", s.c.Name, "--threads", strconv.Itoa(threadsOf(k))}
		if hold != "" {
			args = append(args, "--hold", hold)
		}
		args = append(args, "--sentinel")
		for _, x := range s.c.Sentinels {
			args = append(args, x.Addr())
		}
		p, err := bed.Program("proxy"+strconv.Itoa(k+1), args...)
		require.NoError(s.t, err)
		d := &door{Process: p, addr: addr}
		s.doors = append(s.doors, d)
		s.opened(d)
	}
}

// threadsOf is how many threads a proxy has.
func threadsOf(k int) int { return 1 + k%2 }

func (s *street) reopen(d *door) {
	require.NoError(s.t, d.Start())
	s.opened(d)
}

// opened waits until a proxy answers.
func (s *street) opened(d *door) {
	fixture.Until(s.t, settlePatience, func() error {
		c, err := testbed.Dial(d.addr, "")
		if err != nil {
			return err
		}
		defer c.Close()
		_, err = c.Do("PING")
		return err
	})
}

func (s *street) mortalDoor() *door { return s.doors[1+s.rand.IntN(len(s.doors)-1)] }

// hang stops a process for a while and up to some milliseconds more.
func (s *street) hang(p *testbed.Process, least time.Duration, more int) {
	p.Signal(syscall.SIGSTOP)
	<-time.After(least)
	s.blink(more)
	p.Signal(syscall.SIGCONT)
}

// outage leaves too few Sentinels to grant leases.
func (s *street) outage() {
	for _, x := range s.c.Sentinels[1:] {
		s.lapsed(x)
		x.Kill()
		s.c.Events.Drained(x.Name)
	}
	s.later(4)
	for _, x := range s.c.Sentinels[1:] {
		s.revive(x)
	}
}

// lag kills the master while it has writes that no replica has.
func (s *street) lag() {
	m := s.master()
	for _, r := range s.c.Others(m) {
		r.Signal(syscall.SIGSTOP)
	}
	_, err := m.Do("CLIENT", "KILL", "TYPE", "replica")
	require.NoError(s.t, err)
	s.blink(500)
	m.Kill()
	for _, r := range s.c.Others(m) {
		r.Signal(syscall.SIGCONT)
	}
	s.later(4)
	s.up(m)
}

// coordinate orders a failover that loses nothing, which may be refused.
func (s *street) coordinate() {
	_, err := s.anySentinel().Do("SENTINEL", "FAILOVER", s.c.Name, "COORDINATED", "TIMEOUT", "3000")
	if _, refused := err.(testbed.ReplyError); !refused {
		require.NoError(s.t, err)
	}
}

// planned looks for closed connections where there should be none.
func (s *street) planned(move func()) {
	before, at := len(s.guests.lost()), time.Now()
	move()
	require.NoError(s.t, s.c.Settle(settlePatience))
	s.goOn()
	if who := s.guests.lost()[before:]; len(who) > 0 {
		s.rough = append(s.rough, fmt.Sprintf("%v has closed the connections of %v", at.Format("15:04:05"), who))
	}
}

// gather has so many clients of each kind come.
func (s *street) gather(times int) {
	g := &visitors{j: s.j, doors: s.doors, failed: make(chan error, 1)}
	s.guests = g
	pace := time.Duration(times) * 20 * time.Millisecond
	for k := range times {
		g.add("enter", pace, nil, enters)
		g.add("enter", pace, nil, enters)
		g.add("rush", 4*pace, nil, rushes)
		g.add("transact", pace, nil, transacts)
		g.add("watch", pace, nil, adds("sum"+strconv.Itoa(k/3)))
		g.add("worker", pace/2, g.add("feed", pace, nil, feeds), works)
		g.add("listener", pace/10, g.add("tell", pace, nil, tells), listens)
		g.add("carry", 4*pace, nil, carries)
		g.add("dawdle", 10*pace, nil, dawdles)
		g.add("vanish", 2*pace, nil, vanishes)
		g.add("end", 2*pace, nil, ends)
		for _, d := range s.doors {
			c, err := testbed.Dial(d.addr, "")
			require.NoError(s.t, err)
			c.Timeout = answerPatience
			g.idle = append(g.idle, &lodger{c, d, d.life})
		}
	}
}

// goOn waits until all clients have been served again.
func (s *street) goOn() {
	before := map[*visitor]int64{}
	for _, v := range s.guests.all {
		before[v] = v.turns.Load()
	}
	for _, v := range s.guests.all {
		fixture.Until(s.t, answerPatience*3/4, func() error {
			select {
			case err := <-s.guests.failed:
				s.t.Fatalf("seed %d: %v", *seed, err)
			default:
			}
			if v.turns.Load() == before[v] {
				return fmt.Errorf("%s gets nothing done: %d turns, %d refusals", v.name, before[v], v.refusals.Load())
			}
			return nil
		})
	}
}

// part has all clients go but those that were idle, who see that they have lost nothing.
func (s *street) part() {
	s.guests.end()
	require.NoError(s.t, s.j.check(settlePatience))
	for k, c := range s.guests.idle {
		v, err := c.Do("ECHO", strconv.Itoa(k))
		if c.life == c.d.life {
			require.NoError(s.t, err, "an idle client of %s", c.d.Name)
			require.Equal(s.t, strconv.Itoa(k), v.Str)
		}
	}
}

// races looks for what the race detector and the runtime have said, also of proxies.
func (s *street) races() {
	s.soak.races()
	for _, d := range s.doors {
		require.True(s.t, d.Running(), "%s has ended: %s", d.Name, d.Tail(3000))
		text, err := os.ReadFile(d.Log)
		require.NoError(s.t, err)
		for _, bad := range []string{"WARNING: DATA RACE", "panic: ", "fatal error: "} {
			if i := strings.Index(string(text), bad); i >= 0 {
				s.t.Fatalf("%s: %s", d.Name, text[i:min(len(text), i+3000)])
			}
		}
	}
}

// measure takes down what every proxy holds.
func (s *street) measure() {
	for _, d := range s.doors {
		u, err := usageOf(d.Process)
		require.NoError(s.t, err)
		s.samples[d.PID()] = append(s.samples[d.PID()], u)
		s.names[d.PID()] = d.Name
	}
}

func (s *street) descriptors(d *door) int {
	u, err := usageOf(d.Process)
	require.NoError(s.t, err)
	return u.descriptors
}

// threadHolds is how many descriptors each thread has at most: connections to the master that it keeps for later, and its own.
const threadHolds = 8 + 4

// quiet looks at proxies that only idle clients are left of: they hold what those need, and
// do next to nothing. Empty is how many descriptors the first one had before there was a client.
func (s *street) quiet(empty int) {
	fixture.Until(s.t, settlePatience, func() error {
		for k, d := range s.doors {
			most := empty + threadsOf(k)*threadHolds + len(s.guests.idle)/len(s.doors)
			if n := s.descriptors(d); n > most {
				v, err := s.master().Do("CLIENT", "LIST")
				return fmt.Errorf("%s: %d descriptors, %d before there was a client, want %d: %w\n%s", d.Name, n, empty, most, err, v.Str)
			}
		}
		return nil
	})
	const watched = 2 * time.Second
	fixture.Until(s.t, settlePatience, func() error {
		before := map[*door]time.Duration{}
		for _, d := range s.doors {
			before[d] = worked(s.t, d.PID())
		}
		<-time.After(watched)
		for _, d := range s.doors {
			if t := worked(s.t, d.PID()) - before[d]; t > watched/10 {
				return fmt.Errorf("%s is idle, and works for %v of %v", d.Name, t, watched)
			}
		}
		return nil
	})
	for pid, all := range s.samples {
		require.Empty(s.t, swollen(all), s.names[pid])
	}
	for _, c := range s.guests.idle {
		c.Close()
	}
}

// worked is the processor time of a process.
func worked(t *testing.T, pid int) time.Duration {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/stat")
	require.NoError(t, err)
	f := strings.Fields(string(text[strings.LastIndexByte(string(text), ')')+1:]))
	sum := 0
	for _, word := range f[11:13] {
		n, err := strconv.Atoi(word)
		require.NoError(t, err)
		sum += n
	}
	return time.Duration(sum) * 10 * time.Millisecond // USER_HZ is 100 everywhere
}

// swollen is grown for a proxy. How many descriptors it has tells nothing: its clients go elsewhere when it ends, and come back when others do.
func swollen(samples []usage) string {
	if len(samples) < 4*settledBy {
		return ""
	}
	half := len(samples) / 2
	first, last := median(samples[:half]), median(samples[half:])
	if hasLeaked(first, last) {
		return fmt.Sprintf("%v in the first half, %v in the second", first, last)
	}
	return ""
}

func (s *street) tell(begin time.Time) {
	var b strings.Builder
	fmt.Fprintf(&b, "proxies: %v, seed %d, %d clients\n", time.Since(begin).Round(time.Second), *seed, len(s.guests.all)+len(s.guests.idle))
	for _, f := range mishaps {
		fmt.Fprintf(&b, "  %3d times %s\n", s.did[f.name], f.name)
	}
	var turns, refusals int64
	for _, v := range s.guests.all {
		turns, refusals = turns+v.turns.Load(), refusals+v.refusals.Load()
	}
	fmt.Fprintf(&b, "%d turns, %d closed connections, %d refusals\n", turns, len(s.guests.lost()), refusals)
	fmt.Fprintf(&b, "%d entries, %d acknowledged, %d of them lost with a master, %d masters\n", s.j.seen.entries, s.j.seen.acks, s.j.seen.missing, len(s.j.reigns))
	for _, text := range s.rough {
		fmt.Fprintf(&b, "a planned switch at %s\n", text)
	}
	for pid, all := range s.samples {
		if s.names[pid] != s.doors[0].Name {
			continue
		}
		for part := range slices.Chunk(all, len(all)/4+1) {
			fmt.Fprintf(&b, "  a quarter  %v\n", median(part))
		}
	}
	fmt.Fprint(os.Stdout, b.String())
}
