package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/replication"
)

// Waits of the choice of a replica, counted from the election or, for
// selectAny, from when INFO was asked for (E-50).
const (
	selectSome = 100 * time.Millisecond
	selectAny  = 500 * time.Millisecond
	selectMax  = 2 * time.Second
)

// linkDownFactor times down-after is how long a candidate may have been without its master link (B-711).
const linkDownFactor = 10

// candidate is r as the choice sees it.
func (c *Core) candidate(r *replica) replication.Candidate {
	return c.candidateFor(r, &r.of.failover.want)
}

// candidateFor is candidate, for what somebody asks for.
func (c *Core) candidateFor(r *replica, want *failoverRequest) replication.Candidate {
	if !r.of.synchronous() {
		return c.asyncCandidate(r, want)
	}
	candidate := c.syncCandidate(r, want)
	if candidate.Barred == "" {
		candidate.Barred = c.syncBar(r, want)
	}
	return candidate
}

// asyncCandidate judges r's data by the evidence that asynchronous replication gives.
func (c *Core) asyncCandidate(r *replica, want *failoverRequest) replication.Candidate {
	now, evidence := c.now.Mono, c.evidence(r)
	lag, _ := c.lagOf(r)
	return replication.Candidate{
		Down: r.sdown, Disconnected: r.disconnectedNow(), SinceOK: now - r.link.lastOK,
		Priority: r.info.Priority, InfoAge: now - r.infoAt, LinkDown: r.info.LinkDown,
		Offset: r.info.Offset, RunID: r.runID, Tried: r.tried, Foreign: r.of.hasForeignReplID(r),
		Unsynced: evidence != replication.HasData, Evidence: evidence, Empty: r.info.Empty,
		Node: r.isNode() && !r.of.ofCluster(), Barred: c.bars(r, want),
		Preference: preferenceRanks[c.candidacy(r)], Zone: c.zoneRank(r), Lag: lag,
	}
}

// hasToldOwner reports whether r, if it is a node of a cluster, has told what it knows of that since it is connected.
//
// Rule: CL-36.
func (r *replica) hasToldOwner() bool {
	return r.of.shard == nil || r.of.shard.of.member(r.addr).toldAt > r.link.cmd.triedAt
}

// awaitsNodeAheadOf reports whether a node has more of m's data than best, and has only to tell whom it follows.
//
// Rule: CL-36.
func (m *master) awaitsNodeAheadOf(best *replica) bool {
	return m.sdown && slices.ContainsFunc(m.replicas, func(r *replica) bool {
		return !r.hasToldOwner() && !r.sdown && r.connected() && !r.tried && r.infoAt > m.sdownSince &&
			r.info.ReplID == best.info.ReplID && r.info.Offset > best.info.Offset
	})
}

// bars says why r may not be chosen, whatever it is worth, or "".
//
// Rule: G-22, G-42, G-48, G-65, G-85.
func (c *Core) bars(r *replica, want *failoverRequest) string {
	m := r.of
	switch {
	case m.isForgotten(r.addr):
		return "SENTINEL FORGET has removed it"
	case c.leavesAlone(r):
		return "other Sentinels monitor it as their master"
	case r.is(&m.instance):
		return "it is the master itself, at another address"
	case m.shard != nil && m.shard.refuses(r):
		return "its own configuration excludes it from failover"
	case m.shard != nil && r.role == replication.Master && !m.ownsShard(r):
		return "it is a master, but not of this shard" // a node that was reset
	case m.shard != nil && m.shard.of.replacedAt(r.addr) < farAway:
		return "another node replies at its address"
	case m.shard != nil && m.shard.isUnknown(r):
		return "no other cluster node knows it"
	case m.shard != nil && m.shard.isAstray(r):
		return "it replicates from a node other than this shard's master"
	// It may have started anew, and not have heard of the last switch. With its master up it is not asked at once.
	case m.sdown && !r.hasToldOwner():
		return "it has not yet reported which master it replicates from"
	case c.candidacy(r) == notPreferred:
		return "the Sentinel configuration excludes it from promotion"
	case c.mayBeExcluded(r):
		return "a host name that the Sentinel configuration excludes from promotion is still being resolved"
	case m.options.ForeignReplica == "never" && m.hasForeignReplID(r):
		return "it holds a different data set"
	case c.now.Mono < m.lostUntil() && !m.keepsLostData(r):
		return "it already replicates from the restarted master"
	}
	return want.bars(m, r)
}

// disconnectedNow reports whether commands cannot reach r: unlike the flag, a
// connection still being opened does not count, and Pub/Sub does not matter
// (W-25).
func (r *replica) disconnectedNow() bool { return !r.connected() }

// limits are the spans that replicas of m are measured against. It may look at all
// of these: once is enough for a loop.
//
// Rule: B-711, G-45.
func (c *Core) limits(m *master) replication.Limits {
	l := replication.Limits{
		MaxSinceOK:  5 * c.params.pingPeriod,
		MaxInfoAge:  3 * c.params.infoPeriod,
		MaxLinkDown: linkDownFactor * m.downAfter,
		ByHand:      m.failover.kind.takesTheEmpty(),
	}
	if m.sdown {
		// INFO comes each second while the master is down (B-502), so an older one has failed since.
		l.MaxInfoAge = 5 * c.params.pingPeriod
		// With the master down no replica is linked to it: that time is not held against any.
		l.MaxLinkDown += c.now.Mono - m.deserted()
	}
	if m.options.MaxLag > 0 {
		l.MaxLag, l.Newest = int64(m.options.MaxLag), m.newestOffset()
		l.Writing = !m.sdown && m.role == replication.Master && m.failover.state == stateNone
	}
	return l
}

// newestOffset is the highest that is known of m's data set. The offset of another
// would make all that have m's look old.
//
// Rule: G-45.
func (m *master) newestOffset() int64 {
	newest := max(m.masterOffset(), m.life.Offset)
	for _, r := range m.replicas {
		if !m.hasForeignReplID(r) {
			newest = max(newest, r.info.Offset)
		}
	}
	return newest
}

// deserted is since when replicas cannot be expected to be linked to m, which
// is SDOWN: a master that somebody made a replica has left them before.
//
// Departs: one that was gone before we started went when the last replica lost it. The original counts from its own
// start, and takes none of them for good then. docs/adr/0002-departures.md
func (m *master) deserted() time.Duration {
	since := m.sdownSince
	if m.role == replication.Replica {
		since = min(since, m.roleSince)
	}
	if m.link.wellAt > 0 {
		return min(since, m.link.wellAt) // it may have been forgotten since, and found down again
	}
	last := never
	for _, r := range m.replicas {
		if r.infoAt != never && r.info.LinkDown >= 0 && !r.info.LinkUp {
			last = max(last, r.infoAt-r.info.LinkDown)
		}
	}
	if last == never {
		return since
	}
	return min(since, last)
}

// eligible reports whether r may be promoted as things stand.
func (c *Core) eligible(r *replica, l replication.Limits) bool {
	return replication.Reject(c.candidate(r), l) == ""
}

// anyEligible reports whether some replica may be promoted, or may turn out to
// be when the INFO asked for arrives, or whether none is needed.
//
// Rule: E-14, E-81.
func (c *Core) anyEligible(m *master) bool {
	if m.synchronous() {
		return c.syncMaySucceed(m)
	}
	if c.misplaced(m) || c.canReinstate(m) || c.successor(m) != nil {
		return true // it follows one that needs no promotion, or needs none itself
	}
	l := c.limits(m)
	for _, r := range m.replicas {
		if c.eligible(r, l) {
			return true
		}
		// Its INFO has been asked for at our SDOWN (E-1): until it is here, nothing speaks against it.
		if !r.sdown && r.connected() && !c.fresh(m, r) {
			return true
		}
	}
	return false
}

// fresh reports whether r's INFO was received since it was asked for because
// of this outage or manual failover, and of a node whom it follows.
//
// Rule: E-50, W-6, CL-36.
func (c *Core) fresh(m *master, r *replica) bool {
	since := c.freshSince(m)
	return r.infoAt > since && r.hasToldOwner() && (m.shard == nil || m.shard.of.member(r.addr).toldAt > since)
}

func (c *Core) freshSince(m *master) time.Duration {
	switch {
	case m.failover.state >= stateSelectSlave && c.mayHaveBeenPromoted(m):
		// Somebody may have promoted one in between: roles from before the election tell nothing
		// (E-54).
		return m.failover.electedAt
	case m.failover.kind.asksAnew() || !m.sdown:
		// By hand there may be no SDOWN to count from.
		return m.failover.startedAt
	}
	return m.sdownSince
}

// bestReplica is the replica to promote, nil if all are rejected.
//
// Rule: B-711, E-51.
func (c *Core) bestReplica(m *master, l replication.Limits) *replica {
	return c.bestFor(m, l, &m.failover.want)
}

// bestFor is bestReplica, for what somebody asks for.
func (c *Core) bestFor(m *master, l replication.Limits, want *failoverRequest) *replica {
	// Before any order by rank: it may serve writes, and another choice makes a second history (E-51).
	first := c.promotedByDeadLeader(m)
	if first == nil {
		// m has given its data up for that of this one, which may have taken writes since (G-34).
		first = c.successor(m)
	}
	if first != nil {
		if want.to.Port != 0 && !want.to.Same(first.addr) {
			return nil // nor is the one promoted beside it that was asked for
		}
		return first
	}
	cs := make([]replication.Candidate, len(m.replicas))
	for i, r := range m.replicas {
		cs[i] = c.candidateFor(r, want)
	}
	if i := replication.Best(cs, l); i >= 0 {
		return m.replicas[i]
	}
	return nil
}

// selectReplica chooses the replica to promote once enough is known, and gives
// up when none has become eligible.
//
// Rule: E-50, E-51, E-34, E-81, B-711.
func (c *Core) selectReplica(m *master) {
	f, l := &m.failover, c.limits(m)
	itself, awaited := c.goesBefore(m)
	if itself && c.proceed(m) {
		c.reinstate(m)
		c.noGoodReplica(m)
	}
	if itself || awaited {
		return
	}
	someFresh := false
	for _, r := range m.replicas {
		switch {
		// Who cannot answer is not waited for, nor who may not be chosen. Of a node that is known only when it has told.
		case r.sdown || !r.connected() || r.tried || c.bars(r, &f.want) != "" && (m.shard == nil || c.fresh(m, r)):
		case !c.fresh(m, r):
			awaited = true
		case c.eligible(r, l) && !m.hasForeignReplID(r): // one that comes last is not the reason not to wait for others
			someFresh = true
		}
	}
	ready := !awaited || someFresh && c.now.Mono >= f.someEnd() || c.now.Mono >= min(c.anyEnd(m), c.selectEnd(m))
	// ready tells that enough is known, best that it is good for something: else wait till selectEnd.
	enough := c.enoughGood(m)
	best := c.bestReplica(m, l)
	if best != nil && c.evidence(best) != replication.HasData && f.want.to.Port == 0 && c.goesBeforeEmpty(m) {
		best = nil
	}
	if best != nil && c.now.Mono < c.selectEnd(m) && (m.awaitsNodeAheadOf(best) || c.awaitsNames(m, best)) {
		return
	}
	if best != nil && ready && enough {
		if c.proceed(m) {
			c.choose(m, best)
		}
		return
	}
	if c.now.Mono < c.selectEnd(m) {
		return
	}
	if !f.sentOne && m.infoAt > f.electedAt && c.canReinstate(m) {
		if !c.proceed(m) {
			return
		}
		c.reinstate(m)
	}
	c.explainRejections(m)
	if !enough {
		c.logLine(LevelWarning, fmt.Sprintf("Failover of '%s' refused: %s, min-good-replicas is %d", m.name, plural.Count(c.goodReplicas(m), "good replica"), m.options.MinGoodReplicas))
	}
	c.noGoodReplica(m)
}

// noGoodReplica ends an attempt in which nobody has been promoted.
func (c *Core) noGoodReplica(m *master) {
	// One has been tried, so clients and scripts are to hear what became of it, as in tryNext.
	if m.failover.sentOne {
		c.event(eventFailoverAbortSlaveTimeout, &m.instance, "")
	} else {
		c.event(eventFailoverAbortNoGoodSlave, &m.instance, "")
	}
	c.attemptFailed(m, m.timing(c).AttemptPause())
}

// someEnd is when a good replica that has told INFO is enough, anyEnd when no INFO
// is waited for any more, selectEnd when a choice that could not be made is given up.
func (f *failover) someEnd() time.Duration     { return f.electedAt + selectSome }
func (c *Core) anyEnd(m *master) time.Duration { return c.freshSince(m) + selectAny }
func (c *Core) selectEnd(m *master) time.Duration {
	f := &m.failover
	end := f.stateSince + selectMax
	// With a short failover-timeout the voters are free before: the next leader would begin anew, and so on for ever.
	if bound := m.ballot.CastAt() + m.timing(c).Limit()*7/8; bound > f.stateSince && !f.forced {
		return min(end, bound)
	}
	return end
}

func (c *Core) selectDue(m *master) time.Duration {
	f := &m.failover
	return min(c.nextOf(c.selectEnd(m), f.someEnd(), c.anyEnd(m)), c.leadershipDue(m))
}

// explainRejections logs why no replica was good enough.
//
// Rule: E-50.
func (c *Core) explainRejections(m *master) {
	l := c.limits(m)
	for _, r := range m.replicas {
		if why := replication.Reject(c.candidate(r), l); why != "" {
			c.logLine(LevelNotice, "Not promoted: "+r.describe(c)+": "+why)
		}
	}
	manual := l
	manual.ByHand = true
	if c.bestReplica(m, l) == nil && c.bestReplica(m, manual) != nil {
		c.logLine(LevelWarning, "No replica of '"+m.name+"' can be promoted without losing data. Restart the master, or run SENTINEL FAILOVER to accept the loss")
	}
}
