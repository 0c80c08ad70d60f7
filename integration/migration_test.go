package integration

import (
	"fmt"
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
