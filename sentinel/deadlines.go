package sentinel

import (
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/deadlines"
)

// never is earlier than every time, and farAway is later. A timestamp is never until its event first happens, and a
// deadline is farAway while nothing is due.
const (
	never   = quorum.DistantPast
	farAway = quorum.DistantFuture
)

// maxDuration caps configured durations at 417 days, which in practice means "never". The cap keeps their sums and
// multiples, of which ten times down-after is the largest, below farAway.
//
// Rule: C-55, B-311, B-711.
const maxDuration time.Duration = 1 << 55

// capDuration caps a configured duration, so that arithmetic on it cannot overflow.
func capDuration(set time.Duration) time.Duration { return min(set, maxDuration) }

// earliestFuture returns the earliest of ts that is in the future, or farAway. A time that has passed without effect belongs to
// work that waits for something else, and returning it would cause a busy loop.
func (c *Core) earliestFuture(ts ...time.Duration) time.Duration {
	next := farAway
	for _, t := range ts {
		if t > c.now.Mono {
			next = min(next, t)
		}
	}
	return next
}

// node is an object with timed work, such as a link or an instance. Nodes set no timers: the scheduler derives the next
// deadline from a node's state after each act. Code that changes this state must therefore call touch.
type node interface {
	// act performs all work that is due now.
	act(c *Core)
	// due returns when act is next needed, unless the node is touched earlier.
	due(c *Core) time.Duration
	// entry returns the node's scheduling state.
	entry() *scheduleEntry
}

// scheduleEntry is the scheduling state that every node embeds.
type scheduleEntry struct {
	position  deadlines.Position // in the deadline heap
	queued    bool               // in scheduler.work, and has not acted yet
	isDropped bool               // dropped: never acts again
}

func (p *scheduleEntry) entry() *scheduleEntry { return p }

// scheduler decides which nodes act in a step.
type scheduler struct {
	deadlines   deadlines.Heap[node]
	work        []node // the nodes that act in this step, in order
	overdueNode node   // a node that was still due after acting, which Check reports; normally nil
	acting      bool   // runDueNodes is running
	visits      uint64 // counts the calls of act, for scaling tests
}

// touch makes n act at the end of this step, which also recomputes its deadline.
func (c *Core) touch(n node) {
	p := n.entry()
	if !p.queued && !p.isDropped {
		p.queued = true
		c.work = append(c.work, n)
	}
}

// overdueDelay delays a node that is still due just after acting. That is a bug, which Check reports in tests. In
// production the delay keeps it from occupying a whole CPU.
const overdueDelay = time.Millisecond

// runDueNodes runs every node that was touched or is due, until none is left, and schedules their next deadlines.
func (c *Core) runDueNodes() {
	// Queue the due nodes first, so that a node that is both due and touched acts once.
	for c.deadlines.Next() <= c.now.Mono {
		c.touch(c.deadlines.Pop())
	}
	c.acting = true
	// The list grows during the loop, because a node can touch others. A queued election is admitted only when the list
	// is exhausted, so that the previous election's requests already count toward the limit per peer.
	for i := 0; i < len(c.work) || c.admitElection(); i++ {
		invariant.That(i < 1<<24, "S2.10", "the step does not terminate (node %d)", i)
		n := c.work[i]
		// Clear the flag first, so that a touch during act queues the node again.
		n.entry().queued = false
		if n.entry().isDropped {
			continue
		}
		c.visits++
		n.act(c)
		if !n.entry().isDropped {
			due := n.due(c)
			if due <= c.now.Mono {
				due = c.now.Mono + overdueDelay
				// A queued node acts again in this step, which may still advance its deadline.
				if !n.entry().queued {
					c.overdueNode = n
				}
			}
			c.deadlines.Set(n, &n.entry().position, due)
		}
	}
	clear(c.work)
	c.work = c.work[:0]
	c.acting = false
	for _, rc := range c.clusters {
		rc.sweep.EndStep(rc.sweepPeriod()) // the next input may outdate the cached decisions on failed shards
	}
}

// unschedule removes a node from the scheduler permanently.
func (c *Core) unschedule(n node) {
	n.entry().isDropped = true
	c.deadlines.Remove(&n.entry().position)
}
