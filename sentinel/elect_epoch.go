package sentinel

import (
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// epochEvery is the least time between two adoptions of a current epoch that is
// only heard of: each is an event, a script and a write, and whoever may
// publish on a hello channel can make thousands of epochs a second.
const epochEvery = time.Second

// heardEpoch is the highest current epoch that hellos tell. Hellos of a new
// configuration, and own attempts, take it over at once; else it is adopted
// once each epochEvery. It is a node: it adopts what has waited. The zero value
// has heard of none.
//
// Rule: B-431, S-5.
type heardEpoch struct {
	place
	epoch quorum.Epoch
	by    *master       // whose hello told it
	next  time.Duration // not adopted before
}

// epochState is the current epoch and what has been received and logged about it.
type epochState struct {
	epoch quorum.Epoch // current_epoch
	heard heardEpoch
	// toldEpochs: that no epochs are left has been logged.
	toldEpochs bool
}

func (h *heardEpoch) act(c *Core) {
	if h.due(c) <= c.now.Mono {
		c.adoptHeard()
	}
}

func (h *heardEpoch) due(c *Core) time.Duration {
	if h.epoch <= c.epoch {
		return farAway
	}
	return h.next
}

// hearEpoch takes the current epoch of a hello about m.
//
// Rule: B-431.
func (c *Core) hearEpoch(e quorum.Epoch, m *master) {
	h := &c.heard
	if e <= c.epoch || e <= h.epoch {
		return
	}
	h.epoch, h.by = e, m
	if h.next <= c.now.Mono {
		c.adoptHeard() // before what else the hello tells
		return
	}
	c.touch(h)
}

// adoptHeard adopts the highest epoch that hellos have told.
func (c *Core) adoptHeard() {
	h := &c.heard
	if h.epoch <= c.epoch {
		return
	}
	// Also where a new configuration adopts at once: what is heard next waits its second.
	h.next = c.now.Mono + epochEvery
	m := h.by
	if m.gone {
		m = nil // it is watched no more: its script has nothing to hear
	}
	c.adoptEpoch(h.epoch, m)
}

// adoptEpoch raises the current epoch to one heard of.
//
// Rule: B-431, B-610.
func (c *Core) adoptEpoch(e quorum.Epoch, m *master) {
	if e <= c.epoch {
		return
	}
	c.epoch = e
	c.change()
	c.sayEpoch(event.NewEpochHeard, e, m)
}

// lastEpoch is the newest that was heard of, or that we have voted for m in: a file
// that somebody has changed may have a vote above its current epoch.
func (c *Core) lastEpoch(m *master) quorum.Epoch {
	return max(c.epoch, c.heard.epoch, m.ballot.Epoch)
}

// advanceEpoch is an epoch for an own attempt, above all of these.
//
// Rule: B-602, S-2, S-5.
func (c *Core) advanceEpoch(m *master) quorum.Epoch {
	// Not marked as changed here: each caller changes its master next, and one write covers both.
	next := c.lastEpoch(m) + 1
	invariant.That(next > c.epoch, "S-5", "the current epoch decreases from %d to %d", c.epoch, next)
	c.epoch = next
	return next
}

// newConfiguration gives m the config epoch of a new address, or of its present one
// confirmed. What reveals it comes behind.
//
// Rule: E-60, S-5.
func (c *Core) newConfiguration(m *master, epoch quorum.Epoch) {
	invariant.That(epoch > m.configEpoch, "E-60", "new config epoch of %s is %d, not above the previous %d", m.name, epoch, m.configEpoch)
	invariant.That(epoch <= c.epoch, "S-5", "new config epoch of %s is %d, above the current epoch %d", m.name, epoch, c.epoch)
	m.configEpoch = epoch
	m.confirmAddr()
	if m.wantsSync() {
		c.syncChanged(m)
	}
	c.changeMaster(m)
}

// loadEpochs restores the config epoch and the last vote from the state file.
func (c *Core) loadEpochs(m *master, f *conf.Master) {
	m.configEpoch = quorum.Epoch(f.ConfigEpoch)
	// Without the line the ballot stays at the current epoch: votes of a former life may be missing
	// (E-21).
	if f.HasLeaderEpoch {
		m.ballot = quorum.Restore(c.now.Mono, quorum.Epoch(f.LeaderEpoch), f.LeaderEpoch > f.ConfigEpoch)
	}
}
