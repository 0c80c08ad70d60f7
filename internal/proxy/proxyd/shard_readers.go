package proxyd

import (
	"reflect"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/reply"
)

// pollLink reports whether a replica is connected to its master. CLUSTER NODES also lists a replica
// that is still waiting for its first full sync, and would serve an empty data set.
func pollLink(c *asker) (up bool, err error) {
	v, err := c.do("INFO", "replication")
	return reply.InfoFields(v.Str)["master_link_status"] == "up", err
}

// usableReplicas returns the replicas that may serve reads, by owner. All numbers are indexes into
// nodes. A replica that is in use stays so while its master is unreachable, although its link is down.
//
// Rule: P-66.
func (l *shards) usableReplicas(nodes []engine.Node) map[int][]int {
	responding, linked := map[string]bool{}, map[string]bool{}
	for _, n := range l.nodes {
		if n.err == nil && time.Since(n.heardAt) <= l.silent() {
			responding[n.id()] = true
			linked[n.id()] = n.linked
		}
	}
	index := map[string]int{}
	for k := range nodes {
		index[nodes[k].ID] = k
	}
	usable, following := map[int][]int{}, map[string]string{}
	for _, shard := range l.now.Shards {
		for _, id := range shard.Replicas {
			k, known := index[id]
			inSync := linked[id] || l.readerMasters[id] == shard.Owner && !responding[shard.Owner]
			if known && responding[id] && inSync && nodes[k].Addr.IsValid() {
				owner := index[shard.Owner]
				usable[owner] = append(usable[owner], k)
				following[id] = shard.Owner
			}
		}
	}
	l.readerMasters = following
	return usable
}

// publishReaders passes the topology of the read-only endpoint to the engine if it has changed.
func (l *shards) publishReaders(nodes []engine.Node, owners *[cluster.Slots]int16) {
	replicas := l.usableReplicas(nodes)
	var topology engine.Topology
	switch {
	case l.set.Shard == "":
		topology = engine.ClusterReplicas(nodes, owners, replicas)
	case l.slot < 0 || owners[l.slot] < 0:
		topology = engine.Replicas(nil, nil)
	default:
		owner := int(owners[l.slot])
		topology = shardReaders(nodes, owner, replicas[owner])
	}
	old := l.readers
	if old == nil || old.Layout() != topology.Layout() || !reflect.DeepEqual(old.Nodes(), topology.Nodes()) {
		l.readers = topology
		l.engine.UpdateReadOnly(topology)
	}
}

func shardReaders(nodes []engine.Node, owner int, replicas []int) engine.Topology {
	master := nodes[owner]
	master.Writes = engine.WritesRejected
	var readers []engine.Node
	for _, k := range replicas {
		replica := nodes[k]
		replica.Writes, replica.Standby = engine.WritesAllowed, false
		readers = append(readers, replica)
	}
	if master.Migrating || master.Importing {
		readers = nil // as in engine.ClusterReplicas
	}
	return engine.Replicas(readers, &master)
}
