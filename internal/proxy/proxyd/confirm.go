package proxyd

import (
	"slices"
	"sync"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/cluster"
)

// confirmations holds the engine's requests for an up-to-date cluster topology, oldest first.
//
// Rule: P-73.
type confirmations struct {
	mu      sync.Mutex
	pending []confirmation
}

type confirmation struct {
	since time.Duration // on the clock of engine.Now
	done  func()
}

// confirm is engine.Options.Confirm.
func (l *shards) confirm(done func()) {
	c := &l.confirmations
	c.mu.Lock()
	c.pending = append(c.pending, confirmation{engine.Now(), done})
	c.mu.Unlock()
	l.refresh()
}

// completeConfirmations completes the requests that precede the latest poll of every master.
// It ignores nodes whose last poll failed, so that a dead node cannot keep a request waiting.
func (l *shards) completeConfirmations() {
	c := &l.confirmations
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.pending) == 0 {
		return
	}
	oldest := engine.Forever
	for _, n := range l.nodes {
		if n.err != nil || n.polledAt >= oldest {
			continue
		}
		if self := cluster.Self(n.nodes); self == nil || self.Master {
			oldest = n.polledAt
		}
	}
	completed := 0
	for ; completed < len(c.pending) && c.pending[completed].since < oldest; completed++ {
		c.pending[completed].done()
	}
	c.pending = slices.Delete(c.pending, 0, completed)
}
