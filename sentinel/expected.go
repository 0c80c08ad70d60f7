package sentinel

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/roster"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// This file gathers the facts for package roster, which applies expected-sentinels and expected-replicas.
//
// Rule: E-71, E-72, E-73.

// peerRoster is a peer's latest reply to SENTINEL SENTINELS.
type peerRoster struct {
	roster.List
	askedAt   time.Duration
	on        LinkID // 0 before the first reply
	pendingOn LinkID
	// healthySince is the first reply since the peer was last unhealthy, or 0.
	healthySince time.Duration
}

// expectedSentinels is 0 in synchronous mode, which keeps its own membership.
func (m *master) expectedSentinels() int {
	if m.options.ExpectedSentinels == 0 || m.wantsSync() {
		return 0
	}
	return m.options.ExpectedSentinels
}

// forgetAfter allows for options that an embedding program has not derived from conf.DefaultOptions.
func (m *master) forgetAfter() time.Duration {
	return cmp.Or(m.options.ForgetAfter, roster.DefaultForgetAfter)
}

// askPeerList follows each hello, and begins each election.
func (c *Core) askPeerList(p *peer) {
	cn := &p.link.cmd
	if p.of.expectedSentinels() == 0 || !p.connected() || p.roster.pendingOn == cn.id || p.link.full() {
		return
	}
	p.roster.pendingOn = cn.id
	c.sendNow(cn, pending{is: sendPeerList, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
}

func (c *Core) peerListReply(p *peer, v resp.Value, askedAt time.Duration) {
	l := &p.roster
	l.pendingOn = 0
	// A Sentinel that does not monitor the master replies ERR. It votes for no candidate.
	isDenied := v.Kind == resp.Error && strings.HasPrefix(v.Str, "NOPERM")
	if p.mute() || (!isDenied && (v.Kind != resp.Array || len(v.Elems) > maxListed)) {
		return
	}
	isInterrupted := l.on != p.link.cmd.id || askedAt-l.askedAt > roster.MaxListAge
	if isInterrupted || l.healthySince == 0 {
		l.healthySince = c.now.Mono
	}
	l.List, l.askedAt, l.on = roster.List{IsDenied: isDenied}, askedAt, p.link.cmd.id
	for _, row := range v.Elems {
		fields := reply.FieldsOf(row.Unfold())
		downFor, _ := strconv.ParseInt(fields["s-down-time"], 10, 32) // a larger one becomes the maximum
		l.Entries = append(l.Entries, roster.Entry{
			ID: strings.Clone(fields["runid"]), Down: fields.Has("s_down"), DownFor: time.Duration(downFor) * time.Millisecond,
		})
	}
	c.countListedVoters(p.of)
	c.touch(&p.of.node)
}

func (c *Core) roster(m *master) roster.Group {
	g := roster.Group{Self: c.myID, Expected: m.expectedSentinels(), ForgetAfter: m.forgetAfter()}
	for _, p := range m.peers {
		g.Peers = append(g.Peers, c.rosterPeer(p))
	}
	return g
}

func (c *Core) rosterPeer(p *peer) roster.Peer {
	m, now := p.of, c.now.Mono
	facts := roster.Peer{ID: p.runID, Counts: p.counts(), IsOriginal: !p.link.isGosentinel, IsDisplaced: p.mute()}
	switch {
	case p.mute():
		facts.DeadFor = now - p.heardAt
	case p.sdown:
		facts.DeadFor = now - max(p.heardAt, p.sdownSince)
	}
	if p.roster.on == 0 {
		return facts
	}
	list := p.roster.List
	list.Age = now - p.roster.askedAt
	facts.List, facts.IsConnected = &list, p.connected() && p.roster.on == p.link.cmd.id
	if facts.IsConnected && c.tells(p) && p.said.epoch == m.configEpoch && p.said.addr.Same(m.addr) {
		facts.HealthyFor = max(now-p.roster.healthySince, 1)
	}
	return facts
}

// countListedVoters updates the lower bound of voters.
func (c *Core) countListedVoters(m *master) {
	m.listedVoters = 0
	if m.expectedSentinels() > 0 {
		m.listedVoters = c.roster(m).Voters()
	}
}

// awaitsPeerList reports whether p's vote cannot count yet, and then requests the list. Vote requests repeat.
func (c *Core) awaitsPeerList(p *peer) bool {
	m, l := p.of, &p.roster
	isCurrent := l.on == p.link.cmd.id && l.askedAt >= m.failover.startedAt && c.now.Mono-l.askedAt <= roster.MaxListAge
	if m.expectedSentinels() == 0 || isCurrent {
		return false
	}
	c.askPeerList(p)
	return true
}

// leaseVoters is the number that a lease reply carries, or 0 if this Sentinel may have been replaced.
// A proxy needs leases from half of that number, rounded up.
func (c *Core) leaseVoters(m *master) int {
	if m.expectedSentinels() == 0 {
		return m.voters()
	}
	return max(0, 2*c.roster(m).LeasesNeeded()-1)
}

// mayForgetReplaced reports whether nothing suspends the counts. The caller has checked the master and TILT.
func (c *Core) mayForgetReplaced(m *master) bool {
	peerMayLead := m.ballot.Unfinished(m.configEpoch) && c.now.Mono < m.ballot.CastAt()+m.failoverTimeout
	return !peerMayLead && !c.inMaintenance(m) && !m.wantsSync()
}

func (c *Core) isReplacedPeer(p *peer) bool {
	isSuspect := p.sdown || p.mute()
	return isSuspect && c.mayForgetReplaced(p.of) && c.roster(p.of).MayForget(c.rosterPeer(p))
}

func (c *Core) isReplacedReplica(r *replica) bool {
	m := r.of
	// A declared server would be added again immediately.
	isDeclared := m.options.Servers != "" && !c.isUndeclared(m.options.Servers, r.addr)
	replicas := roster.Replicas{Expected: m.options.ExpectedReplicas, InSync: m.replicasInSync(), ForgetAfter: m.forgetAfter()}
	return !isDeclared && c.mayForgetReplaced(m) && replicas.MayForget(c.now.Mono-r.sdownSince)
}

// isInSync reports whether both the replica and its master say that it replicates, and it keeps up.
func (r *replica) isInSync() bool {
	m := r.of
	return !r.sdown && r.reportedOnThisConnection() && r.role == replication.Replica && r.info.LinkUp && !r.stray() && m.streamsTo(r) && !m.lags(r)
}

func (m *master) replicasInSync() (n int) {
	for _, r := range m.replicas {
		if r.isInSync() {
			n++
		}
	}
	return n
}

// findUnexpectedCounts reports what keeps the counts from working. A dead member has a finding of its own.
func (c *Core) findUnexpectedCounts(m *master, add addFinding) {
	o := &m.options
	if (o.ExpectedSentinels == 0 && o.ExpectedReplicas == 0) || c.discovering(m) {
		return
	}
	if m.wantsSync() {
		add(findingMemberCount, &m.instance, "expected-sentinels and expected-replicas have no effect in synchronous mode. Remove them")
		return
	}
	var problems []string
	if o.ExpectedSentinels > 0 {
		problems = c.sentinelCountProblems(m)
	}
	if m.infoAt != never && len(m.replicas) < o.ExpectedReplicas {
		problems = append(problems, "expected-replicas is "+itoa(o.ExpectedReplicas)+", but the master has "+plural.Count(len(m.replicas), "known replica")+". Start the others, or lower the setting")
	}
	if len(problems) > 0 {
		add(findingMemberCount, &m.instance, "%s", strings.Join(problems, ". "))
	}
}

func (c *Core) sentinelCountProblems(m *master) (problems []string) {
	setting := "expected-sentinels is " + itoa(m.options.ExpectedSentinels)
	switch {
	case c.usable(m) > m.options.ExpectedSentinels:
		problems = append(problems, setting+", but "+itoa(c.usable(m))+" Sentinels are running. Stop the replaced ones, or raise the setting")
	case m.knownVoters() < m.options.ExpectedSentinels:
		problems = append(problems, setting+", but this Sentinel knows only "+itoa(m.knownVoters())+
			". Failovers and writes through a proxy need a majority of the expected ones. Start the others, or lower the setting")
	}
	if slices.ContainsFunc(m.peers, func(p *peer) bool { return !p.sdown && p.roster.IsDenied }) {
		problems = append(problems, "No Sentinel is forgotten, because a peer denies SENTINEL SENTINELS. Give the peers' user +sentinel|sentinels")
	}
	if slices.ContainsFunc(m.peers, func(p *peer) bool { return p.proven() && p.link.kindOn != 0 && !p.link.isGosentinel }) {
		problems = append(problems, "Redis Sentinel forgets nothing, and keeps counting replaced members. Replace it with gosentinel. "+
			"Until then, run `SENTINEL RESET "+syntax.RedisWord(syntax.LiteralPattern(m.name))+"` on it after each replacement of a member")
	}
	return problems
}
