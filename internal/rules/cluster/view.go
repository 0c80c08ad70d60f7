package cluster

import (
	"errors"
	"maps"
	"slices"
	"sort"
	"strings"
	"time"

	"gosentinel/replication"
)

const (
	// ownLasts is for how long what a node says of itself goes before what others say of it in the same epoch.
	ownLasts = 15 * time.Second
	// unlisted is how long others must have told of the cluster without a node that does so itself.
	unlisted = 15 * time.Second
	// forgottenAfter is how long a node must not have been listed by anybody to be none any more.
	forgottenAfter = time.Minute
)

// Map collects what nodes say. The zero value has heard nothing.
//
// Rule: CL-12.
type Map struct {
	nodes  map[string]*entry
	former map[string]bool // IDs of earlier members that no node has reported yet
}

// entry is what is known of one node.
type entry struct {
	Node
	at, ownAt time.Duration // when any node last listed it, and when it last listed itself
	listedAt  time.Duration // … and when by another one
	own       bool
	// isUnlisted says that the last reply of a master with slots did not list it.
	isUnlisted bool
}

// Hear takes a reply that came at a moment. It reports whether anything has changed.
func (m *Map) Hear(nodes []Node, at time.Duration) (changed bool) {
	if m.nodes == nil {
		m.nodes, m.former = map[string]*entry{}, nil
	}
	// The forgotten nodes of a returned host still list each other, which says nothing about the cluster.
	me := Self(nodes)
	isMember := me == nil || me.Owns() || m.nodes[me.ID] == nil || !m.nodes[me.ID].isUnlisted
	listed := make(map[string]bool, len(nodes))
	for _, n := range nodes {
		if n.Unknown {
			continue
		}
		e := m.nodes[n.ID]
		if e == nil {
			e = &entry{listedAt: at}
			m.nodes[n.ID] = e
			changed = true
		}
		listed[n.ID] = true
		if e.at = at; !n.Myself && isMember {
			e.listedAt = at
		}
		changed = e.hear(n, at) || changed
	}
	for id, e := range m.nodes { // order does not matter
		if me != nil && me.Owns() {
			e.isUnlisted = !listed[id]
		}
		if at-e.at > forgottenAfter {
			delete(m.nodes, id)
			changed = true
		} else if missing := at-e.listedAt > unlisted; me != nil && isMember && id != me.ID && e.Missing != missing {
			e.Missing, changed = missing, true
		}
	}
	return changed
}

// hear takes a line about a node.
func (e *entry) hear(n Node, at time.Duration) (changed bool) {
	if !n.Myself && e.Doubted != (n.Failed || n.Suspected) {
		e.Doubted, changed = !e.Doubted, true
	}
	n.Doubted, n.Missing = e.Doubted, e.Missing
	if e.ID != "" && !e.yieldsTo(&n, at) {
		return changed
	}
	if n.Myself {
		e.own, e.ownAt = true, at
	} else {
		e.own = false
	}
	n.Myself, n.Linked = false, false // these tell of who has answered
	if n.Addr.Port == 0 {
		n.Addr, n.Name, n.Bus = e.Addr, e.Name, e.Bus
	}
	changed = changed || !same(&e.Node, &n)
	e.Node = n
	return changed
}

// Left takes what a node says that does not belong to the cluster: of its slots it has none, whatever
// others say, who are told nothing of that. It reports whether anything has changed.
//
// Rule: CL-12.
func (m *Map) Left(nodes []Node, at time.Duration) (changed bool) {
	for _, n := range nodes {
		e := m.nodes[n.ID]
		if !n.Myself || e == nil {
			continue
		}
		// Alone it has kept the epoch that others hear of; elsewhere it may have any.
		if len(nodes) > 1 {
			n.Epoch = e.Epoch
		}
		n.Addr, n.Name = e.Addr, e.Name
		n.Master, n.Of, n.Slots, n.Open = true, "", nil, 0
		changed = e.hear(n, at) // it is listed by others only
	}
	return changed
}

// Remember takes the ids of nodes that were of the cluster when it was watched last.
func (m *Map) Remember(ids []string) {
	if m.former == nil {
		m.former = map[string]bool{}
	}
	for _, id := range ids {
		m.former[id] = true
	}
}

// ErrOtherCluster describes a node for which Belongs is false.
var ErrOtherCluster = errors.New("it belongs to a different cluster (if the cluster was re-created, remove it and monitor it again)")

// Belongs reports whether the node that sent this list is in the known cluster. A node that was reset,
// or has joined another cluster, says nothing about it. If no cluster is known yet, some node in the
// list must have a slot.
func (m *Map) Belongs(nodes []Node) bool {
	known := len(m.nodes) + len(m.former)
	return slices.ContainsFunc(nodes, func(n Node) bool {
		if known == 0 {
			return n.Owns()
		}
		return (m.nodes[n.ID] != nil || m.former[n.ID]) && (!n.Myself || known == 1)
	})
}

// yieldsTo reports whether what is said of a node now takes the place of what was said
// before: it is of a later epoch, or no less first-hand.
func (e *entry) yieldsTo(n *Node, at time.Duration) bool {
	firstHand := e.own && at-e.ownAt <= ownLasts
	switch {
	case n.Myself:
		return true
	case firstHand && !e.Master && !n.Master:
		return false // the epoch is that of its master, and it knows best who that is
	case e.Master && len(e.Slots) == 0 && !n.Master:
		return !firstHand // it has just joined, and claimed nothing under its own epoch
	case n.Epoch != e.Epoch:
		return n.Epoch > e.Epoch
	}
	return !firstHand
}

// same compares two nodes in what matters to others.
func same(a, b *Node) bool {
	return a.Addr == b.Addr && a.Name == b.Name && a.Master == b.Master && a.Of == b.Of && a.Epoch == b.Epoch && a.Open == b.Open &&
		a.NoFailover == b.NoFailover && a.Failed == b.Failed && a.Lost == b.Lost && slices.Equal(a.Slots, b.Slots)
}

// Silent takes that a node does not answer: what it last said of itself, its address above all, goes before
// what others say no more.
func (m *Map) Silent(id string) {
	if e := m.nodes[id]; e != nil {
		e.own = false
	}
}

// Forget drops a node that all others have forgotten.
func (m *Map) Forget(id string) { delete(m.nodes, id) }

// View is a cluster as its nodes describe it, together. It is immutable.
type View struct {
	Nodes    []Node  // by id
	Shards   []Shard // by lowest slot
	Covered  int     // slots that have an owner
	Open     int     // slots that are being moved
	Disputed []int   // slots that two nodes claim in one epoch

	byOwner map[string]int // index of the shard
	byPlace map[place]int  // index of the node
	bySlot  []span
}

// place is an IP, or a host name in lower case, and a port.
type place struct {
	host string
	port int
}

// Shard is the slots of one owner, and who follows it.
type Shard struct {
	Owner    string   // id
	Replicas []string // ids, sorted
	Slots    []Range
	Epoch    uint64
}

// Overlaps reports whether the shard owns any of some slots, which are in ascending order.
func (s *Shard) Overlaps(slots []Range) bool {
	for own := s.Slots; len(own) > 0 && len(slots) > 0; {
		switch {
		case own[0].Last < slots[0].First:
			own = own[1:]
		case slots[0].Last < own[0].First:
			slots = slots[1:]
		default:
			return true
		}
	}
	return false
}

// View makes one view of what was heard. Of nodes that claim a slot, the one with the
// highest config epoch has it; of equal ones the smaller id, and that is a dispute.
//
// Rule: CL-12.
func (m *Map) View() *View {
	v := &View{}
	for _, id := range slices.Sorted(maps.Keys(m.nodes)) {
		n := m.nodes[id].Node
		n.Slots = slices.Clone(n.Slots) // what is saved of a core shares no memory
		v.Nodes = append(v.Nodes, n)
		v.Open += n.Open
	}
	v.bySlot = v.spans()
	v.share(v.bySlot)
	v.locate()
	return v
}

// span is neighbouring slots that the same nodes claim.
type span struct {
	Range
	owner    int // index of the node, + 1; 0 = none
	disputed bool
}

// spans cuts the slots wherever a claim begins or ends, and finds the owner of each piece.
func (v *View) spans() []span {
	cuts := []int{0, Slots}
	for k := range v.Nodes {
		for _, r := range v.Nodes[k].Slots {
			cuts = append(cuts, r.First, r.Last+1)
		}
	}
	slices.Sort(cuts)
	cuts = slices.Compact(cuts)
	spans := make([]span, len(cuts)-1)
	for at := range spans {
		spans[at].Range = Range{cuts[at], cuts[at+1] - 1}
	}
	for k := range v.Nodes {
		n := &v.Nodes[k]
		if !n.Master {
			continue
		}
		for _, r := range n.Slots {
			for at, _ := slices.BinarySearch(cuts, r.First); cuts[at] <= r.Last; at++ {
				s := &spans[at]
				if s.owner == 0 || v.Nodes[s.owner-1].Epoch < n.Epoch {
					s.owner, s.disputed = k+1, false
				} else if s.owner != k+1 && v.Nodes[s.owner-1].Epoch == n.Epoch {
					s.disputed = true
				}
			}
		}
	}
	return spans
}

// share makes the shards of who owns which slot.
func (v *View) share(spans []span) {
	v.byOwner = map[string]int{}
	shards := make([]int, len(v.Nodes)) // of each node, + 1
	for _, s := range spans {
		k := s.owner
		if k == 0 {
			continue
		}
		v.Covered += s.Last - s.First + 1
		for slot := s.First; s.disputed && slot <= s.Last; slot++ {
			v.Disputed = append(v.Disputed, slot)
		}
		if owner := &v.Nodes[k-1]; shards[k-1] == 0 {
			v.byOwner[owner.ID] = len(v.Shards)
			v.Shards = append(v.Shards, Shard{Owner: owner.ID, Epoch: owner.Epoch})
			shards[k-1] = len(v.Shards)
		}
		slots := &v.Shards[shards[k-1]-1].Slots
		if n := len(*slots); n > 0 && (*slots)[n-1].Last == s.First-1 {
			(*slots)[n-1].Last = s.Last
		} else {
			*slots = append(*slots, s.Range)
		}
	}
	for k := range v.Nodes {
		if s := v.ShardOf(v.Nodes[k].ID); s != nil && s.Owner != v.Nodes[k].ID {
			s.Replicas = append(s.Replicas, v.Nodes[k].ID)
		}
	}
}

// Node finds a node by its id; nil if there is none.
func (v *View) Node(id string) *Node {
	k, found := sort.Find(len(v.Nodes), func(k int) int { return strings.Compare(id, v.Nodes[k].ID) })
	if !found {
		return nil
	}
	return &v.Nodes[k]
}

// Agrees reports whether the view has a node with the address, role, master, epoch and slots of n.
func (v *View) Agrees(n *Node) bool {
	o := v.Node(n.ID)
	return o != nil && o.Addr == n.Addr && o.Master == n.Master && o.Of == n.Of && o.Epoch == n.Epoch && o.NoFailover == n.NoFailover && slices.Equal(o.Slots, n.Slots)
}

// locate notes which node is at which address: of several the first that others do not call failed.
func (v *View) locate() {
	v.byPlace = make(map[place]int, len(v.Nodes))
	for k := range v.Nodes {
		n := &v.Nodes[k]
		for _, host := range []string{n.Addr.IP, strings.ToLower(n.Name)} {
			at := place{host, n.Addr.Port}
			if was, known := v.byPlace[at]; host != "" && at.port != 0 && (!known || v.Nodes[was].isGone() && !n.isGone()) {
				v.byPlace[at] = k
			}
		}
	}
}

// isGone reports whether others do not reach n.
func (n *Node) isGone() bool { return n.Failed || n.Lost }

// At finds the node at an address, by its IP or its host name; nil if there is none.
func (v *View) At(a replication.Addr) *Node {
	for _, host := range []string{a.IP, strings.ToLower(a.Host)} {
		if k, known := v.byPlace[place{host, a.Port}]; known {
			return &v.Nodes[k]
		}
	}
	return nil
}

// Owns reports whether a node owns slots.
func (v *View) Owns(id string) bool {
	_, owns := v.byOwner[id]
	return owns
}

// ShardOf is the shard that a node owns or follows, through others if need be; nil if
// there is none.
func (v *View) ShardOf(id string) *Shard {
	for range 4 { // a chain is short, and may be a ring
		if k, owns := v.byOwner[id]; owns {
			return &v.Shards[k]
		}
		n := v.Node(id)
		if n == nil || n.Of == "" {
			return nil
		}
		id = n.Of
	}
	return nil
}

// shardWith is the shard that owns a slot; nil if the slot has no owner.
func (v *View) shardWith(slot int) *Shard {
	k := sort.Search(len(v.bySlot), func(k int) bool { return v.bySlot[k].Last >= slot })
	if k == len(v.bySlot) || v.bySlot[k].owner == 0 {
		return nil
	}
	return v.ShardOf(v.Nodes[v.bySlot[k].owner-1].ID)
}
