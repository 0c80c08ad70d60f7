package sentinel

import (
	"time"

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
