package sentinel

import "time"

// If a server process has ended but its host is up, the host refuses each connection immediately. refused-after uses
// that to mark a master SDOWN without waiting for down-after, which must allow for a slow server. An unreachable host,
// a timeout and a connection that ends after it was accepted are no such evidence.
//
// Rule: G-52.

const (
	// minRefusedAfter is the smallest refused-after. No server restarts faster than this.
	minRefusedAfter = 50 * time.Millisecond
	// minRefusals is how many consecutive attempts must be refused before refusals count as evidence.
	minRefusals = 3
	// rapidRedialWindow is for how long a refusing master is redialled rapidly. Then the limit is ten dials a second.
	rapidRedialWindow = 2 * time.Second
	// awaitedRedial is how often a master is dialled while a failover waits for it (D-8).
	awaitedRedial = 100 * time.Millisecond
	// interruptedRedial is the least time between two connections that a synchronous master closes.
	interruptedRedial = 20 * time.Millisecond
	// watchGapPerMaster limits the dials for returning masters to 5,000 a second if all fail together.
	watchGapPerMaster = 200 * time.Microsecond
)

// countRefusal records how a command connection or an attempt ended. Anything but a refusal resets the count.
func (c *Core) countRefusal(l *link, refused bool) {
	if !refused {
		l.refusals = 0
		return
	}
	l.refusedAt, l.watchGap = c.now.Mono, time.Duration(len(c.masters))*watchGapPerMaster
	if l.refusals == 0 {
		l.refusedSince = c.now.Mono
	}
	l.refusals = min(l.refusals+1, minRefusals)
}

// noteInterrupted records that the server has closed a connection on which it was responding.
func (l *link) noteInterrupted(now time.Duration) { l.interruptedAt = now }

// refusedDownTime returns when m is SDOWN by refused-after, or farAway if that is off or too few attempts were refused.
//
// Rule: G-52, B-311.
func (m *master) refusedDownTime() time.Duration {
	if m.refusedAfter == 0 || m.link.refusals < minRefusals {
		return farAway
	}
	return m.link.refusedSince + m.refusedAfter
}

// redialGap returns the interval between attempts to open cn, normally a ping period. A master is redialled sooner to
// detect in time that its process has ended, or that it has restarted without its data, before its replicas copy the
// empty data set.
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
	if m.wantsSync() && l.interruptedAt > cn.dialedAt {
		return min(usual, interruptedRedial)
	}
	// An exiting process may still accept a connection and close it, so a recent reply also justifies rapid attempts.
	if l.refusals == 0 && c.now.Mono-l.lastOK > rapidRedialWindow {
		return usual
	}
	gap := usual
	if m.refusedAfter > 0 {
		gap = max(m.refusedAfter/10, 10*time.Millisecond)
	}
	if m.actsOnLoss() {
		gap = min(gap, max(20*time.Millisecond, l.watchGap))
	}
	if l.refusals > 0 && c.now.Mono-l.refusedSince > rapidRedialWindow {
		gap = max(gap, 100*time.Millisecond)
	}
	return min(gap, usual)
}
