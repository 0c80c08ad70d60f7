package scripts

import (
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/event"
)

// NotificationHold covers the discovery of peers, which takes up to 6 s, and an election that needs a second round.
const NotificationHold = 15 * time.Second

// Warning is an event for a master's notification script, with the state of that master.
type Warning struct {
	Type           event.Type
	Event          event.Event
	Master, Script string

	IsSupervised   bool // its servers run under supervisors
	HasSeedAddress bool // only the configuration file names its address
	IsMasterDown   bool // SDOWN
	ChangesMembers bool // this Sentinel's attempt only changes the members of a synchronous group
	ConfigEpoch    quorum.Epoch
}

// Notify queues the notification script for a warning, and reports whether it has. In a supervised group it skips or
// delays the events that adding a host can cause, so that routine changes raise no alert. Any other warning releases
// the delayed ones.
//
// Rule: M-57.
func (q *Queue) Notify(w Warning, now time.Duration) (isQueued bool) {
	job := Job{Rank: RankOf(w.Type), Argv: []string{w.Script, w.Event.Name, w.Event.Payload}, StartAt: now}
	switch {
	case !w.IsSupervised:
	case w.Type == event.Monitor:
		return false // every start has this event, and a new host can restart the other Sentinels
	case w.Type == event.VoteForLeader && w.Event.Epoch <= uint64(w.ConfigEpoch):
		return false // the election's result has overtaken the request
	case w.mayBeRoutine():
		job.HeldFor = w.Master
		job.StartAt += NotificationHold
	default:
		q.ReleaseHeld(w.Master, now)
	}
	q.Add(job)
	return true
}

// mayBeRoutine reports whether a joining Sentinel or a change of members can explain the event.
func (w *Warning) mayBeRoutine() bool {
	switch t := w.Type; {
	case w.HasSeedAddress:
		return true
	case w.IsMasterDown:
		return false
	case t == event.NewEpoch, t == event.NewEpochHeard, t == event.VoteForLeader:
		return true // a voter does not know what the election is for
	}
	return w.Type.IsFailoverStep() && w.ChangesMembers
}
