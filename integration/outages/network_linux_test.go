package outages

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// networkFault drops the packets between two lists of hosts.
type networkFault struct {
	name   string
	oneWay bool
	sides  func(masterFirst []*site.Host) (from, to []*site.Host)
}

var networkFaults = []networkFault{
	{"total", false, func(h []*site.Host) (from, to []*site.Host) { return h, h }},
	{"master", false, func(h []*site.Host) (from, to []*site.Host) { return h[:1], h[1:] }},
	{"replica", false, func(h []*site.Host) (from, to []*site.Host) { return h[:2], h[2:] }},
	{"partial", false, func(h []*site.Host) (from, to []*site.Host) { return h[:1], h[2:] }},
	{"one-way", true, func(h []*site.Host) (from, to []*site.Host) { return h[2:], h[:2] }},
}

// backoffSeconds ends an outage early in the gap between TCP's retransmissions at about 13 s and 26 s.
const backoffSeconds = 16

type networkOutage struct {
	networkFault
	seconds     int
	async, idle bool
}

// Rule: B-736, P-58.
func TestServiceReturnsWithTheNetwork(t *testing.T) {
	t.Parallel()
	outages := []networkOutage{{networkFault: networkFaults[0], seconds: backoffSeconds}}
	if *long {
		outages = append(outages,
			networkOutage{networkFault: networkFaults[0], seconds: 36, idle: true},
			networkOutage{networkFault: networkFaults[3], seconds: 36},
			networkOutage{networkFault: networkFaults[4], seconds: 36})
		// The longest exceeds repl-timeout, and ends in a 16 s gap between a replica's SYNs.
		for _, seconds := range []int{4, 10, 20, 36, 83} {
			for _, fault := range networkFaults[:3] {
				outages = append(outages,
					networkOutage{networkFault: fault, seconds: seconds},
					networkOutage{networkFault: fault, seconds: seconds, async: true})
			}
		}
	}
	for _, o := range outages {
		t.Run(fmt.Sprintf("%s,%ds,async=%t,idle=%t", o.name, o.seconds, o.async, o.idle), o.run)
	}
}

func (o networkOutage) run(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{Async: o.async}, site.Hardware{})
	master, replicas := m.Roles()
	fullSyncs := m.FullSyncs()
	var writers []*counterWriter
	if !o.idle {
		writers = startCounterWriters(t, m)
		awaitWritesAfter(t, writers, time.Now())
	}
	from, to := o.sides(append([]*site.Host{master}, replicas...))
	require.NoError(t, m.Network.Cut(m.Stacks(from...), m.Stacks(to...)))
	if !o.oneWay {
		require.NoError(t, m.Network.Cut(m.Stacks(to...), m.Stacks(from...)))
	}
	time.Sleep(time.Duration(o.seconds) * time.Second)
	require.Zero(t, linkRepairs(m), "a link was closed during the partition")
	require.NoError(t, m.Network.Heal())
	repaired := time.Now()
	if o.idle {
		writers = startCounterWriters(t, m)
	}
	awaitWritesAfter(t, writers, repaired)
	service := time.Since(repaired)
	current := awaitReplication(m)
	t.Logf("service after %.1f s, replication after %.1f s, %d link repairs", service.Seconds(), time.Since(repaired).Seconds(), linkRepairs(m))

	m.AwaitHealthy()
	for _, w := range writers {
		acknowledged := w.count.Load()
		if !o.async {
			require.GreaterOrEqual(t, current.Admin("INCRBY", w.host.IP, "0").Int, acknowledged)
		}
	}
	if o.name == "master" {
		return // a failover replaces the links
	}
	if o.name == "total" && current != master {
		return // two Sentinels have reached each other before the master, and agreed that it is down
	}
	require.Same(t, master, current)
	require.Equal(t, fullSyncs, m.FullSyncs())
	if o.seconds > 10 { // otherwise TCP may be first
		require.NotZero(t, linkRepairs(m))
	}
}

// Rule: P-58.
func TestProxyRepeatsAReadWhoseReplyIsInBackoff(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{Async: true}, site.Hardware{})
	master, replicas := m.Roles()
	// An isolated proxy keeps only its loopback clients.
	h := replicas[0]
	var client *testbed.Client
	var err error
	require.NoError(t, m.Stacks(h)[0].Within(func() {
		client, err = h.Dial(strings.Replace(h.ProxyAddr, h.IP, "127.0.0.1", 1), "app", site.Patience)
	}))
	require.NoError(t, err)
	defer client.Close()
	_, err = client.Do("GET", "key")
	require.NoError(t, err)

	require.NoError(t, m.Network.Cut(m.Stacks(master), m.Stacks(replicas[0])))
	require.NoError(t, client.Send("STRLEN", "key"))
	startCounterWriters(t, m) // their connection attempts show the outage and its end
	time.Sleep(backoffSeconds * time.Second)
	require.NoError(t, m.Network.Heal())
	_, err = client.Receive()
	require.NoError(t, err)
	require.Contains(t, master.Admin("INFO", "commandstats").Str, "cmdstat_strlen:calls=2,")
}

// Rule: B-736.
func TestSlowServersKeepTheirLinks(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	replica := replicas[0]
	awaitWritesAfter(t, startCounterWriters(t, m), time.Now())
	// Each freeze looks like an outage to the Sentinels, so they examine the link in the state that follows.
	freeze := func(h *site.Host) {
		pid := int(h.Number("process_id"))
		require.Positive(t, pid)
		require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
		time.Sleep(3200 * time.Millisecond)
		require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
	}
	freeze(replica)
	replica.Admin("CLIENT", "PAUSE", "6000", "WRITE")
	freeze(replica)
	awaitReplication(m)
	if *long {
		freeze(master)
		const twoSecondsPerKey = "2000000"
		replica.Admin("CONFIG", "SET", "rdb-key-save-delay", twoSecondsPerKey)
		replica.Admin("BGSAVE")
		freeze(replica)
		replica.Admin("CONFIG", "SET", "rdb-key-save-delay", "0")

		master.Admin("CONFIG", "SET", "rdb-key-save-delay", twoSecondsPerKey)
		replica.Admin("CONFIG", "SET", "key-load-delay", twoSecondsPerKey)
		replica.Admin("REPLICAOF", "NO", "ONE") // the Sentinels repoint it, which takes a full sync
		replica.AwaitInfo("master_sync_in_progress", "1")
		freeze(replica)
		awaitReplication(m)
	}
	require.Zero(t, linkRepairs(m))
}

func linkRepairs(m *site.Machines) (n int) {
	for _, h := range m.Hosts {
		n += strings.Count(h.Sentinel.Tail(1<<20), "the replication link is stalled")
	}
	return n
}

// awaitReplication waits until all replicas have the master's present data, and returns the master.
func awaitReplication(m *site.Machines) *site.Host {
	master, replicas := m.Roles()
	offset := master.Number("master_repl_offset")
	m.Await(func() error {
		for _, r := range replicas {
			info := r.Info()
			if info["master_link_status"] != "up" || info.Number("slave_repl_offset") < offset {
				return errors.New(r.IP + " is not replicating")
			}
		}
		return nil
	})
	return master
}

// counterWriter increments a key through one host's proxy, and reconnects after an error or a timeout.
type counterWriter struct {
	host   *site.Host
	count  atomic.Int64 // acknowledged writes
	sentAt atomic.Int64 // of the latest one, in Unix nanoseconds
}

func startCounterWriters(t *testing.T, m *site.Machines) (writers []*counterWriter) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	for _, h := range m.Hosts {
		w := &counterWriter{host: h}
		writers = append(writers, w)
		running.Go(func() {
			for t.Context().Err() == nil {
				w.writeUntilError(t)
				time.Sleep(200 * time.Millisecond)
			}
		})
	}
	return writers
}

func (w *counterWriter) writeUntilError(t *testing.T) {
	c, err := w.host.Dial(w.host.ProxyAddr, "app", 2*time.Second)
	if err != nil {
		return
	}
	defer c.Close()
	for t.Context().Err() == nil {
		sentAt := time.Now()
		_, err = c.Do("INCR", w.host.IP)
		if err != nil {
			return
		}
		w.count.Add(1)
		w.sentAt.Store(sentAt.UnixNano())
		time.Sleep(50 * time.Millisecond)
	}
}

func awaitWritesAfter(t *testing.T, writers []*counterWriter, since time.Time) {
	for _, w := range writers {
		wrote := func() bool { return w.sentAt.Load() > since.UnixNano() }
		require.Eventually(t, wrote, site.Patience, 10*time.Millisecond, "the proxy on %s accepts no write", w.host.IP)
	}
}
