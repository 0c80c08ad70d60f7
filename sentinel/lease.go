package sentinel

import (
	"maps"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/refusal"
)

// A proxy passes writes on while it holds a lease: enough Sentinels have each promised
// it not to vote for a successor of the master for a while. No vote is cast while a
// promise stands, so that nobody is promoted while somebody may still write to the
// master before.
//
// Rule: P-20 to P-27.

const (
	leaseMax    = time.Second                    // the longest that is granted
	leaseBoot   = leaseMax + 50*time.Millisecond // how long a former life's may last
	leaseWant   = 10 * time.Second               // for how long after a request a lease counts as wanted
	leaseMemory = 10 * time.Minute               // how long after a request a master counts as having proxies
	leaseFew    = 2                              // less than the part of what is asked for is not worth it
	leaseBell   = "__gosentinel__:lease"         // where holders hear that they are to ask again

	// leaseReevaluation is the shortest time between two reevaluations of a master for lease requests.
	leaseReevaluation = 50 * time.Millisecond

	maxHolder       = 40   // bytes
	maxHolders      = 1024 // of one master
	maxLeaseNames   = 256  // in one request
	maxVotesWaiting = 1024 // for one master
)

// leases are those that were granted under one name of a master. They are the name's,
// not the master's: RESET, REMOVE and MONITOR end none. It is a node: it lets the
// votes go that waited for their end.
//
// Rule: P-21, P-23, P-27.
type leases struct {
	place
	name    string
	of      *master // for whom they were granted
	holders map[string]lease
	until   time.Duration // the end of the last of them
	wanted  time.Duration // when one was last asked for; never
	// reevaluateAt is when a request next makes the Sentinel reevaluate the master.
	reevaluateAt time.Duration
	told         bool          // nothing is granted, and who asks for it has not heard yet that something is again
	votes        []voteRequest // that wait for their end
}

// lease is one promise; a holder renews it with a higher serial.
type lease struct {
	serial int64
	until  time.Duration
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
	holder, names := string(in.Args[2]), in.Args[5:]
	serial, ok := resp.ParseInt(in.Args[3])
	bad := ""
	switch ask, isMillis := resp.ParseInt(in.Args[4]); {
	case holder == "" || len(holder) > maxHolder || strings.ContainsFunc(holder, func(r rune) bool { return r <= ' ' || r > '~' }):
		bad = holder
	case !ok || serial < 1:
		bad = string(in.Args[3])
	case equalFold(string(in.Args[4]), "RELEASE"):
		c.releaseLeases(holder, serial, names)
		c.reply(in.ID, resp.OK)
		return
	case equalFold(string(in.Args[4]), syncrep.Refusing) && len(names) == 2:
		c.proxyRefusing(in)
		return
	case !isMillis || ask < 0 || ask > int64(leaseMax/time.Millisecond):
		bad = string(in.Args[4])
	case len(names) > maxLeaseNames:
		bad = string(names[maxLeaseNames])
	default:
		rows := make([]resp.Value, len(names))
		for k, name := range names {
			if m := c.byName[string(name)]; m != nil {
				c.noteProxyPoll(m, holder)
				rows[k] = c.grantLeaseRow(m, holder, serial, time.Duration(ask)*time.Millisecond)
			}
		}
		c.reply(in.ID, resp.List(rows...)) // what it shows is on disk first (E-40)
		return
	}
	c.refuse(in.ID, "ERR Invalid argument '"+cmdargs.Echo(bad)+"' for SENTINEL LEASE")
}

// grantLeaseRow answers for one master.
func (c *Core) grantLeaseRow(m *master, holder string, serial int64, ask time.Duration) resp.Value {
	granted, why := c.grantLease(m, holder, serial, ask)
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
func (c *Core) grantLease(m *master, holder string, serial int64, ask time.Duration) (granted time.Duration, why refusal.Reason) {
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
		m.sync.sharedLoginUntil = c.now.Mono + leaseWant
	}
	if m.refusesHolder(holder) {
		c.logOldProxy(m)
		return 0, refusal.LeaseUpgrade
	}
	if why = c.whyNoLease(m, l); why != nil || ask == 0 {
		return 0, why
	}
	// Ended before anybody can see the master down: a failover is no later for it.
	granted = min(ask, m.currentInstance().link.lastOK+m.downAfter/2-c.now.Mono)
	if granted < ask/leaseFew {
		return 0, refusal.LeaseDown
	}
	// A proxy with writes in flight to a lost host releases nothing. A short lease is granted anyway,
	// because the host may only have lost a packet.
	granted = min(granted, c.earliestUnreachable(m)-c.now.Mono)
	if granted < time.Millisecond {
		return 0, refusal.LeaseDown
	}
	if !l.admits(holder, serial, c.now.Mono) {
		return 0, refusal.LeaseLimit
	}
	invariant.That(!m.ballot.Unfinished(m.configEpoch), "P-21", "granting a lease on %s while this Sentinel's vote may still elect a leader", m.name)
	granted = granted.Truncate(time.Millisecond)
	l.of = m
	l.holders[holder] = lease{serial, max(l.holders[holder].until, c.now.Mono+granted)} // a longer one before may still be counted on
	l.until = max(l.until, c.now.Mono+granted)
	c.touchLeases(m)
	if !c.general.Leases {
		c.general.Leases = true
		c.change()
	}
	return granted, nil
}

// admits reports whether a request is newer than its holder's lease, or comes from a new holder for which
// there is room. It makes room by dropping expired leases, which a proxy that has exited never releases.
//
// That also drops their serials. A serial only keeps a late request or release from replacing a newer lease
// that is still valid. A late request that is granted instead can only postpone a vote.
//
// Rule: P-27.
func (l *leases) admits(holder string, serial int64, now time.Duration) bool {
	old, isKnown := l.holders[holder]
	if isKnown {
		return serial > old.serial
	}
	if len(l.holders) >= maxHolders {
		maps.DeleteFunc(l.holders, func(_ string, held lease) bool { return held.until <= now })
	}
	return len(l.holders) < maxHolders
}

// whyNoLease is why nothing is granted on m; nil = something is.
//
// Rule: P-21, P-27.
func (c *Core) whyNoLease(m *master, l *leases) refusal.Reason {
	switch {
	// Without a count, a Sentinel that has not met the others does not know how many leases a proxy needs.
	case c.now.Mono < c.discoveryEnd(m) && m.expectedSentinels() == 0, l.of != m && c.now.Mono < l.until:
		return refusal.LeaseYoung
	// Nor who knows fewer than an election takes: it has forgotten them, or they it.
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
	case c.syncWithheld(m) != "":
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
		m.leases = &leases{name: m.name, of: m, holders: map[string]lease{}, wanted: never, until: never}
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
		l := c.leases[string(name)]
		if l == nil {
			continue
		}
		if held, ok := l.holders[holder]; ok && held.serial <= serial {
			delete(l.holders, holder)
			l.until = never
			for _, o := range l.holders { // any order: the last is sought
				l.until = max(l.until, o.until)
			}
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
		until = max(until, m.leases.until)
	}
	for _, o := range c.byAddr.All(m.addr) {
		if o.leases != nil {
			until = max(until, o.leases.until)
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
		c.emitNow(Respond{ID: v.id, Value: opinion(0, "*", 0)})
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
	if none := m == nil || c.whyNoLease(m, l) != nil; none != l.told {
		l.told = none
		if !none || len(l.holders) > 0 { // else nobody has one that is not renewed
			c.emitNow(Tell{Channel: leaseBell, Payload: l.name})
		}
	}
	if len(l.holders) == 0 && len(l.votes) == 0 && c.now.Mono >= l.wanted+leaseWant {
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
		return max(l.until, c.leasedUntil(m))
	}
	return max(l.until, c.bootLeases)
}

// over lets go what has waited for the end of all leases.
func (l *leases) over(c *Core, m *master) {
	if len(l.holders) > 0 {
		clear(l.holders)
		if m != nil {
			c.touch(&m.node) // its own vote may count from now on
		}
	}
	votes := l.votes
	l.votes = nil
	for _, v := range votes {
		if v.of != m { // it is watched no more
			c.emitNow(Respond{ID: v.id, Value: opinion(0, "*", 0)})
			continue
		}
		c.answerVoteRequest(v)
	}
}

func (l *leases) due(c *Core) time.Duration {
	if len(l.holders) > 0 || len(l.votes) > 0 {
		return l.end(c)
	}
	return l.wanted + leaseWant
}

// bindLeases gives a renamed master the leases that were granted under its new name.
func (c *Core) bindLeases(m *master) { m.leases = c.leases[m.name] }
