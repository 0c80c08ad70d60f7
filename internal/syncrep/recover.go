package syncrep

import (
	"slices"

	"gosentinel/replication"
)

// Recovery is a reason to choose a master from the servers' files, when too few members are valid.
type Recovery uint8

// The results of Recover.
const (
	NoRecovery Recovery = iota
	// DurableMaster is a master that restarted with appendfsync always, so its file has every write.
	DurableMaster
	// ColdStart is a restart of all members. No copy is left to wait for.
	ColdStart
)

// Recover returns the index of the server to make the master although a has no quorum, or -1.
//
// Rule: SY-10, SY-11.
func (r *Record) Recover(a *Assessment, servers []Server) (int, Recovery) {
	if !r.On() || a.Required >= 0 || a.Reports[0].Standing != Restarted {
		return -1, NoRecovery
	}
	master := a.Reports[0].Server
	if s := &servers[master]; s.Durable && s.hasOwnFile() {
		return master, DurableMaster
	}
	if slices.ContainsFunc(a.Reports, func(r Report) bool { return r.Standing != Restarted }) {
		return -1, NoRecovery
	}
	if k := mostRecentFile(a.Reports, servers); k >= 0 {
		return k, ColdStart
	}
	return -1, NoRecovery
}

// hasOwnFile reports whether a restarted server has keys that it did not get from another server.
func (s *Server) hasOwnFile() bool {
	in := s.Info
	return !in.Empty && (in.Role == replication.Master || !in.LinkUp && in.LinkDown < 0)
}

// mostRecentFile compares the data that restarted members have loaded. It returns -1 if that is
// impossible, because an append-only file stores no replication offset.
func mostRecentFile(reports []Report, servers []Server) int {
	former := reports[0]
	if s := &servers[former.Server]; former.Offset < 0 && s.hasOwnFile() && (s.Info.AOFSize > 0 || s.Info.Role == replication.Master) {
		return former.Server // it wrote each command before any replica received it
	}
	best, withKeys := former, 0
	var unranked []int
	for _, r := range reports {
		in := servers[r.Server].Info
		if r.Offset > best.Offset {
			best = r
		}
		if in.Empty {
			continue
		}
		withKeys++
		copied := slices.ContainsFunc(reports, func(o Report) bool { return o.Offset >= 0 && servers[o.Server].Info.ReplID == in.ReplID })
		if r.Offset < 0 && !copied {
			unranked = append(unranked, r.Server)
		}
	}
	switch {
	case len(unranked) == 0:
		return best.Server
	case withKeys == 1:
		return unranked[0]
	}
	return -1
}

// LeastLoss returns the index of the allowed server that probably lacks the fewest writes, or -1.
// It serves an operator who has accepted a loss. better decides between a server and an earlier, equal one.
//
// Rule: SY-12.
func (r *Record) LeastLoss(servers []Server, allowed func(server int) bool, better func(server, other int) bool) int {
	rank := func(k int) []int64 { return []int64{r.Offset(&servers[k]), servers[k].Info.Keys} }
	best := -1
	for k := range servers {
		if in := servers[k].Info; in == nil || in.Loading || !allowed(k) {
			continue
		}
		if best < 0 || slices.Compare(rank(k), rank(best)) > 0 || slices.Equal(rank(k), rank(best)) && better(k, best) {
			best = k
		}
	}
	return best
}
