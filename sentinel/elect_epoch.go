package sentinel

import (
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/invariant"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// epochEvery is the minimum time between two adoptions of a current epoch from hellos. Each costs an event, a script
// run and a disk write, and any client that may publish could announce thousands of epochs per second.
const epochEvery = time.Second

// announcedEpoch is the highest current epoch that hellos have announced. It is adopted at most once per epochEvery,
// unless a new configuration or an election needs it immediately. It implements node, so the core runs a postponed
// adoption when it is due.
//
// Rule: B-431, S-5.
type announcedEpoch struct {
	scheduleEntry
	epoch quorum.Epoch
	by    *master       // the master that the hello was about
	next  time.Duration // the earliest time of the next adoption
}

// epochState is the current epoch and what has been received and logged about it.
type epochState struct {
	epoch            quorum.Epoch // current_epoch
	highestAnnounced announcedEpoch
	// exhaustionLogged says that the exhaustion of epochs has been logged.
	exhaustionLogged bool
}

func (h *announcedEpoch) act(c *Core) {
	if h.due(c) <= c.now.Mono {
		c.adoptAnnouncedEpoch()
	}
}

func (h *announcedEpoch) due(c *Core) time.Duration {
	if h.epoch <= c.epoch {
		return farAway
	}
	return h.next
}

// noteAnnouncedEpoch records the current epoch of a hello about m, and adopts it now or when the rate limit allows.
//
// Rule: B-431.
func (c *Core) noteAnnouncedEpoch(e quorum.Epoch, m *master) {
	h := &c.highestAnnounced
	if e <= c.epoch || e <= h.epoch {
		return
	}
	h.epoch, h.by = e, m
	if h.next <= c.now.Mono {
		c.adoptAnnouncedEpoch() // +new-epoch precedes the events of the hello's configuration
		return
	}
	c.touch(h)
}

// adoptAnnouncedEpoch adopts the highest epoch that hellos have announced, regardless of the rate limit.
func (c *Core) adoptAnnouncedEpoch() {
	h := &c.highestAnnounced
	if h.epoch <= c.epoch {
		return
	}
	// The limit restarts even if a new configuration has forced this adoption.
	h.next = c.now.Mono + epochEvery
	m := h.by
	if m.isDropped {
		m = nil // the master was removed, so its notification script must not run
	}
	c.adoptEpoch(h.epoch, m)
}

// adoptEpoch raises the current epoch to e, which another Sentinel has announced. m, which may be nil, selects the
// notification script.
//
// Rule: B-431, B-610.
func (c *Core) adoptEpoch(e quorum.Epoch, m *master) {
	if e <= c.epoch {
		return
	}
	c.epoch = e
	c.markChanged()
	c.publishEpoch(event.NewEpochHeard, e, m)
}

// lastEpoch returns the highest epoch that a new election for m must exceed. It includes the last vote, because a
// manually edited file may have a vote above its current epoch.
func (c *Core) lastEpoch(m *master) quorum.Epoch {
	return max(c.epoch, c.highestAnnounced.epoch, m.ballot.Epoch)
}

// advanceEpoch raises the current epoch above every known one, and returns it for this Sentinel's next attempt.
//
// Rule: B-602, S-2, S-5.
func (c *Core) advanceEpoch(m *master) quorum.Epoch {
	// No disk write is requested here. Each caller changes its master next, and one write covers both.
	next := c.lastEpoch(m) + 1
	invariant.That(next > c.epoch, "S-5", "the current epoch decreases from %d to %d", c.epoch, next)
	c.epoch = next
	return next
}

// setConfigEpoch sets m's config epoch, for a new address or to confirm the present one. Call it before any effect
// that reveals the configuration, so that the effect waits for the disk write.
//
// Rule: E-60, S-5.
func (c *Core) setConfigEpoch(m *master, epoch quorum.Epoch) {
	invariant.That(epoch > m.configEpoch, "E-60", "new config epoch of %s is %d, not above the previous %d", m.name, epoch, m.configEpoch)
	invariant.That(epoch <= c.epoch, "S-5", "new config epoch of %s is %d, above the current epoch %d", m.name, epoch, c.epoch)
	m.configEpoch = epoch
	m.confirmAddr() // the address is no longer only a seed from the configuration file
	if m.wantsSync() {
		c.rescheduleAfterSyncChange(m)
	}
	c.markMasterChanged(m)
}

// loadEpochs restores the config epoch and the last vote from the state file. A vote above the config epoch may belong to
// a failover that is still in progress, so this Sentinel then casts no other vote for 2 s.
func (c *Core) loadEpochs(m *master, f *conf.Master) {
	m.configEpoch = quorum.Epoch(f.ConfigEpoch)
	// Without a leader-epoch line, earlier votes are unknown. The ballot then stays at the current epoch, so that this
	// Sentinel cannot vote twice in one epoch.
	if f.HasLeaderEpoch {
		m.ballot = quorum.Restore(c.now.Mono, quorum.Epoch(f.LeaderEpoch), f.LeaderEpoch > f.ConfigEpoch)
	}
}
