package sentinel

import (
	"iter"
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// election is what a Sentinel remembers between its attempts to lead a
// failover of one master.
//
// Rule: election.md section 2.
type election struct {
	attempts           int           // in this outage
	lastAttempt        time.Duration // never
	hopeless           bool          // no replica was eligible when last looked at
	changedAt          time.Duration // when that last changed; never
	hurried            int           // attempts in a row that came soon after the one before (E-16)
	lost               int           // in a row
	expired            int           // elections that timed out in this outage
	pauseUntil         time.Duration // no start before; never
	votedForOther      bool          // another was voted for in this outage, here or elsewhere (E-54)
	long               bool          // that pause is the one after a failed attempt
	told               time.Duration // the pause that was logged; never
	shortened          int           // how often a replica that became eligible cut it (E-58)
	enough             bool          // as many replicas were fit as min-good-replicas asks for, when last looked at
	restorable         bool          // the master itself was the server to promote, when last looked at
	spared             int           // attempts given up since sparedAt, for the master had recovered (E-34)
	sparedAt           time.Duration // never
	withheldAt         time.Duration // when the vote lock last refused a gosentinel peer; 0 = never
	failed             map[quorum.RunID]bool
	startAt            time.Duration // as last computed, for due
	awaitsVoteRequests bool          // that waits for the answers to a better placed peer to leave
}

// candidacy is the part of a failover that its election records.
type candidacy struct {
	voteSeq Seq // the write that settles our own vote
	voters  int // most voters known at any moment of it (E-18)
}

func (e *election) reset() {
	*e = election{lastAttempt: never, pauseUntil: never, told: never, startAt: farAway, changedAt: never, sparedAt: never}
}

// outageOver forgets the attempts of an outage that is over: the next one begins as if there
// had been none.
func (e *election) outageOver() {
	e.attempts, e.lost, e.expired, e.pauseUntil, e.long = 0, 0, 0, never, false
}

// noteRecovery counts an attempt that was aborted because the master responded again.
func (c *Core) noteRecovery(m *master) {
	e := &m.election
	if c.now.Mono > e.sparedAt+m.timing(c).AttemptGap() {
		e.spared, e.sparedAt = 0, c.now.Mono
	}
	e.spared++
	e.outageOver()
}

// pauseBriefly delays the next election without the backoff that follows a failed attempt.
func (e *election) pauseBriefly(until time.Duration) { e.pauseUntil, e.long = until, false }

func (e *election) noteWon() { e.lost = 0 }

func (e *election) noteLost() { e.lost++ }

// forgetCandidate discards the failed attempts of a peer that is removed.
func (e *election) forgetCandidate(id quorum.RunID) { delete(e.failed, id) }

// notePeerVote records whether a peer has voted for another Sentinel in this outage.
//
// Rule: E-54.
func (c *Core) notePeerVote(m *master, leader quorum.RunID, epoch quorum.Epoch) {
	if m.sdown && leader != c.self() && epoch > m.configEpoch {
		m.election.votedForOther = true
	}
}

// markFailed remembers that an attempt of id came to nothing. Who is no peer has
// no rank to lose.
//
// Rule: E-11, E-58.
func (c *Core) markFailed(m *master, id quorum.RunID) {
	if id != c.self() && m.findPeer(string(id)) == nil {
		return
	}
	e := &m.election
	if e.failed == nil {
		e.failed = map[quorum.RunID]bool{}
	}
	e.failed[id] = true
}

// self is our run id as a candidate.
func (c *Core) self() quorum.RunID { return quorum.RunID(c.myID) }

// stepElection starts an attempt when it is time, or counts the votes of one.
func (c *Core) stepElection(m *master) {
	e := &m.election
	switch m.failover.state {
	case stateNone:
		kind := automatic
		switch {
		// In ODOWN an ordinary failover ends a dispute too: its epoch is above the disputed one.
		case m.odown:
		case c.followSince(m) != never, c.stuckSince(m) != never, m.cutOverSince() != never:
			if !m.ofCluster() {
				kind = ofHandover
			}
		case m.disputed != never, c.unconfirmed(m), m.sync.changeNeeded:
			kind = ofDispute
		}
		c.reportHold(m)
		e.startAt = c.planElection(m)
		if e.startAt <= c.now.Mono {
			c.start(m, kind)
		}
	case stateWaitStart:
		c.countVotes(m)
	}
}

func (c *Core) electionDue(m *master) time.Duration {
	switch m.failover.state {
	case stateNone:
		return m.election.startAt
	case stateWaitStart:
		return c.countDue(m)
	}
	return farAway
}

// warnIfOutOfEpochs reports whether no newer epoch is left to stand in, which is logged
// once: epochs do not begin again at 0, where every vote ever given would be
// taken for a newer one.
//
// Rule: E-15, S-5.
func (c *Core) warnIfOutOfEpochs(m *master) bool {
	if c.lastEpoch(m) < quorum.MaxEpoch {
		return false
	}
	if !c.toldEpochs {
		c.toldEpochs = true
		c.logLine(event.LevelWarning, "The current epoch is at its maximum, so NO FAILOVER is possible. Stop all Sentinels, "+
			"set current-epoch, config-epoch and leader-epoch to the same small values in each configuration file, and restart them")
	}
	return true
}

// hasOriginal reports whether an original is among the voters. It would hold
// off for two failover-timeouts after a vote for us, so a Sentinel that sees no
// good replica lets it go first: it asks within a second of its ODOWN.
//
// Rule: E-14, E-58.
func (m *master) hasOriginal() bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool { return !p.link.isGosentinel && p.connected() && p.canVote() })
}

// tellPause logs, once for each, a long pause that holds us back.
//
// Rule: B-701.
func (c *Core) tellPause(m *master) {
	e := &m.election
	if !e.long || e.pauseUntil <= c.now.Mono || e.told == e.pauseUntil {
		return
	}
	e.told = e.pauseUntil
	until := time.UnixMilli(c.now.Wall + (e.pauseUntil - c.now.Mono).Milliseconds()).In(time.FixedZone("", c.now.Zone))
	c.logLine(event.LevelNotice, "Next failover delay: I will not start a failover before "+until.Format(time.ANSIC))
}

// usable is the number of Sentinels that are not down and may vote, ourselves
// included.
//
// Rule: B-622, E-6.
func (c *Core) usable(m *master) int { return 1 + m.countPeersThat((*peer).canVote) }

// canVote reports whether p is not SDOWN and its replies count as its own.
func (p *peer) canVote() bool { return !p.sdown && !p.mute() }

// rank is how many better placed peers go first.
//
// Rule: E-12, E-13.
func (c *Core) rank(m *master) int {
	rank := 0
	for range c.better(m) {
		rank++
	}
	return rank
}

// better are the better placed peers.
func (c *Core) better(m *master) iter.Seq[*peer] {
	// Who has just tried in vain comes after all who have not, by run id within
	// each group: the next best takes over, and nobody tries for ever.
	selfFailed := m.election.failed[c.self()]
	return func(yield func(*peer) bool) {
		for _, p := range m.peers {
			if !p.link.isGosentinel || p.mute() {
				continue // Redis Sentinel has no rank, and a peer without a vote has none either
			}
			if !c.attentive(p) || p.saysUp(c) || p.wentSilentWithMaster() {
				continue // it is unlikely to start an election, so waiting for it would only lose time
			}
			first := p.runID < c.myID
			if failed := m.election.failed[quorum.RunID(p.runID)]; failed != selfFailed {
				first = selfFailed
			}
			if first && !yield(p) {
				return
			}
		}
	}
}

// attentive reports whether p is connected and owes no PING reply for more
// than two ping periods.
func (c *Core) attentive(p *peer) bool {
	l := p.link
	if !p.connected() {
		return false
	}
	return !l.waits || c.now.Mono-l.pendingSince <= 2*l.pingPeriod(c)
}

// slowWrite is how long a write may take before its Sentinel starts later (E-14).
const slowWrite = 250 * time.Millisecond

// slot is the time between two ranks.
func (c *Core) slot(m *master) time.Duration {
	slowestRTT := time.Duration(0)
	for _, p := range m.peers {
		if p.link.isGosentinel && !p.mute() && c.attentive(p) {
			slowestRTT = max(slowestRTT, p.link.rtt)
		}
	}
	return quorum.Slot(slowestRTT)
}

// start begins an attempt: a new epoch, our own vote, and requests to all.
//
// Rule: E-15, B-701.
func (c *Core) start(m *master, kind failoverKind) {
	e := &m.election
	invariant.That(m.failover.state == stateNone, "B-701", "starting a failover of %s while another is in state %s", m.name, m.failover.state)
	invariant.That(kind.isManual() || !c.tilt && !c.disk.Blocking, "E-10", "starting a failover of %s during TILT or a stalled disk write", m.name)
	c.endRest(m)
	// What is left of the last failover belongs to its epoch: no order of it may
	// be given in the new one.
	epoch := c.advanceEpoch(m)
	invariant.That(epoch > m.configEpoch, "E-60", "starting a failover of %s in epoch %d, but its config epoch is %d", m.name, epoch, m.configEpoch)
	c.changeMaster(m)
	e.attempts++
	if quorum.Hurried(c.now.Mono-e.lastAttempt, e.hurried) {
		e.hurried++
	} else {
		e.hurried = 0
	}
	e.lastAttempt = c.now.Mono
	// Without an SDOWN, as in a manual failover, the last snapshot is from an earlier outage.
	if !m.sdown {
		c.snapshotFollowers(m)
	}
	m.failover.begin(kind, epoch, c.now.Mono)
	c.sayEpoch(event.NewEpoch, epoch, m)
	c.event(event.TryFailover, &m.instance, "")
	c.standForVotes(m)
}

// standForVotes casts our own vote in the failover epoch and opens the poll.
func (c *Core) standForVotes(m *master) {
	f := &m.failover
	invariant.That(f.state == stateWaitStart, "E-15", "requesting votes for %s in state %s", m.name, f.state)
	m.ballot.CastSelf(c.now.Mono, f.epoch, c.self())
	c.changeMaster(m)
	// Requests leave at once, while this is being written; counting waits for it.
	f.voteSeq = c.seq
	c.recordVote(m, c.self(), f.epoch)
	for _, p := range m.peers {
		p.peerOpinion.startElection()
	}
	for _, r := range m.replicas {
		c.touch(&r.instance)
	}
	f.voters = m.voters()
	// Who is known only to others votes too: the votes of those that we happen to
	// know are no majority.
	if c.discovering(m) {
		reported, _ := c.census(m)
		f.voters = max(f.voters, reported) // those too that only others know
	}
	c.awaitWrite(m)
	c.touch(&m.instance)
	c.touch(&m.node)
}

// waiting is a master of which something is being written.
type waiting struct {
	seq   Seq
	m     *master
	epoch quorum.Epoch // of the vote for it then
}

// ownVoteCounts reports whether our own vote is on disk, and nobody counts any more on
// our having none.
//
// Rule: E-30, E-43, S-3, P-23.
func (c *Core) ownVoteCounts(m *master) bool {
	return m.failover.voteSeq <= c.durableSeq && c.now.Mono >= c.leasedUntil(m)
}

// voters gives the candidate's view of the poll.
func (c *Core) voters(m *master) []quorum.Voter {
	voters := make([]quorum.Voter, 0, len(m.peers))
	for _, p := range m.peers {
		v := quorum.Voter{Reply: p.voteReply.kind, Connected: p.connected() && !p.mute()}
		if p.voteReply.asked != never {
			v.Silence = c.now.Mono - p.voteReply.asked
		}
		if p.voteReply.kind == quorum.VoteWithheld {
			v.WithheldFor = c.now.Mono - p.voteReply.withheldSince
		}
		voters = append(voters, v)
	}
	return voters
}

// raiseVoterCount records the most voters that the attempt in progress has known. Peers that are
// forgotten during the attempt must not lower its majority.
//
// Rule: E-18, S-4.
func (m *master) raiseVoterCount() {
	if m.failover.state != stateNone {
		m.failover.voters = max(m.failover.voters, m.voters())
	}
}

// need is how many votes this attempt needs: its voters are the most peers
// known at any moment of it.
//
// Rule: E-18, S-4.
func (m *master) need() int {
	return quorum.Need(max(m.failover.voters, m.voters()), m.options.Quorum)
}

// votes is how many have voted for us in this attempt, ourselves included.
//
// Rule: E-31.
func (m *master) votes() int {
	return 1 + m.countPeersThat(func(p *peer) bool { return p.voteReply.kind == quorum.VoteGranted })
}

func (c *Core) grace(m *master) time.Duration {
	slowestRTT := time.Duration(0)
	for _, p := range m.peers {
		slowestRTT = max(slowestRTT, p.link.rtt)
	}
	return quorum.Grace(slowestRTT, m.election.lost)
}

// countVotes decides an election as soon as it can be. Votes that came while
// we slept, in TILT say, until the election was over elect nobody: the master
// may be back for long.
//
// Rule: E-31, E-33, E-34, B-710, S-4.
func (c *Core) countVotes(m *master) {
	f := &m.failover
	outcome := quorum.Count(m.need(), c.ownVoteCounts(m), c.voters(m), c.grace(m))
	// A failover by hand has no time limit: whoever asked for it is waiting.
	over := c.now.Mono >= c.electionEnd(m)
	if outcome == quorum.Won && (!over || !f.kind.hasTimeLimit()) {
		c.elected(m)
		return
	}
	if f.kind.isManual() {
		c.countManual(m)
		return
	}
	switch {
	case outcome == quorum.Lost:
		c.lostElection(m)
	case over && outcome == quorum.Won:
		c.outOfTime(m)
	case over:
		c.counts.ElectionsExpired++
		c.event(event.FailoverAbortNotElected, &m.instance, "")
		c.attemptFailed(m, m.timing(c).ExpiredPause(m.election.expired, m.hasOriginal()))
		m.election.expired++
	}
}

// electionEnd is when votes come too late.
func (c *Core) electionEnd(m *master) time.Duration {
	return m.failover.startedAt + m.timing(c).Election() + 1
}

// countDue is when the count may change without an input.
func (c *Core) countDue(m *master) time.Duration {
	due := c.nextOf(c.electionEnd(m), c.leasedUntil(m))
	grace := c.grace(m)
	for _, p := range m.peers {
		switch v := &p.voteReply; {
		case v.kind == quorum.NoReply && v.asked != never:
			due = min(due, c.nextOf(v.asked+grace+1))
		case v.kind == quorum.VoteWithheld:
			due = min(due, c.nextOf(v.withheldSince+quorum.WithheldMax+1))
		}
	}
	if m.failover.kind.isManual() {
		due = min(due, c.manualDue(m))
	}
	return due
}

// lostElection gives up an attempt that cannot be won, and prepares the next.
//
// Rule: E-37.
func (c *Core) lostElection(m *master) {
	invariant.That(m.failover.state == stateWaitStart, "E-37", "lost an election for %s in state %s", m.name, m.failover.state)
	c.counts.ElectionsLost++
	isWithheld := slices.ContainsFunc(m.peers, func(p *peer) bool { return p.voteReply.kind == quorum.VoteWithheld })
	c.event(event.FailoverAbortNotElected, &m.instance, "")
	c.endAttempt(m)
	e := &m.election
	e.lost++
	// A pause of milliseconds is nothing to log, and no eligible replica need cut it.
	e.long = false
	e.pauseUntil = c.now.Mono + m.timing(c).BackOff(e.lost, c.slot(m), isWithheld, c.rng.Duration)
}

// attemptFailed ends an attempt that ran and came to nothing.
//
// Rule: E-58, B-702.
func (c *Core) attemptFailed(m *master, pause time.Duration) {
	c.endAttempt(m)
	e := &m.election
	c.markFailed(m, c.self())
	if m.shard != nil {
		pause = min(pause, c.orderPause(m.shard.of))
	}
	if m.wantsSync() {
		pause = min(pause, syncRetry)
		m.sync.postponeRetry(c.now.Mono)
	}
	e.pauseUntil, e.long = c.now.Mono+pause, true
	// Only one that becomes eligible after this cuts the pause: none of these could be promoted.
	d := c.decision(m)
	for k, r := range m.replicas {
		r.eligible = d.eligible(k)
	}
	e.enough, e.restorable = c.enoughGood(m), d.chosen() == &m.instance
}

// shortenPause lets a failed attempt be repeated soon after a replica has
// become eligible, or as many as are asked for.
//
// Rule: E-58.
func (c *Core) shortenPause(m *master) {
	e := &m.election
	if !e.long || e.pauseUntil <= c.now.Mono {
		return
	}
	enough, d := c.enoughGood(m), c.decision(m)
	restorable := d.chosen() == &m.instance
	hasImproved := enough && !e.enough || restorable && !e.restorable
	e.enough, e.restorable = enough, restorable
	// All are looked at, the first found or not: each is to cut the pause once only.
	for k, r := range m.replicas {
		isEligible := d.eligible(k)
		hasImproved = hasImproved || isEligible && !r.eligible
		r.eligible = isEligible
	}
	if hasImproved {
		e.pauseUntil = min(e.pauseUntil, c.now.Mono+time.Second<<min(e.shortened, 10))
		e.shortened++
	}
}
