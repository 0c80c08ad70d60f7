package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/pacing"
)

// The cost of idle traffic depends on the number of packets, at both ends, and hardly on the commands in them. A PING
// is therefore batched with an INFO or hello that is due within half a ping period: the later one is sent early. Links
// are also spread over the period, so that thousands that connected together are not polled together. Sending early is
// always safe, because periods are upper limits.
//
// Rule: R-22, B-301, B-410, B-501, docs/development/architecture.md, the shell.

// takePhase returns an offset below d. Successive calls spread their results evenly.
func (c *Core) takePhase(d time.Duration) time.Duration {
	c.phases++
	return pacing.Phase(d, c.phases)
}

// staggerPeriodicCommands makes the next PING, INFO and hellos of a new connection early, by a different offset for each link.
func (c *Core) staggerPeriodicCommands(l *link) {
	l.pings.Offset = c.takePhase(l.pingPeriod(c))
	for _, i := range l.users {
		i.hellos.Stagger(c.takePhase(c.params.PublishPeriod))
		c.staggerInfo(i)
	}
}

// batchWindow returns how early a command may be sent to share a packet with another.
func (l *link) batchWindow(c *Core) time.Duration { return l.pingPeriod(c) / 2 }

// sendAheadUntil returns the time up to which the INFO and hello of i count as due. That is later than now if they can
// share a packet with a PING. If one of them is due now and the PING is due soon, it sends that PING early.
func (c *Core) sendAheadUntil(i *instance) time.Duration {
	l, now := i.link, c.now.Mono
	if !l.hasPubSub { // links to peers and to most cluster nodes are not batched
		return now
	}
	soon := now + l.batchWindow(c)
	if l.pings.LastSent == now {
		return soon
	}
	hasCommandDue := min(c.infoDue(i), c.helloDue(i)) <= now
	if hasCommandDue && !l.pings.IsPending && l.pingDue(c) <= soon {
		c.ping(l)
		c.touch(l)
		return soon
	}
	return now
}

// sendAhead follows a PING. If the instance's INFO or hello is due soon, touch makes it act in this step, so that they share
// the packet.
func (c *Core) sendAhead(l *link) {
	if i := l.users[0]; l.hasPubSub && min(c.infoDue(i), c.helloDue(i)) <= c.now.Mono+l.batchWindow(c) {
		c.touch(i)
	}
}

// alignDue aligns the due time of a periodic command on l with others, to save wakeups. It rounds the time down, by
// less than a twentieth of the period.
func (c *Core) alignDue(l *link, due, period time.Duration) time.Duration {
	return pacing.AlignOnLink(due, period, len(l.users), len(c.conns))
}
