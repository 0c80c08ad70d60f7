package commit

import (
	"cmp"
	"time"
)

// Early and overlapping barriers save round trips, but each covers fewer commands. This file decides
// when the round trips matter more than that CPU time. Safety does not depend on it.
//
// Rule: SY-27.

const (
	// MaxFlights barriers can overlap. A command then waits a sixteenth of a barrier's time on average.
	MaxFlights = 8
	// nearby is the resolution of the proxy's timers, so barriers that take less cannot be spread.
	nearby = time.Millisecond
	// distant is a round trip to the replicas that load alone does not explain.
	distant = 5 * time.Millisecond
	// barrierSpell is the number of round trips for which reads use barriers after a query has fallen short.
	barrierSpell = 50
	// crowd is the number of replies per barrier from which clients queue for the CPU in a nearby group.
	crowd = 4
	// maxBatch lets a client that remains alone have early barriers again after about a dozen commands.
	maxBatch = 4 * crowd
	// floorInertia lets a floor ignore hundreds of barriers that load has delayed a little, and still follow
	// a move to another region within a few.
	floorInertia = 256
)

type timing struct {
	beganAt time.Duration // of the newest barrier
	// took is the time of the last barrier to finish, and floor estimates the network's share of it.
	took, floor time.Duration
	// toMaster is the shortest time of a probe. It never rises, because a busy master is not a distant one.
	toMaster      time.Duration
	barriersUntil time.Duration // reads leave with barriers until then
	// replies have arrived since the newest barrier or read's probe left, and batch is the recent peak of that number.
	replies, batch int
}

func (t *timing) begin(now time.Duration) {
	t.beganAt = now
	t.endBatch()
}

// endBatch lowers batch gradually, because many clients also produce an occasional small one.
func (t *timing) endBatch() {
	t.batch = max(min(t.replies, maxBatch), t.batch-1)
	t.replies = 0
}

func (t *timing) finish(took time.Duration) {
	if t.floor == 0 {
		t.floor = took
	}
	t.took, t.floor = took, min(took, t.floor+(took-t.floor)/floorInertia)
}

func (t *timing) probed(took time.Duration) { t.toMaster = min(cmp.Or(t.toMaster, took), took) }

// prefersQueries is false for a proxy that is over twice as far from the master as the replicas are.
// A barrier that leaves with its read costs it little, and a query could double the read's time.
func (t *timing) prefersQueries(now time.Duration) bool {
	if now < t.barriersUntil {
		return false
	}
	toReplicas := t.floor - t.toMaster
	return t.toMaster < nearby || t.toMaster <= 2*toReplicas
}

// queryFellShort returns to barriers for a while if the replicas are distant. A large write delays the
// replication stream, which a barrier follows, but each query that overtakes it costs another round trip.
// A few missing bytes, such as a hello, only show a close race.
func (t *timing) queryFellShort(now time.Duration, missingBytes int64) {
	if missingBytes > freeBytes && t.floor-t.toMaster >= distant {
		t.barriersUntil = now + barrierSpell*t.floor
	}
}

// queryTimeout covers a probe and a query. No replica is farther away than a barrier travels. The floor
// follows a longer route too slowly: each early barrier would move the offset, and make the next read wait too.
func (t *timing) queryTimeout() time.Duration { return 2*t.took + retryPause }

// nextOverlap spreads barriers evenly. In a nearby group, one overlaps only another that is late.
func (t *timing) nextOverlap() time.Duration {
	if t.floor < nearby {
		return t.beganAt + retryPause
	}
	return t.beganAt + max(nearby, t.took/MaxFlights)
}

// LeavesEarly reports whether a barrier should leave with its commands instead of after their replies.
func (b *Barrier) LeavesEarly() bool { return b.timing.floor >= nearby || b.timing.batch < crowd }

// Collects reports whether new commands should wait for the barrier in flight. It cannot confirm them, and
// one batch afterwards costs each server a single read and append instead of one for every few commands.
func (b *Barrier) Collects(now time.Duration) bool {
	if b.LeavesEarly() {
		return false
	}
	// A late barrier holds nothing back, nor does one that overlaps it.
	return b.flights == 1 && now < b.timing.nextOverlap()
}
