package cluster

import (
	"slices"
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
)

// shardRemovalDelay is how long a shard must have no slots before it is removed.
const shardRemovalDelay = 10 * time.Second

// Ownership tracks which node owns the slots of one monitored shard, and judges the claims of other nodes. The parameter
// master of its methods is the address that the Sentinel monitors as the shard's master. That is not the owner's
// while the Sentinel has yet to follow a switch, or after another node has taken the address.
type Ownership struct {
	topology *Topology

	Owner        string        // the ID of the node that owns the slots; "" until a view has shown it
	Nodes        []string      // the IDs of all nodes of the shard
	Slots        []Range       // as of the last view that had the shard; nil until then
	missingSince time.Duration // since when the view has lacked the shard; never if the view has it
	// EpochAtSwitch is the cluster's config epoch for these slots at this Sentinel's last switch. A node that claims the slots
	// without a higher epoch has missed that switch.
	EpochAtSwitch uint64
	// OwnerData is the master's data when it last identified itself as the owner.
	OwnerData replication.Process
}

// NewOwnership returns the state of a shard that no view has shown yet. nodes has the IDs that were saved for it.
func NewOwnership(t *Topology, nodes []string) Ownership {
	return Ownership{topology: t, Nodes: slices.Clone(nodes), missingSince: never}
}

// RecordShard records the shard as the view shows it.
func (o *Ownership) RecordShard(s *Shard) {
	o.Owner, o.Nodes = s.Owner, append([]string{s.Owner}, s.Replicas...)
	o.Slots, o.missingSince = slices.Clone(s.Slots), never
}

// RecordMissing records that the view lacks the shard, and reports whether that has lasted long enough to remove it.
//
// Rule: CL-4.
func (o *Ownership) RecordMissing(now time.Duration) (isGone bool) {
	if o.missingSince == never {
		o.missingSince = now
	}
	return now-o.missingSince >= shardRemovalDelay
}

// RecordSwitch prepares the switch from master to next. It records the epoch that a later owner must exceed,
// and until when the old node was the master.
func (o *Ownership) RecordSwitch(master, next replication.Addr, now time.Duration) {
	t := o.topology
	if t.View == nil {
		return
	}
	t.Members.Writable(master).MasterAt = now
	s := t.View.ShardOf(o.Owner)
	if s == nil {
		return
	}
	epoch := s.Epoch
	// Peers may have followed a node that has lost the slots since. Its lower epoch lets the real owner be followed later.
	if n := t.NodeAt(next); n != nil && n.Owns() {
		epoch = min(epoch, n.Epoch)
	}
	o.EpochAtSwitch = max(o.EpochAtSwitch, epoch)
}

// RecordCopy remembers that a replica has copied another node than the owner, until it has synchronized with the owner.
// An owner that returns with its data files would otherwise look older than that copy, and be replaced by it.
func (o *Ownership) RecordCopy(replica replication.Addr, info *replication.Info, hasCopiedOtherNode bool) {
	member := o.topology.Members.Writable(replica)
	switch {
	case hasCopiedOtherNode:
		member.ForeignReplID = info.ReplID
	case info.LinkUp && info.ReplID == o.OwnerData.ReplID:
		member.ForeignReplID = ""
	}
}

// BelongsToOtherShard reports whether n belongs to a different shard. A node that belongs to none does not count.
func (o *Ownership) BelongsToOtherShard(n *Node) bool {
	other := o.topology.View.ShardOf(n.ID)
	return other != nil && other.Owner != o.Owner
}

// IsOwnerAt reports whether the view lists the node at an address as the owner.
func (o *Ownership) IsOwnerAt(a replication.Addr) bool {
	n := o.topology.NodeAt(a)
	return n != nil && n.ID == o.Owner
}

// HasMovedTo reports whether both the view and the node at an address show that it has taken the slots from master.
// Only reports after switchedAt count, because earlier ones could describe the node as the owner that it was then.
//
// Rule: CL-20.
func (o *Ownership) HasMovedTo(a, master replication.Addr, switchedAt time.Duration) bool {
	n, member := o.topology.NodeAt(a), o.topology.Members.At(a)
	isFresh := min(member.NodesReportedAt, o.topology.ViewAt) > switchedAt
	isOwnerInView := n != nil && n.ID == o.Owner && n.Owns()
	return isFresh && member.OwnsSlots && isOwnerInView && o.supersedes(n, master)
}

// HasUnprovenClaim reports whether the node at an address claims slots with an epoch that is too low for the other nodes
// to accept it in place of master.
//
// Rule: CL-35.
func (o *Ownership) HasUnprovenClaim(a, master replication.Addr) bool {
	n := o.topology.NodeAt(a)
	if n == nil || !n.Owns() {
		return false
	}
	isProven := o.topology.View.Owns(n.ID) && o.supersedes(n, master)
	return !isProven
}

// supersedes reports whether n's epoch is above the one recorded at the last switch, and above master's if that is still
// listed as a master. That excludes a restarted former owner that has not learned of the switch, and a node elected with old
// votes, whose claim the other nodes reject.
//
// Rule: CL-20, CL-35.
func (o *Ownership) supersedes(n *Node, master replication.Addr) bool {
	old := o.topology.NodeAt(master)
	return n.Epoch > o.EpochAtSwitch && (old == nil || old.ID == n.ID || !old.Master || n.Epoch > old.Epoch)
}

// FollowsWrongMaster reports whether a replica follows a node other than the owner, or does not know that the owner has the
// slots. A promoted replica takes the slots that it lists for its master, so it would become a master without this shard's
// slots. role and info are from its INFO.
//
// Rule: CL-36.
func (o *Ownership) FollowsWrongMaster(replica replication.Addr, role replication.Role, info *replication.Info) bool {
	t := o.topology
	n := t.NodeAt(replica)
	if n == nil || n.Master {
		return false
	}
	// INFO shows a move before CLUSTER NODES does, and the node would take over the shard that it was moved to.
	followed := t.View.At(replication.Addr{IP: info.MasterHost, Port: info.MasterPort})
	moved := role == replication.Replica && followed != nil && followed.ID != o.Owner && followed.Owns()
	return moved || n.Of != o.Owner || t.Members.At(replica).FollowsSlotlessMaster
}

// ListsOutdatedSlots reports whether a replica of the owner has listed other slots for its master than the cluster
// does, in a report after the time since. FollowsWrongMaster covers the replicas that have missed a switch.
//
// Rule: CL-41.
func (o *Ownership) ListsOutdatedSlots(replica replication.Addr, since time.Duration) bool {
	n, member := o.topology.NodeAt(replica), o.topology.Members.At(replica)
	if n == nil || n.Of != o.Owner || member.FollowsSlotlessMaster || member.NodesReportedAt <= since {
		return false
	}
	s := o.topology.View.ShardOf(n.Of)
	return s != nil && member.MasterSlots != nil && !slices.Equal(s.Slots, member.MasterSlots)
}

// IsOtherNode reports whether the node with this ID, which replies at the address of the shard's master or of one of its
// replicas, cannot be the expected one. There must be a view.
//
// Rule: CL-3, CL-46.
func (o *Ownership) IsOtherNode(id string, a replication.Addr, isMaster bool) bool {
	switch view := o.topology.View; {
	case view.Node(id) == nil:
		return true
	case !isMaster, view.Owns(id):
		return false
	}
	// A recreated master that has joined the cluster again has a new ID and none of its slots.
	return o.ownerHasStayed(a)
}

// ownerHasStayed reports whether the slots still belong to the node that had the address master, and
// that node has not reappeared elsewhere.
func (o *Ownership) ownerHasStayed(master replication.Addr) bool {
	view := o.topology.View
	if view == nil || !view.Owns(o.Owner) {
		return false
	}
	addr := view.Node(o.Owner).Addr
	return addr.Port == 0 || addr.Same(master)
}

// HasOtherNode reports whether this Sentinel has found another node in the place of the owner.
func (o *Ownership) HasOtherNode(master replication.Addr) bool {
	return o.topology.Members.ReplacedAt(master) < quorum.DistantFuture && o.ownerHasStayed(master)
}

// IsReplaced reports whether another node has the owner's address, according to this Sentinel or to the cluster's flag
// noaddr. Redis never marks such a master as failed, so the cluster would not replace it.
func (o *Ownership) IsReplaced(master replication.Addr) bool {
	if o.HasOtherNode(master) {
		return true
	}
	return o.ownerHasStayed(master) && o.topology.View.Node(o.Owner).Lost
}
