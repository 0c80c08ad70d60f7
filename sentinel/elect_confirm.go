package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// confirmOriginal is for how long the vote for an original keeps us from confirming its
// master: an election and the promotion that may follow.
const confirmOriginal = 10 * time.Second

// unconfirmed reports whether a vote of ours has come to nothing, or may have, and
// keeps those who want leases on m from having any: m answers, and an election in a
// newer epoch is to say that it stays the master.
//
// Rule: P-28, G-37.
func (c *Core) unconfirmed(m *master) bool {
	return m.leases != nil && c.now.Mono < m.leases.wanted+leaseWant && !m.sdown && m.ballot.Unfinished(m.configEpoch) && !c.peerIsHandingOver(m)
}

// confirmTime is when we may stand to have m confirmed, or to change its record (SY-8). No replica is needed for that,
// so the pauses after attempts that found none do not count.
//
// Rule: P-28, E-11, E-16, E-18.
func (c *Core) confirmTime(m *master) time.Duration {
	since := c.syncChangeTime(m)
	if c.unconfirmed(m) {
		since = never
	}
	if since == farAway || c.tilt || c.disk.sick || c.outOfEpochs(m) {
		return farAway
	}
	if m.synchronous() && !c.syncMaySucceed(m) {
		return farAway // repeated elections would make SENTINEL FAILOVER FORCE reply INPROG
	}
	e := &m.election
	t0 := max(since, m.ballot.CastAt(), e.lastAttempt+quorum.LeastGap(e.hurried), c.votingSuspended.until, c.discoveryEnd(m))
	if !e.long {
		t0 = max(t0, e.pauseUntil)
	}
	if m.ballot.Vote != c.self() && m.ballot.Unfinished(m.configEpoch) {
		t0 = max(t0, m.ballot.LockEnd(c.standing(m)))
		if p := m.findPeer(string(m.ballot.Vote)); p != nil && !p.link.isGosentinel {
			t0 = max(t0, m.ballot.CastAt()+confirmOriginal)
		}
	}
	return t0 + time.Duration(1+c.rank(m))*c.slot(m)
}
