package sentinel

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/roster"
	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/peermsg"
)

// This file gathers the facts for package roster, which applies expected-sentinels and expected-replicas.
//
// Rule: E-71, E-72, E-73.

// peerRoster is a peer's latest reply to SENTINEL SENTINELS.
type peerRoster struct {
	reaches       []string
	isDenied      bool
	askedAt       time.Duration
	on, pendingOn LinkID // on is 0 before the first reply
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

// askPeerList follows each hello.
func (c *Core) askPeerList(p *peer) {
	cn := &p.link.cmd
	if p.of.expectedSentinels() == 0 || !p.connected() || p.roster.pendingOn == cn.id || p.link.full() {
		return
	}
	p.roster.pendingOn = cn.id
	c.sendNow(cn, pending{is: sendPeerList, inst: &p.instance}, []string{"SENTINEL", "SENTINELS", p.of.name})
}

func (c *Core) peerListReply(p *peer, v resp.Value, askedAt time.Duration) {
	list, isList := peermsg.ParseList(v)
	p.roster = peerRoster{isDenied: v.Kind == resp.Error && strings.HasPrefix(v.Str, "NOPERM"), askedAt: askedAt}
	if !isList {
		return
	}
	p.roster.on = p.link.cmd.id
	for _, entry := range list {
		if !entry.IsDown {
			p.roster.reaches = append(p.roster.reaches, entry.RunID)
		}
	}
	c.touch(&p.of.node)
}

func (c *Core) rosterPeer(p *peer) roster.Peer {
	m, now := p.of, c.now.Mono
	facts := roster.Peer{
		ID: p.runID, IsDisplaced: p.mute(), Reaches: p.roster.reaches,
		IsHealthy:      p.connected() && c.tells(p) && p.said.epoch == m.configEpoch && p.said.addr.Same(m.addr),
		HasCurrentList: p.roster.on == p.link.cmd.id && now-p.roster.askedAt <= roster.MaxListAge,
	}
	switch {
	case p.mute():
		facts.DeadFor = now - p.heardAt
	case p.sdown:
		facts.DeadFor = now - max(p.heardAt, p.sdownSince)
	}
	return facts
}

// doubtsCount reports whether the expected number may be a typo, which must not stop the proxies.
//
// Rule: E-73.
func (c *Core) doubtsCount(m *master) bool {
	return m.knownVoters() < m.expectedSentinels() && c.usable(m) < quorum.Majority(m.expectedSentinels())
}

// isReplacedPeer does not depend on the master, whose failover may be waiting for a smaller majority.
func (c *Core) isReplacedPeer(p *peer) bool {
	m := p.of
	if (!p.sdown && !p.mute()) || c.inMaintenance(m) {
		return false
	}
	g := roster.Group{Expected: m.expectedSentinels(), ForgetAfter: m.forgetAfter()}
	for _, other := range m.peers {
		g.Peers = append(g.Peers, c.rosterPeer(other))
	}
	return g.MayForget(c.rosterPeer(p))
}

// isSurplus reports whether the group has the expected replicas without r, which is not in sync.
func (c *Core) isSurplus(r *replica) bool {
	m := r.of
	// A declared server would be added again immediately.
	isDeclared := m.options.Servers != "" && !c.isUndeclared(m.options.Servers, r.addr)
	return m.options.ExpectedReplicas > 0 && !isDeclared && !m.wantsSync() && m.replicasInSync() >= m.options.ExpectedReplicas
}

// noteReusedAddress checks whether an unrelated server runs at the address of a replaced one. Making it
// a replica would erase its data, so the result outlasts a later shortage of replicas.
func (c *Core) noteReusedAddress(r *replica) {
	isUnrelated := r.stray() && !r.sharesGroupData() && (r.role == replication.Master || c.sourceOf(&r.instance) == bestcopy.Outside)
	isReused := isUnrelated && (r.identity.isReused || c.isSurplus(r))
	if isReused != r.identity.isReused {
		r.identity.isReused = isReused
		c.changeMaster(r.of)
	}
}

// mayBeFormerMaster covers a former master that has restarted, and so shares no ID with the group either.
// Only an operator can tell it from an unrelated server, and it accepts writes meanwhile. Any known
// address counts, because a restarted Sentinel does not know which of them has been the master's.
func (r *replica) mayBeFormerMaster() bool {
	return r.identity.isReused && r.info.Role != replication.Replica
}

// isAnnounced reports whether clients may be sent to r.
func (r *replica) isAnnounced() bool { return r.info.Announced && !r.identity.isReused }

// formerMastersFormat begins the word that lists their addresses. As a known-replica line, such an address
// would make Redis Sentinel, or this one after a restart during a shortage of replicas, erase the server.
const formerMastersFormat = "1;"

func (m *master) savedFormerMasters() string {
	var names []string
	for _, r := range m.replicas {
		if r.mayBeFormerMaster() {
			names = append(names, r.name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return formerMastersFormat + strings.Join(names, ",")
}

func (c *Core) loadFormerMasters(m *master) {
	list, isKnownFormat := strings.CutPrefix(m.options.FormerMasters, formerMastersFormat)
	if !isKnownFormat {
		return
	}
	for _, e := range conf.AddressList(list).Endpoints() {
		addr, ok := c.address(e.Host, e.Port)
		if ok && !addr.Same(m.addr) && m.findReplica(addr) == nil && len(m.replicas) < maxReplicas {
			c.newReplica(m, addr).identity.isReused = true
		}
	}
}

func (c *Core) mayForgetReplicas(m *master) bool {
	peerMayLead := m.ballot.Unfinished(m.configEpoch) && c.now.Mono < m.ballot.CastAt()+m.failoverTimeout
	return !peerMayLead && !c.inMaintenance(m)
}

// isInSync reports whether r replicates from the master and keeps up.
func (r *replica) isInSync() bool {
	m := r.of
	return !r.sdown && r.reportedOnThisConnection() && r.role == replication.Replica && r.info.LinkUp && !r.stray() && !m.lags(r)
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
	for _, r := range m.replicas {
		if r.mayBeFormerMaster() && r.reportedOnThisConnection() {
			add(diagnose.CodeMemberCount, &r.instance, "%s may be a former master or an unrelated server, so it is left alone and accepts writes", r.name).
				Advise("If it belongs to this group, run `REPLICAOF %s %d` on it, which discards its data. "+
					"Otherwise run %s", syntax.RedisWord(m.addr.Shown(c.announceHostnames)), m.addr.Port, advice.Gosentinel("forget", "replica", m.name, r.name))
		}
	}
	o := &m.options
	if (o.ExpectedSentinels == 0 && o.ExpectedReplicas == 0) || c.discovering(m) {
		return
	}
	if m.wantsSync() {
		add(diagnose.CodeMemberCount, &m.instance, "expected-sentinels and expected-replicas have no effect in synchronous mode").Advise("Remove them")
		return
	}
	var causes, steps []string
	note := func(cause, step string) { causes, steps = append(causes, cause), append(steps, step) }
	if o.ExpectedSentinels > 0 {
		c.checkSentinelCount(m, note)
	}
	if known := len(m.addresses()); m.infoAt != never && known < o.ExpectedReplicas {
		note("expected-replicas is "+itoa(o.ExpectedReplicas)+", but the master has "+plural.Count(known, "known replica"), "Start the other replicas, or lower expected-replicas")
	}
	if causes != nil {
		add(diagnose.CodeMemberCount, &m.instance, "%s", strings.Join(causes, "; ")).Advise("%s", strings.Join(steps, advice.Separator))
	}
}

func (c *Core) checkSentinelCount(m *master, note func(cause, step string)) {
	setting := "expected-sentinels is " + itoa(m.options.ExpectedSentinels)
	switch {
	case c.usable(m) > m.options.ExpectedSentinels:
		note(setting+", but "+itoa(c.usable(m))+" Sentinels are running", "Stop the replaced Sentinels, or raise expected-sentinels")
	case m.knownVoters() < m.options.ExpectedSentinels:
		note(setting+", but this Sentinel knows only "+itoa(m.knownVoters())+". Failovers and writes through a proxy need a majority of the expected ones",
			"Start the other Sentinels, or lower expected-sentinels")
	}
	if slices.ContainsFunc(m.peers, func(p *peer) bool { return !p.sdown && p.roster.isDenied }) {
		note("no Sentinel is forgotten, because a peer denies SENTINEL SENTINELS", "Give the peers' user +sentinel|sentinels")
	}
	if slices.ContainsFunc(m.peers, func(p *peer) bool { return p.proven() && p.link.kindOn != 0 && !p.link.isGosentinel }) {
		note("Redis Sentinel forgets nothing, and keeps counting replaced members",
			"Replace it with gosentinel. Until then, run `SENTINEL RESET "+syntax.RedisWord(syntax.LiteralPattern(m.name))+"` on it after each replacement of a member")
	}
}
