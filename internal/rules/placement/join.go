package placement

import (
	"slices"
	"strconv"

	"gosentinel/internal/rules/cluster"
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

func (n *Node) hasRole() bool { return !n.self().Master || n.self().Owns() }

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

// Form returns the commands that give each node its epoch and each shard its slots, or none after that. nodes must
// be all nodes of a cluster that has never served. Otherwise, empty nodes would take the slots of lost ones.
//
// Rule: M-103.
func Form(nodes []Node, shards int) (steps []Step) {
	for k, n := range nodes {
		// Empty nodes with equal epochs would raise them above their masters'. Valkey 9 can then ignore that
		// such a node has become a replica, and deny it every vote. So the masters get the highest epochs.
		epoch := k + 1
		if n.IsFirst {
			epoch += len(nodes)
		}
		if len(n.Table) == 1 && n.self().Epoch == 0 {
			steps = append(steps, Step{k, []string{"CLUSTER", "SET-CONFIG-EPOCH", strconv.Itoa(epoch)}})
		}
		hasSlots := slices.ContainsFunc(nodes, func(other Node) bool { return other.Shard == n.Shard && other.self().Owns() })
		if !n.IsFirst || hasSlots {
			continue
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
	isKnown := slices.ContainsFunc(nodes, func(each Node) bool { return each.self().ID != self.ID && each.knows(self.ID) })
	// A forgotten node would bring back the other forgotten ones, and a master of another cluster could take slots.
	if n.hasRole() && !isKnown && !isForming && self.ID != other.ID {
		return Foreign, nil
	}
	if !n.knows(other.ID) || !contact.knows(self.ID) {
		return Meets, []string{"CLUSTER", "MEET", contact.IP, strconv.Itoa(other.Addr.Port), strconv.Itoa(other.BusPort())}
	}
	if n.hasRole() {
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

// Reclaim returns the slots of a recreated shard, or else the next step that gives a lost master's slots to
// its first node. It returns neither while that must wait. The operator must have accepted the shard's loss.
//
// Rule: M-105.
func Reclaim(nodes []Node, shard, shards int) ([]cluster.Range, *Step) {
	owner := slices.IndexFunc(nodes, func(n Node) bool { return n.Shard == shard && n.self().Owns() })
	if owner >= 0 {
		return nodes[owner].self().Slots, nil
	}
	first := slices.IndexFunc(nodes, func(n Node) bool { return n.Shard == shard && n.IsFirst })
	vacant, contact := vacantShards(nodes, shards), contactAmong(nodes)
	k := slices.Index(vacant, shard)
	if first < 0 || k < 0 || contact == nil {
		return nil, nil
	}
	progress, command := Join(nodes, first, false)
	if progress == Meets {
		return nil, &Step{first, command}
	}
	// The cluster erases a master's port when another node replies there, so the order of the slots pairs them.
	lost := lostMasters(nodes, contact)
	if len(lost) != len(vacant) {
		return nil, nil
	}
	// Every node gives a slot to the claim with the higher epoch, so none has to forget the lost master first.
	if nodes[first].self().Epoch <= lost[k].Epoch {
		return nil, &Step{first, []string{"CLUSTER", "BUMPEPOCH"}}
	}
	command = []string{"CLUSTER", "ADDSLOTSRANGE"}
	for _, r := range lost[k].Slots {
		command = append(command, strconv.Itoa(r.First), strconv.Itoa(r.Last))
	}
	return nil, &Step{first, command}
}

// vacantShards returns the shards whose running nodes are all empty. It returns nil while a shard has no
// running node, because its master would look like a lost one.
func vacantShards(nodes []Node, shards int) (vacant []int) {
	for shard := range shards {
		if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Shard == shard }) {
			return nil
		}
		if !slices.ContainsFunc(nodes, func(n Node) bool { return n.Shard == shard && n.hasRole() }) {
			vacant = append(vacant, shard)
		}
	}
	return vacant
}

// lostMasters returns the owners in a node's table that neither run nor have a running replica, by their first slot.
func lostMasters(nodes []Node, contact *Node) (lost []cluster.Node) {
	for _, listed := range contact.Table {
		survives := slices.ContainsFunc(nodes, func(n Node) bool { return n.self().ID == listed.ID || n.self().Of == listed.ID })
		if listed.Owns() && !survives {
			lost = append(lost, listed)
		}
	}
	slices.SortFunc(lost, func(a, b cluster.Node) int { return a.Slots[0].First - b.Slots[0].First })
	return lost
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
