package voting

import (
	"time"

	"gosentinel/quorum"
)

const (
	never   = quorum.DistantPast
	farAway = quorum.DistantFuture
)

// Opinion is what a peer has replied to IS-MASTER-DOWN-BY-ADDR, and the state of those queries. In its methods, period
// is the usual time between two queries.
type Opinion struct {
	IsDown          bool          // its last reply reported the master down
	RepliedAt       time.Duration // when its last reply arrived, or when the peer was added
	HasReplied      bool          // RepliedAt is the time of a reply
	RepliedInOutage bool          // its last reply was to a query sent during the master's current SDOWN
	Leader          quorum.RunID  // the candidate that it last reported voting for; "" = none
	LeaderEpoch     quorum.Epoch
	QueriedAt       time.Duration // when the last query was sent; DistantPast = the next one is due immediately
	QueriesInFlight int
	Disagreements   int // consecutive replies that did not report the master down, for the backoff (E-1)
}

// NewOpinion returns the opinion of a peer that is added now.
func NewOpinion(now time.Duration) Opinion { return Opinion{RepliedAt: now, QueriedAt: never} }

// End returns when the last reply expires. A peer that stops replying must not count indefinitely.
func (o *Opinion) End(period time.Duration) time.Duration { return o.RepliedAt + 5*period + 1 }

// ReportsDown reports whether the peer has recently reported the master down.
//
// Rule: B-320.
func (o *Opinion) ReportsDown(now, period time.Duration) bool { return o.IsDown && now < o.End(period) }

// ReportedVote returns the vote in the last reply. Once that reply has expired, it returns only the epoch.
func (o *Opinion) ReportedVote(now, period time.Duration) (quorum.RunID, quorum.Epoch) {
	if now >= o.End(period) {
		return "", o.LeaderEpoch
	}
	return o.Leader, o.LeaderEpoch
}

// NextQuery returns when the peer's opinion must be requested again while the master is SDOWN.
//
// Rule: E-1.
func (o *Opinion) NextQuery(now, period time.Duration) time.Duration {
	switch {
	// Replies come in order, so a second query would not get one sooner than the query in flight.
	case o.QueriesInFlight > 0:
		return farAway
	case o.QueriedAt == never:
		return now
	case o.ReportsDown(now, period):
		return o.RepliedAt + period
	}
	// A peer that disagrees may be only a moment behind, so the first retries come quickly.
	backoff := 100 * time.Millisecond << max(0, min(o.Disagreements-1, 4))
	return o.QueriedAt + min(backoff, period)
}

// NoteQuery records that a query has been sent.
func (o *Opinion) NoteQuery(now time.Duration) {
	o.QueriesInFlight++
	o.QueriedAt = now
}

// EndQuery records that a query is no longer in flight, with or without a valid reply.
func (o *Opinion) EndQuery() { o.QueriesInFlight-- }

// NoteReply records a valid reply that arrived at the given time. inOutage says that its query was sent during the
// master's current SDOWN.
func (o *Opinion) NoteReply(at time.Duration, isDown, inOutage bool) {
	o.HasReplied, o.RepliedAt, o.IsDown, o.RepliedInOutage = true, at, isDown, inOutage
	if isDown {
		o.Disagreements = 0
	} else {
		o.Disagreements++
	}
}

// NoteVote records the vote that a reply reports, and whether its epoch differs from that of the previous one.
func (o *Opinion) NoteVote(leader quorum.RunID, epoch quorum.Epoch) (isNew bool) {
	isNew = epoch != o.LeaderEpoch
	o.Leader, o.LeaderEpoch = leader, epoch
	return isNew
}

// QueryNow makes the next query due immediately.
func (o *Opinion) QueryNow() { o.QueriedAt = never }

// RestartQueries makes the next query due immediately and ends the backoff.
func (o *Opinion) RestartQueries() { o.Disagreements, o.QueriedAt = 0, never }

// BeginOutage restarts the queries when the master becomes SDOWN. A failing host is SDOWN before down-after, so an
// opinion on the previous outage may not have expired yet, and is then discarded.
func (o *Opinion) BeginOutage(isHostFailing bool) {
	o.IsDown, o.RepliedInOutage = o.IsDown && !isHostFailing, false
	o.RestartQueries()
}

// Discard forgets whether the peer sees the master down.
func (o *Opinion) Discard() { o.IsDown, o.RepliedInOutage = false, false }

// Reset discards the opinion after a switch, because it was about the previous address.
func (o *Opinion) Reset() {
	o.Discard()
	o.RestartQueries()
}
