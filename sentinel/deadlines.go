package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/deadlines"
)

// never lies before every moment, farAway after every moment.
const (
	never   = quorum.DistantPast
	farAway = quorum.DistantFuture
)

// longest is the most that a time from a setting counts for, 417 days: who sets
// more means "never", and the sums and multiples that are made of it, ten times
// down-after being the largest, stay before farAway.
//
// Rule: C-55, B-311, B-711.
const longest time.Duration = 1 << 55

// span is a time from a setting as it is counted with.
func span(set time.Duration) time.Duration { return min(set, longest) }

// nextOf is the earliest of ts that is still to come, farAway if none is: what
// has passed without effect waits for something else, and must wake nobody.
func (c *Core) nextOf(ts ...time.Duration) time.Duration {
	next := farAway
	for _, t := range ts {
		if t > c.now.Mono {
			next = min(next, t)
		}
	}
	return next
}

// node is anything that acts when its time has come. Its next deadline is
// derived from its state each time it was touched.
type node interface {
	// act does all that is due now.
	act(c *Core)
	// due is when act is needed next, if nothing happens before.
	due(c *Core) time.Duration
	// entry is where the node stands in the deadline heap.
	entry() *place
}

// place is where a node stands in the heap.
type place struct {
	position deadlines.Position
	queued   bool
	gone     bool // dropped: never acts again
}

func (p *place) entry() *place { return p }

// scheduler decides which nodes act in a step.
type scheduler struct {
	deadlines deadlines.Heap[node]
	work      []node
	stale     node   // has acted in vain, see Check; nil = none
	acting    bool   // nodes are acting now
	visits    uint64 // nodes that acted, for tests of how cost grows
}

// touch puts n on the list of nodes that act in this step.
func (c *Core) touch(n node) {
	p := n.entry()
	if !p.queued && !p.gone {
		p.queued = true
		c.work = append(c.work, n)
	}
}

// staleWait is how soon a node acts again whose deadline has passed although it
// has just acted. Check finds such a mistake; it must not take a whole core.
const staleWait = time.Millisecond

// runDueNodes lets every node act that was touched or whose time has come, until
// none is left, and files their next deadlines.
func (c *Core) runDueNodes() {
	// Taken out first: a node that is due and was touched acts once.
	for c.deadlines.Next() <= c.now.Mono {
		c.touch(c.deadlines.Pop())
	}
	c.acting = true
	// The list grows while it is walked: what a node does may concern others.
	// A queued election comes last, when the previous one has sent its requests and taken its room.
	for i := 0; i < len(c.work) || c.admitElection(); i++ {
		invariant.That(i < 1<<24, "S2.10", "the step does not terminate (node %d)", i)
		n := c.work[i]
		// Before it acts, so that whoever touches it meanwhile has it act once more.
		n.entry().queued = false
		if n.entry().gone {
			continue
		}
		c.visits++
		n.act(c)
		if !n.entry().gone {
			due := n.due(c)
			if due <= c.now.Mono {
				due = c.now.Mono + staleWait
				// One that is queued acts again in this step, and may still become right.
				if !n.entry().queued {
					c.stale = n
				}
			}
			c.deadlines.Set(n, &n.entry().position, due)
		}
	}
	clear(c.work)
	c.work = c.work[:0]
	c.acting = false
	for _, rc := range c.clusters {
		rc.endStep()
	}
}

// drop takes a node out for good.
func (c *Core) drop(n node) {
	n.entry().gone = true
	c.deadlines.Remove(&n.entry().position)
}
