package cluster

import (
	"slices"
	"time"

	"gosentinel/replication"
)

// EpochSpreadTimeout is how long a node may take to learn of another node's epoch.
const EpochSpreadTimeout = 5 * time.Second

// Bumps is the state of the epoch bumps that follow takeovers. A takeover's epoch is one above the highest that its
// node knows. A former master whose epoch rose unnoticed could return with an equal one and reclaim its slots with old
// data. After the last takeover, the other masters and then the promoted nodes therefore get CLUSTER BUMPEPOCH in turn.
// The zero value has nothing to do.
//
// Rule: CL-37.
type Bumps struct {
	promoted []replication.Addr
	todo     []replication.Addr // the nodes still to be raised, in order; nil until that is planned
	epoch    uint64             // the epoch that the next node must know of first
	since    time.Duration      // when the wait for that began
}

// Add records a takeover. Bumps that are in progress must be planned again, so that they include the node.
func (b *Bumps) Add(promoted replication.Addr) {
	b.promoted, b.todo = append(b.promoted, promoted), nil
}

// Promoted returns the nodes that have taken over by this Sentinel's order.
func (b *Bumps) Promoted() []replication.Addr { return b.promoted }

// IsPending reports whether epochs remain to be raised.
func (b *Bumps) IsPending() bool { return len(b.promoted) > 0 }

// IsPlanned reports whether Plan has been called since the last takeover.
func (b *Bumps) IsPlanned() bool { return b.todo != nil }

// Plan sets the order of the bumps. The promoted nodes come after the others, to end up highest.
func (b *Bumps) Plan(others []replication.Addr, now time.Duration) {
	b.todo, b.epoch, b.since = slices.Concat(others, b.promoted), 0, now
}

// Require records an epoch that the next node must know of before it is raised.
func (b *Bumps) Require(epoch uint64) { b.epoch = max(b.epoch, epoch) }

// Next returns the node whose turn it is, or false if all have had theirs.
func (b *Bumps) Next() (node replication.Addr, found bool) {
	if len(b.todo) == 0 {
		return node, false
	}
	return b.todo[0], true
}

// Skip ends the turn of a node that cannot be reached.
func (b *Bumps) Skip() { b.todo = b.todo[1:] }

// TryRaise reports whether the next node, which knows of knownEpoch, may be raised now, and if so ends its turn. A node
// rises above the previous one only if it knows that one's epoch, so it gets some time to learn it.
func (b *Bumps) TryRaise(knownEpoch uint64, now time.Duration) bool {
	if knownEpoch < b.epoch && now-b.since < EpochSpreadTimeout {
		return false
	}
	b.todo, b.since = b.todo[1:], now
	return true
}
