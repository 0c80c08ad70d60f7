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

// noteInterrupted records that the server has closed a connection on which it was responding. In synchronous mode,
// redialGap then reconnects to a master sooner, so that a crash right afterwards is not noticed late.
func (l *link) noteInterrupted(now time.Duration) { l.interruptedAt = now }

// refusedDownTime returns when m is SDOWN by refused-after, or farAway.
func (m *master) refusedDownTime() time.Duration { return m.link.refusals.DownTime(m.refusedAfter) }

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
		IsRefusing:        l.refusals.Count > 0, RefusingFor: c.now.Mono - l.refusals.Since, SinceReply: c.now.Mono - l.pings.LastOK,
		RefusedAfter: m.refusedAfter, WatchGap: l.refusals.WatchGap,
	}.Gap(c.params.PingPeriod)
}
