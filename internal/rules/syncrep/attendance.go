package syncrep

import (
	"slices"
	"time"

	"gosentinel/replication"
)

const (
	// settleTime is how long after a promotion no member leaves, so that the failover can finish.
	settleTime = 2 * time.Second
	// stableAfter is how long a replica must have been a member for its departure not to count as flapping.
	stableAfter = 30 * time.Second
	// firstHoldDown is how long a replica stays out after its second departure in a row. It doubles each time.
	firstHoldDown = 2 * time.Second
	maxHoldDown   = 30 * time.Second
)

// Attendance decides which member replicas must leave because they are absent, and which replicas
// must wait before they join again. It affects only availability: every change is still checked
// by Covered. The zero value knows nothing.
//
// Rule: SY-16.
type Attendance struct {
	unlistedSince [MaxMembers]time.Duration // by member; 0 = the master streams to it
	absent        []Member
	departures    []departure
	settledAt     time.Duration
}

// departure is the recent past of a replica that has left.
type departure struct {
	addr     replication.Addr
	holdDown time.Duration
	leftAt   time.Duration
	joinedAt time.Duration // 0 = it has not returned
}

// Observe notes which members of r are absent from the master servers[0]. A member that is
// merely disconnected gets the time grace to reconnect.
func (a *Attendance) Observe(r *Record, servers []Server, now, grace time.Duration) {
	a.absent = a.absent[:0]
	if !r.Intact(&servers[0]) || now < a.settledAt {
		return
	}
	hasEnoughFiles := r.Covered(withoutStaleFiles(servers), 0)
	for k := 1; k < len(r.Members); k++ {
		m := r.Members[k]
		master := servers[0].Info
		var s Server
		report := r.assess(m, servers)
		if report.Server > 0 {
			s = servers[report.Server]
		}
		// If the member itself reports no link, the master's entry may be another server's.
		listed := m.streamsFrom(master) && (s.Info == nil || s.Info.LinkUp)
		switch {
		case listed:
			a.unlistedSince[k] = 0
		case a.unlistedSince[k] == 0:
			a.unlistedSince[k] = max(now, 1)
		}
		restarted := s.Info != nil && s.Info.RunID != m.RunID
		disconnected := !listed && (s.Stopped || now >= a.unlistedSince[k]+grace)
		resyncing := (s.StaleFile && hasEnoughFiles) || m.takesFullSync(master)
		if restarted || disconnected || resyncing || s.Stalled || m.hasTwin(master) {
			a.absent = append(a.absent, m)
		}
	}
}

func withoutStaleFiles(servers []Server) []Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s Server) bool { return s.StaleFile })
}

// Propose is r.Propose without the absent members. Replicas that are held down, or are still writing
// their append-only file, join only if the record would otherwise have too few in sync.
func (a *Attendance) Propose(r *Record, k int, servers []Server, forgotten []replication.Addr, now time.Duration) Record {
	steady := slices.Clone(servers)
	for i := range steady {
		steady[i].Excluded = steady[i].Excluded || a.holdsDown(steady[i].Addr, now)
	}
	next := r.Propose(k, steady, forgotten)
	if !next.Covered(servers, 0) {
		next = r.Propose(k, servers, forgotten)
	}
	// Such a member has each write in memory, and Decide does not promote it until its file is complete.
	if !next.Covered(servers, 0) {
		all := slices.Clone(servers)
		for i := range all {
			all[i].StaleFile = false
		}
		next = r.Propose(k, all, forgotten)
	}
	a.shrink(&next)
	return next
}

// shrink removes the absent members from a proposed record, as long as k replicas remain.
func (a *Attendance) shrink(next *Record) {
	for k := len(next.Members) - 1; k > 0 && len(next.Members) > next.Replicas+1; k-- {
		if slices.Contains(a.absent, next.Members[k]) {
			next.Members = slices.Delete(next.Members, k, k+1)
		}
	}
}

// Adopt follows a change from one record to the next.
func (a *Attendance) Adopt(old, next *Record, now time.Duration) {
	a.unlistedSince, a.absent = [MaxMembers]time.Duration{}, nil
	if old.On() && next.On() && old.Members[0].RunID != next.Members[0].RunID {
		a.settledAt = now + settleTime
	}
	for k := range a.departures {
		d := &a.departures[k]
		if d.joinedAt == 0 && next.MemberAt(d.addr) >= 0 {
			d.joinedAt = max(now, 1)
		}
	}
	for _, m := range old.Members {
		if next.On() && next.MemberAt(m.Addr) < 0 {
			a.noteDeparture(m.Addr, now)
		}
	}
}

func (a *Attendance) noteDeparture(addr replication.Addr, now time.Duration) {
	next := departure{addr: addr, leftAt: now}
	k := slices.IndexFunc(a.departures, func(d departure) bool { return d.addr.Same(addr) })
	if k >= 0 {
		previous := a.departures[k]
		if now < previous.joinedAt+stableAfter {
			next.holdDown = min(max(2*previous.holdDown, firstHoldDown), maxHoldDown)
		}
		a.departures = slices.Delete(a.departures, k, k+1)
	}
	a.departures = append(a.departures, next)
	a.departures = slices.Delete(a.departures, 0, max(0, len(a.departures)-MaxMembers))
}

// holdsDown reports whether a replica has left too often to join now. Each change pauses the clients.
func (a *Attendance) holdsDown(addr replication.Addr, now time.Duration) bool {
	return slices.ContainsFunc(a.departures, func(d departure) bool { return d.addr.Same(addr) && now < d.leftAt+d.holdDown })
}

// Stalled returns the replicas that a master's INFO lists as online although they have acknowledged nothing for longer
// than grace. The online state is not enough, because the master keeps it until repl-timeout after a replica's host has failed.
func Stalled(masterInfo string, grace time.Duration) (stalled []replication.Addr) {
	for listed, seconds := range replication.SecondsSinceAck(masterInfo) {
		if listed.Online && seconds > int64(grace/time.Second) {
			stalled = append(stalled, replication.Addr{Host: listed.Host, IP: listed.Host, Port: listed.Port})
		}
	}
	return stalled
}
