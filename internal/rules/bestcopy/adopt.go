package bestcopy

import (
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// roleAge is how old the INFO may be that shows a server as the master to adopt.
const roleAge = 2 * time.Second

// roleGrace is what Redis Sentinel adds to down-after for a master that reports the replica role.
const roleGrace = 20 * time.Second

// successor returns the server that has already taken the master's place, or None. It may have
// accepted writes, so any other choice would lose them.
//
// Rule: D-12.
func (t *table) successor() (int, Basis) {
	k := t.highest(t.hasTakenOver)
	if k != None {
		return k, Handover
	}
	return t.highest(t.isResumed), Resumed
}

// highest returns the matching master with the highest offset, or None.
func (t *table) highest(matches func(k int) bool) int {
	best := None
	for k := 1; k < len(t.Servers); k++ {
		s := &t.Servers[k]
		switch {
		case s.Candidate.Down, s.Candidate.Disconnected, s.Disowned:
		case s.Info.Role != replication.Master, !matches(k):
		case best == None, s.Info.MasterOffset > t.Servers[best].Info.MasterOffset:
			best = k
		}
	}
	return best
}

// isResumed reports whether a leader promoted this server and failed before announcing it.
func (t *table) isResumed(k int) bool {
	s := &t.Servers[k]
	switch {
	case !s.Promoted, s.Restarted:
		return false
	case s.Candidate.Priority == 0:
		return false // no leader selects it
	case s.Candidate.Tried:
		return false
	}
	return s.Followed || t.Contains(s.Info.ReplID2)
}

// hasTakenOver reports whether the master has handed over to this server.
func (t *table) hasTakenOver(k int) bool {
	s, master := &t.Servers[k], &t.Servers[Master]
	switch {
	case s.Owner:
		return true
	case t.Mode == Cluster, s.Candidate.Node:
		return false // only the slots show which node is the master
	case !t.AdoptHandover, master.Follows != k, t.onlyStartedAsMaster(k):
		return false
	case s.Candidate.InfoAge > roleAge, s.Candidate.Tried:
		return false
	}
	return s.Info.ReplID == master.Info.ReplID || !t.hasOtherID(s.Info)
}

// onlyStartedAsMaster reports whether the master follows a server because of the start options of both.
func (t *table) onlyStartedAsMaster(k int) bool {
	if !t.History.Known() {
		return false
	}
	if t.Servers[Master].Info.RunID == t.History.RunID {
		return false // the master has not restarted, so an operator has demoted it
	}
	return t.Servers[k].Restarted || t.anyDetached()
}

// anyDetached reports whether a server is detached. That shows that another Sentinel has seen a
// restart, even if this one was not watching.
func (t *table) anyDetached() bool {
	return slices.ContainsFunc(t.Servers, func(s Server) bool { return s.Info.Detached() })
}

// upstream returns the master that the configured master replicates from, if it may be adopted.
// Otherwise it returns None and, if there is such a server, the reason.
//
// Rule: D-12.
func (t *table) upstream() (int, Objection) {
	master := &t.Servers[Master]
	k, in := master.Follows, t.Group.Upstream
	switch {
	case t.Mode != Asynchronous, t.Manual, t.Promoting:
		return None, Objection{}
	case t.copiesUnlistedSource() && (t.linkMayReturn() || len(t.where(t.isPromotable)) == 0):
		return None, Objection{cause: sourceUnlisted} // a brief outage must not end a migration
	case !t.available(Master), !isLinked(master.Info), k == None:
		return None, Objection{}
	case !t.History.Known() && !t.isListed(k):
		return None, Objection{cause: sourceUnlisted} // its INFO could change nothing, so it is not sent the password
	case k == Outside && in == nil:
		return Outside, Objection{}
	case k == Outside:
	case !t.available(k), t.Servers[k].Candidate.InfoAge > roleAge:
		in = &replication.Info{}
	default:
		in = t.Servers[k].Info
	}
	switch {
	case in.Role == replication.Unknown:
		return None, Objection{cause: sourceUnresponsive}
	case in.Role != replication.Master, in.RunID == master.Info.RunID:
		return None, Objection{sourceNotMaster, in.Role}
	case !t.isListed(k) && !t.History.Recent(in.ReplID2): // a server that was promoted from the group's data is a member too
		return None, Objection{cause: sourceNotMember}
	case k != Outside && t.onlyStartedAsMaster(k):
		return None, Objection{}
	}
	return k, Objection{}
}

// copiesUnlistedSource reports whether the configured master may be the target of a migration, whatever the state of its link.
func (t *table) copiesUnlistedSource() bool {
	master := &t.Servers[Master]
	mayBeRestarting := t.Now < master.Since+t.DownAfter+roleGrace
	return (t.available(Master) || mayBeRestarting) && master.Follows == Outside && !membership.Unassigned(master.Info) && !t.History.Known() && !t.isListed(Outside)
}

// linkMayReturn reports whether the master's link has been down for less time than Redis Sentinel waits for a master
// that reports the replica role.
func (t *table) linkMayReturn() bool {
	in := t.Servers[Master].Info
	downFor := in.LinkDown
	if !hasHadLink(in) {
		downFor = in.Uptime
	}
	return in.LinkUp || in.Syncing || downFor < t.DownAfter+roleGrace
}

// isListed reports whether this Sentinel's files, or an operator, name the master's source k as a member.
func (t *table) isListed(k int) bool {
	switch {
	case k != Outside:
		return !t.Servers[k].Disowned
	case t.History.Known():
		return false // the known replicas are newer than any listing
	case t.Listing == Remembered:
		// The addresses may have a new use by now.
		return !t.mayBeMigrating() && (t.Seed == nil || !t.Seed.isForeign())
	}
	return t.Listing == Permitted
}

// mayBeMigrating reports whether the master looks like the target of a migration: it has replicas of its own, and has taken
// a full sync, which clears the second replication ID. A failover would have moved the replicas to the new master.
func (t *table) mayBeMigrating() bool {
	master := t.Servers[Master].Info
	// A replica that is restarting or reconnecting is not in the master's INFO.
	followsMaster := func(s Server) bool { return s.Follows == Master }
	return !hasSecondID(master) && (len(master.Replicas) > 0 || slices.ContainsFunc(t.Servers[Master+1:], followsMaster))
}
