package sentinel

import (
	"time"

	"gosentinel/quorum"
)

// demotionWait is how long Redis Sentinel leaves an unexpected master alone, so that the hello which
// announces it can arrive.
func (c *Core) demotionWait() time.Duration { return 4 * c.params.PublishPeriod }

// mayDemote reports whether i, which unexpectedly reports the master role, may be demoted or detached.
// Otherwise it may be the master that the peers have just promoted.
//
// Rule: B-525.
func (c *Core) mayDemote(i *instance) bool {
	m := i.of
	if c.now.Mono >= i.roleSince+c.demotionWait() {
		return true
	}
	if !c.confirmed(m) {
		return false
	}
	// A leader requests the vote of every running Sentinel, but may not have reached one that is starting.
	starting := i.roleSince < m.monitoredSince+c.demotionWait()
	return !starting || c.peersShowNoElection(m, i.roleSince)
}

// peersShowNoElection reports whether the hellos received since a time rule out an unannounced promotion
// before that time. The announced address does not, because a leader changes it only afterwards.
func (c *Core) peersShowNoElection(m *master, since time.Duration) bool {
	// An election raises the current epoch of its voters first, and their hellos raise this Sentinel's.
	if c.epoch > m.configEpoch {
		return false
	}
	if c.now.Mono < c.discoveryEnd(m) {
		return false
	}
	heard := 1
	for _, p := range m.peers {
		switch {
		case c.tells(p) && p.heardAt > since:
			heard++
		case !p.sdown && !p.mute() && !p.dead():
			return false // it may be forcing a failover without votes
		}
	}
	return heard >= quorum.Majority(m.voters())
}
