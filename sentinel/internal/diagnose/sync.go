package diagnose

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/sentinel/status"
)

// Advice for a replica that has rejected replicated commands (SY-19, SY-29).
const (
	adviceFixRejecting = "Its log names the commands. Give it the master's databases, modules and renamed commands, then restart it"
	adviceAwaitRepair  = "If too few other replicas are in sync, the Sentinels force a full sync, except in maintenance mode or while such a member is down. " +
		"If this repeats, they wait up to 5 minutes each time. The replica's log names the commands: stop the client that causes them, or give the replica the master's databases, modules and renamed commands and restart it"
)

// SyncGroup has the facts for the findings about a master in synchronous mode.
//
// Rule: O-121.
type SyncGroup struct {
	Master       Subject
	Status       *status.SyncStatus
	IsMasterDown bool

	// IsStuck means that proxies have accepted no writes for longer than an ordinary failover takes.
	IsStuck bool
	// IsPartitioned means that a peer reaches the master, but this Sentinel does not.
	IsPartitioned    bool
	AllProxiesRefuse bool

	// LostSpare is the absent replica if Status.NoSpare is set.
	LostSpare Subject
	Rejecting []RejectingReplica
	// Differing are the peers whose sync-replicas is not this Sentinel's. Advice is set if there are any.
	Differing []PeerSyncSetting
	Advice    advice.Group
	// HasOldProxy means that a proxy without synchronous mode has recently requested a lease.
	HasOldProxy bool
}

// RejectingReplica is a replica that has rejected a replicated command since its last full sync.
type RejectingReplica struct {
	Subject Subject
	// MayBeRepaired means that it is a member or has stopped the group, so the Sentinels may force its full sync.
	MayBeRepaired bool
}

// PeerSyncSetting is a peer's sync-replicas.
type PeerSyncSetting struct {
	Subject  Subject
	Replicas int
}

// Find adds the findings that hold.
func (g *SyncGroup) Find(l *List) {
	s := g.Status
	if g.IsStuck {
		g.findStuck(l)
	}
	switch {
	case s.NoSpare:
		l.Add(CodeSyncNoSpare, g.LostSpare, "%s", s.Risk)
	case s.IsAtRisk():
		l.Add(CodeSyncAtRisk, g.Master, "%s", s.Risk)
	}
	g.findMissingMembers(l)
	for _, r := range g.Rejecting {
		step := adviceFixRejecting
		if r.MayBeRepaired {
			step = adviceAwaitRepair
		}
		l.Add(CodeSyncMemberMissing, r.Subject, "it %s, so it cannot be a member", syncrep.Rejecting.Describe()).Advise("%s", step)
	}
	for _, p := range g.Differing {
		l.Add(CodeSyncSettings, p.Subject, "sync-replicas is %d on this peer and %d on this Sentinel, and %d is in force", p.Replicas, s.Setting, s.Replicas).
			Advise("%s", advice.Sentences("Set the same value on all Sentinels", g.Advice.HowToChange()))
	}
	if g.HasOldProxy {
		l.Add(CodeSyncOldProxy, g.Master, "a proxy of a version without synchronous mode was refused a write lease, so its clients cannot write").Advise("Upgrade the proxy")
	}
}

func (g *SyncGroup) findStuck(l *List) {
	switch s := g.Status; {
	case s.State == status.SyncBlocked && g.IsPartitioned:
		l.Add(CodeSyncBlocked, g.Master, "%s", s.Reason)
	case s.State == status.SyncBlocked:
		l.Add(CodeSyncBlocked, g.Master, "proxies accept no writes, because synchronous mode is %s", s.Summary())
	case g.AllProxiesRefuse:
		l.Add(CodeSyncBlocked, g.Master, "a proxy refuses all commands: %s", s.Refusal)
	case s.State == status.SyncActivating:
		l.Add(CodeSyncActivating, g.Master, "proxies hold commands, because synchronous mode is %s", s.Summary())
	}
}

func (g *SyncGroup) findMissingMembers(l *List) {
	var missing []string
	for _, member := range g.Status.Members {
		if !member.Valid() {
			missing = append(missing, "member "+member.Address+" "+member.Describe())
		}
	}
	if missing == nil || g.IsMasterDown {
		return
	}
	effect := "the group tolerates fewer failures"
	if g.Status.IsAtRisk() || g.Status.State != status.SyncActive {
		effect = "a failover may be blocked"
	}
	l.Add(CodeSyncMemberMissing, g.Master, "%s, so %s", strings.Join(missing, ", "), effect).
		Advise("The member leaves automatically once enough other replicas are in sync")
}

// ExplainSync returns the reason that lists the state of the mode, each member, and an unsupported peer unless that is nil.
//
// Rule: O-120.
func ExplainSync(s *status.SyncStatus, peer *UnsupportedPeer) status.Reason {
	r := status.Reason{Code: "sync", OK: goodIf(s.State == status.SyncActive), Rule: "SY-14", Text: "synchronous mode is " + s.Summary(),
		Data: map[string]any{"state": string(s.State), "replicas": s.Replicas, "quorum": s.Quorum}}
	if len(s.Members) > 0 {
		text := fmt.Sprintf("a write needs the master and %s; a failover needs the data of %d of %s",
			plural.Count(s.Replicas, "member replica"), s.Quorum, plural.Count(len(s.Members), "member"))
		r.Sub = append(r.Sub, status.Reason{Code: "sync_quorum", OK: status.Neutral, Rule: "SY-5", Text: text})
	}
	for _, member := range s.Members {
		text := "member " + member.Address + " " + member.Describe()
		if member.Valid() {
			text += fmt.Sprintf(" up to offset %d", member.Offset)
		}
		r.Sub = append(r.Sub, status.Reason{Code: "sync_member", OK: goodIf(member.Valid()), Rule: "SY-4", Text: text,
			Data: map[string]any{"address": member.Address, "state": member.State, "offset": member.Offset}})
	}
	if s.Refusal != "" {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_refusal", OK: status.Bad, Rule: "SY-18", Text: "a proxy refuses all commands: " + s.Refusal})
	}
	if s.IsAtRisk() {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_risk", OK: status.Bad, Rule: "SY-5", Text: s.Risk})
	}
	if peer != nil {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_peer", OK: status.Bad, Rule: "SY-7", Text: peer.String(),
			Data: map[string]any{"address": peer.Address, "denied": peer.IsDenied}})
	}
	return r
}
