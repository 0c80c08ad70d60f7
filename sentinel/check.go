package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
)

// checkedAtOnce is how many nodes one Check looks at: all of a small core, and
// of thousands a part, another each time.
const checkedAtOnce = 128

// Check panics with an invariant.Violation where the core is wrong about
// itself in a way that costs too much to look for after each step of a daemon.
// Step calls it where invariant.Enabled, the simulator after some steps.
//
// A node that is filed later than its own due time sleeps through what it has
// to do, until something else happens to touch it. So whoever changes what a
// deadline is derived from must touch that node in the same step. One whose due
// time has passed although it has just acted would act again and again.
//
// Rule: S2.8, S2.10.
func (c *Core) Check() {
	for _, m := range c.masters[:min(len(c.masters), checkedAtOnce)] {
		if m.failover.state == stateSendNoOne {
			invariant.That(false, "B-712", "a replica of %s was selected but the promotion was not sent", m.name)
		}
	}
	if c.stale != nil {
		invariant.That(false, "S2.8", "%s is still due after its step", nodeText(c.stale))
	}
	n := c.deadlines.Len()
	for k := range min(n, checkedAtOnce) {
		scheduled, scheduledAt := c.deadlines.At((k + int(c.visits)) % n)
		if l, is := scheduled.(*link); is {
			l.checkDowns()
		}
		// Texts are made only where something is wrong: this runs after each step.
		if due := c.exactDue(scheduled); scheduledAt > due && scheduledAt > due+c.alignmentSlack(scheduled) {
			invariant.That(false, "S2.8", "%s is scheduled for %v but due at %v", nodeText(scheduled), scheduledAt, due)
		}
	}
}

// checkDowns: who is down is judged anew when a connection that could not be
// tried can be, but only where nobody is counted as down.
func (l *link) checkDowns() {
	downs := 0
	for _, i := range l.users {
		if i.sdown {
			downs++
		}
	}
	if downs != l.downs {
		invariant.That(false, "B-311", "%d users of the link to %s are down, but the counter is %d", downs, l.users[0].name, l.downs)
	}
}

// exactDue is n's due time without what follows from estimates of round trips:
// each answer changes these a little, and nobody is woken up for that.
func (c *Core) exactDue(n node) time.Duration {
	if w, is := n.(*masterNode); is && !c.tilt {
		return min(c.askDue(w.m), c.odownDue(w.m), c.failoverDue(w.m))
	}
	return n.due(c)
}

// alignmentSlack is by how much the due time of n may have come forward since it was
// filed only because the crowd that it takes its turn in has changed (alignTurn).
func (c *Core) alignmentSlack(n node) time.Duration {
	l, ok := n.(*link)
	if i, is := n.(*instance); is {
		l, ok = i.link, true
	}
	if !ok {
		return 0
	}
	if len(c.conns) < crowded/2 && len(l.users) < 2 { // a small core does not align the turns of an unshared link
		return 0
	}
	return c.params.InfoPeriod / 20
}

func nodeText(n node) string {
	switch n := n.(type) {
	case *link:
		return "the link to " + n.users[0].name
	case *instance:
		return n.kind.String() + " " + n.name
	case *masterNode:
		return "the monitor of " + n.m.name
	}
	return "the script queue"
}
