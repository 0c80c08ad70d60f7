package engine

import (
	"time"

	"gosentinel/internal/sys/platform"
)

// After a network outage, TCP's exponential backoff can keep a connection stalled for as long again.
// A reply that is late does not show this, because commands have no time limit. The evidence is a
// connection attempt that the server's host did not accept, followed by one that succeeded.
//
// Rule: P-58.

// recoveryTime lets a connection retransmit once more before it is closed, because closing it leaves
// the outcome of its writes unknown.
const recoveryTime = platform.MaxRetransmitGap + stallTime

// outage is the latest period in which a node's host accepted no connection. The zero value is none.
type outage struct {
	ongoing bool
	seenAt  time.Duration // when an attempt last timed out or found no route
	endedAt time.Duration
}

func (o *outage) observe(now time.Duration) { *o = outage{ongoing: true, seenAt: now} }

func (o *outage) end(now time.Duration) {
	if o.ongoing {
		o.ongoing, o.endedAt = false, now
	}
}

// waitsSinceOutage reports whether c has expected a prompt reply since its node's latest outage.
func (c *conn) waitsSinceOutage() bool {
	if c.idle() || c.connecting || c.progressAt >= c.upstream.outage.seenAt {
		return false
	}
	if len(c.subs) > 0 {
		return false // its messages arrive late, but closing it would lose them
	}
	first := c.pending[c.head]
	return first.isPoll || first.blocks == notBlocking && !first.upload
}

// closeIfInBackoff closes a connection that has not recovered from an outage although its node has.
func (c *conn) closeIfInBackoff() (closed bool) {
	outage := &c.upstream.outage
	if outage.ongoing || !c.waitsSinceOutage() {
		return false
	}
	if c.worker.now < outage.endedAt+recoveryTime {
		c.worker.active = true
		return false
	}
	// The kernel must not deliver an old write after the client has sent newer ones.
	c.sock.DiscardOnClose()
	c.lose()
	return true
}
