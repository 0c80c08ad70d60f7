package sentinel

import (
	"fmt"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// How verdicts, explanations, findings and dry runs present synchronous mode.
//
// Rule: O-120, O-121.

// syncStuckAfter is how long a group must be blocked or activating to be a finding. An ordinary
// failover or change of members passes through those states.
const syncStuckAfter = 3 * time.Second

// syncImpairment says why proxies accept no writes for m, or returns "".
func (c *Core) syncImpairment(m *master) string {
	s := c.syncReport(m)
	switch {
	case s == nil:
	case s.State != status.SyncActive:
		return "synchronous mode is " + s.Summary()
	case m.fleet.AllRefuse(c.now.Mono):
		return "a proxy refuses all commands: " + s.Refusal
	}
	return ""
}

// syncRisk says why the mode would block a failover of m, or returns "".
func (c *Core) syncRisk(m *master) string {
	if s := c.syncReport(m); s != nil && !s.NoSpare {
		return s.Risk
	}
	return ""
}

// changesMembers reports whether this Sentinel's attempt is only meant to give m another record.
func (m *master) changesMembers() bool {
	f := &m.failover
	return m.wantsSync() && f.state != stateNone && f.kind == ofDispute && m.disputed == never && !m.sdown && f.promoted == nil && !f.sentOne
}

// downCause says why m is SDOWN.
func (c *Core) downCause(m *master) string {
	_, evidence := c.hostEvidence(m)
	switch silence := m.link.silence(c); {
	case m.copies.unfit && silence <= m.downAfter:
		return m.unfitCause()
	case m.seed.isReplaced && silence <= m.downAfter:
		return "the configured master is a replica of a server that has replaced it"
	case m.shard != nil && m.hasOtherNode():
		return "another node has the master's address"
	case evidence != "":
		return evidence
	case m.shutdownDownTime() <= c.now.Mono && silence <= m.downAfter:
		return fmt.Sprintf("the master began to shut down %s ago, down-after is %s", status.Lasting(c.now.Mono-m.link.shutdown.seenAt), status.Lasting(m.downAfter))
	case m.isLinkedSeed() && silence <= m.downAfter:
		return "the configured master is a replica of " + replication.Join(m.info.MasterHost, m.info.MasterPort)
	case m.link.neverReplied():
		return "no valid PING reply since monitoring began, down-after is " + status.Lasting(m.downAfter)
	case m.syncDownTime() == farAway || silence > m.downAfter:
		return fmt.Sprintf("no valid PING reply for %s, down-after is %s", status.Lasting(silence), status.Lasting(m.downAfter))
	case m.synchronous() && !m.reportedOnThisConnection():
		return "the master has not replied to INFO since its connection was lost, so a restart is not ruled out"
	case m.synchronous():
		return "the master has restarted, so it may lack acknowledged writes"
	}
	return "the master has started as a replica and waits to be promoted"
}

// sync gives the state of the mode, each member, and the peers that do not support it.
func (e explainer) sync(s *status.SyncStatus) []status.Reason {
	if s == nil {
		return nil
	}
	r := status.Reason{Code: "sync", OK: bearing(s.State == status.SyncActive), Rule: "SY-14", Text: "synchronous mode is " + s.Summary(),
		Data: facts("state", string(s.State), "replicas", s.Replicas, "quorum", s.Quorum)}
	if len(s.Members) > 0 {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_quorum", OK: status.Neutral, Rule: "SY-5", Text: fmt.Sprintf("a write needs the master and %s; a failover needs the data of %d of %s",
			plural.Count(s.Replicas, "member replica"), s.Quorum, plural.Count(len(s.Members), "member"))})
	}
	for _, member := range s.Members {
		text := "member " + member.Address + " " + member.Describe()
		if member.Valid() {
			text += fmt.Sprintf(" up to offset %d", member.Offset)
		}
		r.Sub = append(r.Sub, status.Reason{Code: "sync_member", OK: bearing(member.Valid()), Rule: "SY-4", Text: text,
			Data: facts("address", member.Address, "state", member.State, "offset", member.Offset)})
	}
	if s.Refusal != "" {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_refusal", OK: status.Bad, Rule: "SY-18", Text: "a proxy refuses all commands: " + s.Refusal})
	}
	if s.Risk != "" {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_risk", OK: status.Bad, Rule: "SY-5", Text: s.Risk})
	}
	if p := e.c.unsupportedSyncPeer(e.m); p != nil {
		r.Sub = append(r.Sub, status.Reason{Code: "sync_peer", OK: status.Bad, Rule: "SY-7", Text: e.c.syncPeerProblem(p),
			Data: facts("address", e.c.replicaName(p.addr), "denied", !p.lacksSync())})
	}
	return []status.Reason{r}
}

// noteSyncImpairment records since when proxies have accepted no writes for m.
func (c *Core) noteSyncImpairment(m *master) {
	switch {
	case c.syncImpairment(m) == "":
		m.syncStuckAt = 0
	case m.syncStuckAt == 0:
		m.syncStuckAt = c.now.Mono + syncStuckAfter
	}
}

func (c *Core) findSync(m *master, add addFinding) {
	s := c.syncReport(m)
	if s == nil {
		return
	}
	switch stuckAt := m.syncStuckAt; {
	case stuckAt == 0 || c.now.Mono < stuckAt:
	case s.State == status.SyncBlocked && c.isPartitionedFromMaster(m):
		add(diagnose.CodeSyncBlocked, &m.instance, "%s", s.Reason)
	case s.State == status.SyncBlocked:
		add(diagnose.CodeSyncBlocked, &m.instance, "proxies accept no writes, because synchronous mode is %s", s.Summary())
	case m.fleet.AllRefuse(c.now.Mono):
		add(diagnose.CodeSyncBlocked, &m.instance, "a proxy refuses all commands: %s", s.Refusal)
	case s.State == status.SyncActivating:
		add(diagnose.CodeSyncActivating, &m.instance, "proxies hold commands, because synchronous mode is %s", s.Summary())
	}
	switch {
	case s.NoSpare:
		add(diagnose.CodeSyncNoSpare, &c.lostSpare(m, s.Members).instance, "%s", s.Risk)
	case s.Risk != "":
		add(diagnose.CodeSyncAtRisk, &m.instance, "%s", s.Risk)
	}
	var missing []string
	for _, member := range s.Members {
		if !member.Valid() {
			missing = append(missing, "member "+member.Address+" "+member.Describe())
		}
	}
	if missing != nil && !m.sdown {
		effect := "the group tolerates fewer failures"
		if s.Risk != "" || s.State != status.SyncActive {
			effect = "a failover may be blocked"
		}
		add(diagnose.CodeSyncMemberMissing, &m.instance, "%s, so %s", strings.Join(missing, ", "), effect).Advise("The member leaves automatically once enough other replicas are in sync")
	}
	for _, r := range m.replicas {
		if r.isRejecting() {
			add(diagnose.CodeSyncMemberMissing, &r.instance, "it %s, so it cannot be a member", syncrep.Rejecting.Describe()).Advise("%s", r.rejectionAdvice())
		}
	}
	for _, p := range m.peers {
		if k := p.sync.setting.Replicas; p.sync.heard && p.counts() && !p.sdown && k != s.Setting {
			add(diagnose.CodeSyncSettings, &p.instance, "sync-replicas is %d on this peer and %d on this Sentinel, and %d is in force", k, s.Setting, s.Replicas).Advise("%s", advice.Sentences("Set the same value on all Sentinels", c.advised(m).HowToChange()))
		}
	}
	// The complaint is logged again every problems.RepeatAfter for as long as the proxy requests leases.
	if m.link.complaints.LoggedWithin(c.now.Mono, problems.RepeatAfter+findEvery, problems.OldProxy, m.name) {
		add(diagnose.CodeSyncOldProxy, &m.instance, "a proxy of a version without synchronous mode was refused a write lease, so its clients cannot write").Advise("Upgrade the proxy")
	}
}

// rehearseSync returns the lines of a dry run that concern the mode.
func (c *Core) rehearseSync(d *decision) []string {
	m := d.m
	status := c.syncReport(m)
	if status == nil {
		return nil
	}
	state := status.Summary()
	if m.sdown {
		state = string(status.State) // the other lines have the reason
	}
	lines := []string{"sync: " + state}
	switch {
	case d.sync.Basis == syncrep.Forced && m.sdown:
		lines = append(lines, "loss: acknowledged writes may be lost, because "+c.syncShortfall(m, &d.sync.Assessment))
	case d.sync.Basis == syncrep.Forced:
		lines = append(lines, "loss: FORCE does not wait for the replica to catch up, so acknowledged writes may be lost")
	case d.sync.Basis == syncrep.ColdStart:
		lines = append(lines, "loss: too many members have restarted, so writes that no responding member has are lost")
	}
	return lines
}
