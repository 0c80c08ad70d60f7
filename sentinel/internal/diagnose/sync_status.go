package diagnose

import (
	"errors"
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file words the status of synchronous mode: why a group gets no leases, what blocks it, and its risks.
//
// Rule: SY-14.

// Reasons why a group that has a record is still activating.
const (
	SyncSettling    = "the members have just changed, and the master has not reported them online yet"
	SyncUnconfirmed = "a majority of the Sentinels has not confirmed the mode yet"
)

const agreeingOnMembers = "the Sentinels are agreeing on the members"

// SyncWait says what a synchronous group or its failover is waiting for. The zero value means that it is not waiting.
type SyncWait struct {
	Cause string
	// Alternative is the command that accepts a loss instead of waiting for a server, or "". Replies and log lines
	// have it. Findings and explanations do not, because the diagnosis suggests it only where that is safe.
	Alternative string
}

// IsWaiting reports whether there is anything to wait for.
func (w SyncWait) IsWaiting() bool { return w != SyncWait{} }

// String returns the cause with its alternative.
func (w SyncWait) String() string {
	if w.Alternative == "" {
		return w.Cause
	}
	return w.Cause + ", or run " + w.Alternative
}

// SyncWaitOf returns what a status says that its group is waiting for.
func SyncWaitOf(s *status.SyncStatus) SyncWait { return SyncWait{s.Reason, s.Alternative} }

// UnsupportedPeer is a peer that keeps a group from using synchronous mode.
//
// Rule: SY-7.
type UnsupportedPeer struct {
	Address      string
	IsDenied     bool // it refuses this Sentinel's user the command; otherwise it lacks the command
	IsGosentinel bool
}

// String describes the problem and its fix.
func (p *UnsupportedPeer) String() string {
	name := "Sentinel " + p.Address
	switch {
	case p.IsDenied:
		return name + " refuses SENTINEL SYNC; grant +sentinel|sync to the sentinel-user"
	case p.IsGosentinel:
		return name + " runs a gosentinel version without synchronous mode; upgrade it"
	}
	return name + " is not gosentinel; replace it"
}

// UnfitServer is a server with an ACL permission or a setting that breaks the guarantee.
//
// Rule: SY-18.
type UnfitServer struct {
	Address      string
	IsKillDenied bool
	EarlyFlush   string // its repl-diskless-load; the problem unless IsKillDenied
}

// String describes the problem and its fix.
func (s *UnfitServer) String() string {
	if s.IsKillDenied {
		return s.Address + " denies CLIENT KILL to the Sentinels; grant +client|kill to their user"
	}
	return s.Address + " has repl-diskless-load " + s.EarlyFlush + ", which deletes its data before a snapshot has arrived; set it to disabled"
}

// WithheldLeases is the reason why a group gets no leases, with the facts that this reason needs.
//
// Rule: SY-1, SY-7.
type WithheldLeases struct {
	Reason syncrep.Withheld
	Peer   *UnsupportedPeer

	// These describe a group that has fewer replicas in its record than the Sentinels want.
	IsMasterAvailable bool
	Wanted, InSync    int
	Unfit             *UnfitServer // nil if no server denies CLIENT KILL

	// Member is the address of the member that rejects commands, or that runs the older Version.
	Member  string
	Version replication.Version
}

// String describes the reason, or returns "" if leases are not withheld.
func (w WithheldLeases) String() string {
	switch w.Reason {
	case syncrep.WithheldUnsupportedPeer:
		return w.Peer.String()
	case syncrep.WithheldClusterNode:
		return "the master is a Redis Cluster node, which synchronous mode does not support"
	case syncrep.WithheldTooFewReplicas:
		return w.whyTooFewReplicas()
	case syncrep.WithheldOutdatedRecord:
		return agreeingOnMembers
	case syncrep.WithheldRejectingMember:
		return "member " + w.Member + " " + syncrep.Rejecting.Describe() + ", so it confirms no writes. " + adviceAwaitRepair
	case syncrep.WithheldOlderMember:
		return fmt.Sprintf("member %s runs %s and would skip commands of the newer master. Upgrade it, unless enough other replicas are in sync for it to leave",
			w.Member, w.Version)
	}
	return ""
}

func (w WithheldLeases) whyTooFewReplicas() string {
	switch {
	case w.IsMasterAvailable && w.InSync >= w.Wanted:
		return agreeingOnMembers
	case w.Unfit != nil:
		return w.Unfit.String()
	case !w.IsMasterAvailable:
		return "the master is not available"
	}
	return fmt.Sprintf("sync-replicas is %d, but the master has %s in sync", w.Wanted, plural.Count(w.InSync, "promotable replica"))
}

// BlockedGroup is the reason why a synchronous group accepts no writes, with the facts that this reason needs.
type BlockedGroup struct {
	Electorate
	Blockage         syncrep.Blockage
	Withheld         WithheldLeases
	Online, Replicas int // member replicas that the master lists, and that a write needs

	// These describe the failover of a master that is down.
	Failover    SyncWait
	IsPromoting bool
	Hold        refusal.Reason // what holds back the failover, or nil
}

// Wait says what the group is waiting for.
func (g *BlockedGroup) Wait() SyncWait {
	switch g.Blockage {
	case syncrep.BlockedTooFewSentinels:
		return SyncWait{Cause: fmt.Sprintf("only %d of %s respond, and %d are needed", g.Usable, plural.Count(g.Voters, "Sentinel"), g.Needed())}
	case syncrep.BlockedPartitioned:
		return SyncWait{Cause: "this Sentinel cannot reach the master, but a peer can, so other hosts may be serving. Check the network"}
	case syncrep.BlockedMasterDown:
		return g.waitForFailover()
	case syncrep.BlockedLeasesWithheld:
		return SyncWait{Cause: g.Withheld.String()}
	case syncrep.BlockedHistoryChanged:
		return SyncWait{Cause: "the master's role or replication ID has changed, and its replicas have not followed yet"}
	case syncrep.BlockedTooFewOnline:
		return SyncWait{Cause: fmt.Sprintf("the master has %s online, and a write needs %d", plural.Count(g.Online, "member replica"), g.Replicas)}
	}
	return SyncWait{}
}

func (g *BlockedGroup) waitForFailover() SyncWait {
	switch {
	// A server that is being promoted may not reply, which is no reason to suggest FORCE.
	case g.Failover.IsWaiting() && !g.IsPromoting:
		return SyncWait{"the master is down, and the failover is blocked: " + g.Failover.Cause, g.Failover.Alternative}
	case g.Hold != nil:
		return SyncWait{Cause: "the master is down, and the failover is on hold: " + g.Hold.String()}
	}
	return SyncWait{Cause: "the master is down"}
}

// SyncMembers is a group's record with the assessment of its members.
type SyncMembers struct {
	Record *syncrep.Record
	syncrep.Assessment
}

// List returns the members for a status, the master first.
func (m SyncMembers) List() (members []status.SyncMember) {
	for k, member := range m.Record.Members {
		members = append(members, status.SyncMember{Address: member.Name(), RunID: member.RunID, State: m.Reports[k].Standing.String(), Offset: m.Reports[k].Offset})
	}
	return members
}

// Shortfall says why the members do not allow a failover that keeps every acknowledged write.
func (m SyncMembers) Shortfall() string {
	if m.Required >= 0 {
		return "no member that has every acknowledged write may be promoted"
	}
	return fmt.Sprintf("%d of %s must report their data, and %d can: %s", m.Record.Quorum(), plural.Count(len(m.Record.Members), "member"), m.Valid,
		strings.Join(m.describeMissing(0), ", "))
}

// describeMissing describes the members from an index on that are not valid.
func (m SyncMembers) describeMissing(from int) (missing []string) {
	for k := from; k < len(m.Reports); k++ {
		if standing := m.Reports[k].Standing; standing != syncrep.Valid {
			missing = append(missing, m.Record.Members[k].Name()+" "+standing.Describe())
		}
	}
	return missing
}

// SyncRisks has what may be wrong with the members of a group that accepts writes.
type SyncRisks struct {
	Members    SyncMembers
	MasterInfo *replication.Info
	Unfit      *UnfitServer // nil if every member is fit
	// NeverPromoted is the address of a member that a candidate setting excludes, or "".
	NeverPromoted string
	// LostSpare is the address of a replica whose absence leaves the group without a spare member, or "".
	LostSpare string
}

// Worst describes the most serious risk, or returns "". isOnlySpare means that a failover would still be safe.
func (r *SyncRisks) Worst() (risk string, isOnlySpare bool) {
	const loss = "a failover could lose writes, because "
	record := r.Members.Record
	missing := r.Members.describeMissing(1)
	twin := record.Twin(r.MasterInfo)
	switch {
	case record.Quorum() > len(record.Members)-1-len(missing):
		return "a failover would be blocked, because " + strings.Join(missing, ", "), false
	case r.Unfit != nil:
		return loss + "member " + r.Unfit.String(), false
	case twin != nil:
		return loss + "the master lists several replicas as " + twin.Name() + "; give each its own replica-announce-ip or replica-announce-port", false
	case r.NeverPromoted != "":
		return "a failover could be blocked, because member " + r.NeverPromoted + " confirms writes but is never promoted. " +
			"It leaves once all Sentinels have that candidate setting and enough other replicas are in sync", false
	case r.LostSpare != "":
		return "the loss of one more server would stop the group, because " + r.LostSpare + " is not a working member", true
	}
	return "", false
}

// IsSyncImpaired reports whether proxies accept no writes. s is nil while the mode is off.
func IsSyncImpaired(s *status.SyncStatus, allProxiesRefuse bool) bool {
	return s != nil && (s.State != status.SyncActive || allProxiesRefuse)
}

// SyncImpairment says why proxies accept no writes, or returns "". s is nil while the mode is off.
func SyncImpairment(s *status.SyncStatus, allProxiesRefuse bool) string {
	switch {
	case !IsSyncImpaired(s, allProxiesRefuse):
		return ""
	case s.State != status.SyncActive:
		return "synchronous mode is " + s.Summary()
	}
	return "a proxy refuses all commands: " + s.Refusal
}

// SyncLogEntry is the state of synchronous mode as the log shows it. Each change is logged. The zero value is the
// mode being off.
type SyncLogEntry struct {
	IsOn bool
	text string
}

// NewSyncLogEntry returns the entry for a status. isHeld means that the master is down and its failover is on hold.
func NewSyncLogEntry(s *status.SyncStatus, isHeld bool) SyncLogEntry {
	switch {
	case s.State == status.SyncOff:
		return SyncLogEntry{}
	case s.State == status.SyncActive:
		return SyncLogEntry{true, fmt.Sprintf("active with sync-replicas %d", s.Replicas)}
	case isHeld: // the reason has a countdown, which would be logged every second
		return SyncLogEntry{true, "blocked: the master is down, and the failover is on hold"}
	}
	return SyncLogEntry{true, string(s.State) + ": " + SyncWaitOf(s).String()}
}

// Line returns the log line for a master.
func (e SyncLogEntry) Line(master string) string {
	text := e.text
	if !e.IsOn {
		text = "off: a failover can lose acknowledged writes"
	}
	return "Synchronous mode of '" + master + "' is " + text
}

// SyncSetting has the facts about a SENTINEL SET that raises sync-replicas.
//
// Rule: SY-1, SY-18.
type SyncSetting struct {
	Master             string
	Wanted, Promotable int
	IsClusterNode      bool
	Peer               *UnsupportedPeer // nil if all peers support the mode

	// These are set only while the mode is off.
	Unfit         *UnfitServer
	BarrierDenied string // the address of a server that denies WAIT or PUBLISH, or ""
}

// Check returns the error reply if the group could not work with the setting, or nil.
func (s *SyncSetting) Check() error {
	const prefix = "ERR Cannot enable synchronous mode: "
	switch {
	case s.IsClusterNode:
		return errors.New(prefix + "the master is a Redis Cluster node")
	case s.Peer != nil:
		return fmt.Errorf(prefix+"%s", s.Peer)
	case s.Wanted > s.Promotable:
		return fmt.Errorf(prefix+"sync-replicas is %d, but '%s' has %s", s.Wanted, s.Master, plural.Count(s.Promotable, "promotable replica"))
	case s.Unfit != nil:
		return fmt.Errorf(prefix+"%s", s.Unfit)
	case s.BarrierDenied != "":
		return fmt.Errorf(prefix+"%s denies WAIT or PUBLISH to the Sentinels' user, with which an embedded proxy confirms commands; grant +wait +publish &%s",
			s.BarrierDenied, syncrep.Channel)
	}
	return nil
}
