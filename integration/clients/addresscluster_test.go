package clients

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// The same client libraries, each through a proxy in front of one Redis Cluster. All masters are
// switched manually, and the application's slot moves to another node: no library reports an error or
// reconnects, and nothing is lost or executed twice. Then a master dies, and all libraries recover
// automatically at the same address.
//
// Rule: P-42, P-46, P-71, P-72, P-73, P-74.
func TestApplicationsBeforeACluster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	program(t, "redis-cli")
	bed, r := reportingBed(t)
	fixture.Needs(t, bed.HasNetwork(), "127.0.0.0/8")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0, 1}, {1, 2}, {2, 0}}, NodeTimeout: 3 * time.Second})
	require.NoError(r.on(t), err)
	var all []*application
	for _, l := range libraries {
		e := endpoint{proxy: fmt.Sprint("127.0.0.1:", bed.Port()), ownProxy: true, alone: true}
		fixture.ProxyWith(r.on(t), bed, l.name+"-proxy", e.proxy, "--cluster", c.Nodes[0].Addr(), "--hold", "60000")
		all = append(all, l.start(t, bed, l.name, e))
	}
	for _, a := range all {
		a.wake(r.on(t))
		requireHealthy(r.on(t), a, afterFault)
	}
	var masters, replicas []*testbed.Redis
	for shard := range 3 {
		masters, replicas = append(masters, c.Shard(shard)[0].Redis), append(replicas, c.Shard(shard)[1].Redis)
	}
	for _, tc := range []struct {
		name    string
		change  func(testing.TB)
		allowed allowed
	}{
		{"CLUSTER FAILOVER", func(t testing.TB) {
			// Not back again: Redis would have all writers wait for five seconds (docs/spec/redis/cluster-facts.md, 3.2).
			for k := range masters {
				require.NoError(t, testbed.TakeOver(replicas[k], masters[k], patience))
				masters[k], replicas[k] = replicas[k], masters[k]
			}
		}, allowed{more: 1}},
		{"slots move", func(t testing.TB) {
			for _, a := range all {
				slot := int(must(masters[0].Do("CLUSTER", "KEYSLOT", a.prefix)).Int)
				home := slot * 3 / 16384
				require.NoError(t, testbed.MoveSlot(slot, masters[home], masters[(home+1)%3], masters))
			}
		}, allowed{moving: true}},
		{"kill -9", func(t testing.TB) {
			masters[0].Kill()
			fixture.Until(t, patience, replicas[0].IsMaster)
		}, allowed{lost: true, reconnects: true, oneError: true}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for _, a := range all {
				a.beginEvent(r.on(t))
			}
			tc.change(r.on(t))
			for _, a := range all {
				a.endEvent(r.on(t))
				a.wake(r.on(t))
			}
			for _, a := range all {
				r.run(t, a.name, func(t testing.TB) { requireHealthy(t, a, tc.allowed) })
			}
		})
	}
}
