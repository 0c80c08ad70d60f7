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

// A proxy passes writes on while it holds a lease: enough Sentinels have each promised
// it not to vote for a successor of the master for a while. No vote is cast while a
// promise stands, so that nobody is promoted while somebody may still write to the
// master before.
//
// Rule: P-20 to P-27.

const (
	leaseBoot   = lease.MaxDuration + 50*time.Millisecond // how long a former life's may last
	leaseWant   = 10 * time.Second                        // for how long after a request a lease counts as wanted
	leaseMemory = 10 * time.Minute                        // how long after a request a master counts as having proxies
	leaseFew    = 2                                       // less than the part of what is asked for is not worth it
	leaseBell   = "__gosentinel__:lease"                  // where holders hear that they are to requested again

	// leaseReevaluation is the shortest time between two reevaluations of a master for lease requests.
	leaseReevaluation = 50 * time.Millisecond

	maxVotesWaiting = 1024 // for one master
)

// leases are those that were granted under one name of a master. They are the name's,
// not the master's: RESET, REMOVE and MONITOR end none. It is a node: it lets the
// votes go that waited for their end.
//
// Rule: P-21, P-23, P-27.
type leases struct {
	place
	name   string
	of     *master // for whom they were granted
	ledger lease.Ledger
	wanted time.Duration // when one was last asked for; never
	// reevaluateAt is when a request next makes the Sentinel reevaluate the master.
	reevaluateAt time.Duration
	told         bool          // nothing is granted, and who asks for it has not heard yet that something is again
	votes        []voteRequest // that wait for their end
}

// voteRequest is a request for our vote that has not been decided on.
type voteRequest struct {
	of        *master
	id        ReqID
	client    string
	epoch     quorum.Epoch
	candidate string
}

// leaseCommand is SENTINEL LEASE: for each name the address and the epoch that are
// shown, for how long they will stay, and how many vote.
//
// Rule: P-20.
func (c *Core) leaseCommand(in Request) {
	r, invalid, ok := lease.ParseRequest(in.Args[2:])
	switch {
	case !ok:
		c.refuse(in.ID, "ERR Invalid argument '"+cmdargs.Echo(string(invalid))+"' for SENTINEL LEASE")
	case r.Action == lease.Release:
		c.releaseLeases(r.Holder, r.Serial, r.Names)
		c.reply(in.ID, resp.OK)
	case r.Action == lease.ReportRefusal:
		c.proxyRefusing(in)
	default:
		rows := make([]resp.Value, len(r.Names))
		for k, name := range r.Names {
			if m := c.byName[string(name)]; m != nil {
				m.fleet.NotePoll(r.Holder, c.now.Mono)
				rows[k] = c.grantLeaseRow(m, r.Holder, r.Serial, r.Duration)
			}
		}
		c.reply(in.ID, resp.List(rows...)) // what it shows is on disk first (E-40)
	}
}

// grantLeaseRow answers for one master.
func (c *Core) grantLeaseRow(m *master, holder string, serial int64, requested time.Duration) resp.Value {
	granted, why := c.grantLease(m, holder, serial, requested)
	at := m.current()
	voters := m.voters()
	if c.doubtsCount(m) {
		voters = m.knownVoters()
	}
	row := resp.List(resp.Str(m.name), resp.Str(at.Shown(c.announceHostnames)), resp.Int(int64(at.Port)), resp.Int(m.configEpoch.Wire()),
		resp.Int(ms(granted)), resp.Int(int64(voters)), resp.Str(refusal.Text(why)))
	if m.wantsSync() && !m.refusesHolder(holder) {
		row.Elems = append(row.Elems, c.syncLeaseFields(m, why)...)
	}
	return row
}

// grantLease promises holder not to vote for a successor of m for as long as it asks,
// or less; why says why not at all. Who asks for nothing hears only that.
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
	l.wanted, m.proxiedUntil = c.now.Mono, c.now.Mono+leaseMemory
	c.touch(l)
	if strings.HasSuffix(holder, syncrep.SharedLogin+syncrep.HolderSuffix) {
		m.sync.noteSharedLogin(c.now.Mono)
	}
	if m.refusesHolder(holder) {
		c.logOldProxy(m)
		return 0, refusal.LeaseUpgrade
	}
	if why = c.whyNoLease(m, l); why != nil || requested == 0 {
		return 0, why
	}
	// Ended before anybody can see the master down: a failover is no later for it.
	granted = min(requested, m.currentInstance().link.lastOK+m.downAfter/2-c.now.Mono)
	if granted < requested/leaseFew {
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
	if !c.general.Leases {
		c.general.Leases = true
		c.change()
	}
	return granted, nil
}

// whyNoLease is why nothing is granted on m; nil = something is.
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
	case m.voters() < m.options.Quorum, c.doubtsCount(m):
		return refusal.LeaseYoung
	case c.mayBeVotedOut(m):
		return refusal.LeaseVote
	case c.disk.Unsaved, c.disk.Blocking:
		return refusal.LeaseSave
	case m.currentInstance().sdown:
		return refusal.LeaseDown
	case c.awaitsRestartCheck(m):
		return refusal.LeaseRestart
	case c.syncWithheld(m) != syncrep.NotWithheld:
		return refusal.LeaseSync
	}
	return nil
}

// usesLeases reports whether proxies may be writing to m under leases. A Sentinel that
// is partitioned from its peers is probably partitioned from the proxies too, so only
// time spent in contact with enough peers shows that the proxies are gone.
//
// Rule: P-29.
func (m *master) usesLeases() bool {
	if m.proxiedUntil == 0 || m.wantsSync() {
		return m.wantsSync()
	}
	inContact := 1
	for _, p := range m.peers {
		if p.counts() && p.link.wellAt > m.proxiedUntil {
			inContact++
		}
	}
	return inContact == 1 || inContact < quorum.Need(m.voters(), m.options.Quorum)
}

// mayBeVotedOut reports whether a vote of ours may elect somebody for m, or for the same master under another name.
func (c *Core) mayBeVotedOut(m *master) bool {
	return slices.ContainsFunc(c.byAddr.All(m.addr), func(o *master) bool {
		return o.leases != nil && len(o.leases.votes) > 0 || o.ballot.Unfinished(o.configEpoch)
	})
}

// ensureLeases are those under the name of m, which may have none yet.
func (c *Core) ensureLeases(m *master) *leases {
	if m.leases == nil {
		m.leases = &leases{name: m.name, of: m, ledger: lease.NewLedger(), wanted: never}
		c.leases[m.name] = m.leases
	}
	return m.leases
}

// releaseLeases ends what holder has asked for with serials up to this one. It may come
// late, on a connection that is gone.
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

// touchLeases has those under other names of the same master looked at again: their votes wait for all.
func (c *Core) touchLeases(m *master) {
	for _, o := range c.byAddr.All(m.addr) {
		if o.leases != nil {
			c.touch(o.leases)
		}
	}
}

// leasedUntil is when the last lease on m is over, one of a former life too, or under another name.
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

// postponeVote keeps a request that may win a new vote of ours till nobody holds a
// lease on m any more, and reports whether it does.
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

func (l *leases) act(c *Core) {
	m := c.byName[l.name]
	if c.now.Mono >= l.end(c) {
		l.over(c, m)
	}
	if isRefusing := m == nil || c.whyNoLease(m, l) != nil; isRefusing != l.told {
		l.told = isRefusing
		// Waiting proxies can retry immediately, and holders can release early. Without holders, a refusal needs no notice.
		if !isRefusing || l.ledger.Holders() > 0 {
			c.emitNow(Tell{Channel: leaseBell, Payload: l.name})
		}
	}
	if l.ledger.Holders() == 0 && len(l.votes) == 0 && c.now.Mono >= l.wanted+leaseWant {
		delete(c.leases, l.name)
		c.drop(l)
		if m != nil {
			m.leases = nil
			c.touch(&m.node)
		}
	}
}

// end is when votes may be cast again.
func (l *leases) end(c *Core) time.Duration {
	if m := c.byName[l.name]; m != nil {
		return max(l.ledger.End(), c.leasedUntil(m))
	}
	return max(l.ledger.End(), c.bootLeases)
}

// over lets go what has waited for the end of all leases.
func (l *leases) over(c *Core, m *master) {
	if l.ledger.Holders() > 0 {
		l.ledger.DropHolders()
		if m != nil {
			c.touch(&m.node) // its own vote may count from now on
		}
	}
	votes := l.votes
	l.votes = nil
	for _, v := range votes {
		if v.of != m { // it is watched no more
			c.emitNow(Respond{ID: v.id, Value: peermsg.Opinion{}.Reply()})
			continue
		}
		c.answerVoteRequest(v)
	}
}

func (l *leases) due(c *Core) time.Duration {
	if l.ledger.Holders() > 0 || len(l.votes) > 0 {
		return l.end(c)
	}
	return l.wanted + leaseWant
}

// bindLeases gives a renamed master the leases that were granted under its new name.
func (c *Core) bindLeases(m *master) { m.leases = c.leases[m.name] }
