package sentinel

import (
	"time"

	"gosentinel/internal/rules/membership"
)

// This file records the revisions that show which servers `apply` has left out. No decision depends on
// them, because a rollout needs readiness and switchovers while the revisions differ.
//
// Rule: M-55.

// revisionTTL covers several registrations, even if an unreachable Sentinel delays each of them.
const revisionTTL = 15 * time.Second

// revisionReport is what a supervisor has last reported. The zero value has expired.
type revisionReport struct {
	own     int64
	relayed int64 // the newest revision according to any Sentinel, or 0
	expires time.Duration
}

func (c *Core) recordRevision(i *instance, conditions map[string]string) {
	own, reported := membership.ParseRevision(conditions[membership.Revision])
	if !reported {
		i.process.revision = revisionReport{}
		return
	}
	relayed, _ := membership.ParseRevision(conditions[membership.NewestRevision])
	i.process.revision = revisionReport{own: own, relayed: relayed, expires: c.now.Mono + revisionTTL}
}

func (c *Core) hasRevision(i *instance) bool { return c.now.Mono < i.process.revision.expires }

// newestRevision returns the highest revision of a live server, and whether it has counted every server.
// It ignores relayed numbers, which would otherwise circulate forever after a rollback.
func (c *Core) newestRevision(m *master) (newest int64, complete bool) {
	complete = true
	m.eachInstance(func(i *instance) {
		switch {
		case i.kind == kindPeer:
		case i.sdown || !c.hasRevision(i):
			complete = false
		default:
			newest = max(newest, i.process.revision.own)
		}
	})
	return newest, complete
}
