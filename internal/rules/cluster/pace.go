package cluster

import "time"

const (
	// moveGap is the shortest time between two moves.
	moveGap = 30 * time.Second
	// moveRetry is the pause before a failed move is repeated. It doubles up to maxMoveRetry.
	moveRetry    = 10 * time.Minute
	maxMoveRetry = time.Hour
)

// MovePacer spaces out the switchovers that restore the placement of masters.
//
// Rule: CL-53, CL-54.
type MovePacer struct {
	startedAt time.Duration
	last      pacedMove
	failures  int // consecutive repetitions of last
}

type pacedMove struct{ shard, from, to string }

// NewMovePacer returns a pacer whose last move began at a time, which may be in the distant past.
func NewMovePacer(startedAt time.Duration) MovePacer { return MovePacer{startedAt: startedAt} }

// IsDue reports whether the gap after the last move has passed.
func (p *MovePacer) IsDue(now time.Duration) bool { return now-p.startedAt >= moveGap }

// Settle records that no move is needed, so the last one has not failed.
func (p *MovePacer) Settle() { p.last, p.failures = pacedMove{}, 0 }

// TryStart reports whether a shard's move may begin now, and if so records it. If the last move is needed again, it has failed.
func (p *MovePacer) TryStart(now time.Duration, shard string, m Move) bool {
	next := pacedMove{shard, m.From, m.To}
	switch {
	case next != p.last:
		p.failures = 0
	case now-p.startedAt < min(moveRetry<<min(p.failures, 3), maxMoveRetry):
		return false
	default:
		p.failures++
	}
	p.last, p.startedAt = next, now
	return true
}
