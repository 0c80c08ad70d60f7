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
}

// Measure takes the reply to a probe. After an error, its commands wait for their tickets.
func (b *Barrier) Measure(p *Probe, now time.Duration, text string, failed bool) {
	if b.observe(now, text, failed) {
		*p = Probe{b.record.ReplID, b.info.MasterOffset}
	}
}

// Covers reports whether the members have acknowledged the offset of a probe, which may be nil.
func (b *Barrier) Covers(p *Probe) bool {
	if p == nil || !b.record.On() {
		return false
	}
	return p.replID == b.record.ReplID && p.offset <= b.committed
}
