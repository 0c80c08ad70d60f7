package bestcopy

import (
	"slices"
	"time"

	"gosentinel/replication"
)

// table is a Group with the assessment of each server.
type table struct {
	*Group
	Request
	locator
	// currentIDs are the replication IDs of the master's present data.
	currentIDs []string
	newest     int64
	limits     replication.Limits
	reports    []Report
	restart    restart
}

func newTable(g *Group, request Request) *table {
	t := &table{Group: g, Request: request, locator: newLocator(g), currentIDs: g.currentIDs(), limits: g.Limits}
	t.newest = offsetOf(g.Servers[Master].Info)
	if g.History.Pending == 0 { // offsets start again after some restarts
		t.newest = max(t.newest, g.Last.Offset)
	}
	for k := 1; k < len(g.Servers); k++ {
		in := g.Servers[k].Info
		if !t.hasOtherID(in) {
			t.newest = max(t.newest, in.Offset)
		}
	}
	t.limits.ByHand, t.limits.Newest = request.Manual, t.newest
	t.reports = make([]Report, len(g.Servers))
	for k := range g.Servers {
		t.reports[k] = t.assess(k)
	}
	t.restart = t.checkRestart()
	for k := range t.reports {
		r := &t.reports[k]
		if r.Candidate.Barred == nil {
			r.Candidate.Barred, r.isGuarded = t.dataBar(k)
		}
		r.Rejection = replication.Reject(r.Candidate, t.limits)
	}
	return t
}

// where returns the servers that match.
func (t *table) where(matches func(k int) bool) []int {
	var servers []int
	for k := range t.Servers {
		if matches(k) {
			servers = append(servers, k)
		}
	}
	return servers
}

// currentIDs returns the master's replication IDs and those that replicas received from it.
func (g *Group) currentIDs() []string {
	var ids []string
	replicas := g.Servers[1:]
	for k := range replicas {
		ids = appendID(ids, replicas[k].Record.SyncedID)
	}
	// The saved history of a Sentinel that has not reached this master may be out of date.
	reached := g.Last.ReplID != "" || g.History.Pending > 0
	if !reached {
		if len(ids) == 0 {
			ids = g.followerIDs()
		}
		if len(ids) > 0 {
			return ids
		}
	}
	ids = appendID(ids, g.Last.ReplID)
	for _, b := range g.History.Branches {
		if g.History.Recent(b.ID) {
			ids = appendID(ids, b.ID)
		}
	}
	return ids
}

// followerIDs returns the replication IDs of the replicas that follow the master and have had a link.
func (g *Group) followerIDs() (ids []string) {
	for _, s := range g.Servers[1:] {
		switch {
		case s.Follows != Master, !hasHadLink(s.Info):
		case s.Restarted && g.History.Known(): // that link may have been with another restarted server
		default:
			ids = appendID(ids, s.Info.ReplID)
		}
	}
	return ids
}

func appendID(ids []string, id string) []string {
	if id == "" || slices.Contains(ids, id) {
		return ids
	}
	return append(ids, id)
}

// HasOtherID reports whether a server's replication ID is known not to be the master's. Its offset
// then says nothing about its replication lag.
func (g *Group) HasOtherID(in *replication.Info) bool {
	t := table{currentIDs: g.currentIDs()}
	return t.hasOtherID(in)
}

func (t *table) hasOtherID(in *replication.Info) bool {
	if in.ReplID == "" || !t.Known() {
		return false
	}
	return !t.Contains(in.ReplID) && !t.Contains(in.ReplID2)
}

func isLinked(in *replication.Info) bool { return in.Role == replication.Replica && in.LinkUp }

func hasHadLink(in *replication.Info) bool { return in.Role == replication.Replica && in.LinkDown >= 0 }

// evidenceHistory presents a table to replication.Assess.
type evidenceHistory struct{ *table }

func (h evidenceHistory) Newest() int64               { return max(h.newest, h.Last.Offset) }
func (h evidenceHistory) LastServed() time.Duration   { return h.Memory.LastServed }
func (h evidenceHistory) LinkDeadline() time.Duration { return h.Memory.LinkDeadline }

func (t *table) Known() bool             { return len(t.currentIDs) > 0 }
func (t *table) Contains(id string) bool { return slices.Contains(t.currentIDs, id) }

func (t *table) GrewFrom(id string) bool {
	return id != "" && slices.ContainsFunc(t.branches, func(b Branch) bool { return b.Parent == id && t.Contains(b.ID) })
}

// assess locates a server's copy, and decides whether a replica is current.
//
// Rule: D-4, D-6.
func (t *table) assess(k int) Report {
	s := &t.Servers[k]
	r := Report{Candidate: s.Candidate}
	if t.holdsCopy(k) {
		r.Copy = t.locate(s.Info)
	}
	if k == Master || t.Mode == Synchronous {
		return r
	}
	r.Candidate.Evidence = t.evidence(k, r.Copy)
	r.Candidate.Unsynced = r.Candidate.Evidence != replication.HasData
	r.Candidate.Foreign = t.hasOtherID(s.Info)
	return r
}

// holdsCopy reports whether a server has the data that its replication ID and offset describe.
func (t *table) holdsCopy(k int) bool {
	s := &t.Servers[k]
	switch {
	case s.Info.Loading, s.Info.Discarded():
		return false
	case k == Master, s.Info.ReplID == "":
		return true
	}
	return s.Record.Holds(s.Info, s.Info.ReplID)
}

// evidence adds to replication.Assess what the other servers and the history show.
func (t *table) evidence(k int, own Copy) replication.Evidence {
	s := &t.Servers[k]
	evidence := replication.Assess(s.Info, s.Record, evidenceHistory{t})
	switch {
	case s.Presence == Unreported && s.Info.Role != replication.Unknown:
		return replication.Unreported
	case s.OtherShard:
		return replication.OtherHistory
	case evidence == replication.OtherHistory && own.Placed():
		return replication.Outdated
	case evidence != replication.HasData:
		return evidence
	case t.Mode == Cluster && s.Info.Role == replication.Replica && s.Info.Empty && !hasHadLink(s.Info) && t.lastKeys() > 0:
		return replication.Discarded // CLUSTER RESET deletes a replica's keys, and keeps its position
	case s.Info.Empty && !own.Placed() && t.History.Keys > 0 && t.startedEmpty(k, own, Copy{Keys: t.lastKeys()}):
		return replication.OtherHistory // it may have copied a master that restarted empty
	case t.missedFailover(k), t.copiedRestartedServer(k):
		return replication.Outdated
	case t.snapshotMayBeOld(k, own):
		return replication.Unproven
	}
	return evidence
}

// progressSlack is how long the master may have run on after a Progress that still counts as its
// last. It is the period at which a replica without a link is queried.
const progressSlack = time.Second

// snapshotMayBeOld reports whether a replica has loaded a snapshot that is not known to have the
// master's last offset.
func (t *table) snapshotMayBeOld(k int, own Copy) bool {
	s := &t.Servers[k]
	switch {
	case t.Mode != Asynchronous, s.Info.ReplID == "":
		return false
	case !s.Restarted, hasHadLink(s.Info):
		return false
	case keepsAOF(s.Info):
		// Only the snapshot of a supervised stop has a position. The master may have stopped a moment later.
		return own.Placed()
	case t.Progress.At < t.Memory.LastServed-progressSlack:
		return true // a healthy group is queried only every 10 s, so the last offset is unknown
	}
	return offsetOf(s.Info) < t.Progress.Offset
}

// copiedRestartedServer reports whether a replica's last link was not to the master and followed a
// restart. Its link timer then says nothing about the age of its data.
func (t *table) copiedRestartedServer(k int) bool {
	s := &t.Servers[k]
	switch {
	case !t.History.Known(), !hasHadLink(s.Info), t.Contains(s.Info.ReplID):
		return false
	case s.Restarted:
		return true
	}
	return s.Follows > Master && t.Servers[s.Follows].Restarted
}

// missedFailover reports whether a server has had no link or receives another master's writes,
// while this Sentinel knows the configured master only from a peer's announcement.
func (t *table) missedFailover(k int) bool {
	in := t.Servers[k].Info
	switch {
	case !t.History.Known(), t.History.RunID != "":
		return false
	case !hasHadLink(in):
		return true
	}
	return in.LinkUp && t.followsOtherMaster(k)
}

func (t *table) followsOtherMaster(k int) bool {
	source := t.Servers[k].Follows
	return source > Master && t.serves(source)
}

// dataBar says why a replica's data excludes it, or returns nil. isGuarded says that FORCE would lift that bar.
//
// Rule: D-10, D-13, G-48.
func (t *table) dataBar(k int) (why replication.Bar, isGuarded bool) {
	s := &t.Servers[k]
	switch {
	case k == Master:
	case t.RefuseForeign && t.hasOtherID(s.Info):
		return otherDataSet, false
	case t.Mode == Synchronous || t.Force || s.Presence > Unreported:
	case t.sharesLoss(k) && s.Info.ReplID == t.Servers[Master].Info.ReplID:
		return copiedLoss, false
	case t.sharesLoss(k):
		return lacksLostData, false
	case t.guardsMaster() && !t.hasMastersData(k):
		return protectedMaster, true
	}
	return nil, false
}

// guardsMaster reports whether a manual failover would replace a master that responds and may have keys.
func (t *table) guardsMaster() bool {
	s := &t.Servers[Master]
	switch {
	case !t.Manual, t.Mode == Cluster:
		return false
	case t.Down, s.Presence > Unreported, s.Info.Role == replication.Replica:
		return false
	case t.available(Master) && s.Info.Empty:
		return false
	}
	return !t.restart.loss.Exists()
}

// hasMastersData reports whether a replica is current and still receives the master's writes.
func (t *table) hasMastersData(k int) bool {
	in, master := t.Servers[k].Info, t.Servers[Master].Info
	switch {
	case t.reports[k].Candidate.Unsynced:
		return false
	case master.Loading:
		return true // no replica can be linked to it
	}
	// A link to a master that has since restarted can stay up until it times out.
	return isLinked(in) && in.ReplID == master.ReplID
}

// available reports whether a server's copy can be read now.
func (t *table) available(k int) bool {
	return t.Servers[k].Presence == Present && !t.Servers[k].Info.Loading
}

// serves reports whether a server is available and reports the master role.
func (t *table) serves(k int) bool {
	return t.available(k) && t.Servers[k].Info.Role == replication.Master
}

// isForeign reports whether a server holds another group's data. That is certain only if it has
// replicated from elsewhere; a server that has loaded a file may simply have lost its ID.
//
// Rule: D-4.
func (t *table) isForeign(k int) bool {
	s, own := &t.Servers[k], t.reports[k].Copy
	switch {
	case s.Disowned, s.OtherShard, s.Candidate.Node:
		return true
	case own.Placed(), !hasHadLink(s.Info):
		return false
	case t.Last.ReplID == "", t.mayHaveUnseenID(k):
		return false // the master's replication ID is unknown
	case k != Master && !t.hasOtherID(s.Info):
		return false
	}
	// It may have copied a member that has loaded a file.
	for other := range t.Servers {
		isSource := t.reports[other].Copy.Stream == own.Stream && !hasHadLink(t.Servers[other].Info)
		if isSource && !t.Servers[other].Disowned {
			return false
		}
	}
	return true
}

// mayHaveUnseenID reports whether a replica may have synchronized with the master after this
// Sentinel's last INFO. A master without a backlog takes a new replication ID for that.
func (t *table) mayHaveUnseenID(k int) bool {
	s := &t.Servers[k]
	switch {
	case !t.Last.NoBacklog:
		return false
	case !hasHadLink(s.Info), t.reports[k].Copy.Placed():
		return false
	}
	return s.Follows == Master || s.Info.Detached()
}

// isCurrent reports whether a replica is eligible and known to have the master's data.
func (t *table) isCurrent(k int) bool {
	return k != Master && !t.reports[k].Rejection.Applies() && !t.reports[k].Candidate.Unsynced
}

// excludes reports whether something prevents a promotion of a replica whatever its copy is worth.
func (t *table) excludes(c replication.Candidate) bool {
	c.Unsynced, c.LinkDown = false, 0
	return replication.Reject(c, t.limits).Applies()
}

// isAllowed reports whether nothing but its data can prevent a promotion of a replica.
func (t *table) isAllowed(k int) bool { return !t.excludes(t.Servers[k].Candidate) }

// isPromotable reports whether a server may be promoted if it has the best copy.
//
// Rule: D-7.
func (t *table) isPromotable(k int) bool {
	if k == Master {
		return t.mayRestoreMaster()
	}
	if t.excludes(t.reports[k].Candidate) {
		return false
	}
	if t.Manual {
		return true
	}
	return t.available(k) && !t.isForeign(k)
}

// mayRestoreMaster reports whether the configured master is a replica without a working source.
func (t *table) mayRestoreMaster() bool {
	s := &t.Servers[Master]
	switch {
	case t.Mode != Asynchronous:
		return false
	case t.Target != 0, t.Promoting, s.Candidate.Barred != nil:
		return false // the request needs a replica
	case !t.available(Master), s.Info.Role != replication.Replica, s.Info.LinkUp:
		return false
	case !t.Manual && t.copiesUnlistedSource():
		return false // its promotion would silently end the copying
	case s.Info.Syncing && !s.Restarted:
		return false // an operator has demoted it, and its source is only slow
	case hasHadLink(s.Info) && !t.followsReplica(Master):
		return false // its source may only be out of this Sentinel's reach
	}
	return s.Info.Failover <= replication.NoFailover
}

// followsReplica reports whether a server follows a replica of the group, as it does in a cycle.
func (t *table) followsReplica(k int) bool {
	source := t.Servers[k].Follows
	return source >= 0 && t.Servers[source].Info.Role == replication.Replica
}
