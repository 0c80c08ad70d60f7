package syncrep

import (
	"cmp"
	"slices"

	"gosentinel/internal/bestcopy"
	"gosentinel/replication"
)

// Recovery is a reason to choose a master from the servers' files, when too few members are valid.
type Recovery uint8

// The results of Recover.
const (
	NoRecovery Recovery = iota
	// DurableMaster is a master that restarted with appendfsync always, so its file has every write.
	DurableMaster
	// ColdStart is a restart of more than k members. All respond, so no copy is left to wait for.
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
	// A member that was overwritten while it was running shows that an assumption does not hold.
	// The operator may still have its files.
	if slices.ContainsFunc(a.Reports, func(r Report) bool { return r.Standing != Restarted && r.Standing != Valid }) {
		return -1, NoRecovery
	}
	files, complete := r.files(a, servers)
	k := mostRecentCopy(files, servers)
	if k < 0 || !complete {
		return -1, NoRecovery
	}
	return k, ColdStart
}

// files lists the copies that a cold start compares. A replica that stopped first has left the
// group, but its file can still be the newest. It is awaited only if every member is empty.
func (r *Record) files(a *Assessment, servers []Server) (files []Report, complete bool) {
	files, complete = slices.Clone(a.Reports), true
	allEmpty := !slices.ContainsFunc(files, func(member Report) bool { return !servers[member.Server].Info.Empty })
	for k := range servers {
		s := &servers[k]
		switch {
		case a.Of(k) != nil || s.Excluded:
		case s.Info == nil || s.Info.Loading:
			complete = complete && !allEmpty
		case slices.ContainsFunc(a.Reports, func(member Report) bool { return member.logBeats(s, servers) }):
		case s.Info.Priority != 0 && (allEmpty || r.Offset(s) >= 0 || s.Copy.Era > 0):
			files = append(files, Report{Restarted, k, r.Offset(s)})
		}
	}
	return files, complete
}

// logBeats reports whether the member has loaded its own append-only file, with more keys than a
// server that is not a member has loaded. The file has no offset, but it was current when the member
// joined (SY-8), and has received every write since.
func (member Report) logBeats(nonMember *Server, servers []Server) bool {
	// A replica that kept running may have received deletions that a power cut removed from the file.
	hasReplicated := nonMember.Info.Role == replication.Replica && nonMember.Info.LinkDown >= 0
	if member.Standing != Restarted || hasReplicated {
		return false
	}
	s := &servers[member.Server]
	return s.hasOwnFile() && s.Info.AOFSize > 0 && s.Info.Keys > nonMember.Info.Keys
}

// hasOwnFile reports whether a restarted server has keys that it did not get from another server.
func (s *Server) hasOwnFile() bool {
	in := s.Info
	return !in.Empty && (in.Role == replication.Master || !in.LinkUp && in.LinkDown < 0)
}

// runningKeys returns the highest number of keys on a member that has not restarted, or -1.
func runningKeys(reports []Report, servers []Server) int64 {
	keys := int64(-1)
	for _, r := range reports {
		if r.Standing == Valid {
			keys = max(keys, servers[r.Server].Info.Keys)
		}
	}
	return keys
}

// mostRecentCopy compares the data that members have loaded or kept. It returns -1 if that is
// impossible, because an append-only file stores no replication offset.
func mostRecentCopy(reports []Report, servers []Server) int {
	former, running := reports[0], runningKeys(reports, servers)
	s := &servers[former.Server]
	hasLog := former.Offset < 0 && s.hasOwnFile() && s.Info.AOFSize > 0
	startedAsMaster := former.Offset < 0 && s.hasOwnFile() && s.Info.Role == replication.Master
	// It logged each command before any replica received it, but a power cut can truncate the log.
	if hasLog && s.Info.Keys >= running || startedAsMaster && running < 0 {
		return former.Server
	}
	best, withKeys := former, 0
	var unranked []int
	for _, r := range reports {
		in := servers[r.Server].Info
		winsTie := r.Offset == best.Offset && isPreferred(r, best, servers)
		if r.Offset > best.Offset || winsTie || best.Offset < 0 && isNewerInHistory(&servers[r.Server], &servers[best.Server]) {
			best = r
		}
		if in.Empty {
			continue
		}
		withKeys++
		copied := slices.ContainsFunc(reports, func(o Report) bool { return o.Offset >= 0 && servers[o.Server].Info.ReplID == in.ReplID })
		if r.Offset < 0 && !copied && servers[r.Server].Copy.Era == 0 && in.Keys > running {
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

// isPreferred decides between equal copies: a member that kept running, and of those the one with the better priority.
func isPreferred(r, other Report, servers []Server) bool {
	priority, otherPriority := servers[r.Server].Info.Priority, servers[other.Server].Info.Priority
	return r.Standing == Valid && priority != 0 && (other.Standing != Valid || priority < otherPriority)
}

// isNewerInHistory compares two copies that are older than the record's history.
func isNewerInHistory(a, b *Server) bool {
	order, _ := bestcopy.Compare(a.Copy, b.Copy)
	return a.Copy.Era > 0 && (b.Copy.Era == 0 || order > 0)
}

// LeastLoss returns the index of the allowed server that probably lacks the fewest writes, or -1.
// It serves an operator who has accepted a loss. better decides between a server and an earlier, equal one.
//
// Rule: SY-12.
func (r *Record) LeastLoss(servers []Server, allowed func(server int) bool, better func(server, other int) bool) int {
	a, best := r.Assess(servers), -1
	for k := range servers {
		in := servers[k].Info
		if in == nil || in.Loading || !allowed(k) {
			continue
		}
		beats := func(member Report) bool { return member.logBeats(&servers[k], servers) && allowed(member.Server) }
		if a.Of(k) == nil && slices.ContainsFunc(a.Reports, beats) {
			continue
		}
		if best < 0 {
			best = k
			continue
		}
		order := r.compare(&servers[k], &servers[best])
		if order > 0 || order == 0 && better(k, best) {
			best = k
		}
	}
	return best
}

// compare orders two servers by their data. It is stricter than bestcopy.Compare: any part of the
// record's history beats a copy that cannot be placed in it, however many keys that has.
func (r *Record) compare(a, b *Server) int {
	own, theirs := r.copyOn(a), r.copyOn(b)
	order, _ := bestcopy.Compare(own, theirs)
	return cmp.Or(cmp.Compare(own.Era, theirs.Era), order, cmp.Compare(own.Keys, theirs.Keys))
}
