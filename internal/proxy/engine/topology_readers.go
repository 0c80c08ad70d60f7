package engine

import (
	"hash/fnv"
	"slices"
	"strconv"

	"gosentinel/internal/proxy/slots"
)

// ClusterReplicas returns the topology of a cluster's read-only endpoint. nodes and owners are the
// arguments of Cluster, and replicas has the usable replicas of each owner, as indexes into nodes.
//
// The first replica of a shard takes its master's place, so it serves the commands that go to every
// shard. A shard stays on its master during a slot migration, because a replica does not redirect
// the reads of a key that has moved.
//
// Rule: P-66.
func ClusterReplicas(nodes []Node, owners *[slots.Count]int16, replicas map[int][]int) Topology {
	t := &clusterReplicas{}
	shardOf := map[int]int16{} // by the owner's index in nodes
	for k, master := range nodes {
		if master.Standby && !master.Importing {
			continue
		}
		var shard []int
		if !master.Standby && !master.Importing && !master.Migrating {
			for _, replica := range replicas[k] {
				shard = append(shard, t.add(nodes[replica], WritesAllowed))
			}
		}
		shard = append(shard, t.add(master, WritesRejected))
		first := &t.nodes[shard[0]]
		first.Standby, first.FirstSlot = master.Standby, master.FirstSlot
		if !master.Standby {
			shardOf[k] = int16(len(t.shards))
			t.shards = append(t.shards, shard)
		}
	}
	for slot, owner := range owners {
		t.shardOf[slot] = -1
		if owner >= 0 {
			t.shardOf[slot] = shardOf[int(owner)]
		}
	}
	h := fnv.New64a()
	h.Write([]byte(strconv.FormatUint(layoutOf(nodes, owners[:]), 16)))
	h.Write([]byte(strconv.FormatUint(layoutOf(t.nodes, nil), 16)))
	t.layout = h.Sum64()
	return t
}

type clusterReplicas struct {
	nodeList
	shards  [][]int // each has the indexes of its replicas, and then of its master
	shardOf [slots.Count]int16
}

func (t *clusterReplicas) add(n Node, writes WritePolicy) int {
	n.Writes, n.Standby = writes, true
	t.nodes = append(t.nodes, n)
	return len(t.nodes) - 1
}

func (t *clusterReplicas) Route(slot int, client int64, reachable func(int) bool) int {
	if slot < 0 {
		return t.routeKeyless(reachable)
	}
	if t.shardOf[slot] < 0 {
		return -1
	}
	shard := t.shards[t.shardOf[slot]]
	replicas := int64(len(shard) - 1)
	for i := range replicas {
		k := shard[(client+i)%replicas]
		if reachable(k) {
			return k
		}
	}
	return shard[replicas]
}

// routeKeyless prefers a replica, which accepts more commands than a master does at this endpoint.
// It returns the first node of a shard, because subscriptions are made on those.
func (t *clusterReplicas) routeKeyless(reachable func(int) bool) int {
	for _, usable := range []func(shard []int) bool{
		func(shard []int) bool { return len(shard) > 1 && reachable(shard[0]) },
		func(shard []int) bool { return reachable(shard[0]) },
		func([]int) bool { return true },
	} {
		k := slices.IndexFunc(t.shards, usable)
		if k >= 0 {
			return t.shards[k][0]
		}
	}
	return -1
}
