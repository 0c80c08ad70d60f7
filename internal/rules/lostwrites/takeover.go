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

	lastingKeys, aofSize, aofBase int64
	// averageTTL is the largest of the databases' averages, so at least one key lives that long.
	averageTTL   time.Duration
	wasRewriting bool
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
	s.lastingKeys, s.aofSize, s.aofBase = in.Keys-health.ExpiringKeys(text), in.AOFSize, in.AOFBaseSize
	s.averageTTL, s.wasRewriting = health.AverageTTL(text), in.RewritingAOF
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
	// Keys, AOFSize and AOFBase are the new master's before it accepted writes, at the time At.
	Keys, AOFSize, AOFBase int64
	At                     time.Duration
	// KeepsBase is false on Redis 6.2, whose base is the whole file after a restart.
	KeepsBase bool
	// ReturnedAOFSize is the former master's if it has restarted and returned as a master, and otherwise 0.
	ReturnedAOFSize int64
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

// sign is what shows that a takeover has lost writes.
type sign uint8

const (
	noSign sign = iota
	signUnreplicated
	signShorterStream
	signShorterFile
	signFewerKeys
	signNoKeys
)

// Evidence says why writes may be lost, or returns "".
//
// Rule: D-17.
func (t *Takeover) Evidence() string {
	switch f := &t.Former; t.signOfLoss() {
	case signUnreplicated:
		return "the former master has returned with " + plural.Count(int(t.unreplicatedBytes()), "more byte") + " in its append-only file than it had replicated"
	case signShorterStream:
		return "the former master had " + plural.Count(int(f.afterWrite.offset-t.Kept), "more byte") + " of the replication stream"
	case signShorterFile:
		return "its append-only file is " + plural.Count(int(f.aofSize-t.AOFSize), "byte") + " shorter than before, which only a rewrite just before the restart would explain"
	case signFewerKeys:
		return fmt.Sprintf("it has started with %s, and the former master had %d without an expiry time", plural.Count(int(t.Keys), "key"), f.lastingKeys)
	case signNoKeys:
		return "it has started without keys, although those of the former master had not expired"
	}
	return ""
}

func (t *Takeover) signOfLoss() sign {
	switch {
	case t.IsSynchronous && !t.IsRestart:
		return noSign // what only the former master has executed was never acknowledged
	case t.Kept < 0:
		return t.missingKeys()
	case t.unreplicatedBytes() > 0:
		return signUnreplicated
	case !t.lacksWrites():
		return noSign
	case !t.IsRestart && !t.exceedsUsualLag():
		return noSign
	}
	return signShorterStream
}

// unreplicatedBytes judges a former master that has restarted, and so has lost its position. Its file has
// the commands of its stream except the hellos, so it cannot have grown by more than the stream has.
func (t *Takeover) unreplicatedBytes() int64 {
	f := &t.Former
	if f.aofSize == 0 || t.ReturnedAOFSize == 0 {
		return 0
	}
	excess := (t.ReturnedAOFSize - f.aofSize) - (t.Kept - f.latest.offset)
	period := max(f.afterWrite.at-f.beforeWrite.at, time.Second)
	usualLag := int64(float64(f.afterWrite.offset-f.beforeWrite.offset) * health.MaxLag.Seconds() / period.Seconds())
	if excess <= usualLag {
		return 0
	}
	return excess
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

// missingKeys judges a server that has loaded a file without a position, or no file.
func (t *Takeover) missingKeys() sign {
	f := &t.Former
	hasOwnFile := t.IsSameServer && f.aofSize > 0
	switch {
	case !t.IsRestart:
		return noSign
	case hasOwnFile && t.AOFSize >= f.aofSize:
		return noSign // clients have deleted what is missing
	case hasOwnFile && !t.showsRewrite():
		return signShorterFile
	case t.Keys < f.lastingKeys/2, t.Keys == 0 && f.lastingKeys > 0:
		// Clients may have deleted keys since the last INFO, so a small difference alone shows nothing.
		return signFewerKeys
	case t.Keys == 0 && f.averageTTL > 2*(t.At-f.latest.at): // twice, because the server only estimates the average
		return signNoKeys
	}
	return noSign
}

// showsRewrite reports whether the append-only file is known to have been rewritten since the last INFO.
func (t *Takeover) showsRewrite() bool {
	// The base of a new file counts as 0 until a restart. It is a snapshot without keys, of 88 or 89 bytes.
	const emptyBaseBytes = 96
	// A restart lowers the base by the writes made during the last rewrite, but never raises it.
	return t.Former.wasRewriting || (t.KeepsBase && t.AOFBase > max(t.Former.aofBase, emptyBaseBytes))
}
