package syncrep

import (
	"slices"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// recordEra places the record's replication history after every era that a Sentinel has saved.
const recordEra = bestcopy.MaxBranches + 1

// recover selects a master from the servers' files when the master has restarted and too few
// members are valid. The server that it selects may not be promotable.
//
// Rule: SY-10, SY-11.
func (s *selection) recover() Choice {
	none := Choice{Server: bestcopy.None, Awaited: bestcopy.None}
	master := s.members.Reports[0]
	if s.members.Required >= 0 || master.Standing != Restarted {
		return none
	}
	if s.hasCompleteFile(master.Server) {
		return Choice{Server: master.Server, Basis: DurableMaster, Awaited: bestcopy.None}
	}
	var entries []bestcopy.Entry
	for _, report := range s.members.Reports {
		switch report.Standing {
		case Valid, Restarted, Rejecting:
			entries = append(entries, s.entry(report.Server))
		case Unreachable:
		default:
			// A member that is loading may have the best copy. One that was overwritten while it was running
			// shows that an assumption does not hold, and the operator may still have its files.
			return none
		}
	}
	if len(entries) < len(s.Members) {
		intact, waited := s.intactFiles(entries)
		if !waited {
			none.IntactFiles = intact
			return none
		}
	}
	membersHaveData := slices.ContainsFunc(entries, holdsGroupData)
	// A replica that stopped first has left the group, but its snapshot can still be the newest.
	for k, server := range s.servers {
		switch {
		case s.members.Of(k) != nil, server.Excluded:
		case !server.hasLoaded() && !membersHaveData:
			none.AwaitsFormerMember = true
			return none
		case server.hasLoaded() && server.Info.Priority != 0:
			entries = append(entries, s.entry(k))
		}
	}
	return s.best(entries, ColdStart)
}

// intactFiles reports whether the former master, which is entries[0], and k other members have
// loaded intact append-only files, and whether they have also waited for the missing members.
//
// The master's file lacks only what it had not synced, which bounds the loss. The other files expose
// its truncation, and their servers can acknowledge writes. A member that kept running does not
// count: after at most k restarts, no write may be lost, and a missing member may have the only copy.
func (s *selection) intactFiles(entries []bestcopy.Entry) (intact, waited bool) {
	master := entries[0]
	if !bestcopy.LoadedIntactFile(master, entries) {
		return false, false
	}
	files, waitedFiles := 0, 0
	for _, e := range entries[1:] {
		if s.members.Of(e.Server).Standing != Restarted || !bestcopy.LoadedIntactFile(e, entries) {
			continue
		}
		files++
		if s.servers[e.Server].Waited {
			waitedFiles++
		}
	}
	return files >= s.Replicas, waitedFiles >= s.Replicas && s.servers[master.Server].Waited && !s.WaitsForAll
}

// holdsGroupData excludes an empty snapshot, which the group's first full sync may have left.
func holdsGroupData(e bestcopy.Entry) bool { return !e.Info.Empty || e.Source >= bestcopy.Continuous }

func (s *Server) hasLoaded() bool { return s.Info != nil && !s.Info.Loading }

// hasCompleteFile reports whether the restarted master has loaded every write that it acknowledged.
func (s *selection) hasCompleteFile(k int) bool {
	server := &s.servers[k]
	// A replica that has had a link holds another server's data.
	hasSynced := server.Info.Role == replication.Replica && server.Info.LinkDown >= 0
	if !server.Durable || hasSynced || membership.Shortened(server.Info) {
		return false
	}
	return s.entry(k).Source != bestcopy.NoData
}

// leastLoss selects the promotable server that probably lacks the fewest writes.
//
// Rule: SY-12.
func (s *selection) leastLoss() Choice {
	var entries []bestcopy.Entry
	for k, server := range s.servers {
		if server.hasLoaded() && server.Promotable {
			entries = append(entries, s.entry(k))
		}
	}
	return s.best(entries, Forced)
}

func (s *selection) best(entries []bestcopy.Entry, basis Basis) Choice {
	server, estimate := bestcopy.Best(entries, s.prefers)
	return Choice{Server: server, Basis: basis, Estimate: estimate, Awaited: bestcopy.None}
}

// entry describes a loaded server for the ranking, with what the record adds to its INFO.
func (s *selection) entry(k int) bestcopy.Entry {
	server, report := &s.servers[k], s.members.Of(k)
	e := bestcopy.Entry{Server: k, Info: server.Info, Copy: server.Copy, WasMaster: k == s.members.Reports[0].Server}
	offset := s.Offset(server)
	if offset >= 0 {
		e.Copy = bestcopy.Copy{Era: recordEra, Offset: offset}
	}
	// The offset of a server that has skipped commands overstates its data.
	hasGaps := server.Incomplete && !s.isValid(k)
	if hasGaps || server.Discarded {
		e.Copy = bestcopy.Copy{}
	}
	e.Copy.Keys = server.Info.Keys
	e.Source = bestcopy.SourceOf(e.Info, e.Copy)
	restartedMember := report != nil && report.Standing == Restarted
	switch {
	case s.isValid(k):
		e.Source = bestcopy.Running
	case restartedMember && !hasGaps:
	case e.Copy.Placed():
		e.Source = bestcopy.Undated // it may have left the group long ago
	default:
		e.Source = min(e.Source, bestcopy.Unrelated)
	}
	return e
}
