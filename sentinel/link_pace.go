package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/pacing"
)

// Idle traffic costs by the packet, at both ends, and little by the command in
// it. So what an instance is to be sent within half a ping period of a PING
// goes out with it: INFO and the hello with the PING that comes before them, or
// the PING with them. And thousands of instances that were connected to at one
// time take their turns, each at its own moment of the period, rather than all
// at once. Periods are upper limits: what is early is right.
//
// Rule: R-22, B-301, B-410, B-501, docs/development/architecture.md, the shell.

// takePhase is the next part of d.
func (c *Core) takePhase(d time.Duration) time.Duration {
	c.phases++
	return pacing.Phase(d, c.phases)
}

// staggerTurns lets the next PING, INFO and hellos on a connection just
// established come before their time, each link by another part of the period.
func (c *Core) staggerTurns(l *link) {
	l.early = c.takePhase(l.pingPeriod(c))
	for _, i := range l.users {
		c.staggerHello(i)
		c.staggerInfo(i)
	}
}

// slack is how much before its time a command may go out to be in one packet
// with another.
func (l *link) slack(c *Core) time.Duration { return l.pingPeriod(c) / 2 }

// sendAheadUntil is up to when i may be sent now what is due: later than now when a
// PING goes out, because it is due soon itself and something else is due now.
func (c *Core) sendAheadUntil(i *instance) time.Duration {
	l, now := i.link, c.now.Mono
	if !l.dual {
		return now
	}
	soon := now + l.slack(c)
	if l.lastPing == now {
		return soon
	}
	hasCommandDue := min(c.infoDue(i), c.helloDue(i)) <= now
	if hasCommandDue && !l.waits && l.pingDue(c) <= soon {
		c.ping(l)
		c.touch(l)
		return soon
	}
	return now
}

// sendAhead lets the instance behind l, which is sent a PING now, be sent what
// is due soon.
func (c *Core) sendAhead(l *link) {
	if i := l.users[0]; l.dual && min(c.infoDue(i), c.helloDue(i)) <= c.now.Mono+l.slack(c) {
		c.touch(i)
	}
}

// crowded is how many connections make a crowd.
const crowded = 64

// turn is gather for what goes out on l: one of all links, or, if it is about
// one of many masters to one peer, one of those.
func (c *Core) turn(l *link, due, period time.Duration) time.Duration {
	switch {
	case len(l.users) > 1:
		return pacing.Align(due, period, len(l.users))
	case len(c.conns) >= crowded:
		return pacing.Align(due, period, len(c.conns)/2)
	}
	return due
}
