package cluster

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// The keys {b} and {a} hash to slots of the first and the third shard.
const (
	firstKey, firstSlot = "{b}", "3300"
	thirdKey, thirdSlot = "{a}", "15495"
)

// durable is a cluster of three shards whose nodes keep their data across a crash.
type durable struct {
	*testbed.RedisCluster
	t     *testing.T
	names []string
}

func startDurable(t *testing.T) durable {
	_, c := start(t, testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: three, Lines: []string{"appendonly yes", "cluster-allow-replica-migration no"}})
	return durable{c, t, seen(t, c)}
}

func (c durable) do(node string, args ...string) resp.Value {
	c.t.Helper()
	v, err := c.Node(node).Do(args...)
	require.NoError(c.t, err, "%s: %v", node, args)
	return v
}

// eventually waits until the reply of a node, as text, is want.
func (c durable) eventually(want, node string, args ...string) {
	c.t.Helper()
	fixture.Until(c.t, patience, func() error {
		v, err := c.Node(node).Do(args...)
		if v.Kind == resp.Integer {
			v.Str = strconv.FormatInt(v.Int, 10)
		}
		if err == nil && v.Str != want {
			err = fmt.Errorf("%s replies %q to %v, not %q", node, v.Str, args, want)
		}
		return err
	})
}

// serves waits until the master that owns a key's slot replies want to GET. That can be any of the shard's nodes:
// a restarted master is still flagged as failed, so a replica that has copied its data can win an election.
func (c durable) serves(want, key string) {
	c.t.Helper()
	fixture.Until(c.t, patience, func() error {
		var errs []error
		for _, n := range c.Nodes {
			v, err := n.Do("GET", key) // any other node replies MOVED
			if err == nil {
				require.Equal(c.t, want, v.Str, "%s serves other data", n.Name)
				return nil
			}
			errs = append(errs, fmt.Errorf("%s: %w", n.Name, err))
		}
		return errors.Join(errs...)
	})
}

// reports waits until the reply of every Sentinel contains text.
func (c durable) reports(text string, args ...string) {
	c.t.Helper()
	var flat func(v resp.Value) string
	flat = func(v resp.Value) string {
		s := v.Str
		for _, e := range v.Elems {
			s += " " + flat(e)
		}
		return s
	}
	for _, s := range c.Sentinels {
		fixture.Until(c.t, patience, func() error {
			v, err := s.Do(append([]string{"SENTINEL"}, args...)...)
			if err == nil && !strings.Contains(flat(v), text) {
				err = fmt.Errorf("%s: no %q in %s", s.Name, text, flat(v))
			}
			return err
		})
	}
}

// holds waits until all Sentinels explain why both failed shards are on hold, and checks that they promote no replica.
func (c durable) holds(why string) {
	c.t.Helper()
	for _, name := range c.names[:2] {
		c.reports(why, "EXPLAIN", name)
		c.reports(why, "FINDINGS", name)
	}
	c.reports("SENTINEL FAILOVER "+c.names[0], "EXPLAIN", c.names[0])
	for _, s := range c.Sentinels {
		fixture.Until(c.t, patience, func() error {
			if !strings.Contains(s.Tail(1<<20), "automatic promotion is on hold") {
				return errors.New(s.Name + " has not logged the hold")
			}
			return nil
		})
	}
	// Every other reason to wait has passed by now, so a Sentinel that ignored the hold would act within milliseconds.
	require.Never(c.t, func() bool {
		for _, n := range c.Nodes {
			if n.Name[0] == 's' && n.Running() && n.IsMaster() == nil {
				return true
			}
		}
		return false
	}, time.Second, 100*time.Millisecond, "a replica was promoted")
}

// failFirstTwo kills the masters of the first two shards, which leaves the cluster without a majority.
func (c durable) failFirstTwo() {
	c.Node("m1").Kill()
	c.Node("m2").Kill()
}

// restartFirstTwo starts the first master before the second, so that the cluster lacks the votes to replace it while it is down.
func (c durable) restartFirstTwo() {
	c.t.Helper()
	require.NoError(c.t, c.Node("m1").Up())
	require.NoError(c.t, c.Node("m2").Up())
	c.reports(c.Name+" state up", "CLUSTER", c.Name)
}

// halfMove opens a slot at both ends and moves its key.
func (c durable) halfMove(key, slot, from, to string) {
	c.t.Helper()
	source, target := c.Node(from), c.Node(to)
	c.do(from, "SET", key, "kept")
	c.do(to, "CLUSTER", "SETSLOT", slot, "IMPORTING", source.ID)
	c.do(from, "CLUSTER", "SETSLOT", slot, "MIGRATING", target.ID)
	c.do(from, "MIGRATE", target.Host.IP, strconv.Itoa(target.Port), key, "0", "60000")
}

// One end of a migration dies before any Sentinel has polled it. Rescue waits, and the key has exactly one copy when
// the masters return.
//
// Rule: CL-41.
func TestRescueWaitsForOpenSlot(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ key, slot, from, to string }{
		"source dies": {firstKey, firstSlot, "m1", "m3"},
		"target dies": {thirdKey, thirdSlot, "m3", "m1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startDurable(t)
			c.halfMove(tc.key, tc.slot, tc.from, tc.to)
			c.failFirstTwo()
			c.holds("slot " + tc.slot + " is being migrated")
			c.restartFirstTwo()
			c.eventually("1", tc.to, "CLUSTER", "COUNTKEYSINSLOT", tc.slot)
			_, err := c.Node(tc.from).Do("GET", tc.key)
			require.ErrorContains(t, err, "ASK "+tc.slot+" "+c.Node(tc.to).Addr())
		})
	}
}

// Both ends of a migration die while the Sentinels are stopped. The target's replica still shows the import.
//
// Rule: CL-42.
func TestRescueWaitsForUnseenMigration(t *testing.T) {
	t.Parallel()
	c := startDurable(t)
	for _, s := range c.Sentinels {
		s.Kill()
	}
	c.halfMove(firstKey, firstSlot, "m1", "m2")
	fixture.Until(t, patience, func() error {
		if !strings.Contains(c.do("s2", "INFO", "commandstats").Str, "restore-asking") {
			return errors.New("the key has not reached s2")
		}
		return nil
	})
	c.failFirstTwo()
	for _, s := range c.Sentinels {
		require.NoError(t, s.Up())
	}
	c.holds("migrat")
}

// The only replica of a failed shard restarted from an old AOF, or was moved from another shard and still has that
// shard's keys. Rescue waits, and the returning master keeps its data.
//
// Rule: CL-43.
func TestRescueWaitsForReplicaWithData(t *testing.T) {
	t.Parallel()
	const why = "no replica is known to have the shard's data"
	outdate := func(t *testing.T) durable {
		c := startDurable(t)
		c.do("m1", "SET", firstKey, "old")
		c.eventually("1", "s1", "CLUSTER", "COUNTKEYSINSLOT", firstSlot)
		c.Node("s1").Kill()
		c.reports("s_down", "REPLICAS", c.names[0])
		c.do("m1", "SET", firstKey, "new")
		return c
	}
	// The second master fails last. Its shard is rescued unless the Sentinels can see the outdated replica by then.
	failWithOutdatedReplica := func(c durable) {
		c.Node("m1").Kill()
		require.NoError(c.t, c.Node("s1").Up())
		c.reports("flags slave ", "REPLICAS", c.names[0])
		c.Node("m2").Kill()
	}
	t.Run("restarted", func(t *testing.T) {
		t.Parallel()
		c := outdate(t)
		failWithOutdatedReplica(c)
		c.holds(why)
		c.restartFirstTwo()
		c.serves("new", firstKey)
	})
	t.Run("elected after its full sync", func(t *testing.T) {
		t.Parallel()
		c := outdate(t)
		c.Node("m1").Kill()
		require.NoError(t, c.Node("s1").Up())
		for _, name := range []string{"m2", "m3", "s1"} {
			fixture.Until(t, patience, func() error {
				if !strings.Contains(c.do(name, "CLUSTER", "NODES").Str, "master,fail ") {
					return errors.New(name + " has not flagged m1 as failed")
				}
				return nil
			})
			// A node keeps that flag for twice this time.
			c.do(name, "CONFIG", "SET", "cluster-node-timeout", "60000")
		}
		require.NoError(t, c.Node("m1").Up())
		fixture.Until(t, patience, c.Node("s1").IsMaster)
		c.serves("new", firstKey)
	})
	t.Run("moved", func(t *testing.T) {
		t.Parallel()
		c := outdate(t)
		c.do("m1", "CONFIG", "SET", "repl-diskless-sync", "yes")
		c.do("m1", "CONFIG", "SET", "repl-diskless-sync-delay", "600")
		c.do("s3", "CLUSTER", "REPLICATE", c.Node("m1").ID)
		c.reports(c.Node("s3").Addr(), "REPLICAS", c.names[0])
		c.failFirstTwo()
		c.holds(why)
		c.restartFirstTwo()
		c.serves("new", firstKey)
	})
	t.Run("operator accepts the loss", func(t *testing.T) {
		t.Parallel()
		c := outdate(t)
		failWithOutdatedReplica(c)
		c.holds(why)
		_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", c.names[0])
		require.NoError(t, err)
		c.eventually("old", "s1", "GET", firstKey)
		c.reports(c.Name+" state up", "CLUSTER", c.Name)
	})
}

// An atomic slot migration leaves all keys at the source until the slot changes owner, so rescue need not wait for it.
//
// Rule: CL-41.
func TestRescueDuringAtomicMigration(t *testing.T) {
	t.Parallel()
	for _, server := range []string{"redis-8", "valkey"} {
		for name, tc := range map[string]struct{ key, slot, from, to string }{
			"source dies": {firstKey, firstSlot, "m1", "m3"},
			"target dies": {thirdKey, thirdSlot, "m3", "m1"},
		} {
			t.Run(server+"/"+name, func(t *testing.T) {
				t.Parallel()
				const keys = 100
				programs := fixture.Server(t, server)
				bed := fixture.BedOf(t, programs)
				fixture.Needs(t, bed.HasNetwork(), "a loopback network")
				rc, err := bed.RedisCluster(testbed.RedisClusterOptions{DownAfter: fixture.ShortDownAfter, Kinds: three})
				t.Cleanup(rc.Events.Close)
				require.NoError(t, err)
				c := durable{rc, t, seen(t, rc)}
				for k := range keys {
					c.do(tc.from, "SET", tc.key+strconv.Itoa(k), strings.Repeat("x", 1000))
				}
				c.eventually(strconv.Itoa(keys), "s"+tc.from[1:], "CLUSTER", "COUNTKEYSINSLOT", tc.slot)
				c.do(tc.from, "CONFIG", "SET", "rdb-key-save-delay", "20000")
				if programs.Release.Is("valkey") {
					c.do(tc.from, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", tc.slot, tc.slot, "NODE", c.Node(tc.to).ID)
				} else {
					c.do(tc.to, "CLUSTER", "MIGRATION", "IMPORT", tc.slot, tc.slot)
				}
				fixture.Until(t, patience, func() error {
					if !strings.Contains(c.do(tc.from, "INFO", "stats").Str, "total_forks:1\r") {
						return nil // the first fork was the replica's full sync
					}
					return errors.New("the source has not started its snapshot")
				})
				c.failFirstTwo()
				// Redis retries the import from the new master, so either shard may own the slot in the end.
				fixture.Until(t, patience, func() error {
					var errs []error
					for _, node := range []string{"s1", "m3"} {
						exists := []string{"EXISTS"}
						for k := range keys {
							exists = append(exists, tc.key+strconv.Itoa(k))
						}
						v, err := c.Node(node).Do(exists...)
						if err == nil && v.Int == keys && c.Node("s1").IsMaster() == nil && c.Node("s2").IsMaster() == nil {
							return nil
						}
						errs = append(errs, fmt.Errorf("%s serves %d keys: %w", node, v.Int, err))
					}
					return errors.Join(errs...)
				})
			})
		}
	}
}

// A master can refuse queries although all masters respond: here one of them has dropped a slot from its table.
//
// Rule: CL-80.
func TestStateIsNotUpWhileAMasterRefuses(t *testing.T) {
	t.Parallel()
	c := startDurable(t)
	c.reports(c.Name+" state up", "CLUSTER", c.Name)
	c.do("m1", "CLUSTER", "DELSLOTS", firstSlot)
	c.reports(c.Name+" state d", "CLUSTER", c.Name) // degraded, or down once the other masters have dropped it too
	c.reports(c.Node("m1").Addr()+", the master of "+c.names[0]+", rejects queries", "EXPLAIN", c.Name)
	c.do("m1", "CLUSTER", "ADDSLOTS", firstSlot)
	c.reports(c.Name+" state up", "CLUSTER", c.Name)
}
