package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/lease"
	"gosentinel/sentinel/internal/peermsg"
	"gosentinel/sentinel/internal/refusal"
)

// A proxy forwards writes only while it holds leases from enough Sentinels. Each lease guarantees that its Sentinel
// will not vote for a new master until the lease ends. No replica can therefore be elected while a proxy may still
// write to the old master. A holder is the proxy that has a lease. Voters are the Sentinels that count toward the
// majority. One master can be monitored under several names, and leases and votes under each name apply to all.
//
// Rule: P-20 to P-27.

const (
	leaseRestartWait  = lease.MaxDuration + 50*time.Millisecond // how long the previous process's leases may last
	leaseDemandWindow = 10 * time.Second                        // for how long after a request a lease counts as wanted
	proxyMemory       = 10 * time.Minute                        // how long after a request a master counts as having proxies
	minLeaseDivisor   = 2                                       // a lease below 1/minLeaseDivisor of the request is refused
	leaseChannel      = "__gosentinel__:lease"                  // the channel that prompts proxies to request again

	// leaseReevaluation is the shortest time between two reevaluations of a master for lease requests.
	leaseReevaluation = 50 * time.Millisecond

	// largeFleet is the number of proxies whose TLS handshakes together take a master about a second.
	largeFleet = 50
	// maxHeadStart bounds the wait of such a fleet for this Sentinel's own connection.
	maxHeadStart = time.Second

	maxVotesWaiting = 1024 // for one master
)

// leases holds the leases that were granted under one master name. They belong to the name, so that RESET, REMOVE and
// MONITOR end none. It is a node, so that it can decide the postponed vote requests when the last lease ends.
//
// Rule: P-21, P-23, P-27.
type leases struct {
	scheduleEntry
	name        string
	of          *master // the master on which they were granted
	ledger      lease.Ledger
	requestedAt time.Duration // when a lease was last requested, or never
	// reevaluateAt is when a request next makes the Sentinel reevaluate the master.
	reevaluateAt time.Duration
	isRefusing   bool          // leases were being refused at the last check; a change is published
	votes        []voteRequest // requests that wait for the last lease to end
}

// voteRequest is a peer's request for this Sentinel's vote that has not been decided yet.
type voteRequest struct {
	of        *master
	id        ReqID
	client    string
	epoch     quorum.Epoch
	candidate string
}

// leaseCommand handles SENTINEL LEASE, with which a proxy requests or releases leases, or reports that it refuses
// clients. The reply to a request has one row per name, which is null for an unknown master.
//
// Rule: P-20.
func (c *Core) leaseCommand(in Request) {
	r, invalid, ok := lease.ParseRequest(in.Args[2:])
	switch {
	case !ok:
		c.replyError(in.ID, "ERR Invalid argument '"+cmdargs.Echo(string(invalid))+"' for SENTINEL LEASE")
	case r.Action == lease.Release:
		c.releaseLeases(r.Holder, r.Serial, r.Names)
		c.reply(in.ID, resp.OK)
	case r.Action == lease.ReportRefusal:
		c.handleProxyRefusal(in)
	default:
		rows := make([]resp.Value, len(r.Names))
		for k, name := range r.Names {
			if m := c.byName[string(name)]; m != nil {
				m.fleet.NotePoll(r.Holder, c.now.Mono) // findings need to know which proxies are active
				rows[k] = c.grantLeaseRow(m, r.Holder, r.Serial, r.Duration)
			}
		}
		c.reply(in.ID, resp.List(rows...)) // sent only once the state that it shows is saved (E-40)
	}
}

// grantLeaseRow grants a lease if possible, and returns the reply row for m: name, host, port, config epoch, granted
// milliseconds, voters and the reason for a refusal. The proxy derives from the voters how many leases it needs.
func (c *Core) grantLeaseRow(m *master, holder string, serial int64, requested time.Duration) resp.Value {
	granted, why := c.grantLease(m, holder, serial, requested)
	at := m.announcedAddr()
	voters := m.voters()
	if c.doubtsExpectedSentinels(m) {
		voters = m.knownVoters() // expected-sentinels may be a typo, which must not stop the proxies
	}
	row := resp.List(resp.Str(m.name), resp.Str(at.Shown(c.announceHostnames)), resp.Int(int64(at.Port)), resp.Int(m.configEpoch.Wire()),
		resp.Int(ms(granted)), resp.Int(int64(voters)), resp.Str(refusal.Text(why)))
	if m.wantsSync() && !m.isProxyTooOld(holder) {
		row.Elems = append(row.Elems, c.syncLeaseFields(m, why)...) // the members to wait for, and details of a refusal
	}
	return row
}

// grantLease guarantees holder that this Sentinel will not vote for a replacement of m for the requested time, or less.
// It returns the granted time, or the reason for a refusal. A request for 0 only checks for such a reason.
//
// Rule: P-21, P-25, G-54.
func (c *Core) grantLease(m *master, holder string, serial int64, requested time.Duration) (granted time.Duration, why refusal.Reason) {
	l := c.ensureLeases(m)
	// A vote that has elected no leader must be settled now (P-28). Otherwise the master is reevaluated at
	// a bounded rate, because a fleet sends hundreds of requests each second.
	if m.ballot.Unfinished(m.configEpoch) || c.now.Mono >= l.reevaluateAt {
		l.reevaluateAt = c.now.Mono + leaseReevaluation
		c.touch(&m.node)
	}
	l.requestedAt, m.proxiedUntil = c.now.Mono, c.now.Mono+proxyMemory
	c.touch(l)
	if strings.HasSuffix(holder, syncrep.SharedLogin+syncrep.HolderSuffix) {
		m.sync.noteSharedLogin(c.now.Mono) // the proxy uses this Sentinel's login, so SENTINEL SET must test its commands too
	}
	if m.isProxyTooOld(holder) { // it predates synchronous mode, and would not wait for replicas
		c.logOldProxy(m)
		return 0, refusal.LeaseUpgrade
	}
	if why = c.whyNoLease(m, l); why != nil || requested == 0 {
		return 0, why
	}
	// The lease ends before any Sentinel can mark the master SDOWN, so it does not delay a failover.
	granted = min(requested, m.announcedInstance().link.pings.LastOK+m.downAfter/2-c.now.Mono)
	if granted < requested/minLeaseDivisor {
		return 0, refusal.LeaseDown
	}
	// A proxy with writes in flight to a lost host releases nothing. A short lease is granted anyway,
	// because the host may only have lost a packet.
	granted = min(granted, c.earliestUnreachable(m)-c.now.Mono)
	if granted < time.Millisecond {
		return 0, refusal.LeaseDown
	}
	granted = granted.Truncate(time.Millisecond)
	if !l.ledger.Grant(c.now.Mono, holder, serial, c.now.Mono+granted) {
		return 0, refusal.LeaseLimit
	}
	invariant.That(!m.ballot.Unfinished(m.configEpoch), "P-21", "granting a lease on %s while this Sentinel's vote may still elect a leader", m.name)
	l.of = m
	c.touchLeases(m)
	if !c.globalConf.Leases { // saved, so that a restarted process waits for these leases before it votes
		c.globalConf.Leases = true
		c.markChanged()
	}
	return granted, nil
}

// whyNoLease returns why this Sentinel grants no lease on m now, or nil.
//
// Rule: P-21, P-27.
func (c *Core) whyNoLease(m *master, l *leases) refusal.Reason {
	switch {
	// Without a count, a Sentinel that has not met the others does not know how many leases a proxy needs.
	case c.now.Mono < c.discoveryEnd(m) && m.expectedSentinels() == 0:
		return refusal.LeaseYoung
	// The name has been given to another master, and leases on the previous one are still valid.
	case l.of != m && c.now.Mono < l.ledger.End():
		return refusal.LeaseYoung
	// This Sentinel has forgotten some peers, so it would report too few voters, and a proxy would need too few leases.
	case m.voters() < m.options.Quorum, c.doubtsExpectedSentinels(m):
		return refusal.LeaseYoung
	case c.hasOutstandingVote(m):
		return refusal.LeaseVote
	case c.disk.Unsaved, c.disk.Blocking: // a required save has failed, or a disk write is stalled
		return refusal.LeaseSave
	case m.announcedInstance().sdown, c.connectsBeforeFleet(m):
		return refusal.LeaseDown
	case c.awaitsRestartCheck(m): // it may have restarted with less data, and a failover would discard new writes
		return refusal.LeaseRestart
	case c.leaseWithholdReason(m) != syncrep.NotWithheld: // synchronous mode could lose an acknowledged write
		return refusal.LeaseSync
	}
	return nil
}

// connectsBeforeFleet reports whether many proxies must wait until this Sentinel has reconnected to the master, as after
// the CLIENT KILL of a promotion. Behind their handshakes, its own would need several long turns of the master's event
// loop, and the master would look down. A PING needs only one.
//
// Rule: P-124.
func (c *Core) connectsBeforeFleet(m *master) bool {
	cn := &m.announcedInstance().link.cmd
	return m.fleet.Size() >= largeFleet && cn.state != connClosed && !cn.hasReplied && c.now.Mono < cn.dialedAt+maxHeadStart
}

// usesLeases reports whether proxies may be writing to m under leases. A Sentinel that
// is partitioned from its peers is probably partitioned from the proxies too, so only
// time spent in contact with enough peers shows that the proxies are gone. That time starts at proxiedUntil, 10 minutes
// after the last request. A synchronous group always counts as using leases.
//
// Rule: P-29.
func (m *master) usesLeases() bool {
	if m.proxiedUntil == 0 || m.wantsSync() {
		return m.wantsSync()
	}
	inContact := 1 + m.countPeersThat(func(p *peer) bool { return p.countsAsVoter() && p.link.pings.LastValidReply > m.proxiedUntil })
	return inContact == 1 || inContact < quorum.Need(m.voters(), m.options.Quorum)
}

// hasOutstandingVote reports whether a cast or postponed vote of this Sentinel may elect a leader for m, under any of its
// names. A new lease would contradict the former, and could delay the latter indefinitely.
func (c *Core) hasOutstandingVote(m *master) bool {
	return slices.ContainsFunc(c.byAddr.All(m.addr), func(o *master) bool {
		return o.leases != nil && len(o.leases.votes) > 0 || o.ballot.Unfinished(o.configEpoch)
	})
}

// ensureLeases returns the leases under the name of m, and creates the record if necessary.
func (c *Core) ensureLeases(m *master) *leases {
	if m.leases == nil {
		m.leases = &leases{name: m.name, of: m, ledger: lease.NewLedger(), requestedAt: never}
		c.leases[m.name] = m.leases
	}
	return m.leases
}

// releaseLeases ends the leases that holder requested with this serial or a lower one. The serial keeps a release that
// arrives late, on an old connection, from ending a newer lease.
//
// Rule: P-20.
func (c *Core) releaseLeases(holder string, serial int64, names [][]byte) {
	for _, name := range names {
		if l := c.leases[string(name)]; l != nil && l.ledger.Release(holder, serial) {
			c.touch(l)
			c.touchLeases(l.of)
		}
	}
}

// touchLeases wakes the leases under every name of the master at the address of m, because a postponed vote waits for
// all of them.
func (c *Core) touchLeases(m *master) {
	for _, o := range c.byAddr.All(m.addr) {
		if o.leases != nil {
			c.touch(o.leases)
		}
	}
}

// leasedUntil is when the last lease on m ends. That includes leases under other names of the same master, and those
// that this Sentinel may have granted before it restarted.
//
// Rule: P-23, P-25.
func (c *Core) leasedUntil(m *master) time.Duration {
	until := c.bootLeases
	if len(c.leases) == 0 {
		return until
	}
	if m.leases != nil {
		until = max(until, m.leases.ledger.End())
	}
	for _, o := range c.byAddr.All(m.addr) {
		if o.leases != nil {
			until = max(until, o.leases.ledger.End())
		}
	}
	return until
}

// postponeVote defers a request that could win a new vote until all leases on m have ended, because a proxy may write
// to m until then. It reports whether it has taken over the request. If the queue is full, it replies without a vote.
//
// Rule: P-23.
func (c *Core) postponeVote(v voteRequest) bool {
	m := v.of
	if c.now.Mono >= c.leasedUntil(m) || v.epoch <= max(m.ballot.Epoch, m.configEpoch) || quorum.Absurd(c.epoch, v.epoch) {
		return false
	}
	l := c.ensureLeases(m)
	if len(l.votes) == maxVotesWaiting {
		c.emitNow(Respond{ID: v.id, Value: peermsg.Opinion{}.Reply()})
		return true
	}
	l.votes = append(l.votes, v)
	c.touch(l)
	return true
}

// act decides the postponed votes once the leases have ended, notifies proxies when granting stops or resumes, and
// deletes the record when it is no longer used.
func (l *leases) act(c *Core) {
	m := c.byName[l.name]
	if c.now.Mono >= l.end(c) {
		l.expire(c, m)
	}
	if isRefusing := m == nil || c.whyNoLease(m, l) != nil; isRefusing != l.isRefusing {
		l.isRefusing = isRefusing
		// Waiting proxies can retry immediately, and holders can release early. Without holders, a refusal needs no notice.
		if !isRefusing || l.ledger.Holders() > 0 {
			c.emitNow(Tell{Channel: leaseChannel, Payload: l.name})
		}
	}
	if l.ledger.Holders() == 0 && len(l.votes) == 0 && c.now.Mono >= l.requestedAt+leaseDemandWindow {
		delete(c.leases, l.name)
		c.unschedule(l)
		if m != nil {
			m.leases = nil
			c.touch(&m.node)
		}
	}
}

// end is when votes may be cast again. bootLeases is when the leases that were granted before a restart have surely ended.
func (l *leases) end(c *Core) time.Duration {
	if m := c.byName[l.name]; m != nil {
		return max(l.ledger.End(), c.leasedUntil(m))
	}
	return max(l.ledger.End(), c.bootLeases)
}

// expire forgets the expired holders and decides the postponed vote requests. m is the master that now has the name, or
// nil.
func (l *leases) expire(c *Core, m *master) {
	if l.ledger.Holders() > 0 {
		l.ledger.DropHolders()
		if m != nil {
			c.touch(&m.node) // this Sentinel's vote for itself may count from now on
		}
	}
	votes := l.votes
	l.votes = nil
	for _, v := range votes {
		if v.of != m { // the request was for a master that has been removed
			c.emitNow(Respond{ID: v.id, Value: peermsg.Opinion{}.Reply()})
			continue
		}
		c.answerVoteRequest(v)
	}
}

// due returns when act must run: when the leases end, or else when the unused record can be deleted.
func (l *leases) due(c *Core) time.Duration {
	if l.ledger.Holders() > 0 || len(l.votes) > 0 {
		return l.end(c)
	}
	return l.requestedAt + leaseDemandWindow
}

// bindLeases gives a renamed master the leases that were granted under its new name. Their proxies may still be writing, so
// votes must continue to wait for them.
func (c *Core) bindLeases(m *master) { m.leases = c.leases[m.name] }
