package bestcopy

import (
	"slices"
	"time"

	"gosentinel/replication"
)

const (
	// restartWindow is how long a restarted master may have accepted writes and still be replaced.
	// Those writes are discarded, so a better copy that turns up later no longer wins.
	restartWindow = 10 * time.Second
	// agreementLimit is how long the peers have to agree on a loss. One that is running reconnects
	// to the master and compares it within two seconds.
	agreementLimit = 5 * time.Second
	// repairLimit is how long Sentinels that agree have to replace the master: restartWindow for
	// missing servers, and as much again for the election.
	repairLimit = 2 * restartWindow
	// reconnectTime is how long after its last reply a server is expected to be connected again.
	reconnectTime = 3 * time.Second
)

// restart is the result of comparing a restarted master with the other servers.
type restart struct {
	loss      Loss  // what the policy treats as a loss
	doubt     Loss  // what is only reported
	ahead     []int // the servers that have what the master has lost
	comparing bool  // a server that responds has not reported since the restart
	accept    bool
}

// checkRestart compares a restarted master with each other server.
//
// Rule: D-9.
func (t *table) checkRestart() restart {
	if t.History.Pending == 0 || !t.serves(Master) {
		return restart{}
	}
	inTime := t.mayUndoRestart()
	if !inTime && t.LossFound != 0 {
		return restart{accept: true}
	}
	var r restart
	var absent bool
	for k := 1; k < len(t.Servers); k++ {
		switch {
		case t.Servers[k].Disowned:
		case t.isComparable(k):
			r.add(k, t.lacks(Master, k), inTime, t.OnLoss)
		case t.willReport(k):
			r.comparing = true
		default:
			absent = true
		}
	}
	r.ahead = append(r.ahead, t.laterThan(r.ahead)...)
	mayTurnUp := r.comparing || (absent && inTime)
	r.accept = !r.loss.Exists() && !mayTurnUp
	return r
}

// laterThan returns the other replicas at a later position than one of the given servers. They prove no
// loss themselves, because they have no keys or a doubtful file, but promoting the older copy would undo writes.
//
// Rule: D-10.
func (t *table) laterThan(ahead []int) []int {
	return t.where(func(k int) bool {
		switch {
		case k == Master, slices.Contains(ahead, k):
			return false
		case t.Servers[k].Disowned, !t.isComparable(k):
			return false
		}
		return slices.ContainsFunc(ahead, func(other int) bool {
			order, _ := t.compareWithTrusted(k, other)
			return order > 0
		})
	})
}

// add takes the result of the comparison with server k.
func (r *restart) add(k int, found Loss, inTime bool, policy LossPolicy) {
	required := proven
	if policy == FailOverIfPossible {
		required = possible
	}
	switch {
	case found.certainty >= required && inTime:
		if !r.loss.Exists() {
			r.loss = found
		}
		r.ahead = append(r.ahead, k)
	case found.certainty >= suspected && !r.doubt.Exists():
		r.doubt = found
	}
}

// isComparable reports whether a server's INFO can be compared with the restarted master.
func (t *table) isComparable(k int) bool {
	s := &t.Servers[k]
	awaitsSettings := s.PersistenceQueried || t.Servers[Master].PersistenceQueried
	switch {
	case !t.available(k), s.Candidate.InfoAge > t.Now-t.RestartSeen:
		return false
	case awaitsSettings && t.doubtAbout(k) != noDoubt, s.PersistenceQueried && !t.keptRunning(k):
		return false
	case s.Follows != Master, !s.Info.LinkUp, t.reports[k].Copy.Placed(), !t.History.Known():
		return true
	}
	// A master takes a new ID for its first replica, and that replica may report it first.
	return s.Info.ReplID == t.Servers[Master].Info.ReplID
}

// willReport reports whether a server that has not been compared is likely to be in a moment.
func (t *table) willReport(k int) bool {
	s := &t.Servers[k]
	switch {
	case s.Info.Loading:
		return false
	case s.Presence == Present && s.PersistenceQueried:
		return true // however late it has returned, it must not be reattached just before that reply
	case t.LossFound == 0 && t.Now >= t.RestartSeen+restartWindow:
		return false
	case s.Presence == Unreachable:
		// Each role change closes the connections of the other Sentinels.
		return t.Now < s.Since+reconnectTime
	}
	return s.Presence != Stopped
}

// mayUndoRestart reports whether the restarted master may still be replaced by a better copy.
//
// Rule: D-10.
func (t *table) mayUndoRestart() bool {
	master := &t.Servers[Master]
	switch {
	case t.LossFound != 0 && t.LossAgreed:
		return t.Now < t.LossFound+repairLimit
	case t.LossFound != 0:
		return t.Now < t.LossFound+agreementLimit
	case t.Now <= master.Since+restartWindow:
		return true
	case t.Now < master.Since+repairLimit && t.anyDetached():
		return true // a peer has found a loss in time
	case !t.History.Known():
		return false
	}
	// Replacing a master without new data discards nothing, so a missing server gets the usual wait.
	hasNothingNew := master.Info.Empty || master.Info.Unwritten
	return hasNothingNew && t.Now-max(master.Since, t.RestartSeen) < t.EmptyWait
}

// sharesLoss reports whether promoting a replica would make a restarted master's loss permanent.
//
// Rule: D-10.
func (t *table) sharesLoss(k int) bool {
	if t.serves(Master) && !slices.Contains(t.restart.ahead, k) {
		return slices.ContainsFunc(t.restart.ahead, t.isAllowed) || t.isDownForLoss()
	}
	// The master may have failed again, or be a replica, after it has passed its copy on.
	if !t.copiedRestartedMaster(k) {
		return false
	}
	for other := 1; other < len(t.Servers); other++ {
		// What the master has written since its latest restart is no reason to keep it.
		if t.copiedServingMaster(other) {
			continue
		}
		canReplace := t.available(other) && t.isAllowed(other)
		if canReplace && t.lacks(k, other).certainty == proven {
			return true
		}
	}
	return false
}

func (t *table) copiedServingMaster(k int) bool {
	return t.serves(Master) && t.Servers[k].Info.ReplID == t.Servers[Master].Info.ReplID
}

// isDownForLoss holds even while the better copy is out of sight for a moment.
func (t *table) isDownForLoss() bool { return t.LossFound != 0 && t.Down && !t.Manual }

func (t *table) copiedRestartedMaster(k int) bool {
	master, id := &t.Servers[Master], t.Servers[k].Info.ReplID
	switch {
	case t.History.isPending(id):
		return true
	case t.segmentOf(id) != nil:
		return false // the ID is from before the restart
	}
	return master.Restarted && id == master.Info.ReplID
}

// isUnfit reports whether the master responds but must be replaced.
//
// Rule: D-10, D-11.
func (t *table) isUnfit() bool {
	master := &t.Servers[Master]
	switch {
	case t.Mode == Synchronous, master.Presence != Present:
		return false
	case t.Mode == Cluster:
		// An outdated replica never takes a shard over (CL-43).
		canReplace := func(k int) bool { return t.isPromotable(k) && !t.reports[k].Candidate.Unsynced }
		return t.OnLoss != ReportOnly && slices.ContainsFunc(t.restart.ahead, canReplace)
	case master.Info.Role != replication.Replica:
		return t.OnLoss != ReportOnly && slices.ContainsFunc(t.restart.ahead, t.isPromotable)
	case t.followsRunningReplica() && t.Now < t.RestartSeen+t.DownAfter:
		// No server can synchronize in a cycle, so there is time for an operator to choose the new master.
		return false
	case master.Restarted && t.History.Known():
		return true
	}
	return master.Follows > Master && t.onlyStartedAsMaster(master.Follows)
}

func (t *table) followsRunningReplica() bool {
	if !t.followsReplica(Master) {
		return false
	}
	source := t.Servers[Master].Follows
	return t.available(source) && !t.Servers[source].Restarted
}
