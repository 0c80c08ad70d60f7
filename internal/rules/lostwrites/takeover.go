package lostwrites

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/health"
	"gosentinel/replication"
)

type sample struct {
	offset int64
	at     time.Duration
}

// Stream is what the INFO replies of one master process show about its writes.
//
// Rule: D-17.
type Stream struct {
	RunID, ReplID string

	latest      sample
	checkpoints health.Checkpoints
	changes     health.Changes
	// Its latest write lies between these. Hellos advance the offset too, so the offset alone shows no write.
	beforeWrite, afterWrite sample
	// isWriteCertain is false if the count of changes has restarted, as it does after a snapshot.
	isWriteCertain bool

	lastingKeys, aofSize int64
}

// Observe takes an INFO reply, both parsed and as text.
func (s *Stream) Observe(in *replication.Info, text string, now time.Duration) {
	current, changes := sample{in.MasterOffset, now}, health.ChangesOf(text)
	switch {
	case in.RunID != s.RunID, in.ReplID != s.ReplID:
		*s = Stream{RunID: in.RunID, ReplID: in.ReplID, beforeWrite: sample{0, now - in.Uptime}, afterWrite: current}
	case changes != s.changes:
		s.beforeWrite, s.afterWrite, s.isWriteCertain = s.latest, current, changes.Count > s.changes.Count
	}
	s.latest, s.changes = current, changes
	s.checkpoints.Observe(in.ReplID, in.MasterOffset, now)
	s.lastingKeys, s.aofSize = in.Keys-health.ExpiringKeys(text), in.AOFSize
}

// Hellos bounds what Sentinels add to the replication stream of an idle master.
type Hellos struct {
	Bytes  int64 // of one Sentinel's hello
	Period time.Duration
	// Sentinels is their number, and Reaching how many of them may have reached the master throughout.
	Sentinels, Reaching int
}

// burstHellos are those that a Sentinel can add outside its period: one that was stuck in its connection,
// one when it reconnects, and one for a period that has only begun.
const burstHellos = 3

func (h Hellos) within(d time.Duration) int64 {
	return h.Bytes * (int64(burstHellos*h.Sentinels) + int64(h.Reaching)*int64(max(d, 0)/h.Period))
}

// Takeover compares a new master process with the former one.
type Takeover struct {
	Former Stream
	// Kept is how much of the former stream the new master has, or -1 if it has no position in it.
	Kept int64
	// Keys and AOFSize are the new master's before it accepted writes.
	Keys, AOFSize int64
	// IsRestart says that the new master has started since the former one was last seen, and
	// IsSameServer that it has the same address.
	IsRestart, IsSameServer bool
	// IsSynchronous says that no write was acknowledged before a replica had it.
	IsSynchronous bool
	// DivergedAt is when the new master last received from the former one, and ServedUntil when
	// that last replied before it was replaced. A restart needs neither.
	DivergedAt, ServedUntil time.Duration
	Hellos                  Hellos
}

// Evidence says why writes may be lost, or returns "".
//
// Rule: D-17.
func (t *Takeover) Evidence() string {
	switch {
	case t.IsSynchronous && !t.IsRestart:
		return "" // what only the former master has executed was never acknowledged
	case t.Kept < 0:
		return t.missingKeys()
	case !t.lacksWrites():
		return ""
	case !t.IsRestart && !t.exceedsUsualLag():
		return ""
	}
	return "the former master had " + plural.Count(int(t.Former.afterWrite.offset-t.Kept), "more byte") + " of the replication stream"
}

func (t *Takeover) lacksWrites() bool {
	before, after := t.Former.beforeWrite, t.Former.afterWrite
	if t.Former.isWriteCertain && before.offset >= t.Kept {
		return after.offset > t.Kept
	}
	// The write may precede the position, and then only hellos follow it.
	since := before.at
	if !t.IsRestart {
		since = t.DivergedAt
	}
	return after.offset-t.Kept > t.Hellos.within(after.at-since)
}

// exceedsUsualLag excludes the moments of writes that any asynchronous failover can lose.
func (t *Takeover) exceedsUsualLag() bool {
	if t.Kept < t.Former.checkpoints.Due() {
		return true
	}
	wroteAt := t.Former.afterWrite.at
	return max(wroteAt, t.ServedUntil)-min(wroteAt, t.DivergedAt) > health.MaxLag
}

// missingKeys judges a server that has loaded a file without a position, or no file. It ignores the
// keys that may have expired.
func (t *Takeover) missingKeys() string {
	had := t.Former.lastingKeys
	// Clients may have deleted keys since the last INFO, so a small difference alone shows nothing.
	isShort := t.Keys < had/2 || (t.Keys == 0 && had > 0)
	// Deletions lengthen an append-only file, so its size is the better evidence.
	if t.IsSameServer && t.Former.aofSize > 0 {
		isShort = t.Keys < had && t.AOFSize < t.Former.aofSize
	}
	if !t.IsRestart || !isShort {
		return ""
	}
	return fmt.Sprintf("it has started with %s, and the former master had %d without an expiry time", plural.Count(int(t.Keys), "key"), had)
}
