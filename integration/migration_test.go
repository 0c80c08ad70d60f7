package integration

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Redis 8 hides the imported keys of a promoted replica, even from redis-cli --cluster fix.
//
// Rule: CL-40, CL-82.
func TestFailoverDuringAMigration(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for shard, end := range []string{"source", "target"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, "redis-8"))}
			c := f.openSlot()
			master, replica := c.Shard(shard)[0], c.Shard(shard)[1]
			name := must(c.Names())[shard]
			operatorOf(t, f.sentinels[0]).sees("1 slot in migration", "status")
			_, err := f.sentinels[0].Do("SENTINEL", "FAILOVER", name)
			require.ErrorContains(t, err, "is being migrated")

			// Redis 8 leaves imported keys out of DBSIZE, so a later write shows that the replica has them.
			conn := must(master.Dial())
			defer conn.Close()
			conn.Timeout = 2 * time.Minute
			must(conn.Do("FUNCTION", "FLUSH"))
			require.EqualValues(t, 1, must(conn.Do("WAIT", "1", "60000")).Int)
			master.Kill()
			fixture.Until(t, time.Minute, replica.IsMaster)
			require.NoError(t, master.Up())
			fixture.Until(t, time.Minute, func() error { return master.Follows(replica.Addr()) })
			f.endFinding("", "interrupted by a failover of its "+end)
		})
	}
}

// With most keys on the target, redis-cli --cluster fix can lose the others.
//
// Rule: CL-82.
func TestGuideFinishesAMigration(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f := &faulty{t: t, bed: fixture.BedOf(t, fixture.Server(t, "redis-8"))}
	c := f.openSlot()
	source, target := c.Shard(0)[0], c.Shard(1)[0]
	tag := "{" + c.Tag(0) + "}"
	slot := fmt.Sprint(must(source.Do("CLUSTER", "KEYSLOT", tag)).Int)
	// A promoted replica is in this state, and accepts writes to a key that has moved.
	must(source.Do("CLUSTER", "SETSLOT", slot, "STABLE"))
	keys := []string{tag + "moved", tag + "a \"b\" 1) \\\n\x00\xff"}
	must(source.Do("MSET", keys[0], "newer", keys[1], "binary"))
	must(target.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", source.ID))
	for k := range 20 {
		key := fmt.Sprint(tag, k)
		must(source.Do("SET", key, "1"))
		must(source.Do("MIGRATE", target.Host.IP, fmt.Sprint(target.Port), key, "0", "60000"))
	}

	_, section, _ := strings.Cut(string(must(os.ReadFile("../docs/guides/cluster.md"))), "\n## Finish an interrupted migration\n")
	_, script, _ := strings.Cut(section, "```sh\n")
	script, _, _ = strings.Cut(script, "```")
	script = strings.NewReplacer("3300", slot, "10.0.0.51 6381", fmt.Sprint(source.Host.IP, " ", source.Port),
		"10.0.0.52 6382", fmt.Sprint(target.Host.IP, " ", target.Port)).Replace(script)
	out, err := exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.EqualValues(t, 24, must(target.Do("CLUSTER", "COUNTKEYSINSLOT", slot)).Int)
	require.Equal(t, "newer", must(target.Do("GET", keys[0])).Str)
	require.Equal(t, "binary", must(target.Do("GET", keys[1])).Str)
	require.NotContains(t, must(source.Do("CLUSTER", "NODES")).Str+must(target.Do("CLUSTER", "NODES")).Str, "[")

	// The slot moves back, and only one end has received the last step.
	must(target.Do("CLUSTER", "SETSLOT", slot, "MIGRATING", source.ID))
	must(target.Do("FLUSHALL"))
	must(source.Do("CLUSTER", "SETSLOT", slot, "IMPORTING", target.ID))
	must(target.Do("CLUSTER", "SETSLOT", slot, "NODE", source.ID))
	lines := strings.Split(strings.TrimSpace(script), "\n")
	script = strings.Join(slices.Concat(lines[:2], []string{"swap=$source source=$target target=$swap"}, lines[len(lines)-3:]), "\n")
	out, err = exec.CommandContext(t.Context(), "bash", "-c", script).CombinedOutput()
	require.NoError(t, err, "%s", out)
	must(source.Do("SET", keys[0], "returned"))
	require.NotContains(t, must(source.Do("CLUSTER", "NODES")).Str+must(target.Do("CLUSTER", "NODES")).Str, "[")
}

// Rule: P-73.
func TestProxyLoadsFunctionsOnAMasterWithoutSlots(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	bed := fixture.BedOf(t, fixture.Server(t, "redis-8"))
	c := must(bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}, {1}}, Apart: true, NodeTimeout: time.Minute}))
	owner, added := c.Nodes[0], c.Nodes[1]
	must(owner.Do("CLUSTER", "ADDSLOTSRANGE", "0", "16383"))
	bus := must(added.Do("CONFIG", "GET", "cluster-port")).Elems[1].Str
	must(owner.Do("CLUSTER", "MEET", added.Host.IP, fmt.Sprint(added.Port), bus))
	proxy := fmt.Sprint("127.0.0.1:", bed.Port())
	fixture.ProxyWith(t, bed, "proxy", proxy, "--cluster", owner.Addr())
	fixture.Until(t, time.Minute, func() error {
		_, err := testbed.Do(proxy, "", "FUNCTION", "LOAD", "REPLACE", "#!lua name=shop\nredis.register_function('price', function() return 7 end)")
		if len(must(added.Do("FUNCTION", "LIST")).Elems) == 0 {
			return fmt.Errorf("the new master has no function: %v", err)
		}
		return err
	})
}
