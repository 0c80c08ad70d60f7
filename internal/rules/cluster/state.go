package cluster

// Census counts the masters of a cluster by their condition.
//
// Rule: CL-80.
type Census struct {
	// View is nil until a node has reported the topology.
	View        *View
	Masters, Up int
	// Refusing masters are reachable, but reply to queries with CLUSTERDOWN or LOADING.
	Refusing    int
	HasFailover bool
	// HasUnfitMaster means that a master still votes in the cluster, although it cannot serve its shard.
	HasUnfitMaster bool
}

// State returns the cluster's state as replies and JSON show it.
func (c Census) State() string {
	switch {
	case c.View == nil:
		return "unknown"
	case c.HasFailover:
		return "rescuing"
	case c.Up <= c.Masters/2:
		return "down"
	case c.Up < c.Masters || c.View.Covered < Slots || c.HasUnfitMaster:
		return "degraded"
	case c.Refusing == 0:
		return "up"
	case c.Refusing == c.Masters:
		return "down"
	}
	return "degraded"
}

// Liveness says how the cluster sees a node: ok, fail? or fail.
func (n *Node) Liveness() string {
	switch {
	case n.Failed:
		return "fail"
	case n.Suspected || n.Doubted:
		return "fail?"
	}
	return "ok"
}

// SlotCount returns the number of slots that a node claims.
func (n *Node) SlotCount() (count int) {
	for _, r := range n.Slots {
		count += r.Last - r.First + 1
	}
	return count
}
