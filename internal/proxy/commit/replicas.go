package commit

import (
	"slices"
	"time"

	"gosentinel/replication"
)

// A read needs no barrier if the members are known to have the offset of its probe. Acknowledgements
// rarely show that, because each WAIT moves the master's offset past them. A replica's own INFO does
// show it, and adds nothing to the replication stream, so the following reads wait for no replica.
//
// Rule: SY-30.

// queries is the state of the queries to the member replicas, under one record.
type queries struct {
	offsets []int64 // that each replica has reported, in the order of the record; -1 if it has not
	needed  int64   // the highest offset of a read's probe
	asked   int64   // what needed was at the latest query
	repeats int     // of that query
}

// maxRepeats allows for a query that overtakes the replication stream. A replica that is further behind gets a barrier.
const maxRepeats = 2

func newQueries(replicas int) queries {
	return queries{offsets: slices.Repeat([]int64{-1}, replicas), needed: -1, asked: -1}
}

// Query identifies an InfoCommand that was sent to a replica. It is the epoch of the record at that time.
type Query uint64

// ReadsAlone reports whether a read should leave with only a probe. reachable is the number of
// member replicas that the caller can query. One that it cannot query may be the nearest, and
// would then confirm a barrier sooner than the others reply.
func (b *Barrier) ReadsAlone(now time.Duration, reachable int) bool {
	return b.record.On() && reachable >= max(b.record.Replicas, b.health.online) && b.timing.prefersQueries(now)
}

// Querying reports whether reads should wait for the queries in flight. busy is the number of responsive
// replicas that have one, and idle that of the others. The k nearest decide, as they do for a barrier.
func (b *Barrier) Querying(busy, idle int) bool { return busy > 0 && idle < b.record.Replicas }

// QueryDue reports whether the caller should send InfoCommand to each member replica, and pass the
// replies to Attest. querying is the result of Querying.
func (b *Barrier) QueryDue(now time.Duration, querying bool) (q Query, isDue bool) {
	s := &b.queries
	switch {
	case s.needed <= b.committed:
		return 0, false
	case s.needed > s.asked:
		s.asked, s.repeats = s.needed, 0
	case querying, s.repeats == maxRepeats:
		return 0, false
	default:
		s.repeats++
		b.timing.queryFellShort(now, s.needed-b.committed)
	}
	return Query(b.record.Epoch), true
}

// Attest takes a replica's reply to a query. The caller must have read runID on the same connection.
// It reports whether that has confirmed a higher offset.
func (b *Barrier) Attest(q Query, runID string, now time.Duration, text string) (advanced bool) {
	// A confirmation holds only under the record under which it was requested.
	if !b.record.On() || q != Query(b.record.Epoch) {
		return false
	}
	// A leader reads the offsets of members only.
	k := b.record.MemberWith(runID) - 1
	if k < 0 {
		return false
	}
	// Without a link, the replica may have discarded its data for a full sync and still report its offset.
	info := replication.ParseInfo([]byte(text))
	if info.Role != replication.Replica || !info.LinkUp {
		return false
	}
	// The offsets of another history say nothing about this master's writes.
	if info.ReplID != b.record.ReplID {
		return false
	}
	b.queries.offsets[k] = info.Offset
	sorted := slices.Sorted(slices.Values(b.queries.offsets))
	return b.commit(now, sorted[len(sorted)-b.record.Replicas])
}

// BarrierAt returns when a held reply with this probe, which may be nil, needs a barrier.
func (b *Barrier) BarrierAt(p *Probe, querying bool) time.Duration {
	if p == nil || !p.isAlone || (p.hasReply && !querying) {
		return 0
	}
	return p.sentAt + b.timing.queryTimeout()
}
