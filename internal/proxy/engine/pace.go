package engine

import (
	"math/rand/v2"
	"time"
)

// A TLS handshake takes milliseconds of a server's only thread, and all proxies connect at the same
// moment after a failover, a restart, a partition or a rotation. A proxy cannot see the others, but
// its own handshakes get slower, and it opens fewer connections in response.
//
// Rule: P-124.

const (
	// paceMemory is how long a handshake's duration says something about the server's load.
	paceMemory = time.Second
	// maxPaceDelay bounds the effect of a single slow handshake.
	maxPaceDelay = 10 * time.Second
	// handshakeTrips are the round trips of TCP, TLS and the login.
	handshakeTrips = 3
	// handshakeCost is a server's time for a TLS handshake with OpenSSL 3.0.
	handshakeCost = 7 * time.Millisecond
)

// pace limits the connections that a worker opens to one node. It never delays a shared connection
// that a request needs. The zero value is ready to use.
type pace struct {
	handshakes int // in progress
	dedicated  int // those of them that are for dedicated connections
	// window is the limit for dedicated. It is 0 until one has succeeded since the last idle period.
	window  float64
	fastest time.Duration // the shortest time for which one of those has waited for the server
	endedAt time.Duration // of the latest handshake

	popsAt   time.Duration // the earliest time to connect for a blocking command that can poll instead
	extrasAt time.Duration // the earliest time for work that no request waits for
}

// handshake is a connection attempt as its node's pace saw it.
type handshake struct {
	beganAt   time.Duration
	window    float64
	dedicated bool
}

// limit starts again at one after an idle period, because the other proxies may be starting too.
func (p *pace) limit(now time.Duration) float64 {
	if p.handshakes == 0 && now > max(p.endedAt, p.popsAt)+paceMemory {
		p.window, p.fastest = 0, 0
	}
	return max(1, p.window)
}

// admitsDedicated reports whether a dedicated connection may be opened for a client that cannot work without it.
func (p *pace) admitsDedicated(now, roundTrip time.Duration) bool {
	limit := p.limit(now)
	if p.window == 0 {
		// Subscribers miss messages while they wait, so they start with as many handshakes as a
		// server can do in the time that one spends on the network.
		limit += float64(handshakeTrips*roundTrip) / float64(handshakeCost)
	}
	if float64(p.dedicated+1) <= limit {
		return true
	}
	p.popsAt = max(p.popsAt, now+2*sweepPeriod) // this client gets the next turn
	return false
}

// admitsPop also counts the shared connections, because writes resume first.
func (p *pace) admitsPop(now time.Duration) bool {
	return now >= p.popsAt && float64(p.handshakes+1) <= p.limit(now)
}

func (p *pace) admitsExtras(now time.Duration) bool { return now >= p.extrasAt }

func (p *pace) begin(now time.Duration, l lane) handshake {
	h := handshake{beganAt: now, window: p.limit(now), dedicated: l == dedicated}
	p.handshakes++
	if h.dedicated {
		p.dedicated++
	}
	return h
}

// end follows begin, whether or not the handshake has succeeded.
func (p *pace) end(now time.Duration, h handshake) {
	p.handshakes--
	if h.dedicated {
		p.dedicated--
	}
	p.endedAt = now
}

// succeeded adapts the pace to the duration of a handshake. The delays are random, so that the proxies
// do not return together.
func (p *pace) succeeded(now, roundTrip time.Duration, h handshake, random *rand.Rand) {
	took := max(now-h.beganAt-handshakeTrips*roundTrip, 0) // distance is no load
	after := func(least, most time.Duration) time.Duration {
		least, most = min(least, maxPaceDelay/2), min(most, maxPaceDelay)
		return now + least + time.Duration(random.Int64N(int64(most-least)+1))
	}
	// 1. With many proxies, even one handshake each is too much. Pops leave the server idle in between.
	if excess := took - stallTime; excess > 0 {
		p.popsAt = max(p.popsAt, after(0, 8*excess))
	}
	// 2. The other proxies need about as long for their shared connections, and each has more than one.
	if !h.dedicated {
		p.extrasAt = max(p.extrasAt, after(4*took, 12*took))
		return
	}
	// 3. The duration grows with the window. The fastest handshake is the base, because a smaller
	// window would not make a slow disk any faster.
	took = max(took, time.Microsecond)
	if p.fastest == 0 || took < p.fastest {
		p.fastest = took
	}
	p.window = min(h.window*float64(p.fastest+stallTime)/float64(took), maxConnecting)
}
