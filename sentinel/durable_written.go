package sentinel

import (
	"slices"

	"gosentinel/internal/base/invariant"
	"gosentinel/sentinel/internal/disk"
)

// StrictDurability reports whether effects that wait for a failed write must wait for its retry.
// Synchronous mode implies the setting: a vote or a record that a restart forgets can lose writes.
//
// Rule: R-8, SY-2.
func (c *Core) StrictDurability() bool {
	return c.globalConf.StrictDurability || slices.ContainsFunc(c.masters, (*master).wantsSync)
}

// failed reports whether the write has failed. The daemon gives a reason only for a failure.
func (p Persisted) failed() bool { return p.Reason != "" }

// handlePersisted handles the result of a write, and releases what waited for it. It does so even if the write failed, so
// that a read-only file does not prevent failovers, unless strict durability is on. The daemon retries a failed write.
//
// Rule: R-8, E-43.
func (c *Core) handlePersisted(in Persisted) {
	invariant.That(in.Seq <= c.seq, "E-40", "change %d is reported as written, but the latest change is %d", in.Seq, c.seq)
	c.saveError = in.Reason
	required := c.disk.Unsaved || in.Seq == 0 || c.requiredSeq > c.durableSeq
	c.disk.Unsaved = required && in.failed() // withholds proxy leases until a write succeeds
	c.writeReturned(in)
	c.slowDisk = in.failed() || in.Took > slowWrite
	// Seq 0 is the test write at startup. If it fails, the previous process may have cast votes that it could not
	// save either, so this one abstains until it has learned the epochs in use (E-45).
	failedAtStartup := in.failed() && in.Seq == 0
	if failedAtStartup && c.votingSuspended.Until == never {
		invariant.That(len(c.waiting) == 0, "E-45", "voted before learning that the configuration file cannot be written")
		c.votingSuspended.Until = c.now.Mono + disk.SuspensionSpan
	}
	if in.failed() && c.StrictDurability() {
		return
	}
	c.durableSeq = max(c.durableSeq, in.Seq)
	stillWaiting := c.waiting[:0]
	for _, w := range c.waiting {
		if w.seq > c.durableSeq {
			stillWaiting = append(stillWaiting, w)
			continue
		}
		// The candidate's renewals were queued behind the reply that waited for this write. Count the lock as recently
		// renewed, so that it does not expire because of this Sentinel's own disk (L-6).
		w.m.ballot.Written(c.now.Mono-w.m.timing(c).Renew(), w.epoch)
		c.touch(&w.m.instance) // its INFO period depends on the ballot (G-31)
		c.touch(&w.m.node)
	}
	clear(c.waiting[len(stillWaiting):])
	c.waiting = stillWaiting
	c.openVoteReplyGates() // elections may have waited for peers whose replies this write delayed
}

// awaitWrite schedules m for when the latest change has been saved. It follows a vote, the start of an election and a
// promotion, because what m does next depends on that write, and no timer would wake it.
func (c *Core) awaitWrite(m *master) {
	c.waiting = append(c.waiting, writeWaiter{c.seq, m, m.ballot.Epoch})
}
