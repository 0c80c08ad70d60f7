package proxy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
)

// slowFailureDetection is for tests of planned changes. On a busy machine the nodes would otherwise
// suspect each other, and the proxy closes connections to a suspected former master (P-75).
// A longer timeout would also lengthen the pause that nodes enforce before a failback.
const slowFailureDetection = "cluster-node-timeout 5000"

// shards is Bed.Sharded.
func shards(t *testing.T, bed *testbed.Bed, replicas int, lines ...string) []*testbed.Redis {
	t.Helper()
	nodes, err := bed.Sharded(replicas, lines...)
	require.NoError(t, err)
	return nodes
}

// sharded starts a Redis Cluster of six, and an address before it.
func sharded(t *testing.T, lines ...string) (nodes []*testbed.Redis, d *door) {
	t.Helper()
	bed := fixture.Bed(t)
	nodes = shards(t, bed, 1, lines...)
	return nodes, openCluster(t, bed, "--cluster", nodes[0].Addr(), nodes[1].Addr(), "--hold", longest)
}

func openCluster(t *testing.T, bed *testbed.Bed, options ...string) *door {
	t.Helper()
	addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))
	return &door{fixture.ProxyWith(t, bed, "proxy"+addr[len("127.0.0.1:"):], addr, options...), addr}
}

// busyCluster is clients of all kinds, none of which expects an error, or that anything is lost or done twice.
func busyCluster(t *testing.T, d *door) (g *crowd, counters map[string]*member, setter *member) {
	g = gather(t, d)
	g.exact.Store(true)
	counters = map[string]*member{}
	for _, key := range []string{"count:1", "count:2", "count:3"} {
		counters[key] = g.add("INCR "+key, false, counts(key))
	}
	setter = g.add("SET", false, sets("set:"))
	counters["{twin}:a"] = g.add("MULTI", false, transacts)
	counters["watched"] = g.add("WATCH", false, watches("watched"))
	counters["hurried"] = g.add("pipeline", false, hurries)
	counters["count:4"] = g.add("HELLO 3", false, counts("count:4"), "HELLO", "3")
	g.add("MGET", false, compares)
	g.add("MGET of several slots", false, func(m *member) error {
		v, err := m.Do("MGET", "count:1", "count:2", "hurried")
		if err == nil && len(v.Elems) != 3 {
			err = fmt.Errorf("MGET: %v", v)
		}
		return err
	})
	g.add("large values", false, carries)
	g.add("BLPOP of nothing", false, expires)
	g.add("BLPOP", true, pops("jobs"))
	g.add("RPUSH", false, pushes("jobs"))
	g.add("SUBSCRIBE", true, hears, "SUBSCRIBE", "news")
	g.add("PUBLISH", false, publishes)
	return g, counters, setter
}

// hears is like listens, but tolerates a missing message. Nodes that consider each other unresponsive
// reopen their links, and lose what is published meanwhile.
func hears(m *member) error {
	m.exact = false
	return listens(m)
}

// checkCounters compares what was acknowledged with what the cluster holds.
func checkCounters(t *testing.T, d *door, counters map[string]*member, setter *member) {
	t.Helper()
	at := d.client(t)
	for key, m := range counters {
		require.Equal(t, strconv.FormatInt(m.last, 10), text(t, at, "GET", key), key)
	}
	require.Empty(t, missing(t, at, "set:", 0, setter.last))
	require.LessOrEqual(t, counters["watched"].aborted, 12, "one for each time that its slot has moved, or was about to")
}

// All masters of a cluster are switched manually, one after the other, while clients run every kind of
// command. No client sees an error or a closed connection, and nothing is lost or executed twice.
//
// Rule: P-70, P-71, P-72, P-73, P-74, CL-87.
func TestClusterFailoverWithoutAnError(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes := shards(t, bed, 1, slowFailureDetection)
	d := openCluster(t, bed, "--cluster", nodes[0].Addr(), nodes[1].Addr(), "--hold", longest)
	g, counters, setter := busyCluster(t, d)
	g.goesOn(10)
	for i := range 3 {
		for _, pair := range [][2]*testbed.Redis{{nodes[i+3], nodes[i]}, {nodes[i], nodes[i+3]}} {
			require.NoError(t, testbed.TakeOver(pair[0], pair[1], patience))
			if bed.Programs.Release.Before(7, 0) {
				// Redis 6.2.6 keeps a demoted master paused for 10 s, and can hang when that pause expires.
				must(t)(pair[1].Do("CLIENT", "UNPAUSE"))
			}
			g.goesOn(5)
		}
	}
	g.goesOn(20)
	g.end()
	checkCounters(t, d, counters, setter)
}

// The proxy still counts the old master as unresponsive when its slots move, and must not end its requests.
//
// Rule: P-75.
func TestClusterSwitchoverAfterAStall(t *testing.T) {
	t.Parallel()
	nodes, d := sharded(t, "cluster-node-timeout 15000") // no node is suspected, even on a busy machine
	g, counters, setter := busyCluster(t, d)
	g.goesOn(10)
	for i, master := range nodes[:3] {
		master.Signal(syscall.SIGSTOP)
		time.Sleep(1250 * time.Millisecond) // the next poll has just timed out
		must(t)(nodes[i+3].Do("CLUSTER", "FAILOVER"))
		master.Signal(syscall.SIGCONT)
		require.NoError(t, testbed.Until(patience, nodes[i+3].IsMaster))
		g.goesOn(5)
	}
	g.end()
	checkCounters(t, d, counters, setter)
}

// A master that runs one slow command after another stays unresponsive after its slots have moved.
//
// Rule: P-75.
func TestClusterSwitchoverDuringSlowCommands(t *testing.T) {
	tier.Gate(t)
	fixture.NeedsRedis(t)
	if fixture.Programs.Release.Before(7, 0) {
		// A node spins on an input buffer of tens of megabytes, probably the replication stream of the demoted master.
		tier.NotApplicable(t, "Redis 6.2 itself can hang for longer than cluster-node-timeout")
	}
	nodes, d := sharded(t, "cluster-node-timeout 15000", "enable-debug-command yes")
	g, counters, setter := busyCluster(t, d)
	g.goesOn(10)
	for i, master := range nodes[:3] {
		must(t)(master.Do("DEBUG", "SLEEP", "0"))
		ctx, stop := context.WithCancel(t.Context())
		var slow sync.WaitGroup
		slow.Go(func() {
			for ctx.Err() == nil {
				_, _ = master.Do("DEBUG", "SLEEP", "1.5")
				time.Sleep(20 * time.Millisecond)
			}
		})
		time.Sleep(1250 * time.Millisecond) // the next poll has just timed out
		must(t)(nodes[i+3].Do("CLUSTER", "FAILOVER"))
		require.NoError(t, testbed.Until(patience, nodes[i+3].IsMaster))
		stop()
		slow.Wait()
		g.goesOn(5)
	}
	g.end()
	checkCounters(t, d, counters, setter)
}

// The slots of all keys in use are moved to another node and back, as redis-cli does it. No client
// sees an error.
//
// Rule: P-71, P-72.
func TestSlotsMoveWithoutAnError(t *testing.T) {
	t.Parallel()
	nodes, d := sharded(t, slowFailureDetection)
	g, counters, setter := busyCluster(t, d)
	g.goesOn(10)
	for _, key := range []string{"count:1", "count:2", "{twin}:a", "watched", "hurried", "large", "jobs", "no jobs", "set:1"} {
		v, err := nodes[0].Do("CLUSTER", "KEYSLOT", key)
		require.NoError(t, err)
		slot := int(v.Int)
		home := nodes[slot*3/16384]
		away := nodes[(slot*3/16384+1)%3]
		require.NoError(t, testbed.MoveSlot(slot, home, away, nodes[:3]))
		g.goesOn(2)
		require.NoError(t, testbed.MoveSlot(slot, away, home, nodes[:3]))
	}
	g.goesOn(20)
	g.end()
	checkCounters(t, d, counters, setter)
}

// A master dies, or hangs, while clients write: each loses its connection once at most, with the write that was on its way. What
// belongs to other nodes goes on meanwhile. What a replica had is kept, and so is all that was acknowledged since.
//
// Rule: P-44, P-46, P-74, P-76.
func TestClusterNodeDies(t *testing.T) {
	t.Parallel()
	t.Run("kill -9", func(t *testing.T) {
		t.Parallel()
		clusterCrash(t, (*testbed.Redis).Kill, (*testbed.Redis).Up)
	})
	t.Run("SIGSTOP", func(t *testing.T) {
		t.Parallel()
		clusterCrash(t, func(r *testbed.Redis) { r.Signal(syscall.SIGSTOP) }, func(r *testbed.Redis) error {
			r.Signal(syscall.SIGCONT)
			return nil
		})
	})
}

func clusterCrash(t *testing.T, hit func(*testbed.Redis), heal func(*testbed.Redis) error) {
	nodes, d := sharded(t)
	idle := d.client(t)
	text(t, idle, "SET", "idle", "kept")
	ws := startWriters(t, d, 4)
	ws.goOn(t, 50)
	replicated := time.Now()
	old := nodes[0]
	at, err := old.Dial()
	require.NoError(t, err)
	defer at.Close()
	must(t)(at.Do("PUBLISH", "x", "")) // WAIT is about what its own connection has asked for last
	require.EqualValues(t, 1, must(t)(at.Do("WAIT", "1", "0")).Int)
	hit(old)
	fenced := time.Now()
	other := d.client(t)
	for n := range 50 { // its slot is one of another node
		require.Equal(t, "OK", text(t, other, "SET", "foo", strconv.Itoa(n)))
		require.Equal(t, strconv.Itoa(n), text(t, other, "GET", "foo"))
	}
	ws.goOn(t, 20)
	require.NoError(t, nodes[3].IsMaster())
	require.NoError(t, heal(old))
	ws.goOn(t, 20)
	ws.Stop()
	require.Equal(t, "kept", text(t, idle, "GET", "idle"))
	ws.checkAt(t, idle, replicated, fenced)
}

// An address for one shard: everything passes as at its master, MOVED too, and it follows when that changes.
//
// Rule: P-77.
func TestOneShard(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes := shards(t, bed, 1)
	d := openCluster(t, bed, "--cluster-shard", nodes[3].Addr(), "--hold", longest) // a replica tells its shard as well
	c := d.client(t)
	text(t, c, "SET", "b", "1")
	_, err := c.Do("GET", "foo")
	require.ErrorContains(t, err, "MOVED 12182 "+nodes[2].Addr())
	nodes[0].Kill()
	// A write that is forwarded before the proxy notices the crash closes the connection. A read is retried.
	must(t)(c.Do("GET", "b"))
	require.Equal(t, "OK", text(t, c, "SET", "b", "2"))
	require.NoError(t, nodes[3].IsMaster())
	require.Equal(t, "2", must(t)(nodes[3].Do("GET", "b")).Str)
}

// A cluster with a password: the proxy has one for its own questions, and passes on that of its clients.
//
// Rule: P-70, P-43, P-110.
func TestClusterWithAPassword(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes := shards(t, bed, 0)
	for _, r := range nodes {
		must(t)(r.Do(guideACL(t, "+cluster|nodes")...))
		must(t)(r.Do("CONFIG", "SET", "requirepass", "hush"))
	}
	control := bed.Dir + "/control"
	d := openCluster(t, bed, "--cluster", nodes[0].Addr(), "--cluster-user", "topology", "--cluster-pass", "topology-password", "--control", "unix:"+control, "--cross-slot-mset", "yes")
	c := d.client(t)
	_, err := c.Do("SET", "a", "1")
	require.ErrorContains(t, err, "NOAUTH")
	text(t, c, "AUTH", "hush")
	text(t, c, "MSET", "a", "1", "b", "2", "foo", "3")
	require.Equal(t, []string{"3", "2", "1"}, testbed.Texts(must(t)(c.Do("MGET", "foo", "b", "a"))))
	require.EqualValues(t, 3, must(t)(c.Do("DBSIZE")).Int)

	status := must(t)(testbed.Do("unix:"+control, "", "STATUS"))
	require.Contains(t, strings.Join(testbed.Texts(status), " "), "state writes master  masters 3 nodes 3 connected-nodes 3 clients 1")
	_, err = testbed.Do("unix:"+control, "", "HOLD", "100")
	require.ErrorContains(t, err, "CLUSTER FAILOVER")
}

// SCAN finds all keys that stay where they are, though the lowest slots move meanwhile, and replicas take the place of their masters.
//
// Rule: P-73.
func TestClusterScan(t *testing.T) {
	t.Parallel()
	nodes, d := sharded(t)
	c := d.client(t)
	const keys = 600 // none is in slot 0
	for n := range keys {
		text(t, c, "SET", "key:"+strconv.Itoa(n), "x")
	}
	changed := make(chan error, 1)
	go func() {
		var failed error
		for range 3 {
			failed = errors.Join(failed, testbed.MoveSlot(0, nodes[0], nodes[2], nil), testbed.TakeOver(nodes[4], nodes[1], patience))
			failed = errors.Join(failed, testbed.MoveSlot(0, nodes[2], nodes[0], nil), testbed.TakeOver(nodes[1], nodes[4], patience))
		}
		changed <- failed
	}()
	scans := 0
	for over := false; !over; scans++ {
		select {
		case err := <-changed:
			require.NoError(t, err)
			over = true
		default:
		}
		seen := map[string]bool{}
		for cursor := ""; cursor != "0"; {
			v := must(t)(c.Do("SCAN", max(cursor, "0"), "COUNT", "5"))
			cursor = v.Elems[0].Str
			for _, key := range testbed.Texts(v.Elems[1]) {
				seen[key] = true
			}
		}
		require.Len(t, seen, keys)
	}
	t.Logf("%d scans", scans)
}

// must takes a value that has to be there.
func must(t *testing.T) func(v resp.Value, err error) resp.Value {
	return func(v resp.Value, err error) resp.Value {
		t.Helper()
		require.NoError(t, err)
		return v
	}
}

// A Sentinel keeps an address before a cluster as any other, and shows how it does.
//
// Rule: P-1, P-3, P-70, P-110.
func TestClusterAddressOfASentinel(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	nodes := shards(t, bed, 0)
	d := &door{addr: net.JoinHostPort("127.0.0.1", strconv.Itoa(bed.Port()))}
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		"#gosentinel proxy app listen " + d.addr, "#gosentinel proxy app cluster " + nodes[1].Addr()}})
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return connects(d) })
	c := d.client(t)
	text(t, c, "SET", "a", "1")
	text(t, c, "SET", "b", "2")
	require.Equal(t, []string{"1", "2"}, testbed.Texts(must(t)(c.Do("MGET", "a", "b"))))
	v := must(t)(s.Do("SENTINEL", "PROXY", "app"))
	require.Contains(t, strings.Join(testbed.Texts(v), " "), "name "+nodes[1].Addr()+" state writes master  masters 3 nodes 3 connected-nodes 3 clients 1")

	web, err := testbed.Dial(d.addr, "")
	require.NoError(t, err)
	defer web.Close()
	_, err = web.Do("POST", "/")
	require.ErrorIs(t, err, io.EOF, "a browser is closed without a word")
}
