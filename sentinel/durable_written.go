package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
)

// votingSuspension is the caution of a Sentinel that started with a file that it cannot
// write: votes of its former life may be missing from it. It votes for nobody
// at first, then only above what it has heard of by then. The shell tells by its
// first input, a Persisted of Seq 0 that failed.
//
// Rule: E-45.
type votingSuspension struct {
	until time.Duration // never = none
	floor quorum.Epoch  // highest epoch heard of until then
}

// suspensionSpan is how long such a Sentinel listens before it votes (E-45).
const suspensionSpan = 5 * time.Second

// forbids reports whether there may be no vote in epoch now.
func (a *votingSuspension) forbids(now time.Duration, epoch quorum.Epoch) bool {
	return a.until != never && (now < a.until || epoch <= a.floor)
}

func (a *votingSuspension) hear(now time.Duration, epoch quorum.Epoch) {
	if now < a.until {
		a.floor = max(a.floor, epoch)
	}
}

// StrictDurability reports whether effects that wait for a failed write must wait for its retry.
// Synchronous mode implies the setting: a vote or a record that a restart forgets can lose writes.
//
// Rule: R-8, SY-2.
func (c *Core) StrictDurability() bool {
	return c.general.StrictDurability || slices.ContainsFunc(c.masters, (*master).wantsSync)
}

// persisted takes the outcome of a write. One that failed releases what waited
// for it all the same, unless strict-durability is on; the shell retries until
// it is written.
//
// Rule: R-8, E-43.
func (c *Core) persisted(in Persisted) {
	invariant.That(in.Seq <= c.seq, "E-40", "change %d is reported as written, but the latest change is %d", in.Seq, c.seq)
	c.saveError = in.Reason
	required := c.disk.unsaved || in.Seq == 0 || c.requiredSeq > c.durableSeq
	c.disk.unsaved = required && in.Reason != ""
	c.writeReturned(in)
	c.slowDisk = in.Reason != "" || in.Took > slowWrite
	if in.Reason != "" && in.Seq == 0 && c.votingSuspended.until == never {
		invariant.That(len(c.waiting) == 0, "E-45", "voted before learning that the configuration file cannot be written")
		c.votingSuspended.until = c.now.Mono + suspensionSpan
	}
	if in.Reason != "" && c.StrictDurability() {
		return
	}
	c.durableSeq = max(c.durableSeq, in.Seq)
	rest := c.waiting[:0]
	for _, w := range c.waiting {
		if w.seq > c.durableSeq {
			rest = append(rest, w)
			continue
		}
		// Its candidate has asked each renew meanwhile, unheard behind this answer (L-6).
		w.m.ballot.Written(c.now.Mono-w.m.timing(c).Renew(), w.epoch)
		c.touch(&w.m.instance) // whether its master may be handing over depends on that (G-31)
		c.touch(&w.m.node)
	}
	clear(c.waiting[len(rest):])
	c.waiting = rest
	c.openVoteReplyGates()
}

// awaitWrite has m looked at again when what just changed is on disk.
func (c *Core) awaitWrite(m *master) {
	c.waiting = append(c.waiting, waiting{c.seq, m, m.ballot.Epoch})
}
