package guard

import (
	"slices"
	"time"
)

// Sync is what Sentinels say about synchronous mode. The zero value is a mode that is off.
type Sync struct {
	On bool
	// Record names the replicas that must confirm each reply, or is "" while that is unknown.
	// All Sentinels have the same one for a Route.
	Record string
	// Reason says why the mode keeps the Sentinels from granting a lease.
	Reason string
}

// syncMode is the mode of the Guard's route.
type syncMode struct {
	on     bool
	route  Route
	record string
	offAt  time.Duration // see SyncOffAt
}

// SyncOffAt returns a time at which synchronous mode was off, by the replies of as many Sentinels
// as a lease needs, or 0. Turning the mode on takes the vote of one of them.
//
// Rule: SY-17.
func (g *Guard) SyncOffAt() time.Duration { return g.sync.offAt }

// noteSyncOff advances SyncOffAt. It uses the times of the requests, because the mode may have been
// turned on since a reply was made.
func (g *Guard) noteSyncOff() {
	var requestTimes []time.Duration
	for _, s := range g.sources {
		if g.isFresh(s) && !s.sync.On && !s.voting { // its vote may be turning the mode on
			requestTimes = append(requestTimes, s.requestedAt)
		}
	}
	need := g.leasesNeeded()
	if len(requestTimes) >= need {
		slices.Sort(requestTimes)
		g.sync.offAt = max(g.sync.offAt, requestTimes[len(requestTimes)-need])
	}
}

// updateSync turns the mode on as soon as one Sentinel reports it. It ends only when enough
// Sentinels for a lease say so, because a proxy without replies must not fall back.
//
// Rule: SY-7.
func (g *Guard) updateSync() {
	g.noteSyncOff()
	m := &g.sync
	if m.route != g.route {
		m.route, m.record = g.route, ""
	}
	on, off := 0, 0
	for _, s := range g.sources {
		switch {
		case !g.isFresh(s) || s.route != g.route:
		case !s.sync.On:
			off++
		case s.sync.Record != "":
			m.record = s.sync.Record
			on++
		default:
			on++
		}
	}
	// A record is turned off only in a later epoch, so Sentinels that omit this route's record have lost it.
	confirmedOff := m.record == "" && off >= g.leasesNeeded()
	if on > 0 || confirmedOff {
		m.on = on > 0
	}
}

// leaseSync returns the mode of a lease with the given end. A lease from before the mode was
// turned on stays asynchronous, so that the writes in flight get their replies.
func (g *Guard) leaseSync(until time.Duration) Sync {
	if !g.sync.on || until > 0 && g.sync.record == "" {
		return Sync{}
	}
	mode := Sync{On: true, Record: g.sync.record}
	for _, s := range g.sources {
		if until == 0 && mode.Reason == "" && g.isFresh(s) && s.route == g.route {
			mode.Reason = s.sync.Reason
		}
	}
	return mode
}
