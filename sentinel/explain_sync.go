package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// This file gathers the facts with which verdicts, explanations, findings and dry runs present synchronous mode. In that mode,
// proxies acknowledge a write only when k of the member replicas have it. A finding is a problem that operators are shown.
//
// Rule: O-120, O-121.

// syncStuckAfter is how long a group must be blocked or activating to be a finding. An ordinary
// failover or change of members passes through those states.
const syncStuckAfter = 3 * time.Second

// isSyncImpaired reports whether proxies accept no writes for m: the mode is not active, or the servers refuse their logins.
// If that lasts, it is a finding. Meanwhile, the failure of a proxy is treated as a symptom of it.
func (c *Core) isSyncImpaired(m *master) bool {
	return m.wantsSync() && diagnose.IsSyncImpaired(c.syncReport(m), m.fleet.AllRefuse(c.now.Mono))
}

// changesMembers reports whether this Sentinel's attempt only changes the record (the members and k) of m's
// synchronous group. Reports must not present such an election as a failover.
func (m *master) changesMembers() bool {
	f := &m.failover
	if !m.wantsSync() || f.state == stateNone {
		return false
	}
	// A change of members uses the election kind of a dispute, although there is no dispute.
	keepsMaster := f.kind == attempt.Dispute && m.disputedSince == never && !m.sdown
	// Such an election promotes a member if it finds the master demoted.
	return keepsMaster && f.promoted == nil && !f.promotionWasSent
}

// sync explains the state of the mode, each member, and a peer that does not support the mode.
func (e explainer) sync(s *status.SyncStatus) []status.Reason {
	if s == nil {
		return nil
	}
	return []status.Reason{diagnose.ExplainSync(s, e.c.describeUnsupportedPeer(e.m))}
}

// noteSyncImpairment sets the time at which the current impairment becomes a finding, or clears it when proxies accept
// writes again.
func (c *Core) noteSyncImpairment(m *master) {
	switch {
	case !c.isSyncImpaired(m):
		m.syncStuckAt = 0
	case m.syncStuckAt == 0:
		m.syncStuckAt = c.now.Mono + syncStuckAfter
	}
}

// addSyncFindings adds the findings about m's synchronous group to found. Without a spare, the loss of one more member stops
// writes. A rejecting replica has refused a replicated command, so its data may differ from the master's until a full sync.
func (c *Core) addSyncFindings(m *master, found *diagnose.List) {
	s := c.syncReport(m)
	if s == nil {
		return
	}
	g := diagnose.SyncGroup{Master: c.subject(&m.instance), Status: s, IsMasterDown: m.sdown}
	if stuckAt := m.syncStuckAt; stuckAt != 0 && c.now.Mono >= stuckAt {
		g.IsStuck, g.IsPartitioned, g.AllProxiesRefuse = true, c.isPartitionedFromMaster(m), m.fleet.AllRefuse(c.now.Mono)
	}
	if s.NoSpare {
		g.LostSpare = c.subject(&c.lostSpare(m, s.Members).instance)
	}
	for _, r := range m.replicas {
		if r.isRejecting() {
			mayBeRepaired := r.process.doubt.rejections.StoppedGroup || m.sync.isMember(r.addr) // by a forced full sync
			g.Rejecting = append(g.Rejecting, diagnose.RejectingReplica{Subject: c.subject(&r.instance), MayBeRepaired: mayBeRepaired})
		}
	}
	for _, p := range m.peers { // finds the peers whose sync-replicas differs from this Sentinel's
		if k := p.sync.Setting.Replicas; p.sync.HasSetting && p.countsAsVoter() && !p.sdown && k != s.Setting {
			g.Differing = append(g.Differing, diagnose.PeerSyncSetting{Subject: c.subject(&p.instance), Replicas: k})
			g.Advice = c.adviceGroup(m)
		}
	}
	// A proxy that is too old for the mode is logged again every problems.RepeatAfter for as long as it requests leases.
	g.HasOldProxy = m.link.openProblems.LoggedWithin(c.now.Mono, problems.RepeatAfter+findingsPeriod, problems.OldProxy, m.name)
	g.Find(found)
}

// syncDryRunLines returns the lines that concern the mode in the reply to SENTINEL FAILOVER DRYRUN, which previews a failover.
func (c *Core) syncDryRunLines(d *decision) []string {
	s := c.syncReport(d.m)
	if s == nil {
		return nil
	}
	return diagnose.SyncDryRun(s, d.m.sdown, d.sync.Basis, d.syncMembers())
}
