package sentinel

import "time"

// A process that is gone on a host that lives answers each connect with a refusal,
// at once. With refused-after a master is down by that, however long down-after
// is, which is for silence. A host that does not answer, a connect that times out
// and a connection that ends after it was accepted tell nothing of the kind.
//
// Rule: G-52.

const (
	// refusedLeast is the shortest refused-after: a restart takes longer than less.
	refusedLeast = 50 * time.Millisecond
	// refusalsMin is how many connects must have been refused.
	refusalsMin = 3
	// refusedQuick is for how long a master that refuses is asked ten times in
	// refused-after; then ten times a second, till it is down.
	refusedQuick = 2 * time.Second
	// awaitedRedial is how often a master is dialled while a failover waits for it (D-8).
	awaitedRedial = 100 * time.Millisecond
	// interruptedRedial is the least time between two connections that a synchronous master closes.
	interruptedRedial = 20 * time.Millisecond
	// watchGapPerMaster limits the dials for returning masters to 5,000 a second if all fail together.
	watchGapPerMaster = 200 * time.Microsecond
)

// countRefusal takes how an attempt to connect has ended, or a connection.
func (c *Core) countRefusal(l *link, refused bool) {
	if !refused {
		l.refusals = 0
		return
	}
	l.refusedAt, l.watchGap = c.now.Mono, time.Duration(len(c.masters))*watchGapPerMaster
	if l.refusals == 0 {
		l.refusedSince = c.now.Mono
	}
	l.refusals = min(l.refusals+1, refusalsMin)
}

// noteInterrupted records that the server has closed a connection on which it was responding.
func (l *link) noteInterrupted(now time.Duration) { l.interruptedAt = now }

// refusedEnd is when the master behind l is down because it refuses connections,
// farAway if it is not by that.
//
// Rule: G-52, B-311.
func (m *master) refusedEnd() time.Duration {
	if m.refusedAfter == 0 || m.link.refusals < refusalsMin {
		return farAway
	}
	return m.link.refusedSince + m.refusedAfter
}

// redialGap is how long after an attempt a connection is tried again. A master that
// refuses is tried more often where that may tell something in time: that it is gone,
// or that it is back without its data, before its replicas are as empty.
//
// Rule: B-111, G-43, G-52.
func (c *Core) redialGap(cn *conn) time.Duration {
	l, usual := cn.link, c.params.PingPeriod
	m := l.users[0].of
	if l.users[0].kind != kindMaster || cn.pubsub || m.sdown && !m.copies.waiting {
		return usual
	}
	// Every Sentinel must see an awaited master return before any of them promotes a worse copy.
	if m.sdown {
		return min(usual, max(awaitedRedial, l.watchGap))
	}
	// Turning the mode on closes the connection (SY-17). A crash soon after must not be noticed late.
	if m.wantsSync() && l.interruptedAt > cn.triedAt {
		return min(usual, interruptedRedial)
	}
	// A process that ends may still take a connection, and end it.
	if l.refusals == 0 && c.now.Mono-l.lastOK > refusedQuick {
		return usual
	}
	gap := usual
	if m.refusedAfter > 0 {
		gap = max(m.refusedAfter/10, 10*time.Millisecond)
	}
	if m.actsOnLoss() {
		gap = min(gap, max(20*time.Millisecond, l.watchGap))
	}
	if l.refusals > 0 && c.now.Mono-l.refusedSince > refusedQuick {
		gap = max(gap, 100*time.Millisecond)
	}
	return min(gap, usual)
}
