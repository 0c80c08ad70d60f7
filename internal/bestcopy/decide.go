package bestcopy

import (
	"math"
	"slices"
	"time"

	"gosentinel/replication"
)

// roleAge is how old the INFO may be that shows a server as the master to adopt.
const roleAge = 2 * time.Second

// Decide says which server must be the master. It changes nothing.
//
// Rule: D-1.
func Decide(g *Group, request Request) Decision {
	t := newTable(g, request)
	successor, basis := t.successor()
	unfit := successor == None && t.isUnfit()
	needed := request.Manual || g.Down || unfit
	var d Decision
	switch {
	case successor != None && t.Target != 0 && t.Target != successor:
		d = Decision{Action: Wait, Server: None, Reason: g.Servers[successor].Name + " has already replaced the master"}
	case successor != None:
		d = Decision{Action: Adopt, Server: successor, Basis: basis}
	case needed:
		d = t.replace(unfit)
	default:
		d = Decision{Action: Keep, Server: t.bestCurrent()}
	}
	if d.Deadline == 0 {
		d.Deadline = Forever
	}
	d.Loss, d.Comparing, d.Accept, d.Unfit = t.restart.loss.text, t.restart.comparing, t.mayAccept(), unfit
	d.Reports, d.Limits, d.InCycle = t.reports, t.limits, t.inCycle()
	d.Protect, d.Urgent = t.endangered(d.Action), t.urgent()
	return d
}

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
		isMaster := s.Info.Role == replication.Master && !s.Candidate.Down && !s.Candidate.Disconnected
		if isMaster && matches(k) && (best == None || s.Info.MasterOffset > t.Servers[best].Info.MasterOffset) {
			best = k
		}
	}
	return best
}

// isResumed reports whether a leader promoted this server and failed before announcing it.
func (t *table) isResumed(k int) bool {
	s := &t.Servers[k]
	descends := s.Followed || t.Contains(s.Info.ReplID2)
	return s.Promoted && !s.Restarted && !s.Disowned && descends && s.Candidate.Priority != 0 && !s.Candidate.Tried
}

// hasTakenOver reports whether the master has handed over to this server.
func (t *table) hasTakenOver(k int) bool {
	s, master := &t.Servers[k], &t.Servers[Master]
	if s.Disowned || s.Owner || t.Mode == Cluster {
		return s.Owner && !s.Disowned
	}
	followed := t.AdoptHandover && master.Follows == k && !t.onlyStartedAsMaster(k)
	related := s.Info.ReplID == master.Info.ReplID || !t.hasOtherID(s.Info)
	return followed && related && s.Candidate.InfoAge <= roleAge && !s.Candidate.Node && !s.Candidate.Tried
}

// onlyStartedAsMaster reports whether the master follows a server because of the start options of
// both. If the master's process is the one that was serving, an operator has demoted it.
func (t *table) onlyStartedAsMaster(k int) bool {
	started := t.Servers[k].Restarted || t.anyDetached()
	return started && t.History.Known() && t.Servers[Master].Info.RunID != t.History.RunID
}

// anyDetached reports whether a server is detached. That shows that another Sentinel has seen a
// restart, even if this one was not watching.
func (t *table) anyDetached() bool {
	return slices.ContainsFunc(t.Servers, func(s Server) bool { return s.Info.Detached() })
}

// replace decides for a master that is down or unfit, or that an operator wants replaced.
func (t *table) replace(unfit bool) Decision {
	upstream, refusal := t.upstream()
	if upstream != None {
		return Decision{Action: Adopt, Server: upstream, Basis: Upstream}
	}
	d := t.choose(unfit)
	d.NotAdopted = refusal
	return d
}

// upstream returns the master that the configured master replicates from, if it may be adopted.
// Otherwise it returns None and, if there is such a server, the reason.
//
// Rule: D-12.
func (t *table) upstream() (int, string) {
	master := &t.Servers[Master]
	linked := t.available(Master) && master.Info.Role == replication.Replica && master.Info.LinkUp
	if !linked || master.Follows == None || t.Mode != Asynchronous || t.Manual || t.Promoting {
		return None, ""
	}
	k, in := master.Follows, t.Group.Upstream
	switch {
	case k == Outside && in == nil:
		return Outside, ""
	case k == Outside:
	case !t.available(k) || t.Servers[k].Candidate.InfoAge > roleAge:
		in = &replication.Info{}
	default:
		in = t.Servers[k].Info
	}
	// A Sentinel that has never seen a master knows no members: its file may simply name a replica.
	isMember := k != Outside && !t.Servers[k].Disowned || !t.History.Known() || t.History.Recent(in.ReplID2)
	switch {
	case in.Role == replication.Unknown:
		return None, "does not reply to INFO"
	case in.Role != replication.Master || in.RunID == master.Info.RunID:
		return None, "is not a master either and reports role:" + in.Role.String()
	case !isMember:
		return None, "is not a member of this group and is not adopted. To monitor it instead, use SENTINEL REMOVE and SENTINEL MONITOR"
	case k != Outside && t.onlyStartedAsMaster(k):
		return None, ""
	}
	return k, ""
}

// choose selects the server to promote.
//
// Rule: D-6, D-7.
func (t *table) choose(unfit bool) Decision {
	// A master that responds and has lost nothing is the best copy, so only a current replica may replace it.
	compares := t.Mode != Synchronous && (t.Manual || unfit || !t.serves(Master))
	current := t.bestCurrent()
	best := t.bestCopy(func(k int) bool { return compares && t.isPromotable(k) && (current == None || t.outranksCurrent(k)) })
	switch {
	case current != None && best == None:
		return Decision{Action: Promote, Server: current, Basis: Current}
	case current != None:
		return Decision{Action: Promote, Server: best, Basis: BestAvailable}
	case best == None || t.allLinksTooOld(unfit):
		return Decision{Action: Wait, Server: None, Guarded: t.anyGuarded()}
	case t.Manual:
		return Decision{Action: Promote, Server: best, Basis: BestAvailable, Risk: t.risk(best, nil)}
	}
	return t.waitOrPromote(best)
}

// bestCurrent returns the first of the current replicas in the usual ranking, or None.
func (t *table) bestCurrent() int {
	best := None
	for k := range t.Servers {
		if t.isCurrent(k) && (best == None || replication.Better(t.reports[k].Candidate, t.reports[best].Candidate)) {
			best = k
		}
	}
	return best
}

// bestCopy returns the included server with the best copy, or None. Estimates are not
// transitive, so they only decide between copies that no other copy is certain to beat.
//
// Rule: D-7.
func (t *table) bestCopy(include func(k int) bool) int {
	var leaders []int // the best of each set of copies whose offsets can be compared
	for k := range t.Servers {
		if include(k) {
			leaders = t.enter(leaders, k)
		}
	}
	best := None
	for _, k := range leaders {
		if best == None || t.prefers(k, best) {
			best = k
		}
	}
	return best
}

func (t *table) enter(leaders []int, k int) []int {
	own := t.reports[k].Copy
	for i, leader := range leaders {
		other := t.reports[leader].Copy
		if !shareOffsets(own, other) {
			continue
		}
		if t.prefers(k, leader) {
			leaders[i] = k
		}
		return leaders
	}
	return append(leaders, k)
}

// prefers reports whether server k is to be promoted rather than an earlier one.
func (t *table) prefers(k, other int) bool {
	if t.isForeign(k) != t.isForeign(other) && t.hasKeys(k) == t.hasKeys(other) {
		return t.isForeign(other)
	}
	own, theirs := t.reports[k].Copy, t.reports[other].Copy
	order, certain := Compare(own, theirs)
	switch {
	// The master wrote each command to its append-only file before any replica received it.
	case !certain && other == Master && t.loadedOwnAOF() && own.Keys-theirs.Keys <= theirs.Keys:
		return false
	case order != 0:
		return order > 0
	case t.serves(k) != t.serves(other): // its replicas need no full sync
		return t.serves(k)
	}
	return other != Master && replication.Better(t.reports[k].Candidate, t.reports[other].Candidate)
}

func (t *table) hasKeys(k int) bool { return t.reports[k].Copy.Keys > 0 }

// loadedOwnAOF reports whether the master has restarted from an append-only file that looks whole.
func (t *table) loadedOwnAOF() bool {
	in := t.Servers[Master].Info
	shrunk := in.AOFSize < t.Last.AOFSize && in.Keys < t.Last.Keys || in.Keys < t.lastKeys()/4
	return t.hasKeys(Master) && in.AOFSize > 0 && !hasHadLink(in) && !shrunk
}

// isIntact reports whether the master has kept its data in memory since it was demoted.
func (t *table) isIntact() bool {
	return !t.Servers[Master].Restarted && !hasHadLink(t.Servers[Master].Info)
}

func (t *table) inCycle() bool {
	return t.isIntact() && t.followsReplica(Master) && t.mayRestoreMaster()
}

// outranksCurrent reports whether a copy is certainly better than that of every current replica.
// An intact master in a replication cycle also wins a tie, because its clients can stay.
func (t *table) outranksCurrent(best int) bool {
	if t.isCurrent(best) {
		return false
	}
	winsTie := best == Master && t.inCycle()
	for k := range t.Servers {
		if !t.isCurrent(k) {
			continue
		}
		theirs := t.reports[k].Copy
		order, certain := Compare(t.reports[best].Copy, theirs)
		// A replica that was a master in between has writes that no offset accounts for.
		hasMore := certain && (order > 0 || order == 0 && winsTie) && theirs.Extra == 0
		if !hasMore || best != Master && t.isPreferred(k, best) {
			return false
		}
	}
	return true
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
	for k := range t.Servers {
		if t.isPromotable(k) && (k == Master || t.reports[k].Candidate.LinkDown <= t.limits.MaxLinkDown) {
			return false
		}
	}
	return true
}

// anyGuarded reports whether FORCE would make a replica promotable.
func (t *table) anyGuarded() bool {
	for k := range t.Servers {
		if t.reports[k].Candidate.Barred == textGuarded && t.excludes(t.Servers[k].Candidate) == "" {
			return true
		}
	}
	return false
}
