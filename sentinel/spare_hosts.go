package sentinel

import (
	"slices"

	"gosentinel/sentinel/status"
)

// spareHosts is Service.SpareHosts for a master that is ready.
//
// Rule: O-145.
func (c *Core) spareHosts(m *master) int {
	spare := max(c.redundancy(m).SpareHosts()-c.impairedHosts(m), 0)
	if m.shard == nil || spare == 0 {
		return spare
	}
	rc := m.shard.of
	isDown := func(shard *master) bool { return shard.sdown }
	isFatal := func(h status.ClusterHost) bool { return h.Fatal() }
	if slices.ContainsFunc(rc.shards, isDown) || slices.ContainsFunc(c.clusterHosts(rc, c.outlook(rc)), isFatal) {
		return 0
	}
	return 1 // a second loss depends on where the first one leaves the masters
}

func (rc *redisCluster) hasDownReplica() bool {
	return slices.ContainsFunc(rc.shards, func(m *master) bool {
		return slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.sdown })
	})
}
