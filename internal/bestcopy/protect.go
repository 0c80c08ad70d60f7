package bestcopy

import "gosentinel/replication"

// endangered lists the servers through which the best copy could be replaced before the decision
// is carried out: replicas that would synchronize with whatever starts at their source's address,
// and restarted masters from which a returning server would synchronize.
//
// Rule: D-14.
func (t *table) endangered(action Action) []int {
	pending := action == Promote || action == Wait
	if !pending || t.Mode != Asynchronous || t.Manual || t.serves(Master) && !t.isUnfit() {
		return nil
	}
	var servers []int
	for k := range t.Servers {
		s := &t.Servers[k]
		// Another leader may just have pointed it to a new master.
		hasNewMaster := s.Follows > Master && t.serves(s.Follows) && !t.Servers[s.Follows].Restarted
		isStray := k != Master && t.serves(k) && s.Restarted && t.History.Known() && !t.isForeign(k)
		if t.awaitsSync(k) && !hasNewMaster || isStray && action == Wait {
			servers = append(servers, k)
		}
	}
	return servers
}

// urgent lists the replicas that are about to replace their copy with the worse one of a restarted
// server other than the master. That takes seconds, which is less than failure detection.
//
// Rule: D-14.
func (t *table) urgent() []int {
	if t.Mode != Asynchronous || !t.History.Known() {
		return nil
	}
	var servers []int
	for k := range t.Servers {
		source := t.Servers[k].Follows
		// Otherwise an operator has pointed it to the running process, as in a restore.
		unintended := t.Servers[k].Restarted || t.Servers[k].SourceRestarted
		if source <= Master || !t.Servers[source].Restarted || !unintended || !t.awaitsSync(k) {
			continue
		}
		order, _ := Compare(t.reports[k].Copy, t.reports[source].Copy)
		if order > 0 && t.Servers[source].Presence == Present {
			servers = append(servers, k)
		}
	}
	return servers
}

// awaitsSync reports whether a server with a copy that could be promoted is a replica without a link.
func (t *table) awaitsSync(k int) bool {
	s := &t.Servers[k]
	unlinked := s.Info.Role == replication.Replica && !s.Info.LinkUp
	return unlinked && t.available(k) && t.hasKeys(k) && t.isPromotable(k) && (k != Master || s.Restarted)
}
