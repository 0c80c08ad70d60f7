package sentinel

import (
	"fmt"
	"time"

	"gosentinel/sentinel/event"
)

// stallMin is how late a step must be to count as a stall of this process. It is well above scheduling noise and well
// below any practical down-after period. The ping clocks pause during a stall, because no reply could be read. They
// restart only after a stall that causes TILT: if every stall restarted them, a Sentinel on an overloaded host would
// never detect a failure.
const stallMin = 150 * time.Millisecond

// tiltState tracks this process's own stalls, and the TILT mode that a long one starts.
type tiltState struct {
	lastTick          time.Duration // the last Tick, or the end of the last stall
	pingClocksResetAt time.Duration // the ping clocks restarted at this time, after TILT or a suspension; never = none
	totalStallTime    time.Duration // total length of all stalls, which the ping clocks exclude
	stalledAt         time.Duration // when the last stall ended
	tilt              bool
	tiltAt            time.Duration // when TILT last began or restarted
	tilts             int           // how often TILT has begun or restarted
}

// checkStall measures how late the event loop is, and enters or leaves TILT. It runs first in every step, so that no
// decision mistakes this process's stall for a server's timeout.
//
// Rule: B-801, R-9, R-18.
func (c *Core) checkStall() {
	gap := c.now.Mono - c.lastTick
	late := gap - tickPeriod
	if late > stallMin {
		c.totalStallTime, c.stalledAt = c.totalStallTime+late, c.now.Mono
	}
	if gap > c.params.TiltTrigger {
		c.enterTilt(fmt.Sprintf("the event loop was late by %d ms", late.Milliseconds()))
	}
	if late > stallMin {
		// Otherwise every input until the next Tick would count the same stall again.
		c.lastTick = c.now.Mono
	}
	if c.tilt && c.now.Mono-c.tiltAt >= c.params.TiltPeriod {
		c.tilt = false
		c.counts.TiltTime += c.now.Mono - c.tiltAt
		c.publishEvent(event.TiltEnd, event.Event{Payload: "#tilt mode exited"}, nil)
		for _, m := range c.masters {
			c.restartElectionAfterTilt(m) // a manual failover could request no votes during TILT
		}
		c.touchAll()
	}
}

// enterTilt starts TILT, or restarts its period. In TILT the Sentinel monitors but does not act.
//
// Rule: B-801, R-9.
func (c *Core) enterTilt(why string) {
	if c.tilt {
		c.counts.TiltTime += c.now.Mono - c.tiltAt
	}
	c.tilt, c.tiltAt, c.lastTick, c.pingClocksResetAt = true, c.now.Mono, c.now.Mono, c.now.Mono
	c.tilts++
	c.publishEvent(event.Tilt, event.Event{Payload: "#tilt mode entered"}, nil)
	c.logLine(event.LevelWarning, "TILT because "+why)
}

// touchAll makes every instance and master act in this step. It is expensive, so use it only for changes that affect
// all of them.
func (c *Core) touchAll() {
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) { c.touch(i) })
		c.touch(&m.node)
	}
}

// noteTick records a Tick. Other inputs do not count, because a late Tick causes TILT whatever
// has arrived since the previous one.
func (c *Core) noteTick() { c.lastTick = c.now.Mono }
