package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/pacing"
)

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

// redialGap returns the interval between attempts to open cn. That is a ping period, except for the command connection
// of a master, whose exit or restart must be noticed sooner.
//
// Rule: B-111, G-43, G-52.
func (c *Core) redialGap(cn *conn) time.Duration {
	l, m := cn.link, cn.link.users[0].of
	if l.users[0].kind != kindMaster || cn.pubsub {
		return c.params.PingPeriod
	}
	return pacing.Redial{
		IsDown: m.sdown, IsAwaited: m.copies.waiting, ActsOnLoss: m.actsOnLoss(),
		IsSyncInterrupted: m.wantsSync() && l.interruptedAt > cn.dialedAt,
		IsRefusing:        l.refusals > 0, RefusingFor: c.now.Mono - l.refusedSince, SinceReply: c.now.Mono - l.lastOK,
		RefusedAfter: m.refusedAfter, WatchGap: l.watchGap,
	}.Gap(c.params.PingPeriod)
}
