package syncrep

import (
	"slices"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
)

// afterCleanStop improves the choice c, for which every restarted member has counted as lost, with the
// members that have forgotten nothing.
//
// Rule: SY-31.
func (r *Record) afterCleanStop(c Choice, servers []Server, request Request) Choice {
	if c.Basis == Complete || request.Planned {
		return c
	}
	resumed := r.withResumed(servers)
	if resumed == nil {
		return c
	}
	request.hasResumed = true
	better := resumed.decide(servers, request)
	if better.Basis != Complete {
		return c
	}
	better.IsCleanStop = true
	chosen := &servers[better.Server]
	// Waiting adds no safety. But hosts boot at different speeds, and replicas can continue without a full sync
	// only from the former master.
	isLoading := slices.ContainsFunc(better.Reports, func(report Report) bool { return report.Standing == Loading })
	isDue := chosen.Waited && !isLoading && !membership.Preparing(chosen.Info)
	switch {
	case isDue, c.Basis == Forced:
		return better
	case c.Server == bestcopy.None:
		c.IsCleanStop = true
	}
	return c
}

// withResumed returns r with the present process of each member that has forgotten nothing, or nil if there is
// none. The result serves one decision and is never stored, so no claim lets a server confirm a write.
func (r *Record) withResumed(servers []Server) *Record {
	var resumed *Record
	for k, m := range r.Members {
		report := r.assess(m, servers)
		if report.Standing != Restarted || report.Offset < 0 || !r.resumes(m, &servers[report.Server]) {
			continue
		}
		if resumed == nil {
			resumed = new(*r)
			resumed.Members = slices.Clone(r.Members)
		}
		resumed.Members[k].RunID = servers[report.Server].Info.RunID
	}
	return resumed
}

// resumes reports whether s, the server at m's address, has every write that m has acknowledged under r.
func (r *Record) resumes(m Member, s *Server) bool {
	switch {
	case s.CleanStop.RunID != m.RunID:
		return false // the disk is another server's, or an earlier or later process wrote it
	case s.CleanStop.Master != r.Members[0].RunID:
		// Proxies count a replica by its address. If r's master outlived the snapshot, a later process
		// may have acknowledged more under r, and the disk may have been restored since.
		return false
	}
	// A snapshot keeps the offset of a server that had discarded its data for a full sync.
	return !s.Info.Empty && !r.HasProcess(s.Info.RunID)
}
