package sentinel

import (
	"fmt"
	"time"

	"gosentinel/sentinel/event"
)

// sleepMin is the shortest suspension, or jump of the wall clock, that ages earlier observations. It equals the default
// time for which a leader may act on a vote, without the allowance for the round trip.
//
// Rule: E-34.
const sleepMin = 500 * time.Millisecond

// handleSuspension handles a suspension of the host that lasted d. The monotonic clock does not count that time, so earlier
// observations would wrongly appear fresh. A long suspension starts TILT. The ping clocks restart in any case, because
// connections may have closed unnoticed.
//
// Rule, E-34, I-16.
func (c *Core) handleSuspension(d time.Duration) {
	if d < sleepMin {
		return
	}
	c.pingClocksResetAt = c.now.Mono
	if d > c.params.TiltTrigger {
		c.enterTilt(fmt.Sprintf("the host was suspended for %d ms", d.Milliseconds()))
	} else {
		c.warnNow(fmt.Sprintf("The host was suspended for %d ms", d.Milliseconds()))
	}
	c.ageObservations(d)
	c.touchAll()
}

// checkWallClock detects a jump of the wall clock relative to monotonic time. If a virtual machine was paused with all
// its clocks, that is the only sign of the pause, so earlier observations are aged. The clock may also just have been
// set, so a jump neither starts TILT nor restarts the ping clocks.
//
// Rule: R-9, W-21, E-34.
func (c *Core) checkWallClock(from Stamp, in Input) {
	if from.Wall == 0 || c.now.Wall == 0 {
		return
	}
	jump := time.Duration(c.now.Wall-from.Wall)*time.Millisecond - (c.now.Mono - from.Mono)
	if _, isSuspension := in.(Slept); isSuspension {
		return // handleSuspension handles this input, which has the exact duration
	}
	if jump.Abs() > c.params.TiltTrigger {
		c.logLine(event.LevelWarning, fmt.Sprintf("The system clock jumped by %d ms; timeouts use the monotonic clock and are not affected", jump.Milliseconds()))
	}
	// A backward jump counts too, because setting the clock back during a pause hides its length.
	if jump.Abs() > sleepMin {
		c.ageObservations(jump.Abs())
	}
}

// ageObservations makes all observations and pending queries older by d: opinions, votes, INFO and hellos. This keeps a failover
// from acting on evidence from before a pause. It repeats the queries that are needed now, and aborts an attempt that
// would have expired during d.
//
// Rule: B-320, E-34, E-50, S-4.
func (c *Core) ageObservations(d time.Duration) {
	d = min(d, 365*24*time.Hour) // everything has expired after a year, and the cap prevents overflow
	for _, cn := range c.conns { // map order does not matter, because connections are independent
		cn.backdatePending(d)
	}
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) {
			c.watchPublish(i.link) // a backdated PUBLISH is due for the CLIENT PAUSE check sooner
			i.ageInfo(d)
			if i.kind != kindPeer && (m.sdown || m.failover.state != stateNone) {
				i.infoPoll.request()
			}
			c.touch(i)
		})
		for _, p := range m.peers {
			p.opinion.RepliedAt = backdated(p.opinion.RepliedAt, d)
			p.ageHello(d)
			p.voteReply.SentAt = backdated(p.voteReply.SentAt, d)
			p.opinion.QueryNow()
		}
		// A vote locks its voter for at most Limit, half the election timeout, so another leader may have been elected since.
		if s := m.failover.state; (s == stateWaitStart || s == stateSelectSlave) && d > m.timing(c).Limit() {
			c.abortForExpiredVotes(m)
		}
		c.touch(&m.node)
	}
}

// backdated returns a time that is d earlier. It leaves never unchanged.
func backdated(at, d time.Duration) time.Duration {
	if at > never/2 {
		return at - d
	}
	return at
}
