package syncrep

import "gosentinel/replication"

// Withheld is the reason why synchronous mode keeps a Sentinel from granting write leases.
//
// Rule: SY-1, SY-7, SY-15, SY-19.
type Withheld uint8

// If several reasons apply, the first one counts.
const (
	NotWithheld             Withheld = iota
	WithheldUnsupportedPeer          // a peer could fail over without the rules of the mode
	WithheldClusterNode              // the master is a Redis Cluster node
	WithheldTooFewReplicas           // the record has a lower sync-replicas than the Sentinels want
	WithheldOutdatedRecord           // the record is not that of the config epoch
	WithheldRejectingMember          // a member acknowledges commands that it has rejected
	WithheldOlderMember              // a member would skip commands of the newer master
)

// Blockage is the reason why a group that has a record accepts no writes.
//
// Rule: SY-14.
type Blockage uint8

// If several reasons apply, the first one counts.
const (
	NotBlocked             Blockage = iota
	BlockedTooFewSentinels          // too few respond for an election
	BlockedPartitioned              // only this Sentinel has lost the master
	BlockedMasterDown
	BlockedLeasesWithheld
	BlockedHistoryChanged // the master's role or replication ID is not the record's
	BlockedTooFewOnline   // the master lists too few member replicas
)

// IsFromInfo reports whether the only evidence is the master's last INFO, which can predate a new record.
func (b Blockage) IsFromInfo() bool { return b == BlockedHistoryChanged || b == BlockedTooFewOnline }

// GroupState is what one Sentinel knows about a group, apart from its record.
type GroupState struct {
	CanElect      bool
	IsPartitioned bool
	IsMasterDown  bool
	Withheld      Withheld
	// HasAttempt means that this Sentinel is running an election or a failover.
	HasAttempt bool
	// MasterInfo is the master's last INFO. IsInfoCurrent means that the master still responds.
	MasterInfo    *replication.Info
	IsInfoCurrent bool
}

// Blockage returns the reason why the group accepts no writes, or NotBlocked.
func (r *Record) Blockage(g GroupState) Blockage {
	switch {
	case !g.CanElect:
		return BlockedTooFewSentinels
	case g.IsPartitioned:
		return BlockedPartitioned
	case g.IsMasterDown:
		return BlockedMasterDown
	case g.Withheld != NotWithheld:
		return BlockedLeasesWithheld
	case g.HasAttempt:
		return NotBlocked
	}
	if !r.Serves(g.MasterInfo) {
		if g.IsInfoCurrent {
			return BlockedHistoryChanged
		}
		return NotBlocked
	}
	// The last INFO under this record still counts if the master has stopped replying, because that cannot end a blockage.
	if r.Online(g.MasterInfo) < r.Replicas {
		return BlockedTooFewOnline
	}
	return NotBlocked
}
