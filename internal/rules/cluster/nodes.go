package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gosentinel/replication"
)

// Slots is how many a cluster has.
const Slots = 16384

// MaxNodes bounds the nodes of a cluster that are looked at.
//
// Rule: CL-4.
const MaxNodes = 5000

// Range is some slots, both ends included.
type Range struct{ First, Last int }

// Node is a line of CLUSTER NODES.
//
// Rule: CL-3.
type Node struct {
	ID         string
	Addr       replication.Addr // port 0 = it has none
	Bus        int              // its port for the others; 0 = unknown
	Name       string           // its announced host name; "" = none
	Myself     bool             // the line is of who has answered
	Master     bool
	Suspected  bool   // fail?
	Failed     bool   // fail
	Unknown    bool   // handshake: no member yet
	Lost       bool   // noaddr: another one answers where it was
	Doubted    bool   // another node reports it as fail? or fail
	Missing    bool   // others have told of the cluster for a while, and none knows it
	NoFailover bool   // it is not to be promoted
	Of         string // the id of its master; "" = none
	Epoch      uint64 // config epoch; that of its master, if it has one
	Linked     bool   // who has answered has a connection to its bus
	Slots      []Range
	Open       int // slots that are on their way to it or from it
}

// BusAbove is how far above its port a node listens for the others, if it is not told where to.
const BusAbove = 10000

// BusPort is where n listens for the others.
func (n *Node) BusPort() int {
	if n.Bus == 0 {
		return n.Addr.Port + BusAbove
	}
	return n.Bus
}

// IsUp reports whether no node reports n as down or gone.
func (n *Node) IsUp() bool { return !n.Failed && !n.Doubted && !n.Lost }

// Owns reports whether n has a slot.
func (n *Node) Owns() bool { return n.Master && len(n.Slots) > 0 }

// FollowsNobody reports whether the replying node, by its own account, follows a node that owns no
// slots.
//
// Rule: CL-36.
func FollowsNobody(nodes []Node) bool {
	me := Self(nodes)
	return me != nil && me.Of != "" && !slices.ContainsFunc(nodes, func(n Node) bool { return n.ID == me.Of && n.Owns() })
}

// MasterSlots are the slots that the replying node lists for its own master; nil if it has no master.
//
// Rule: CL-41.
func MasterSlots(nodes []Node) []Range {
	me := Self(nodes)
	for k := range nodes {
		if me != nil && nodes[k].ID == me.Of {
			return slices.Clone(nodes[k].Slots)
		}
	}
	return nil
}

// Locate gives the replying node the address at which it was queried, if it has not learned its own
// yet.
func Locate(nodes []Node, at replication.Addr) {
	if me := Self(nodes); me != nil && me.Addr.Port == 0 {
		me.Addr = at
	}
}

// Self is the line of who has answered; nil if there is none.
func Self(nodes []Node) *Node {
	k := slices.IndexFunc(nodes, func(n Node) bool { return n.Myself })
	if k < 0 {
		return nil
	}
	return &nodes[k]
}

var errTorn = errors.New("invalid CLUSTER NODES reply")

// ParseNodes reads a reply of CLUSTER NODES, of any version. An error says which line is
// none: nothing of such a reply is to be used.
//
// Rule: CL-3.
func ParseNodes(text string) ([]Node, error) {
	lines := strings.Count(text, "\n") + 1
	if lines > MaxNodes+1 {
		return nil, fmt.Errorf("more than %d nodes", MaxNodes)
	}
	nodes := make([]Node, 0, lines)
	selves := 0
	for line := range strings.SplitSeq(text, "\n") {
		if line = strings.TrimSuffix(line, "\r"); line == "" {
			continue
		}
		n, err := parseNode(line)
		if err != nil {
			return nil, fmt.Errorf("%w: %.120q", err, line)
		}
		if n.Myself {
			selves++
		}
		nodes = append(nodes, n)
	}
	// The end of a reply that was cut shows in nothing else.
	if selves != 1 || !strings.HasSuffix(text, "\n") {
		return nil, errTorn
	}
	return nodes, nil
}

// parseNode reads `<id> <address> <flags> <master> <ping> <pong> <epoch> <link> <slots…>`.
func parseNode(line string) (n Node, err error) {
	f := strings.Fields(line)
	if len(f) < 8 || !isID(f[0]) || f[3] != "-" && !isID(f[3]) {
		return n, errTorn
	}
	// The text that it is part of is large, and this is kept.
	n.ID = strings.Clone(f[0])
	if err = n.readAddress(f[1]); err != nil {
		return n, err
	}
	for flag := range strings.SplitSeq(f[2], ",") {
		switch flag {
		case "myself":
			n.Myself = true
		case "master":
			n.Master = true
		case "fail?":
			n.Suspected = true
		case "fail":
			n.Failed = true
		case "handshake":
			n.Unknown = true
		case "noaddr":
			n.Lost = true
		case "nofailover":
			n.NoFailover = true
		}
	}
	if f[3] != "-" {
		n.Of = strings.Clone(f[3])
	}
	if n.Epoch, err = strconv.ParseUint(f[6], 10, 64); err != nil {
		return n, errTorn
	}
	n.Linked = f[7] == "connected"
	return n, n.readSlots(f[8:])
}

// readSlots reads `5`, `7-9` and, of slots that are being moved, `[5->-id]` and `[5-<-id]`.
func (n *Node) readSlots(words []string) error {
	for _, word := range words {
		if word[0] == '[' {
			n.Open++
			continue
		}
		first, last, isRange := strings.Cut(word, "-")
		if !isRange {
			last = first
		}
		r := Range{}
		var err1, err2 error
		r.First, err1 = strconv.Atoi(first)
		r.Last, err2 = strconv.Atoi(last)
		if err1 != nil || err2 != nil || r.First < 0 || r.Last < r.First || r.Last >= Slots {
			return errTorn
		}
		n.Slots = append(n.Slots, r)
	}
	slices.SortFunc(n.Slots, func(a, b Range) int { return a.First - b.First })
	return nil
}

// isID tells whether s may be the id of a node.
func isID(s string) bool {
	return len(s) == 40 && strings.Trim(s, "0123456789abcdefABCDEF") == ""
}

// readAddress reads `<ip>:<port>[@<bus port>][,<host name>[,<name>=<value>…]]`.
func (n *Node) readAddress(s string) (err error) {
	s, rest, _ := strings.Cut(s, ",")
	if name, _, _ := strings.Cut(rest, ","); !strings.Contains(name, "=") {
		n.Name = strings.Clone(name)
	}
	s, bus, _ := strings.Cut(s, "@")
	at := strings.LastIndexByte(s, ':')
	if at < 0 {
		return errTorn
	}
	a := &n.Addr
	a.IP = strings.Clone(strings.Trim(s[:at], "[]"))
	a.Host = a.IP
	a.Port, err = strconv.Atoi(s[at+1:])
	if err != nil || a.Port < 0 || a.Port > 65535 {
		return errTorn
	}
	if a.IP == "" {
		a.Port = 0
	}
	n.Bus, _ = strconv.Atoi(bus) // old versions do not tell
	return nil
}

// Info is a node's reply to CLUSTER INFO. The zero value means that there is no reply.
//
// Rule: CL-11.
type Info struct {
	OK           bool // cluster_state:ok
	Size         int  // shards, as it counts them
	Known        int  // nodes
	Covered      int  // slots that have an owner
	CurrentEpoch uint64
	MyEpoch      uint64
}

// ParseInfo reads a reply of CLUSTER INFO; false if it is none.
func ParseInfo(text string) (in Info, ok bool) {
	for line := range strings.SplitSeq(text, "\n") {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\r"), ":")
		number := func() uint64 {
			n, _ := strconv.ParseUint(value, 10, 64) // what is no number counts as 0
			return n
		}
		switch key {
		case "cluster_state":
			in.OK, ok = value == "ok", true
		case "cluster_size":
			in.Size = int(min(number(), Slots))
		case "cluster_known_nodes":
			in.Known = int(min(number(), MaxNodes+1))
		case "cluster_slots_assigned":
			in.Covered = int(min(number(), Slots))
		case "cluster_current_epoch":
			in.CurrentEpoch = number()
		case "cluster_my_epoch":
			in.MyEpoch = number()
		}
	}
	return in, ok
}
