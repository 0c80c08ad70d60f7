package daemon

import (
	"context"
	"sync/atomic"
	"time"

	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/daemon/web"
	"gosentinel/sentinel"
)

const (
	maxLooking = 64          // who wait to look; more are told no
	lookTime   = time.Second // how long a query waits for its turn
)

// lookout lets others than clients look at the core, between two turns of the loop.
//
// Rule: O-7.
type lookout struct {
	node    *node
	core    *sentinel.Core
	guard   *observer.Guard
	turn    chan struct{} // has room for one: who looks
	waiting atomic.Int32
}

func newLookout(n *node, core *sentinel.Core) *lookout {
	return &lookout{node: n, core: core, guard: observer.NewGuard("a read-only HTTP query", n.log), turn: make(chan struct{}, 1)}
}

// Look calls f with the core in hand. Any goroutine may call it; f must be short, as
// the loop waits for it. The error is web.ErrBusy if too many look, or if the loop
// does not turn, and observer.ErrPanicked if f panics.
func (l *lookout) Look(ctx context.Context, f func(c *sentinel.Core)) error {
	defer l.waiting.Add(-1)
	if l.waiting.Add(1) > maxLooking {
		return web.ErrBusy
	}
	ctx, stop := context.WithTimeout(ctx, lookTime)
	defer stop()
	select {
	case l.turn <- struct{}{}:
	case <-ctx.Done():
		return web.ErrBusy
	}
	defer func() { <-l.turn }()
	var err error
	if took, eventful := l.look(func(c *sentinel.Core) { err = l.guard.Run(func() { f(c) }) }); eventful {
		// As clients' commands: while something happens they get a part of the time only.
		time.Sleep(min((clientPart-1)*took, longestRest))
	}
	return err
}

// look runs f with exclusive access to the core, because a read-only query may still update cached
// results that other queries share.
func (l *lookout) look(f func(c *sentinel.Core)) (took time.Duration, eventful bool) {
	l.node.hand.Lock()
	defer l.node.hand.Unlock()
	begun := l.node.clock.now().Mono
	f(l.core)
	now := l.node.clock.now().Mono
	return now - begun, now < l.node.calmAt
}

// hasCluster reports whether a Redis Cluster of that name is monitored. If the core is too
// busy to tell, it assumes so: a history query then returns whatever matches.
func (l *lookout) hasCluster(name string) (found bool) {
	err := l.Look(context.Background(), func(c *sentinel.Core) { found = c.HasCluster(name) })
	return found || err != nil
}
