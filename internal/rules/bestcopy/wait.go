package bestcopy

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/internal/rules/membership"
)

// waitOrPromote decides when no replica is current and best has the best available copy.
//
// Rule: D-8.
func (t *table) waitOrPromote(best int, estimate bool) Decision {
	s := &t.Servers[best]
	if t.mustAwaitMaster(best) {
		reason := Reason{Cause: LinkAgeUnknown, Server: s.Name}
		return Decision{Action: Wait, Server: best, Basis: BestAvailable, Deadline: Forever, Reason: reason, AwaitsMaster: true}
	}
	// The master's shortened file lacks some writes, but a replica that stopped earlier may lack many more. The wait
	// continues while that master is stopped for its repair.
	if best != Master && t.Mode == Asynchronous && t.Policy.Wait != 0 && membership.Shortened(t.Servers[Master].Info) {
		return Decision{Action: Wait, Server: best, Basis: BestAvailable, Deadline: Forever, Reason: Reason{Cause: ShortenedMaster}}
	}
	rivals := t.where(func(k int) bool { return t.isRival(k, best) })
	awaited := slices.DeleteFunc(slices.Clone(rivals), func(k int) bool { return !t.isWorthAwaiting(k, best) })
	d := Decision{Action: Wait, Server: best, Basis: BestAvailable, Deadline: t.deadline(best, awaited)}
	d.Reason = Reason{Cause: BetterCopy, Server: s.Name, awaited: t.list(awaited)}
	if t.Now >= d.Deadline && membership.Preparing(s.Info) {
		d.Deadline = after(s.Since, t.Policy.Wait)
		d.Reason = Reason{Cause: WritingFile, Server: s.Name}
	}
	if t.Now < d.Deadline {
		return d
	}
	return Decision{Action: Promote, Server: best, Basis: BestAvailable, Risk: t.risk(best, rivals, estimate)}
}

// errorReplyGap is the longest time between the error replies of a running server. It gets a PING
// every second, and a connection that it has closed is opened again within reconnectTime.
const errorReplyGap = time.Second + reconnectTime

// masterOnlyReplies reports whether the master is running but cannot serve. It is not missing, and
// it has the data, so the default wait for a missing server does not limit the wait for it.
func (t *table) masterOnlyReplies() bool {
	if t.Mode != Asynchronous || t.Policy.Wait == 0 || t.available(Master) {
		return false
	}
	isLoading := t.Servers[Master].Presence == Present
	return isLoading || (t.lastErrorReply() != 0 && t.Now-t.lastErrorReply() <= errorReplyGap)
}

// lastErrorReply is ErrorReplyAt, or 0 if the error says nothing about the data. After a power cut, a
// master without persistence may be empty, and may refuse the INFO that would show it.
func (t *table) lastErrorReply() time.Duration {
	if t.isVolatile(Master) && t.Servers[Master].Info.RunID == "" {
		return 0
	}
	return t.ErrorReplyAt
}

// allReplicasMissWrites reports whether the master's offset shows that it has continued without any
// replica. A replica still counts as current for a while after its link has broken.
func (t *table) allReplicasMissWrites() bool {
	lastWrite := cmp.Or(t.RejectingFrom, t.Servers[Master].Info.MasterOffset)
	for _, k := range t.where(t.isPromotable) {
		replica := t.Servers[k].Info
		if isLinked(replica) || !t.shareID(k, Master) || replica.Offset >= lastWrite {
			return false
		}
	}
	return true
}

func (t *table) awaitRunningMaster(best int, estimate, unfit bool) Decision {
	master := &t.Servers[Master]
	// Loading ends without an operator, so it needs no deadline.
	isLoading := master.Presence == Present
	// A deadline would be a false promise if another rule forbids the promotion anyway.
	isForbidden := t.allLinksTooOld(unfit) || t.mustAwaitMaster(best)
	if t.WaitIsExplicit && !isLoading && !isForbidden {
		return t.waitOrPromote(best, estimate)
	}
	return Decision{
		Action: Wait, Server: best, Basis: BestAvailable, AwaitsMaster: true, MasterReplies: true,
		Reason:     Reason{Cause: MasterRunning, Server: master.Name},
		NeedsForce: !t.Down || t.allLinksTooOld(unfit),
	}
}

// mayRestartWithMoreData reports whether every eligible replica has fallen behind, while Redis Sentinel would
// still be waiting for the master. Only refused-after and unreachable-after find a master down that early.
//
// Rule: D-8.
func (t *table) mayRestartWithMoreData() bool {
	switch {
	case t.Mode != Asynchronous, t.Manual, t.Policy.Wait == 0:
		return false
	case t.isVolatile(Master), t.available(Master):
		return false // it has no file, or its copy has been compared
	case slices.ContainsFunc(t.where(t.isCurrent), func(k int) bool { return !t.Servers[k].FellBehind }):
		return false
	}
	isLoading := t.Servers[Master].Presence == Present
	return isLoading || t.Now < t.LastServed+t.DownAfter
}

func (t *table) awaitRestart(best int, unfit bool) Decision {
	if t.Servers[Master].Presence == Present {
		return t.awaitRunningMaster(best, false, unfit)
	}
	reason := Reason{Cause: MasterMayRestart, Server: t.Servers[Master].Name}
	return Decision{Action: Wait, Server: best, Basis: BestAvailable, Deadline: t.LastServed + t.DownAfter, Reason: reason}
}

// mustAwaitMaster applies the rule of allLinksTooOld to a replica whose restart has erased the age of
// its link. Only this Sentinel's own record can then show that the link was recent.
func (t *table) mustAwaitMaster(best int) bool {
	if !t.WaitForMaster || t.available(Master) || t.groupWasEmpty() {
		return false
	}
	// A Sentinel that has not reached the master does not know when it failed.
	if t.LastServed == 0 {
		return true
	}
	return !t.Servers[best].Record.LinkedSince(t.LinkDeadline)
}

// isRival reports whether a server cannot be promoted now but may have a better copy than best.
func (t *table) isRival(k, best int) bool {
	switch {
	case k == best, t.Servers[k].Disowned:
		return false
	case !t.available(k):
		return true
	case t.isPromotable(k), t.isForeign(k):
		return false
	case t.copiedServingMaster(k):
		return false // it is the master that has lost data, or a copy of it
	}
	pair := []Entry{t.entry(best), t.entry(k)}
	winner, _ := Best(pair, func(server, _ int) bool { return server == best })
	return winner == k
}

func (t *table) isWorthAwaiting(k, best int) bool {
	s, wait := &t.Servers[k], t.Policy.Wait
	if !t.hasKeys(best) && t.mayHaveKeys(k) {
		wait = t.EmptyWait
	}
	switch {
	case s.Presence <= Unreported, wait == Forever:
		return true
	case k != Master && t.Progress.At-s.Since > wait:
		return false // it had already been missing for a whole wait while the master was serving
	case s.Presence == Stopped && t.isVolatile(k):
		// Its data has ended with its process, unless a firewall is what refuses the connections.
		return !t.hasKeys(best)
	}
	return true
}

func (t *table) isVolatile(k int) bool { return slices.Contains(t.History.Volatile, t.Servers[k].Name) }

// deadline is when the wait for the awaited servers ends.
func (t *table) deadline(best int, awaited []int) time.Duration {
	start := t.Now
	if t.Down {
		start = t.DownSince
	}
	switch {
	case len(awaited) == 0:
		return t.Now
	case best == Master && t.masterIsWhole():
		return t.Now
	case t.serves(Master) && t.Mode == Cluster:
		return t.Now // a cluster node cannot be detached, so a full sync would replace the best copy meanwhile
	case t.serves(Master):
		// It accepts writes meanwhile, and the failover discards them.
		return start + min(t.Policy.Wait, restartWindow)
	}
	// After a power cut the servers return one by one, so the wait begins with the first of them.
	start = max(start, t.firstReturn(best))
	// An operator who repairs the master may have to restart it.
	if !t.WaitIsExplicit {
		start = max(start, t.lastErrorReply())
	}
	if t.hasKeys(best) || !slices.ContainsFunc(awaited, t.mayHaveKeys) {
		return after(start, t.Policy.Wait)
	}
	// An empty master would erase everything. Loading ends without an operator, so it does not use up the wait.
	for _, k := range awaited {
		if t.Servers[k].Info.Loading {
			start = max(start, t.Servers[k].Since)
		}
	}
	return after(start, t.EmptyWait)
}

func after(start, wait time.Duration) time.Duration {
	if wait == Forever {
		return Forever
	}
	return start + wait
}

func (t *table) firstReturn(best int) time.Duration {
	first := t.Servers[best].Since
	for _, k := range t.where(t.isPromotable) {
		if t.hasKeys(k) {
			first = min(first, t.Servers[k].Since)
		}
	}
	return first
}

func (t *table) mayHaveKeys(k int) bool {
	if t.Servers[k].Presence == Present {
		return true // it is loading, or it is awaited because it has the better copy
	}
	return !t.groupWasEmpty() && !t.isVolatile(k)
}

// masterIsWhole reports whether no replica can have more than the master, which is now a replica itself.
func (t *table) masterIsWhole() bool {
	in, e := t.Servers[Master].Info, t.entry(Master)
	switch {
	case e.Source == Running:
		return true
	case e.Source != Continuous, !keepsAOF(in), hasHadLink(in):
		return false
	case e.Copy.Placed():
		return e.Copy.Offset >= t.Last.Offset
	case t.Last.AOFSize > 0:
		// A rewrite also shortens the file, but removes no key.
		return in.AOFSize >= t.Last.AOFSize || in.Keys >= t.Last.Keys
	}
	// The saved key count is accurate within a factor of two. A lower one is only a reason to wait.
	return in.Keys >= t.lastKeys()/2
}

// risk says what a promotion of best may lose.
func (t *table) risk(best int, rivals []int, estimate bool) Risk {
	own := t.reports[best].Copy
	r := Risk{IsEstimate: estimate}
	if len(rivals) > 0 && t.entry(best).Source != Running {
		r.rivals = t.list(rivals)
	}
	if t.Manual && t.reports[best].Candidate.Unsynced {
		r.evidence = t.reports[best].Candidate.Evidence
	}
	inLatestEra := t.inLatestEra(own)
	switch {
	case inLatestEra && own.Offset < t.Last.Offset:
		r.missingBytes, r.keys, r.masterKeys = t.Last.Offset-own.Offset, own.Keys, t.Last.Keys
	case !inLatestEra && own.Keys < t.Last.Keys:
		r.keys, r.masterKeys = own.Keys, t.Last.Keys
	}
	return r
}
