package health

import (
	"time"

	"gosentinel/replication"
)

// MaxLag is how far a replica may be behind and still count as current. A replica acknowledges once a
// second, so a shorter time cannot be told from no lag.
const MaxLag = 2 * time.Second

// Checkpoints remembers earlier offsets of a master. The zero value knows none.
//
// Rule: SY-21.
type Checkpoints struct {
	replID      string
	due, latest int64
	latestAt    time.Duration
}

// Observe takes the master's position at a time.
func (c *Checkpoints) Observe(replID string, offset int64, now time.Duration) {
	switch {
	case replID != c.replID, offset < c.latest:
		*c = Checkpoints{replID: replID, latest: offset, latestAt: now}
	case now >= c.latestAt+MaxLag:
		c.due, c.latest, c.latestAt = c.latest, offset, now
	}
}

// Due returns an offset that the master had at least MaxLag ago, or 0. A replica without it lags.
func (c *Checkpoints) Due() int64 { return c.due }

// Lags reports whether a replica that has reported offset lacks writes that the master had a few seconds ago. A replica
// can fall behind although its link is up. listed is its entry in masterInfo, or nil.
func (c *Checkpoints) Lags(offset int64, listed *replication.Reported, masterInfo string) bool {
	if offset >= c.due {
		return false
	}
	// The replica's own INFO can be older than the checkpoint.
	for entry, acknowledged := range replication.Acknowledged(masterInfo) {
		if listed != nil && entry == *listed {
			offset = max(offset, acknowledged)
		}
	}
	return offset < c.due
}
