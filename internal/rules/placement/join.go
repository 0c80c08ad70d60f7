package placement

import (
	"slices"
	"strconv"

	"gosentinel/cluster"
)

// Node is what one running node has reported.
type Node struct {
	Shard int
	IP    string
	// IsFirst says that it becomes its shard's master when the cluster is formed.
	IsFirst bool
	// IsLeaving says that the placement no longer has it.
	IsLeaving bool
	// Table is its reply to CLUSTER NODES.
	Table []cluster.Node
}

func (n *Node) self() *cluster.Node { return cluster.Self(n.Table) }

func (n *Node) knows(id string) bool {
	return slices.ContainsFunc(n.Table, func(other cluster.Node) bool { return other.ID == id && !other.Unknown })
}

// HasOtherSlots reports whether the node owns slots that are not its share among so many shards.
func (n *Node) HasOtherSlots(shards int) bool {
	return n.self().Owns() && !slices.Equal(n.self().Slots, []cluster.Range{Slots(n.Shard, shards)})
}

// Step is a command for the node at an index.
type Step struct {
	Node    int
	Command []string
}

// Form returns the commands that give each shard its slots, or none once every shard has them. nodes must
// be all nodes of a cluster that has never served. Otherwise, empty nodes would take the slots of lost ones.
//
// Rule: M-103.
func Form(nodes []Node, shards int) (steps []Step) {
	for k, n := range nodes {
		hasSlots := slices.ContainsFunc(nodes, func(other Node) bool { return other.Shard == n.Shard && other.self().Owns() })
		if !n.IsFirst || hasSlots {
			continue
		}
		// Masters with equal epochs would first have to resolve those collisions.
		if len(n.Table) == 1 && n.self().Epoch == 0 {
			steps = append(steps, Step{k, []string{"CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(n.Shard + 1)}})
		}
		slots := Slots(n.Shard, shards)
		steps = append(steps, Step{k, []string{"CLUSTER", "ADDSLOTSRANGE", strconv.Itoa(slots.First), strconv.Itoa(slots.Last)}})
	}
	return steps
}

// Progress is how far a node is from being a member of its shard.
type Progress uint8

// The results of Join.
const (
	// Joined means that the node is a master with slots, or a replica.
	Joined Progress = iota
	// Meets and Replicates mean that the node needs the returned command.
	Meets
	Replicates
	// LacksMaster means that it knows no running master of its shard.
	LacksMaster
	// Foreign means that it has a role in a cluster, but no other node knows it.
	Foreign
)

// Join returns what the node at an index needs next. isForming says that the cluster has never served.
//
// Rule: M-103.
func Join(nodes []Node, index int, isForming bool) (Progress, []string) {
	n := &nodes[index]
	self, contact := n.self(), contactAmong(nodes)
	if contact == nil {
		return LacksMaster, nil
	}
	other := contact.self()
	hasRole := !self.Master || self.Owns()
	isKnown := slices.ContainsFunc(nodes, func(each Node) bool { return each.self().ID != self.ID && each.knows(self.ID) })
	// A forgotten node would bring back the other forgotten ones, and a master of another cluster could take slots.
	if hasRole && !isKnown && !isForming && self.ID != other.ID {
		return Foreign, nil
	}
	if !n.knows(other.ID) || !contact.knows(self.ID) {
		return Meets, []string{"CLUSTER", "MEET", contact.IP, strconv.Itoa(other.Addr.Port), strconv.Itoa(other.BusPort())}
	}
	if hasRole {
		return Joined, nil
	}
	// All nodes of a shard have the same port.
	for _, master := range n.Table {
		if master.Owns() && master.IsUp() && master.Addr.Port == self.Addr.Port {
			return Replicates, []string{"CLUSTER", "REPLICATE", master.ID}
		}
	}
	return LacksMaster, nil
}

// contactAmong returns the master that knows the most nodes, or nil.
func contactAmong(nodes []Node) (contact *Node) {
	for k := range nodes {
		n := &nodes[k]
		if n.self().Owns() && (contact == nil || len(n.Table) > len(contact.Table)) {
			contact = n
		}
	}
	return contact
}

// Stale returns the IDs of the nodes that are gone: a table lists them without slots and without a
// connection, and none of nodes has them. nodes must be all nodes of the placement.
//
// Rule: M-103.
func Stale(nodes []Node) (ids []string) {
	var running []string
	for _, n := range nodes {
		running = append(running, n.self().ID)
	}
	for _, n := range nodes {
		for _, listed := range n.Table {
			isGone := !listed.Linked || !listed.IsUp()
			if isGone && !listed.Unknown && !listed.Owns() && !slices.Contains(running, listed.ID) && !slices.Contains(ids, listed.ID) {
				ids = append(ids, listed.ID)
			}
		}
	}
	return ids
}
