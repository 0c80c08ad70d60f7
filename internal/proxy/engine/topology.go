package engine

import (
	"hash/fnv"
	"net/netip"
	"strconv"
	"time"

	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/proxy/slots"
)

// Forever is the LeaseEnd of a node whose writes need no lease.
const Forever = time.Duration(1 << 62)

// WritePolicy says what happens to a command that may write.
type WritePolicy uint8

const (
	WritesHeld     WritePolicy = iota // it waits
	WritesAllowed                     // it is sent until LeaseEnd
	WritesRejected                    // it gets READONLY
)

// Liveness says whether a cluster node replies to the proxy's polls.
type Liveness uint8

const (
	Responding   Liveness = iota
	Unresponsive          // its latest poll got no reply, which a slow command can cause
	Down                  // it has been unresponsive for so long that its subscribers should reconnect
)

// Node is a server in a Topology.
type Node struct {
	// ID must be equal in all proxy processes. When a node leaves the topology, the engine closes
	// its connections and discards replies to writes that it has not released. See also key.
	ID    string
	Name  string         // the announced host:port
	Alias string         // the announced hostname:port, if a cluster node has one
	Addr  netip.AddrPort // invalid while the address is being resolved

	Writes   WritePolicy
	LeaseEnd time.Duration // on the clock of Now

	// ReadsEnd is when the proxy no longer knows that synchronous mode is off. 0 is no limit.
	ReadsEnd time.Duration

	// Sync is nil unless the node's replies must wait for replicas.
	Sync *Sync

	// Standby marks a node that owns no slot, which only a redirection can reach.
	Standby bool
	// Liveness matters only to requests that another node can serve.
	Liveness Liveness
	// FirstSlot is the lowest slot of a cluster master.
	FirstSlot int
	// Importing and Migrating say that the node is the target or the source of a slot migration.
	Importing, Migrating bool
	// AwaitsSlots says that the node responds, and calls itself a master without slots.
	AwaitsSlots bool

	// A new connection checks the following, if the client's user is allowed to.
	RequireMaster bool
	RunIDs        []string // one of these; empty accepts any
	ClusterID     string

	// Incarnation identifies the server process, if that is known. Scan cursors depend on it.
	Incarnation string
}

// key says which nodes of two topologies are the same. In synchronous mode, a master keeps its key
// when an election changes only the members, although its ID has the new epoch.
//
// Rule: P-55.
func (n *Node) key() string {
	if n.Sync == nil || n.Sync.Lineage.ReplID == "" {
		return n.ID
	}
	return n.Sync.Lineage.Addr + "#" + n.Sync.Lineage.ReplID
}

// Topology maps requests to nodes. Values are immutable; Engine.Update replaces them.
type Topology interface {
	Nodes() []Node
	// Route returns the index of the node that serves a slot for a client, or -1. For
	// slots.NoKeys it avoids nodes that are not reachable, if it has a choice.
	Route(slot int, client int64, reachable func(node int) bool) int
	// Layout changes whenever Route may give another result for the same arguments.
	Layout() uint64
}

// MasterNode returns the node for a master that is guarded by a lease.
//
// Rule: P-35, P-36, P-55.
func MasterNode(lease guard.Lease, addr netip.AddrPort) Node {
	n := Node{ID: masterID(lease.Route), Name: lease.Route.Addr, Addr: addr, LeaseEnd: lease.Until, RequireMaster: true}
	if lease.CanSend {
		n.Writes = WritesAllowed
	}
	return n
}

func masterID(route guard.Route) string {
	return route.Addr + "#" + strconv.FormatUint(route.Epoch, 10)
}

// Single returns the topology of one master, or of one shard of a cluster.
// A node without a Name means that no master is known.
func Single(master Node) Topology {
	if master.Name == "" {
		return Replicas(nil, nil)
	}
	return Replicas(nil, &master)
}

// Replicas returns a topology that spreads clients over replicas, and uses fallback, which
// may be nil, when none is reachable.
//
// Rule: P-63, P-64.
func Replicas(replicas []Node, fallback *Node) Topology {
	t := &spread{replicas: len(replicas)}
	t.nodes = append(t.nodes, replicas...)
	if fallback != nil {
		t.nodes = append(t.nodes, *fallback)
	}
	t.layout = layoutOf(t.nodes, nil)
	return t
}

type nodeList struct {
	nodes  []Node
	layout uint64
}

func (l *nodeList) Nodes() []Node  { return l.nodes }
func (l *nodeList) Layout() uint64 { return l.layout }

type spread struct {
	nodeList
	replicas int
}

func (t *spread) Route(_ int, client int64, reachable func(int) bool) int {
	for i := range t.replicas {
		if k := int((client + int64(i)) % int64(t.replicas)); reachable(k) {
			return k
		}
	}
	return len(t.nodes) - 1
}

// Cluster returns the topology of a Redis Cluster. owners has the index of each slot's
// owner in nodes, or -1. The caller must not change either afterwards.
//
// Rule: P-71.
func Cluster(nodes []Node, owners *[slots.Count]int16) Topology {
	return &cluster{nodeList{nodes, layoutOf(nodes, owners[:])}, owners}
}

type cluster struct {
	nodeList
	owners *[slots.Count]int16
}

func (t *cluster) Route(slot int, _ int64, reachable func(int) bool) int {
	first := int(t.owners[max(0, slot)])
	if slot >= 0 {
		return first
	}
	// A master whose writes are held still serves logins and PING, so it is the second choice.
	for _, writes := range [...]WritePolicy{WritesAllowed, WritesHeld} {
		usable := func(k int) bool { return !t.nodes[k].Standby && t.nodes[k].Writes == writes && reachable(k) }
		if first >= 0 && usable(first) {
			return first
		}
		for k := range t.nodes {
			if usable(k) {
				return k
			}
		}
	}
	return first
}

// layoutOf hashes which node serves what. It ignores the order of a cluster's nodes, so that
// all proxy processes agree on it.
func layoutOf(nodes []Node, owners []int16) uint64 {
	h := fnv.New64a()
	if owners == nil {
		for i := range nodes {
			h.Write([]byte(nodes[i].key() + "\n"))
		}
	}
	for slot, owner := range owners {
		if slot > 0 && owner == owners[slot-1] {
			continue
		}
		h.Write([]byte(strconv.Itoa(slot) + " "))
		if owner >= 0 {
			h.Write([]byte(nodes[owner].ID + "\n"))
		}
	}
	return h.Sum64()
}
