package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/sentinel/internal/pacing"
)

// maxCheckedNodes limits the cost of one Check. A small core is checked completely, and in a large one the checked part
// of the deadline queue rotates.
const maxCheckedNodes = 128

// Check panics with an invariant.Violation if the core's state is inconsistent. These checks are too costly for
// production: Step runs them if invariant.Enabled, and the simulator after some steps.
//
// A node is an object with timed work, such as a link. Touching it makes it act and recompute its deadline. A node that is
// scheduled later than its due time misses its work until another event touches it. So code that changes an input of a
// deadline must touch that node in the same step. Conversely, a node that is still due after it has acted would cause a
// busy loop.
//
// Rule: S2.8, S2.10.
func (c *Core) Check() {
	for _, m := range c.masters[:min(len(c.masters), maxCheckedNodes)] {
		if m.failover.state == stateSendNoOne { // a failover must enter and leave this state within one step
			invariant.That(false, "B-712", "a replica of %s was selected but the promotion was not sent", m.name)
		}
	}
	if c.overdueNode != nil {
		invariant.That(false, "S2.8", "%s is still due after its step", nodeText(c.overdueNode))
	}
	n := c.deadlines.Len()
	for k := range min(n, maxCheckedNodes) {
		scheduled, scheduledAt := c.deadlines.At((k + int(c.visits)) % n) // visits counts the calls of act
		if l, is := scheduled.(*link); is {
			l.checkDownCount()
		}
		// Format the message only on failure, because this runs after every step.
		if due := c.exactDue(scheduled); scheduledAt > due && scheduledAt > due+c.alignmentSlack(scheduled) {
			invariant.That(false, "S2.8", "%s is scheduled for %v but due at %v", nodeText(scheduled), scheduledAt, due)
		}
	}
}

// checkDownCount verifies l.sdownUsers, the cached number of the link's users that are SDOWN. If it were wrongly 0, a reply to
// PING would not re-evaluate those users.
func (l *link) checkDownCount() {
	downs := 0
	for _, i := range l.users {
		if i.sdown {
			downs++
		}
	}
	if downs != l.sdownUsers {
		invariant.That(false, "B-311", "%d users of the link to %s are down, but the counter is %d", downs, l.users[0].name, l.sdownUsers)
	}
}

// exactDue returns n's due time without the deadlines that depend on round-trip estimates. Each reply changes those
// slightly, and nodes are deliberately not rescheduled for that.
func (c *Core) exactDue(n node) time.Duration {
	if w, is := n.(*masterNode); is && !c.tilt {
		return min(c.peerQueriesDue(w.m), c.odownDue(w.m), c.failoverDue(w.m))
	}
	return n.due(c)
}

// alignmentSlack returns how far n's due time may have moved forward without a touch. Periodic commands are aligned to
// shared turns (pacing.Align), which shift when the number of connections or of a link's users changes.
func (c *Core) alignmentSlack(n node) time.Duration {
	l, ok := n.(*link)
	if i, is := n.(*instance); is {
		l, ok = i.link, true
	}
	if !ok {
		return 0
	}
	if len(c.conns) < pacing.AlignMinConns/2 && len(l.users) < 2 { // a small core does not align the turns of an unshared link
		return 0
	}
	return c.params.InfoPeriod / 20 // pacing.Align moves a command by less than a twentieth of its period
}

// nodeText names n in the message of a violated invariant.
func nodeText(n node) string {
	switch n := n.(type) {
	case *link:
		return "the link to " + n.users[0].name
	case *instance:
		return n.kind.String() + " " + n.name
	case *masterNode:
		return "the monitor of " + n.m.name
	}
	return fmt.Sprintf("a %T", n)
}
