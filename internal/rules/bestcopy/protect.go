package bestcopy

import (
	"slices"

	"gosentinel/replication"
)

// endangered lists the servers through which the best copy could be replaced before the decision
// is carried out: replicas that would synchronize with whatever starts at their source's address,
// and restarted masters from which a returning server would synchronize.
//
// Rule: D-14.
func (t *table) endangered(action Action, cause WaitCause) []int {
	switch {
	case action == Keep, action == Adopt, t.Mode != Asynchronous, t.Manual:
		return nil
	case cause == UnlistedSource:
		return nil // the replicas are meant to copy what the master receives
	case t.serves(Master) && !t.isUnfit():
		return nil
	case action == Wait && t.masterOnlyReplies() && t.Servers[Master].RepliesToInfo && !t.Servers[Master].Restarted:
		return nil // a replica that syncs with it becomes current, which ends the wait
	}
	return t.where(func(k int) bool {
		if t.serves(k) {
			return action == Wait && t.isStrayMaster(k)
		}
		return t.awaitsSync(k) && !t.hasNewMaster(k)
	})
}

// isStrayMaster reports whether a master has that role only from its start options.
func (t *table) isStrayMaster(k int) bool {
	if k == Master || !t.History.Known() {
		return false
	}
	return t.Servers[k].Restarted && !t.isForeign(k)
}

// hasNewMaster reports whether another leader may just have pointed a replica to a promoted server.
func (t *table) hasNewMaster(k int) bool {
	return t.followsOtherMaster(k) && !t.Servers[t.Servers[k].Follows].Restarted
}

// urgent lists the replicas that are about to replace their copy with that of a restarted server
// other than the master. That takes seconds, which is less than failure detection.
//
// Rule: D-14.
func (t *table) urgent() []int {
	if t.Mode != Asynchronous || !t.History.Known() {
		return nil
	}
	return t.where(t.mayCopyWorseServer)
}

func (t *table) mayCopyWorseServer(k int) bool {
	s := &t.Servers[k]
	if s.Follows <= Master || !t.awaitsSync(k) {
		return false
	}
	source := &t.Servers[s.Follows]
	switch {
	case !source.Restarted, source.Presence != Present:
		return false
	case !s.Restarted && !s.SourceRestarted:
		return false // an operator has pointed it to the running process, as in a restore
	}
	order, known := Compare(t.reports[k].Copy, t.reports[s.Follows].Copy)
	return !known || order > 0
}

// awaitsSync reports whether a server with a copy that could be promoted is a replica without a link.
func (t *table) awaitsSync(k int) bool {
	s := &t.Servers[k]
	switch {
	case s.Info.Role != replication.Replica, s.Info.LinkUp, !t.available(k):
		return false
	case k == Master && !s.Restarted:
		return false // an operator has demoted it
	}
	isWorthKeeping := t.hasKeys(k) || slices.Contains(t.restart.ahead, k)
	return isWorthKeeping && t.isPromotable(k)
}
