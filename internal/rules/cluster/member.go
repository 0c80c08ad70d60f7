package cluster

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"gosentinel/quorum"
	"gosentinel/replication"
)

const (
	never = quorum.DistantPast

	// FaultGrace is how long a fault must last before it is reported or repaired, because brief disagreements are
	// normal while the cluster bus spreads a change (CL-62, CL-63).
	FaultGrace = 10 * time.Second
	// repairInterval is the least time between two repairs of one node.
	repairInterval = 30 * time.Second
)

// Member is what the node at one address has reported, and when it was last sent each command. It is stored by
// address because a switch replaces the instances of a shard. A time is quorum.DistantPast ("never") until
// its event has happened.
type Member struct {
	ID                    string        // the node ID that it reports for itself; "" if unknown
	ReplacedSince         time.Duration // since when a different node than the expected one replies here; otherwise quorum.DistantFuture
	State                 Info          // its last CLUSTER INFO
	StateAt               time.Duration // when that arrived
	Timeout               time.Duration // its cluster-node-timeout; 0 if unknown
	MayServePartially     bool          // it may serve while slots have no owner: it is not known to require full coverage
	SettingsAt            time.Duration // when those two settings were last requested
	ElectedAt             time.Duration // when it was seen to become a master
	MasterAt              time.Duration // when it was last known to be a master, from its INFO or a switch
	BumpedAt              time.Duration // when it last had a turn in raising the epoch of an unproven owner
	MisaddressedSince     time.Duration // since when it has needed an address repair; never if it needs none
	repairedAt            time.Duration // when the last repair command for it was sent
	NodesRequestedAt      time.Duration // when its list of nodes was last requested
	NodesReportedAt       time.Duration // when it last sent that list
	OwnsSlots             bool          // it listed slots for itself there
	FollowsSlotlessMaster bool          // it listed its own master without slots, so it has missed a switch

	MasterSlots    []Range       // the slots that it listed for its master
	Open           []Migration   // its open slots
	OpenReportedAt time.Duration // when it last reported them
	imports        uint64        // keys that it has received through MIGRATE
	ImportsAt      time.Duration // when it last reported that count
	RefusingSince  time.Duration // since when it has reported that it refuses queries; never if it serves
	ForeignReplID  string        // its replication ID when it was found to have copied another node than the owner

	MigratesAtomically bool // its last CLUSTER INFO showed an atomic slot migration
}

// unknownMember is the state of a node that has reported nothing. It is assumed to serve without full coverage, because
// that is the setting under which a takeover is more dangerous.
var unknownMember = Member{
	ReplacedSince: quorum.DistantFuture, MayServePartially: true,
	StateAt: never, SettingsAt: never, ElectedAt: never, MasterAt: never, BumpedAt: never, MisaddressedSince: never,
	repairedAt: never, NodesRequestedAt: never, NodesReportedAt: never, OpenReportedAt: never, ImportsAt: never, RefusingSince: never,
}

// Members has the Member of each IP and port. Host names are ignored, so that all names of a node share one entry.
type Members map[place]*Member

// Find returns the entry for an address, or nil if there is none.
func (all Members) Find(a replication.Addr) *Member { return all[place{a.IP, a.Port}] }

// At returns what the node at an address has reported. It returns a copy and creates no entry, because read-only
// queries run concurrently and must not change the core.
func (all Members) At(a replication.Addr) Member {
	if m := all.Find(a); m != nil {
		return *m
	}
	return unknownMember
}

// Writable returns the entry for an address, and creates it if necessary.
func (all Members) Writable(a replication.Addr) *Member {
	m := all.Find(a)
	if m == nil {
		m = new(unknownMember)
		all[place{a.IP, a.Port}] = m
	}
	return m
}

// Keep drops the entries of all other addresses.
func (all Members) Keep(addrs []replication.Addr) {
	known := make(map[place]bool, len(addrs))
	for _, a := range addrs {
		known[place{a.IP, a.Port}] = true
	}
	maps.DeleteFunc(all, func(at place, _ *Member) bool { return !known[at] })
}

// ReplacedAt returns since when a different node than the expected one replies at an address; otherwise
// quorum.DistantFuture.
func (all Members) ReplacedAt(a replication.Addr) time.Duration {
	if m := all.Find(a); m != nil {
		return m.ReplacedSince
	}
	return quorum.DistantFuture
}

// RecordInfo records a CLUSTER INFO reply, of which state is the parsed form. It reports whether that differs from an
// earlier reply.
func (m *Member) RecordInfo(state Info, text string, now time.Duration) (changed bool) {
	changed = m.StateAt != never && state != m.State
	m.State, m.StateAt = state, now
	m.MigratesAtomically = HasAtomicMigration(text)
	// Without full coverage a node reports ok, and still answers CLUSTERDOWN for slots that have no owner.
	if state.OK && state.Covered == Slots {
		m.RefusingSince = never
	} else if m.RefusingSince == never {
		m.RefusingSince = now
	}
	return changed
}

// RecordOwnReport records what the node lists for itself and its master in CLUSTER NODES, and reports whether that has
// changed. The list must have the node's own line.
func (m *Member) RecordOwnReport(nodes []Node, now time.Duration) (changed bool) {
	me, followsNobody, masterSlots := Self(nodes), FollowsNobody(nodes), MasterSlots(nodes)
	changed = m.ID != me.ID || m.OwnsSlots != me.Owns() || m.FollowsSlotlessMaster != followsNobody || !slices.Equal(m.MasterSlots, masterSlots)
	m.ID, m.OwnsSlots, m.FollowsSlotlessMaster, m.MasterSlots = me.ID, me.Owns(), followsNobody, masterSlots
	m.NodesReportedAt = now
	return changed
}

// RecordImports records a replica's INFO commandstats, and reports whether it has received migrated keys since the
// last one. A lower count than before shows new keys too, because a restart resets it.
//
// Rule: CL-42.
func (m *Member) RecordImports(commandStats string, now time.Duration) (grew bool) {
	imports := ImportedKeys(commandStats)
	grew = imports > 0 && imports != m.imports
	m.imports, m.ImportsAt = imports, now
	return grew
}

// RecordReplaced records whether a different node than the expected one replies, and reports whether that has changed.
func (m *Member) RecordReplaced(isOther bool, now time.Duration) (changed bool) {
	if wasOther := m.ReplacedSince < quorum.DistantFuture; isOther == wasOther {
		return false
	}
	m.ReplacedSince = quorum.DistantFuture
	if isOther {
		m.ReplacedSince = now
	}
	return true
}

// RecordMisaddressed records whether an outdated address affects the node.
//
// Rule: CL-62, CL-63.
func (m *Member) RecordMisaddressed(isMisaddressed bool, now time.Duration) {
	if !isMisaddressed {
		m.MisaddressedSince = never
	} else if m.MisaddressedSince == never {
		m.MisaddressedSince = now
	}
}

// TryRepair reports whether a misaddressed node may be repaired now, and if so records the repair. The node must have
// identified itself since its connection was dialed, or a reused IP could merge two clusters.
//
// Rule: CL-62, CL-63.
func (m *Member) TryRepair(now, dialedAt time.Duration) bool {
	isDue := now-m.MisaddressedSince >= FaultGrace && now-m.repairedAt >= repairInterval
	if !isDue || m.NodesReportedAt <= dialedAt {
		return false
	}
	m.repairedAt = now
	return true
}

// MeetCommand returns the CLUSTER MEET that tells another node that n has the address at.
//
// Rule: CL-62.
func (n *Node) MeetCommand(at replication.Addr) []string {
	command := []string{"CLUSTER", "MEET", at.IP, strconv.Itoa(at.Port)}
	if n.BusPort() != at.Port+BusAbove {
		command = append(command, strconv.Itoa(n.BusPort()))
	}
	return command
}
