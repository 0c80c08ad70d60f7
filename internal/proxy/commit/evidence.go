package commit

import "time"

// ReadGrace is how long evidence that synchronous mode is off lets a proxy serve reads without a lease.
const ReadGrace = 5 * time.Second

// ModeEvidence is what a proxy in asynchronous mode knows about the mode still being off. While too
// few Sentinels respond, a connection to the master stands in for them, because turning the mode on
// closes it. The zero value is no evidence.
//
// Rule: SY-17.
type ModeEvidence struct {
	// ReportedOffAt is when the proxy last queried enough Sentinels that all reported the mode off.
	ReportedOffAt time.Duration

	connectedAt time.Duration
	survivedAt  time.Duration // a connection from before ReportedOffAt was still open then
}

// Connected notes that the proxy has opened its idle connection to the master, or a new one.
func (e *ModeEvidence) Connected(now time.Duration) { e.connectedAt = now }

// NeedsPing reports whether the connection must show that it is still open. It stays idle while
// the Sentinels respond.
func (e *ModeEvidence) NeedsPing(now time.Duration) bool {
	newest := max(e.ReportedOffAt, e.survivedAt)
	return e.predatesReport() && now >= newest+ReadGrace/2
}

// Responded notes a reply on that connection to a command that was sent at a time.
func (e *ModeEvidence) Responded(sentAt time.Duration) {
	if e.predatesReport() {
		e.survivedAt = sentAt
	}
}

func (e *ModeEvidence) predatesReport() bool { return e.connectedAt < e.ReportedOffAt }

// ReadsEnd returns until when reads need no lease. It is never 0.
func (e *ModeEvidence) ReadsEnd() time.Duration {
	if e.ReportedOffAt == 0 {
		return 1
	}
	return max(e.ReportedOffAt, e.survivedAt) + ReadGrace
}
