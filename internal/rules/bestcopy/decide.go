package bestcopy

import (
	"math"

	"gosentinel/replication"
)

// Decide says which server must be the master. It changes nothing.
//
// Rule: D-1.
func Decide(g *Group, request Request) Decision {
	t := newTable(g, request)
	successor, basis := t.successor()
	unfit := successor == None && t.isUnfit()
	var d Decision
	switch {
	case successor != None:
		d = t.adopt(successor, basis)
	case request.Manual, g.Down, unfit:
		d = t.replace(unfit)
	default:
		d = Decision{Action: Keep, Server: t.bestCurrent()}
	}
	if d.Deadline == 0 {
		d.Deadline = Forever
	}
	d.Loss, d.Doubt, d.Unfit = t.restart.loss, t.restart.doubt, unfit
	d.Comparing, d.Accept = t.restart.comparing, t.restart.accept
	d.Reports, d.Limits, d.InCycle = t.reports, t.limits, t.inCycle()
	d.Protect, d.Urgent = t.endangered(d.Action, d.Reason.Cause), t.urgent()
	return d
}

func (t *table) adopt(successor int, basis Basis) Decision {
	if t.Target != 0 && t.Target != successor {
		return Decision{Action: Wait, Server: None, Reason: Reason{Cause: AlreadyReplaced, Server: t.Servers[successor].Name}}
	}
	return Decision{Action: Adopt, Server: successor, Basis: basis}
}

// replace decides for a master that is down or unfit, or that an operator wants replaced.
func (t *table) replace(unfit bool) Decision {
	master := &t.Servers[Master]
	upstream, objection := t.upstream()
	switch {
	case upstream != None:
		return Decision{Action: Adopt, Server: upstream, Basis: Upstream}
	// Without a history, an outdated file looks like a migration or a staging copy. Promoting a replica would split
	// the data in the first case, and end the copying in the others.
	case objection.cause == sourceUnlisted:
		source := replication.Join(master.Info.MasterHost, master.Info.MasterPort)
		return Decision{Action: Wait, Server: None, Reason: Reason{Cause: UnlistedSource, Server: source}}
	case objection.Exists() && !t.History.Known() && master.Follows == Outside:
		return Decision{Action: Wait, Server: None, NotAdopted: objection}
	}
	d := t.choose(unfit)
	d.NotAdopted = objection
	return d
}

// choose selects the server to promote.
//
// Rule: D-6, D-7.
func (t *table) choose(unfit bool) Decision {
	current := t.bestCurrent()
	best, estimate := Best(t.contenders(current, unfit), t.winsTie)
	switch {
	case current != None && !t.Manual && t.masterOnlyReplies() && t.allReplicasMissWrites():
		return t.awaitRunningMaster(current, false, unfit)
	case current != None && best != Master && t.mayRestartWithMoreData():
		return t.awaitRestart(current, unfit)
	case current != None && best == None:
		return Decision{Action: Promote, Server: current, Basis: Current}
	case current != None:
		return Decision{Action: Promote, Server: best, Basis: BestAvailable}
	case best != None && !t.Manual && t.masterOnlyReplies():
		return t.awaitRunningMaster(best, estimate, unfit)
	case best == None, t.allLinksTooOld(unfit):
		return Decision{Action: Wait, Server: None, Guarded: t.anyGuarded()}
	case t.Manual:
		return Decision{Action: Promote, Server: best, Basis: BestAvailable, Risk: t.risk(best, nil, estimate)}
	}
	return t.waitOrPromote(best, estimate)
}

// bestCurrent returns the first of the current replicas in the usual ranking, or None.
func (t *table) bestCurrent() int {
	best := None
	for k := range t.Servers {
		if !t.isCurrent(k) {
			continue
		}
		if best == None || replication.Better(t.reports[k].Candidate, t.reports[best].Candidate) {
			best = k
		}
	}
	return best
}

// contenders returns the copies that may be promoted although they are not known to be current.
//
// Rule: D-7.
func (t *table) contenders(current int, unfit bool) []Entry {
	if t.Mode == Synchronous {
		return nil
	}
	// A master that responds and has lost nothing is the best copy.
	masterIsBest := t.serves(Master) && !unfit
	if masterIsBest && !t.Manual {
		return nil
	}
	var entries []Entry
	for _, k := range t.where(t.isPromotable) {
		if current == None || t.outranksCurrent(k) {
			entries = append(entries, t.entry(k))
		}
	}
	return entries
}

func (t *table) entry(k int) Entry {
	e := Entry{Server: k, Info: t.Servers[k].Info, Copy: t.reports[k].Copy, WasMaster: k == Master}
	e.Source = SourceOf(e.Info, e.Copy)
	e.Incumbent = startedAsMaster(e) && t.Servers[Master].Info.Role == replication.Replica
	switch {
	case e.Source == NoData:
	case e.Info.Loading, t.isForeign(k):
		e.Source = Unrelated
	case k == Master && t.isIntact():
		e.Source = Running
	case t.Last.Offset > 0 && t.wasUpToDate(k):
		e.Source = Continuous // this snapshot is known to be recent
	}
	return e
}

// startedAsMaster also recognizes a Redis 6.2 server that has been detached since. It has loaded a
// snapshot without the position, which a replica would have restored.
func startedAsMaster(e Entry) bool {
	if e.Info.Role == replication.Master {
		return true
	}
	lostPosition := e.Source == Undated && !e.Copy.Placed() && !hasHadLink(e.Info)
	return lostPosition && e.Info.Detached() && !e.Info.ReportsLoad
}

// winsTie decides between server k and an earlier one whose copy ranks the same.
func (t *table) winsTie(k, other int) bool {
	age, otherAge := t.streamAge(k), t.streamAge(other)
	switch {
	case age != otherAge:
		// A master without a backlog accepts writes without advancing its offset. They reach its first
		// replica in a full sync, under a new replication ID.
		return age < otherAge
	case t.serves(k) != t.serves(other):
		return t.serves(k) // its replicas need no full sync
	case other == Master:
		return false // its clients can stay
	}
	candidate, rival := t.reports[k].Candidate, t.reports[other].Candidate
	if t.shareID(k, other) {
		candidate.Foreign = rival.Foreign // one stream is one data set
	}
	return replication.Better(candidate, rival)
}

// streamAge is the lowest idAge among the servers with k's replication ID. They have the same
// stream, but one that has taken a full sync no longer reports the ID from which it branched.
func (t *table) streamAge(k int) int {
	age := t.idAge(t.Servers[k].Info)
	for _, other := range t.where(t.isPromotable) {
		if t.shareID(k, other) {
			age = min(age, t.idAge(t.Servers[other].Info))
		}
	}
	return age
}

func (t *table) hasKeys(k int) bool { return t.reports[k].Copy.Keys > 0 }

// isIntact reports whether the master has kept its data in memory since it was demoted.
func (t *table) isIntact() bool {
	return !t.Servers[Master].Restarted && !hasHadLink(t.Servers[Master].Info)
}

func (t *table) inCycle() bool {
	return t.isIntact() && t.followsReplica(Master) && t.mayRestoreMaster()
}

// outranksCurrent reports whether a copy is certainly better than that of every current replica.
func (t *table) outranksCurrent(k int) bool {
	for _, current := range t.where(t.isCurrent) {
		if !t.outranks(k, current) {
			return false
		}
	}
	return true
}

func (t *table) outranks(k, current int) bool {
	// A replica that was a master in between has writes that only its own replication ID accounts for.
	if t.reports[current].Copy.Extra != 0 && !t.shareID(k, current) {
		return false
	}
	order, known := t.compareWithTrusted(k, current)
	switch {
	case !known && k == Master && t.Servers[current].FellBehind:
		return t.masterIsWhole() // an append-only file has no position
	case !known, order < 0:
		return false
	case k == Master:
		// An intact master in a replication cycle wins a tie, because its clients can stay.
		return order > 0 || t.inCycle()
	}
	return order > 0 && !t.isPreferred(current, k)
}

// compareWithTrusted is Compare for server k and one whose copy is known to be the group's data. What k
// has received outside the group's history counts only if the trusted server has the same stream.
func (t *table) compareWithTrusted(k, trusted int) (order int, known bool) {
	own := t.reports[k].Copy
	if !t.shareID(k, trusted) {
		own.Extra = 0
	}
	return Compare(own, t.reports[trusted].Copy)
}

func (t *table) shareID(k, other int) bool {
	return t.Servers[k].Info.ReplID == t.Servers[other].Info.ReplID
}

// isPreferred reports whether the configuration ranks current replica k before another replica,
// whatever their offsets.
func (t *table) isPreferred(k, other int) bool {
	rival := t.reports[other].Candidate
	rival.Unsynced, rival.Foreign, rival.Offset = false, false, math.MaxInt64
	return replication.Better(t.reports[k].Candidate, rival)
}

// allLinksTooOld reports whether Redis Sentinel would refuse every candidate, because its link
// broke long before the master failed. Promoting one would lose data that Redis Sentinel keeps.
//
// Rule: D-8.
func (t *table) allLinksTooOld(unfit bool) bool {
	if t.Force || unfit {
		return false
	}
	for _, k := range t.where(t.isPromotable) {
		if k == Master || t.reports[k].Candidate.LinkDown <= t.limits.MaxLinkDown {
			return false
		}
	}
	return true
}

// anyGuarded reports whether FORCE would make a replica promotable.
func (t *table) anyGuarded() bool {
	for k := range t.Servers {
		if t.reports[k].isGuarded && t.isAllowed(k) {
			return true
		}
	}
	return false
}
