package sentinel

import (
	"fmt"
	"time"

	"gosentinel/sentinel/event"
)

// stallMin is how much later than asked for a step must come to count as a
// stall of our own. The ping clocks stand still for that long, since nobody
// could answer somebody who was not listening; after one that means TILT they
// restart. Well above scheduling noise, well below the shortest down-after
// anybody uses. They do not restart after each stall: a Sentinel on a busy
// machine, stalled more often than once per down-after, would never see
// anybody down.
const stallMin = 150 * time.Millisecond

// tiltState tracks this process's own stalls, and the TILT mode that a long one starts.
type tiltState struct {
	lastTick  time.Duration
	lateTick  time.Duration // no ping clock counts from before: a stall that meant TILT, or sleep; never
	stalled   time.Duration // the sum of our own stalls, in which ping clocks stood still
	stalledAt time.Duration // when the last of them ended
	tilt      bool
	tiltAt    time.Duration
	tilts     int // that began since the start, or began anew
}

// checkStall looks, before anything else in a step, how late the loop is.
//
// Rule: B-801, R-9, R-18.
func (c *Core) checkStall() {
	gap := c.now.Mono - c.lastTick
	late := gap - tickEvery
	if late > stallMin {
		c.stalled, c.stalledAt = c.stalled+late, c.now.Mono
	}
	if gap > c.params.TiltTrigger {
		c.enterTilt(fmt.Sprintf("the event loop was late by %d ms", late.Milliseconds()))
	}
	if late > stallMin {
		// Else the same stall counts once more with each input until the next Tick.
		c.lastTick = c.now.Mono
	}
	if c.tilt && c.now.Mono-c.tiltAt >= c.params.TiltPeriod {
		c.tilt = false
		c.counts.TiltTime += c.now.Mono - c.tiltAt
		c.say(event.TiltEnd, event.Event{Payload: "#tilt mode exited"}, nil)
		for _, m := range c.masters {
			c.postponed(m)
		}
		c.touchAll()
	}
}

// enterTilt begins a TILT, or begins it anew.
//
// Rule: B-801, R-9.
func (c *Core) enterTilt(why string) {
	if c.tilt {
		c.counts.TiltTime += c.now.Mono - c.tiltAt
	}
	c.tilt, c.tiltAt, c.lastTick, c.lateTick = true, c.now.Mono, c.now.Mono, c.now.Mono
	c.tilts++
	c.say(event.Tilt, event.Event{Payload: "#tilt mode entered"}, nil)
	c.logLine(event.LevelWarning, "TILT because "+why)
}

// touchAll makes every instance and master act in this step; only for changes
// that concern all of them.
func (c *Core) touchAll() {
	for _, m := range c.masters {
		m.eachInstance(func(i *instance) { c.touch(i) })
		c.touch(&m.node)
	}
}

// noteTick records a Tick. Other inputs do not count, because a late Tick causes TILT whatever
// has arrived since the previous one.
func (c *Core) noteTick() { c.lastTick = c.now.Mono }
