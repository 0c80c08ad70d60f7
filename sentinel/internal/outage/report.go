package outage

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// Limits of a report.
//
// Rule: O-36, O-37.
const (
	maxMarks      = 256
	maxVotes      = 64
	maxCandidates = 64
	// minOutage is how long an SDOWN must last to be reported without ODOWN or a vote.
	minOutage = 100 * time.Millisecond
	// abandonAfter is how long a report waits for the outcome of a vote after the last request for it.
	abandonAfter = 20 * time.Second
)

// The values of status.Report.Cause that the core chooses from.
const (
	CauseDown        = "down"
	CauseManual      = "manual"
	CauseCoordinated = "coordinated"
	CauseFailback    = "failback"
	CauseRepair      = "repair"
	// CauseLearnt means that a vote request or a peer's announcement opened the report.
	CauseLearnt = "learnt"
)

// Result says how a failover attempt or a report ended.
type Result string

// The values of status.Report.Result.
const (
	Switched         Result = "switched"
	Recovered        Result = "recovered"
	Confirmed        Result = "confirmed"
	NotElected       Result = "not_elected"
	NoGoodReplica    Result = "no_good_replica"
	PromotionTimeout Result = "promotion_timeout"
	Superseded       Result = "superseded"
	Abandoned        Result = "abandoned"
	Removed          Result = "removed"
	unfinished       Result = "unfinished"
)

const never = quorum.DistantPast

// self stands for this Sentinel in status.Mark.Who.
const self = "us"

// Start has what is known when a report is opened.
type Start struct {
	Wall       status.Moment
	SentinelID string // the first 8 digits of this Sentinel's run ID
	Master     string // its name
	Address    string // the master's host:port
	Cause      string
	// IsSynchronous and IsStartup are status.Report.Synchronous and Startup.
	IsSynchronous, IsStartup bool
	// MayChangeMembers means that an election may only change the members of a synchronous group.
	MayChangeMembers bool
}

// Report is an open report. A time that has not occurred yet is never.
type Report struct {
	report status.Report

	openedAt   time.Duration
	sdownAt    time.Duration
	odownAt    time.Duration
	electedAt  time.Duration
	promotedAt time.Duration // when the promoted replica reported the master role

	held                time.Duration // total of the holds that have ended
	holdFrom, holdUntil time.Duration // start and expected end of the current hold

	// isStored means that an unfinished version has been stored, so a final one must replace it.
	isStored bool
	// mayHaveOrdered means that this Sentinel, or one that it voted for, may have sent a promotion
	// command to a cluster node.
	mayHaveOrdered   bool
	mayChangeMembers bool
}

// Open starts a report.
func Open(now time.Duration, s Start) *Report {
	return &Report{
		report: status.Report{
			ID: strconv.FormatInt(int64(s.Wall), 10) + "-" + s.SentinelID, Master: s.Master, Cause: s.Cause,
			Role: "observer", Result: string(unfinished), From: s.Address, Began: s.Wall, Phases: map[string]int64{},
			Synchronous: s.IsSynchronous, Startup: s.IsStartup,
		},
		openedAt: now, sdownAt: never, odownAt: never, electedAt: never, promotedAt: never, holdFrom: never,
		mayChangeMembers: s.MayChangeMembers,
	}
}

// SetCause replaces the cause.
func (r *Report) SetCause(cause string) { r.report.Cause = cause }

// RefineCause replaces only CauseLearnt, which says nothing about why the master changes.
func (r *Report) RefineCause(cause string) {
	if r.report.Cause == CauseLearnt {
		r.report.Cause = cause
	}
}

// IsStartup reports whether it was opened before this Sentinel knew a master of a supervised group.
func (r *Report) IsStartup() bool { return r.report.Startup }

// IsMemberChange reports whether nothing but a change of a synchronous group's members has happened
// so far. That is neither an outage nor a failover, so it must not be stored. A possible loss has stored it already.
//
// Rule: O-122.
func (r *Report) IsMemberChange() bool {
	return r.mayChangeMembers && r.sdownAt == never && r.report.To == "" && !r.isStored
}

// IsNegligible reports whether a recovery now would end an SDOWN that is too short to report.
//
// Rule: O-36.
func (r *Report) IsNegligible(now time.Duration) bool {
	return r.odownAt == never && now-r.openedAt < minOutage && !r.isStored
}

// IsAbandoned reports whether the outcome of a vote is overdue. A leader does not announce that it
// has aborted, so only the time since its last vote request shows it.
//
// Rule: O-36.
func (r *Report) IsAbandoned(now, lastVoteRequest time.Duration) bool {
	return now > max(r.openedAt, lastVoteRequest)+abandonAfter
}

// Close ends the report. The results that need no further facts get their last mark here.
func (r *Report) Close(now time.Duration, result Result) {
	switch result {
	case Recovered:
		r.mark(now, "ended", self, "the master is responding again")
	case Abandoned:
		r.mark(now, "ended", self, "no new master was announced, and the master is responding")
	}
	r.report.Result = string(result)
	// The monotonic clock keeps the duration correct if the wall clock has been stepped.
	r.report.Ended = r.report.Began + status.Moment((now - r.openedAt).Milliseconds())
}

// Snapshot returns the report as it is now. Later calls do not change the copy.
//
// Rule: O-11.
func (r *Report) Snapshot() *status.Report {
	s := r.report
	s.Phases = maps.Clone(s.Phases)
	s.Marks, s.Votes = slices.Clip(s.Marks), slices.Clip(s.Votes)
	return &s
}

// mark appends a mark, or counts it as dropped if the report is full.
func (r *Report) mark(now time.Duration, code, who, format string, args ...any) {
	if len(r.report.Marks) == maxMarks {
		r.report.Dropped++
		return
	}
	r.report.Marks = append(r.report.Marks, status.Mark{At: (now - r.openedAt).Microseconds(), Code: code, Who: who, Text: fmt.Sprintf(format, args...)})
}

func (r *Report) setPhase(name string, d time.Duration) { r.report.Phases[name] = d.Microseconds() }

// outageStart is when the master stopped accepting writes: this Sentinel's SDOWN, or else the start
// of the report.
func (r *Report) outageStart() time.Duration {
	if r.sdownAt != never {
		return r.sdownAt
	}
	return r.openedAt
}
