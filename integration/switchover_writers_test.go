package integration

import (
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// switchoverPatience is for what must happen eventually, on a loaded machine too.
const switchoverPatience = time.Minute

// calls is how often a server has run or rejected a command.
func calls(t *testing.T, r *testbed.Redis, command string) (n int) {
	t.Helper()
	for line := range strings.Lines(must(r.Do("INFO", "commandstats")).Str) {
		if fields, ok := strings.CutPrefix(strings.TrimSpace(line), "cmdstat_"+command+":"); ok {
			for field := range strings.SplitSeq(fields, ",") {
				if key, value, _ := strings.Cut(field, "="); key == "calls" || key == "rejected_calls" {
					n += must(strconv.Atoi(value))
				}
			}
		}
	}
	return n
}

// awaitEvent waits until a Sentinel has published an event.
func awaitEvent(t *testing.T, c *testbed.Cluster, since time.Time, name string) {
	t.Helper()
	fixture.Until(t, switchoverPatience, func() error {
		if len(c.Events.Named(since, "", name)) == 0 {
			return fmt.Errorf("no %s", name)
		}
		return nil
	})
}

// A server that refuses SLAVEOF keeps its clients through every retry.
//
// Rule: G-53.
func TestRefusedSlaveofKeepsClients(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		c := fixture.Cluster(t, fixture.BedOf(t, server), testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, Replicas: 1, Kinds: []testbed.Kind{testbed.Ours}})
		old := c.Redis[0]
		// Redis 6.2 accepts SLAVEOF while it loads, so there an ACL refuses it.
		lines := "user default on nopass allkeys allchannels +@all -slaveof\n"
		if !server.Release.Before(7, 0) {
			must(old.Do("EVAL", "for i = 1, 5000 do redis.call('SET', 'key:' .. i, 'some value') end return 1", "0"))
			saveSnapshot(t, old)
			lines = "key-load-delay 10000\nloading-process-events-interval-bytes 1024\n"
		}
		old.Kill()
		must(c.Agree(old, switchoverPatience))
		require.NoError(t, os.WriteFile(old.Conf, append(must(os.ReadFile(old.Conf)), lines...), 0o644))
		require.NoError(t, old.Start())
		var client *testbed.Client
		fixture.Until(t, switchoverPatience, func() (err error) { client, err = old.Dial(); return err })
		defer client.Close()
		client.Timeout = switchoverPatience
		fixture.Until(t, switchoverPatience, func() error { return enough(calls(t, old, "slaveof"), 3) })
		_, err := client.Do("INFO", "server")
		require.NoError(t, err, "the client was disconnected")
	})
}

// activeWriterGap is the shortest pause of G-24. A writer that the scheduler delays for
// longer can miss the pause, and the manual says that it may then receive -READONLY.
const activeWriterGap = 30 * time.Millisecond

// writerOutcome is how the connection of a writer ended.
type writerOutcome struct {
	acked int64
	err   error
	gap   time.Duration // between sending the last acknowledged write and sending the failed one
}

// incrementUntilError increments key, whose value is 1, until a request fails.
func incrementUntilError(client *testbed.Client, key string) writerOutcome {
	outcome := writerOutcome{acked: 1}
	var previous time.Time
	for {
		begin := time.Now()
		outcome.err = client.Send("INCR", key)
		outcome.gap = time.Since(previous)
		if outcome.err != nil {
			return outcome
		}
		reply, err := client.Receive()
		if err != nil {
			outcome.err = err
			return outcome
		}
		outcome.acked = reply.Int
		previous = begin
	}
}

// A coordinated failover disconnects the writers that it has paused. They get no
// -READONLY and lose nothing, also if the replica acknowledges only once a second.
//
// Rule: G-24, G-36, I-20.
func TestCoordinatedWritersGetNoError(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		c := fixture.Cluster(t, fixture.BedOf(t, server), testbed.ClusterOptions{Replicas: 1, DownAfter: 10 * time.Second})
		for _, r := range c.Redis {
			must(r.Do("ACL", "SETUSER", "watcher", "on", ">secret", "allkeys", "allchannels", "+@all"))
		}
		must(c.Sentinels[0].Do("SENTINEL", "SET", "mm", "auth-user", "watcher", "auth-pass", "secret"))
		for _, rule := range []string{"-replconf", "+replconf"} {
			old := must(c.Master())
			for _, r := range c.Redis {
				must(r.Do("ACL", "SETUSER", "watcher", rule))
			}
			outcomes := make([]writerOutcome, 4)
			var writers sync.WaitGroup
			for k := range outcomes {
				key := fmt.Sprint(rule, k)
				client := must(old.Dial())
				client.Timeout = switchoverPatience
				must(client.Do("INCR", key))
				writers.Go(func() {
					defer client.Close()
					outcomes[k] = incrementUntilError(client, key)
				})
			}
			fixture.Until(t, switchoverPatience, func() error {
				_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED", "TIMEOUT", "20000")
				return err
			})
			next := must(c.Agree(old, switchoverPatience))
			writers.Wait()
			for k, o := range outcomes {
				if o.gap < activeWriterGap {
					require.NotContains(t, o.err.Error(), "READONLY", rule)
				}
				require.Equal(t, strconv.FormatInt(o.acked, 10), must(next.Do("GET", fmt.Sprint(rule, k))).Str, rule)
			}
			require.NoError(t, c.Settle(switchoverPatience))
		}
	})
}

// replicationLink relays a replica's connection to its master, and can hold back
// what the master sends.
type replicationLink struct{ sync.Mutex }

type heldWriter struct {
	link *replicationLink
	to   net.Conn
}

func (w heldWriter) Write(p []byte) (int, error) {
	w.link.Lock()
	defer w.link.Unlock()
	return w.to.Write(p)
}

// relayReplication routes the only replica of c through a replicationLink. Lock
// stalls replication and Unlock resumes it.
func relayReplication(t *testing.T, bed *testbed.Bed, c *testbed.Cluster) *replicationLink {
	link, port := &replicationLink{}, strconv.Itoa(bed.Port())
	listener := must(net.Listen("tcp", "127.0.0.1:"+port))
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			replica, err := listener.Accept()
			if err != nil {
				return
			}
			master, err := net.Dial("tcp", c.Redis[0].Addr())
			if err != nil {
				replica.Close()
				continue
			}
			go func() { io.Copy(master, replica); master.Close() }()
			go func() { io.Copy(heldWriter{link, replica}, master); replica.Close() }()
		}
	}()
	must(c.Redis[1].Do("SLAVEOF", "127.0.0.1", port))
	fixture.Until(t, switchoverPatience, func() error { return c.Redis[1].Follows("127.0.0.1:" + port) })
	return link
}

// A planned failover behind a proxy keeps the master while its replica lacks
// acknowledged writes, and promotes the replica once it has them.
//
// Rule: G-27, G-28.
func TestPlannedFailoverWaitsForLaggingReplica(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, DownAfter: 10 * time.Second})
		link := relayReplication(t, bed, c)
		addr := "127.0.0.1:" + strconv.Itoa(bed.Port())
		fixture.Proxy(t, bed, "proxy", addr, "mm", c.Sentinels, "--hold", "60000")
		client := must(testbed.Dial(addr, ""))
		defer client.Close()
		client.Timeout = switchoverPatience
		require.EqualValues(t, 1, must(client.Do("INCR", "count")).Int)

		link.Lock()
		resume := sync.OnceFunc(link.Unlock)
		defer resume()
		require.EqualValues(t, 2, must(client.Do("INCR", "count")).Int)
		begin := time.Now()
		must(c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm"))
		awaitEvent(t, c, begin, "+elected-leader")
		require.EqualValues(t, 3, must(client.Do("INCR", "count")).Int, "the writer is released, and nothing is lost")
		require.NoError(t, c.Redis[0].IsMaster())
		require.Contains(t, c.Sentinels[0].Tail(1<<16), "the master is unchanged: "+c.Redis[1].Addr()+" is missing")

		begin = time.Now()
		fixture.Until(t, switchoverPatience, func() error {
			_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm")
			return err
		})
		awaitEvent(t, c, begin, "+elected-leader")
		resume()
		must(c.Agree(c.Redis[0], switchoverPatience))
		require.EqualValues(t, 4, must(client.Do("INCR", "count")).Int)
	})
}

// A coordinated failover that is aborted because the replica lags has disconnected no waiting worker.
//
// Rule: G-38.
func TestAbortedSwitchoverKeepsBlockedClients(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, DownAfter: 10 * time.Second})
	link := relayReplication(t, bed, c)
	link.Lock()
	defer link.Unlock()
	must(c.Redis[0].Do("SET", "key", "value"))
	worker := must(c.Redis[0].Dial())
	defer worker.Close()
	worker.Timeout = switchoverPatience
	require.NoError(t, worker.Send("BLMOVE", "jobs", "taken", "LEFT", "LEFT", "0"))
	begin := time.Now()
	fixture.Until(t, switchoverPatience, func() error {
		_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED")
		return err
	})
	awaitEvent(t, c, begin, "-failover-abort-slave-timeout")
	must(c.Redis[0].Do("RPUSH", "jobs", "job"))
	require.Equal(t, "job", must(worker.Receive()).Str)
}

// A Valkey Sentinel leads a coordinated failover that outlasts the lock of our
// votes. It completes in its own epoch, with no second election.
//
// Rule: G-37.
func TestSlowValkeyLedSwitchover(t *testing.T) {
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "valkey"))
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, DownAfter: 10 * time.Second,
		Kinds: []testbed.Kind{testbed.Original, testbed.Ours, testbed.Ours}})
	link := relayReplication(t, bed, c)
	link.Lock()
	resume := sync.OnceFunc(link.Unlock)
	defer resume()
	must(c.Redis[0].Do("SET", "key", "value"))
	begin := time.Now()
	must(c.Sentinels[0].Do("SENTINEL", "FAILOVER", "mm", "COORDINATED"))
	awaitEvent(t, c, begin, "+failover-state-wait-promotion")
	<-time.After(3 * time.Second) // the fault: replication stalls for longer than a vote locks
	resume()
	next := must(c.Agree(c.Redis[0], switchoverPatience))
	require.Equal(t, "value", must(next.Do("GET", "key")).Str)
	require.Len(t, c.Events.Named(begin, "", "+try-failover"), 1)
	for _, s := range c.Sentinels {
		require.Equal(t, "1", must(s.State("mm"))["config-epoch"], s.Name)
	}
}
