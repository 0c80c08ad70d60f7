package cluster

import (
	"slices"
	"time"

	"gosentinel/replication"
)

const (
	// ViewPeriod is the period of routine CLUSTER NODES polls (CL-11).
	ViewPeriod = 10 * time.Second
	// SettlePeriod is how long the view must be stable before shards are renamed (CL-5).
	SettlePeriod = time.Minute
	// linesPerSecond is the budget for routine polls of CLUSTER NODES. Each reply has a line for every node, so polling
	// all masters at a fixed period would cost the square of the cluster's size.
	linesPerSecond = 5000
)

// Topology is what the nodes of a monitored cluster have reported: the merged view of all nodes, and what the node at
// each address says about itself. A time is quorum.DistantPast ("never") until its event has happened.
type Topology struct {
	Reports Map   // the merged CLUSTER NODES replies, from which View is built
	View    *View // nil until a node has sent a usable reply
	Members Members

	ViewAt          time.Duration // when the last complete CLUSTER NODES reply was accepted, or never
	ViewRequestedAt time.Duration // when one was last requested from a reachable node, or never
	ChangedAt       time.Duration // when the view or a node's CLUSTER INFO last changed, or never
	OpenChangedAt   time.Duration // when a node last reported a change in its open slots, or 0
}

// NewTopology returns the topology of a cluster that no node has described yet.
func NewTopology() *Topology {
	return &Topology{Members: Members{}, ViewAt: never, ViewRequestedAt: never, ChangedAt: never}
}

// Merge adds a complete reply of a node that belongs to the cluster, and reports whether the view was rebuilt.
//
// Rule: CL-12.
func (t *Topology) Merge(nodes []Node, now time.Duration) (changed bool) {
	t.ViewAt = now
	changed = t.Reports.Hear(nodes, now) || t.View == nil
	if changed {
		t.rebuildView(now)
	}
	return changed
}

// RecordLeft records the reply of a node that has left the cluster, and reports whether the view was rebuilt.
//
// Rule: CL-12.
func (t *Topology) RecordLeft(nodes []Node, now time.Duration) (changed bool) {
	changed = len(nodes) > 0 && t.Reports.Left(nodes, now)
	if changed {
		t.rebuildView(now)
	}
	return changed
}

func (t *Topology) rebuildView(now time.Duration) { t.View, t.ChangedAt = t.Reports.View(), now }

// RecordOpenSlots records the migrations that the node at an address has just reported, and reports whether they have
// changed. They are kept while the node is down.
func (t *Topology) RecordOpenSlots(a replication.Addr, open []Migration, now time.Duration) (changed bool) {
	member := t.Members.Writable(a)
	changed = !slices.Equal(member.Open, open)
	if changed {
		t.OpenChangedAt = now
	}
	member.Open, member.OpenReportedAt = open, now
	return changed
}

// Skim returns a replica's own line me and its master's line from its CLUSTER NODES reply text, if the view was
// refreshed after the time since and both lines agree with it. It returns nil if the whole reply must be read.
func (t *Topology) Skim(a replication.Addr, me Node, text string, since time.Duration) []Node {
	n := t.NodeAt(a)
	isKnownReplica := n != nil && n.ID == me.ID && me.Of != ""
	if t.ViewAt <= since || !isKnownReplica || !t.View.Agrees(&me) {
		return nil
	}
	of, err := ParseLineOf(text, me.Of)
	if err != nil || !t.View.Agrees(&of) {
		return nil
	}
	return []Node{me, of}
}

// NodeAt returns the view's entry for the node at an address, or nil.
func (t *Topology) NodeAt(a replication.Addr) *Node {
	if t.View == nil {
		return nil
	}
	// The ID that the node reports outranks the address, which may have been reused, even by another cluster.
	if id := t.Members.At(a).ID; id != "" {
		return t.View.Node(id)
	}
	return t.View.At(a.WithAlias(""))
}

// OwnsAt reports whether the node that now has an address owns slots in the merged view of the cluster. It is false
// before there is a view, and for a node that the view lacks.
//
// It tells a real owner from a server that this Sentinel merely monitors as a master. That server may have been reset,
// and so have a new ID, while other nodes still list the former owner at its address; NodeAt therefore goes by the ID
// that the server itself reports. It may also still claim slots that a node with a higher epoch has taken, which the
// view does not count. Such a server must neither identify a shard nor get a higher epoch, which could win it the slots.
func (t *Topology) OwnsAt(a replication.Addr) bool {
	n := t.NodeAt(a)
	return n != nil && t.View.Owns(n.ID)
}

// BusPortAt returns a node's cluster bus port, or the default for its client port if the view lacks the node.
func (t *Topology) BusPortAt(a replication.Addr) int {
	if n := t.NodeAt(a); n != nil {
		return n.BusPort()
	}
	return a.Port + BusAbove
}

// HasNoFailoverFlag reports whether a node has the flag nofailover, with which an operator forbids its promotion.
//
// Rule: CL-36.
func (t *Topology) HasNoFailoverFlag(a replication.Addr) bool {
	n := t.NodeAt(a)
	return n != nil && n.NoFailover
}

// IsForgotten reports whether the other nodes have forgotten a node, so that it would get no votes.
//
// Rule: CL-36.
func (t *Topology) IsForgotten(a replication.Addr) bool {
	n := t.NodeAt(a)
	return n != nil && n.Missing
}

// PollPeriod is how often each of n nodes may be polled for CLUSTER NODES within the budget of linesPerSecond.
//
// Rule: CL-11.
func (t *Topology) PollPeriod(n int) time.Duration {
	return time.Duration(n*len(t.Members)) * time.Second / linesPerSecond
}

// NeedsUrgentRefresh reports whether the view must be refreshed because of a change. That happens at most once a second.
func (t *Topology) NeedsUrgentRefresh(now time.Duration) bool {
	hasChanged := t.ChangedAt > t.ViewRequestedAt || t.ChangedAt >= t.ViewAt
	return hasChanged && now-t.ViewRequestedAt >= time.Second
}

// NeedsRoutineRefresh reports whether the periodic refresh of the view is due.
func (t *Topology) NeedsRoutineRefresh(now time.Duration) bool {
	return now-t.ViewRequestedAt >= ViewPeriod
}

// IsSettled reports whether there is a view, and neither it nor any open slot has changed for SettlePeriod.
func (t *Topology) IsSettled(now time.Duration) bool {
	return t.View != nil && now-max(t.ChangedAt, t.OpenChangedAt) >= SettlePeriod
}
