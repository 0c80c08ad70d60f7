package syncrep

import (
	"slices"

	"gosentinel/replication"
)

// Setting is one Sentinel's sync-replicas.
type Setting struct {
	Replicas int
	// Lowered says that an operator reduced it while the Sentinel was running.
	Lowered bool
}

// Target returns the k that the group should have. settings are those of the Sentinels that
// respond, out of voters. The highest wins. A Sentinel that does not respond may be the one
// that asked for the current k, so k falls without it only at the request of a majority.
//
// Rule: SY-1.
func Target(current int, settings []Setting, voters int) int {
	highest, lowered := 0, 0
	for _, s := range settings {
		if highest = max(highest, s.Replicas); s.Lowered {
			lowered++
		}
	}
	if len(settings) >= voters || 2*lowered > voters {
		return highest
	}
	return max(highest, current)
}

// Propose returns the record that the group should have under the master servers[0], without an
// epoch. Replicas in sync join, restarted members rejoin, and members that are forgotten, have
// priority 0 or are older than the master leave if enough remain. The result is usable only if it is Covered.
//
// Rule: SY-8.
func (r *Record) Propose(k int, servers []Server, forgotten []replication.Addr) Record {
	if k == 0 {
		return Record{}
	}
	next := r.Promoted(0, &servers[0], -1)
	next.Replicas = k
	for i := range servers[1:] {
		next.admit(&servers[i+1], servers[0].Info)
	}
	for i := len(next.Members) - 1; i > 0 && len(next.Members) > k+1; i-- {
		m := next.Members[i]
		if slices.ContainsFunc(forgotten, m.Addr.Same) || m.isUnfit(servers) {
			next.Members = slices.Delete(next.Members, i, i+1)
		}
	}
	if r.On() && next.Members[0].RunID == r.Members[0].RunID {
		next.Members[0] = r.Members[0] // Sentinels may spell its address differently
	}
	return next
}

// isUnfit reports whether a member replica can never replace the master servers[0].
func (m Member) isUnfit(servers []Server) bool {
	return slices.ContainsFunc(servers[1:], func(s Server) bool {
		unpromotable := s.Info != nil && s.Info.Role == replication.Replica && s.Info.Priority == 0
		return s.Addr.Same(m.Addr) && (unpromotable || s.Unwanted || s.Rejecting || !s.Version.CanFollow(servers[0].Version))
	})
}

// OlderMember returns the index of a server that is a member and older than the record's master,
// or -1. It acknowledges commands that it does not know and has skipped, so nothing may be
// confirmed until it has left.
//
// Rule: SY-15.
func (r *Record) OlderMember(servers []Server) int {
	master := slices.IndexFunc(servers, func(s Server) bool { return r.MemberAt(s.Addr) == 0 })
	if master < 0 {
		return -1
	}
	return slices.IndexFunc(servers, func(s Server) bool { return !s.Version.CanFollow(servers[master].Version) && r.MemberAt(s.Addr) > 0 })
}

// Followers counts the members other than servers[k] whose version can replicate from it.
//
// Rule: SY-15.
func (r *Record) Followers(servers []Server, k int) (n int) {
	for other, s := range servers {
		if other != k && s.Info != nil && r.MemberAt(s.Addr) >= 0 && s.Version.CanFollow(servers[k].Version) {
			n++
		}
	}
	return n
}

// admit adds a replica that is in sync, or gives its member the new run ID or address.
func (r *Record) admit(s *Server, master *replication.Info) {
	if !s.follows(master) || !s.Version.CanFollow(master.Version) {
		return
	}
	m := Member{s.Addr, s.Info.RunID}
	if (s.StaleFile || s.Incomplete) && !r.HasProcess(m.RunID) {
		return
	}
	process, address := r.MemberWith(m.RunID), r.MemberAt(m.Addr)
	switch streaming := process > 0 && r.Members[process].streamsFrom(master); {
	case streaming && address > 0 && address != process:
		// The server has two addresses, and its former process is still a member under this one.
		r.Members = slices.Delete(r.Members, address, address+1)
	case streaming || !m.encodable() || !m.streamsFrom(master) || process == 0 || address == 0:
	case process > 0 && address > 0 && address != process:
		r.Members[address] = m // it has moved to the address of a member that is gone
		r.Members = slices.Delete(r.Members, process, process+1)
	case process > 0 || address > 0:
		r.Members[max(process, address)] = m
	case !s.Excluded && !m.hasTwin(master) && s.Info.Priority != 0 && len(r.Members) < MaxMembers:
		r.Members = append(r.Members, m)
	}
}

func (s *Server) follows(master *replication.Info) bool {
	in := s.Info
	return in != nil && in.Role == replication.Replica && in.LinkUp && !in.Loading && !s.Discarded && !s.Stalled && in.ReplID == master.ReplID
}

func (m Member) streamsFrom(master *replication.Info) bool {
	return slices.ContainsFunc(master.Replicas, func(listed replication.Reported) bool { return listed.Online && m.is(listed) })
}

// hasTwin reports whether the master lists more than one replica under m's address, so that it is
// not known which of them acknowledges.
func (m Member) hasTwin(master *replication.Info) bool {
	first := slices.IndexFunc(master.Replicas, m.is)
	return first >= 0 && slices.ContainsFunc(master.Replicas[first+1:], m.is)
}

// takesFullSync reports whether the master is preparing or sending a snapshot for m.
func (m Member) takesFullSync(master *replication.Info) bool {
	return !m.streamsFrom(master) && slices.ContainsFunc(master.Replicas, m.is)
}

// Twin returns a member replica whose address the master lists more than once, or nil.
//
// Rule: SY-16.
func (r *Record) Twin(master *replication.Info) *Member {
	for k := 1; k < len(r.Members); k++ {
		if r.Members[k].hasTwin(master) {
			return &r.Members[k]
		}
	}
	return nil
}

// Holders counts the member replicas that are in sync with the master servers[0] up to an offset.
func (r *Record) Holders(servers []Server, offset int64) (n int) {
	for k, report := range r.Assess(servers).Reports {
		if k > 0 && report.Standing == Valid && report.Offset >= offset && servers[report.Server].follows(servers[0].Info) {
			n++
		}
	}
	return n
}

// Covered reports whether a proposed record may take effect: k of its replicas have reached
// offset, which the master reported after the election.
//
// Rule: SY-8.
func (r *Record) Covered(servers []Server, offset int64) bool {
	return !r.On() || r.Members[0].encodable() && isWord(r.ReplID) && r.Holders(servers, offset) >= r.Replicas
}
