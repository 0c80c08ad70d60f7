package lostwrites

import (
	"time"

	"gosentinel/replication"
)

// Tracker follows the master processes of one group, and compares each with its predecessor.
//
// Rule: D-17.
type Tracker struct {
	// Stream is that of the latest accepted master process, and Server is its address.
	Stream Stream
	Server replication.Addr
	// Switch is what was known when another server was announced, until that server has replied to INFO.
	Switch Switch
	// Takeover compares the present master with the one at FormerServer, which may still return with more writes.
	Takeover     Takeover
	FormerServer replication.Addr

	isReported  bool
	hasReturned bool // the former server has replicated since, so its files are no evidence
}

// Switch has the facts about a replaced master that a Takeover needs and that the switch erases.
type Switch struct {
	DivergedAt, ServedUntil time.Duration
	WasUnreachable          bool // for a quorum, from DivergedAt on
}

// IsNewProcess reports whether runID differs from that of a known previous master process.
func (t *Tracker) IsNewProcess(runID string) bool {
	return t.Stream.RunID != "" && t.Stream.RunID != runID
}

// StartTakeover replaces the comparison. Call it before ObserveMaster gets the new process's INFO.
func (t *Tracker) StartTakeover(takeover Takeover) {
	t.Takeover, t.FormerServer = takeover, t.Server
	t.isReported, t.hasReturned = false, false
}

// ObserveMaster records the INFO of the accepted master at addr.
func (t *Tracker) ObserveMaster(addr replication.Addr, in *replication.Info, text string, now time.Duration) {
	t.Stream.Observe(in, text, now)
	t.Server, t.Switch = addr, Switch{}
}

// ObserveOther records the INFO of any other server, and reports whether it shows what the former master had.
func (t *Tracker) ObserveOther(addr replication.Addr, in *replication.Info, text string, now time.Duration) bool {
	former := &t.Takeover.Former
	if former.RunID == "" {
		return false
	}
	if former.RunID == in.RunID && former.ReplID == in.ReplID {
		former.Observe(in, text, now)
		return true
	}
	if !addr.Same(t.FormerServer) {
		return false
	}
	// After a restart, only the size of its append-only file shows how much it had accepted.
	if in.Role == replication.Master && in.RunID != former.RunID && !t.hasReturned {
		t.Takeover.ReturnedAOFSize = in.AOFSize
		return true
	}
	t.hasReturned = t.hasReturned || in.LinkUp
	return false
}

// ClaimReport reports whether the takeover has lost writes, at most once. Takeover.Evidence then says why.
func (t *Tracker) ClaimReport() bool {
	if t.isReported {
		return false
	}
	t.isReported = t.Takeover.signOfLoss() != noSign
	return t.isReported
}
