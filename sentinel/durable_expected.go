package sentinel

import (
	"time"

	"gosentinel/conf"
	"gosentinel/quorum"
)

// A vote is expected from voteLead before a master's SDOWN until voteLag after it.
// The lag covers peers that sent their first unanswered PING a ping period later.
const (
	voteLead = 500 * time.Millisecond
	voteLag  = 2 * time.Second
)

// ExpectedVote predicts what Durable will return after the next vote, if an
// election is imminent. It changes no state, and its cost is linear in the number
// of masters. The daemon does not use it; it is part of the released API.
//
// Rule: R-27.
func (c *Core) ExpectedVote(now Stamp) (conf.State, bool) {
	// On a slow disk, a wrong prediction would delay a real write noticeably.
	if c.tilt || c.slowDisk || c.disk.sick {
		return conf.State{}, false
	}
	var failing *master
	for _, m := range c.masters {
		if !c.electionImminent(m, now.Mono) {
			continue
		}
		if failing != nil {
			return conf.State{}, false // the order of the elections is unknown
		}
		failing = m
	}
	if failing == nil || c.lastEpoch(failing) >= quorum.MaxEpoch {
		return conf.State{}, false
	}
	state, _ := c.Durable()
	state.CurrentEpoch = uint64(c.lastEpoch(failing) + 1)
	for i, saved := range state.Masters {
		if saved == failing.saved {
			voted := *saved // saved is shared and immutable
			voted.LeaderEpoch = state.CurrentEpoch
			state.Masters[i] = &voted
		}
	}
	return state, true
}

// electionImminent reports whether m is about to be SDOWN or has just become SDOWN,
// and this Sentinel has not voted on that yet. Shards are excluded because their
// cluster gets time to fail over first.
func (c *Core) electionImminent(m *master, now time.Duration) bool {
	if m.shard != nil {
		return false
	}
	down := m.sdownSince
	if !m.sdown {
		down = c.downTime(&m.instance)
	}
	// At most half of down-after, so that a PING in flight does not count as an outage.
	from := down - min(voteLead, m.downAfter/2)
	return from <= now && now < down+voteLag && m.ballot.CastAt() < from
}
