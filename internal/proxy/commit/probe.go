package commit

import "time"

// InfoCommand reads the master's replication ID, its offset and the replicas' acknowledgements in one step.
var InfoCommand = []string{"INFO", "replication"}

// Probe is an InfoCommand behind commands on their own connection. Its offset includes all that they wrote or
// read, so a barrier can leave together with them. An offset from another connection proves that only if it was
// requested after their replies. The zero value has no reply yet.
//
// ROLE would be shorter, but lacks the replication ID. The acknowledgements may predate the commands, and
// must not confirm an offset that the server has reached again in another history.
//
// Rule: SY-26.
type Probe struct {
	replID string
	offset int64

	sentAt   time.Duration
	isAlone  bool // it follows a read, and no barrier leaves with it (SY-30)
	hasReply bool
}

// NewProbe returns the probe for an InfoCommand that the caller sends now.
func (b *Barrier) NewProbe(now time.Duration, isAlone bool) *Probe {
	if isAlone {
		b.timing.endBatch()
	}
	return &Probe{sentAt: now, isAlone: isAlone}
}

// Measure takes the reply to a probe. After an error, its commands wait for their tickets.
func (b *Barrier) Measure(p *Probe, now time.Duration, text string, failed bool) {
	p.hasReply = true
	if !b.observe(now, text, failed) {
		return
	}
	p.replID, p.offset = b.record.ReplID, b.info.MasterOffset
	b.timing.probed(now - p.sentAt)
	if p.isAlone {
		b.queries.needed = max(b.queries.needed, p.offset)
	}
}

// Covers reports whether k members are known to have the offset of a probe, which may be nil.
func (b *Barrier) Covers(p *Probe) bool {
	if p == nil || !b.record.On() {
		return false
	}
	return p.replID == b.record.ReplID && p.offset <= b.committed
}
