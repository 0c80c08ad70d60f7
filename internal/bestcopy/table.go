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
		if r.Candidate.Barred == "" {
			r.Candidate.Barred = t.dataBar(k)
		}
		r.Rejection = replication.Reject(r.Candidate, t.limits)
	}
	return t
}

// currentIDs returns the master's replication IDs and those that replicas received from it. A
// Sentinel that has not reached this master trusts the replicas that follow it and have had a
// link, because its saved history may be out of date.
func (g *Group) currentIDs() []string {
	var ids []string
	add := func(id string) {
		if id != "" && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	replicas := g.Servers[1:]
	for k := range replicas {
		add(replicas[k].Record.SyncedID)
	}
	reached := g.Last.ReplID != "" || g.History.Pending > 0
	if !reached && len(ids) == 0 {
		for k := range replicas {
			s := &replicas[k]
			// A replica that has just started may have had that link with another restarted server.
			unproven := s.Restarted && g.History.Known()
			if s.Follows == Master && hasHadLink(s.Info) && !unproven {
				add(s.Info.ReplID)
			}
		}
	}
	if reached || len(ids) == 0 {
		add(g.Last.ReplID)
		for _, b := range g.History.Branches {
			if g.History.Recent(b.ID) {
				add(b.ID)
			}
		}
	}
	return ids
}

// HasOtherID reports whether a server's replication ID is known not to be the master's. Its offset
// then says nothing about its replication lag.
func (g *Group) HasOtherID(in *replication.Info) bool {
	t := table{currentIDs: g.currentIDs()}
	return t.hasOtherID(in)
}

func (t *table) hasOtherID(in *replication.Info) bool {
	return in.ReplID != "" && t.Known() && !t.Contains(in.ReplID) && !t.Contains(in.ReplID2)
}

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
	discarded := s.Info.Discarded() || k != Master && s.Info.ReplID != "" && !s.Record.Holds(s.Info, s.Info.ReplID)
	if !s.Info.Loading && !discarded {
		r.Copy = t.locate(s.Info)
	}
	if k == Master || t.Mode == Synchronous {
		return r
	}
	// It may have copied a master that restarted empty.
	emptied := s.Info.Empty && t.History.Keys > 0 && r.Copy.Era == 0
	evidence := replication.Assess(s.Info, s.Record, evidenceHistory{t})
	switch {
	case s.Presence == Unreported && s.Info.Role != replication.Unknown:
		evidence = replication.Unreported
	case s.OtherShard, evidence == replication.HasData && emptied:
		evidence = replication.OtherHistory
	case evidence == replication.OtherHistory && r.Copy.Era > 0:
		evidence = replication.Outdated
	case evidence == replication.HasData && (t.missedFailover(k) || t.copiedRestartedServer(k)):
		evidence = replication.Outdated
	case evidence == replication.HasData && t.snapshotMayBeOld(k):
		evidence = replication.Unproven
	}
	r.Candidate.Evidence, r.Candidate.Unsynced = evidence, evidence != replication.HasData
	r.Candidate.Foreign = t.hasOtherID(s.Info)
	return r
}

// progressSlack is how long the master may have run on after a Progress that still counts as its
// last. It is the period at which a replica without a link is queried.
const progressSlack = time.Second

// snapshotMayBeOld reports whether a replica has loaded a snapshot that is not known to have the
// master's last offset. A healthy group is queried only every 10 s, so if all servers stop together,
// the highest known offset can be that old.
func (t *table) snapshotMayBeOld(k int) bool {
	s := &t.Servers[k]
	fromSnapshot := s.Restarted && s.Info.ReplID != "" && !hasHadLink(s.Info) && s.Info.AOFSize == 0
	isLast := t.Progress.At >= t.Memory.LastServed-progressSlack && offsetOf(s.Info) >= t.Progress.Offset
	return t.Mode == Asynchronous && fromSnapshot && !isLast
}

// copiedRestartedServer reports whether a replica's last link was not to the master and followed a
// restart. Its link timer then says nothing about the age of its data.
func (t *table) copiedRestartedServer(k int) bool {
	s := &t.Servers[k]
	restarted := s.Restarted || s.Follows > Master && t.Servers[s.Follows].Restarted
	return restarted && t.History.Known() && hasHadLink(s.Info) && !t.Contains(s.Info.ReplID)
}

// missedFailover reports whether a server has had no link or receives another master's writes,
// while this Sentinel knows the configured master only from a peer's announcement.
func (t *table) missedFailover(k int) bool {
	s := &t.Servers[k]
	neverReached := t.History.Known() && t.History.RunID == ""
	followsOtherMaster := s.Info.LinkUp && s.Follows > Master && t.serves(s.Follows)
	return neverReached && (!hasHadLink(s.Info) || followsOtherMaster)
}

// dataBar says why a replica's data excludes it, or returns "".
//
// Rule: D-10, D-13, G-48.
func (t *table) dataBar(k int) string {
	s := &t.Servers[k]
	switch {
	case k == Master:
	case t.RefuseForeign && t.hasOtherID(s.Info):
		return "it holds a different data set"
	case t.Mode != Asynchronous || t.Force || s.Presence > Unreported:
	case t.sharesLoss(k) && s.Info.ReplID == t.Servers[Master].Info.ReplID:
		return "it already replicates from the restarted master"
	case t.sharesLoss(k):
		return "it does not have the data that the restarted master has lost"
	case t.guardsMaster() && !t.hasMastersData(k):
		return textGuarded
	}
	return ""
}

const textGuarded = "it is not in sync with the master, which is up and would lose its data"

// guardsMaster reports whether a manual failover would replace a master that responds and may have keys.
func (t *table) guardsMaster() bool {
	s := &t.Servers[Master]
	responds := !t.Down && s.Presence <= Unreported && s.Info.Role != replication.Replica
	isEmpty := t.available(Master) && s.Info.Empty
	return t.Manual && responds && !isEmpty && t.restart.loss.text == ""
}

// hasMastersData reports whether a replica is current and still receives the master's writes.
func (t *table) hasMastersData(k int) bool {
	in := t.Servers[k].Info
	// A link to a master that has since restarted can stay up until it times out.
	linked := in.Role == replication.Replica && in.LinkUp && in.ReplID == t.Servers[Master].Info.ReplID
	// No replica can be linked to a master that is loading.
	return (linked || t.Servers[Master].Info.Loading) && !t.reports[k].Candidate.Unsynced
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
	if s.Disowned || s.OtherShard || s.Candidate.Node {
		return true
	}
	if own.Era > 0 || t.Last.ReplID == "" || !hasHadLink(s.Info) || k != Master && !t.hasOtherID(s.Info) {
		return false
	}
	if t.mayHaveUnseenID(k) {
		return false
	}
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
	followedMaster := hasHadLink(s.Info) && (s.Follows == Master || s.Info.Detached())
	return t.Last.NoBacklog && followedMaster && t.reports[k].Copy.Era == 0
}

// isCurrent reports whether a replica is eligible and known to have the master's data.
func (t *table) isCurrent(k int) bool {
	return k != Master && t.reports[k].Rejection == "" && !t.reports[k].Candidate.Unsynced
}

// excludes returns what prevents a promotion of a replica whatever its copy is worth, or "".
func (t *table) excludes(c replication.Candidate) string {
	c.Unsynced, c.LinkDown = false, 0
	return replication.Reject(c, t.limits)
}

// isPromotable reports whether a server may be promoted if it has the best copy.
//
// Rule: D-7.
func (t *table) isPromotable(k int) bool {
	if k == Master {
		return t.mayRestoreMaster()
	}
	if t.excludes(t.reports[k].Candidate) != "" {
		return false
	}
	return t.Manual || t.available(k) && !t.isForeign(k)
}

// mayRestoreMaster reports whether the configured master is a replica without a working source.
func (t *table) mayRestoreMaster() bool {
	s := &t.Servers[Master]
	allowed := t.Mode == Asynchronous && t.Target == 0 && !t.Promoting && s.Candidate.Barred == ""
	if !allowed || !t.available(Master) || s.Info.Role != replication.Replica || s.Info.LinkUp {
		return false
	}
	// A master that an operator has demoted may have a source that is only slow, or out of our reach.
	hasSource := s.Info.Syncing && !s.Restarted || hasHadLink(s.Info) && !t.followsReplica(Master)
	return !hasSource && s.Info.Failover <= replication.NoFailover
}

// followsReplica reports whether a server follows a replica of the group, as it does in a cycle.
func (t *table) followsReplica(k int) bool {
	source := t.Servers[k].Follows
	return source >= 0 && t.Servers[source].Info.Role == replication.Replica
}
