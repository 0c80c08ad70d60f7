package replies

import (
	"time"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// Cluster has the values of the reply to SENTINEL CLUSTER <name>.
//
// Rule: CL-80, CL-81.
type Cluster struct {
	Overview    status.ClusterOverview
	NodeTimeout time.Duration
	Quorum      int
	// How many Sentinels monitor the cluster, can vote now, and are needed for a failover.
	Sentinels, UsableSentinels, NeededSentinels int

	Shards []Shard
	Nodes  []ClusterNode
	Moves  []cluster.Move // they refer to Shards by index
}

// Shard is a monitored shard.
type Shard struct {
	Name, Master, Owner string
	Node                *cluster.Node // the view's entry for Master, or nil
	Replicas            int
	Decision            *cluster.Decision // nil while its master is up
}

// ClusterNode is a monitored node.
type ClusterNode struct {
	Address, Host, Shard string
	Role                 replication.Role
	Sight                cluster.Sight
	Node                 *cluster.Node // the view's entry, or nil
	Offset               int64
	CurrentEpoch         uint64
	MayServePartially    bool
	IsLinkDown           bool // it is a replica without a link to its master
}

// Reply returns the totals, shards, nodes, the effect of losing each host, and the moves that would restore the roles.
func (c *Cluster) Reply() resp.Value {
	o, epoch, full := &c.Overview, int64(0), "yes"
	var shards, nodes, hosts, moves []resp.Value
	for _, s := range c.Shards {
		shards = append(shards, s.row())
	}
	for _, n := range c.Nodes {
		nodes = append(nodes, n.row())
		if n.Sight == cluster.Up {
			epoch = max(epoch, int64(n.CurrentEpoch))
		}
		if n.MayServePartially {
			full = "no"
		}
	}
	for _, h := range o.Hosts {
		hosts = append(hosts, respMap("host", h.Host, "masters", h.Masters, "replicas", h.Replicas, "sentinels", h.Sentinels, "if-lost", h.IfLost, "means", h.Means,
			"cause", h.Cause, "fix", h.Fix))
	}
	for _, m := range c.Moves {
		moves = append(moves, respMap("shard", c.Shards[m.Shard].Name, "from", m.From, "to", m.To))
	}
	return respMap(
		"name", o.Name, "state", o.State, "failover", o.Failover, "size", len(o.Shards), "masters-up", o.Up, "masters-needed", o.Needed,
		"slots-covered", o.Covered, "slots-open", o.Open, "current-epoch", epoch, "node-timeout-ms", c.NodeTimeout.Milliseconds(), "full-coverage", full,
		"quorum", c.Quorum, "sentinels", c.Sentinels, "sentinels-usable", c.UsableSentinels, "sentinels-needed", c.NeededSentinels,
		"shards", resp.List(shards...), "nodes", resp.List(nodes...), "hosts", resp.List(hosts...), "moves", resp.List(moves...),
	)
}

func (s *Shard) row() resp.Value {
	epoch, slots, decision := int64(0), 0, "none"
	if s.Node != nil {
		epoch, slots = int64(s.Node.Epoch), s.Node.SlotCount()
	}
	if s.Decision != nil {
		decision = s.Decision.Because
	}
	return respMap("name", s.Name, "master", s.Master, "id", s.Owner, "slots", slots, "epoch", epoch, "replicas", s.Replicas, "decision", decision)
}

func (n *ClusterNode) row() resp.Value {
	id, seen, link := "", "unknown", "up"
	if n.Node != nil {
		id, seen = n.Node.ID, n.Node.Liveness()
	}
	if n.IsLinkDown {
		link = "down"
	}
	return respMap("id", id, "address", n.Address, "host", n.Host, "role", n.Role.String(), "shard", n.Shard,
		"state", [...]string{"up", "silent", "dead"}[n.Sight], "link", link, "offset", n.Offset, "seen-as", seen)
}

// respMap builds a RESP map from alternating names and values, which are strings, integers or RESP values.
func respMap(words ...any) resp.Value {
	out := make([]resp.Value, len(words))
	for k, w := range words {
		switch w := w.(type) {
		case string:
			out[k] = resp.Str(w)
		case int:
			out[k] = resp.Int(int64(w))
		case int64:
			out[k] = resp.Int(w)
		case resp.Value:
			out[k] = w
		}
	}
	return resp.Pairs(out...)
}
