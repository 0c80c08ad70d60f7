package syncrep

import (
	"slices"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// Server is what a Sentinel knows about one monitored server.
type Server struct {
	Addr replication.Addr
	// Info is nil if the server has not replied recently enough for the decision at hand.
	Info *replication.Info
	// Version is that of its latest reply, however old.
	Version replication.Version
	// Discarded says that it flushed its data for a full sync that did not finish.
	Discarded bool
	// Copy is the place of its data in the replication history that the Sentinel has saved, which
	// goes further back than a record. Only a cold start uses it.
	Copy bestcopy.Copy
	// Stopped says that its host refuses connections.
	Stopped bool
	// Stalled says that the master lists it as a replica that has stopped acknowledging.
	Stalled bool
	// Incomplete says that it may have skipped commands since its last full sync.
	Incomplete bool
	// StaleFile says that it has restarted or taken a full sync, and is still rewriting its append-only file.
	StaleFile bool
	// Unwanted says that it must leave, because this Sentinel never promotes it.
	Unwanted bool
	// Durable says that this process is known to run with appendfsync always.
	Durable bool
	// Excluded says that it must not become a member, for example because this Sentinel never promotes it.
	Excluded bool
	// Rejecting says that this process has rejected a replicated command since its last full sync.
	Rejecting bool
	// StoppedGroup says that rejections have stopped the group since its own latest one.
	StoppedGroup bool
	// ModuleFailures is the number of its failed module commands. Only NextRepair uses it.
	ModuleFailures int64
	// FlushesEarly says that it is known to delete its data before a snapshot has arrived.
	FlushesEarly bool
	// Waited says that it has waited long enough for missing members since it loaded its data.
	Waited bool
	// CleanStop is what its supervisor claims for the process of Info. Only Decide uses it.
	CleanStop membership.CleanStop
	// Promotable says that nothing but its data can prevent its promotion, and Candidate is its
	// rank. Only Decide uses them.
	Promotable bool
	Candidate  replication.Candidate
}

// Standing says whether a member's offset can be trusted.
type Standing uint8

// Only a Valid member has the data up to its offset.
const (
	Valid Standing = iota
	Unreachable
	Loading
	Restarted
	Discarded
	OtherHistory
	Rejecting
)

// String is the code in replies and JSON.
func (s Standing) String() string {
	return [...]string{"valid", "unreachable", "loading", "restarted", "discarded", "other-history", "rejecting"}[s]
}

// Describe completes a sentence that starts with the member's name.
func (s Standing) Describe() string {
	return [...]string{
		"has its data", "is not responding", "is loading", "has restarted and has not rejoined",
		"discarded its data for a full sync", "has another replication history", "has rejected replicated commands",
	}[s]
}

// Report is the assessment of one member.
type Report struct {
	Standing Standing
	Server   int   // index in the servers that were assessed; -1 if it is not among them
	Offset   int64 // how much of the record's history it has, or -1
}

// Assessment is the result of Assess.
type Assessment struct {
	Reports []Report // in the order of Record.Members
	Valid   int
	// Required is an offset at or beyond every acknowledged write, or -1 if too few members are
	// valid to know one. It stays correct until a proxy gets a lease again.
	Required int64
}

// Assess finds out how much of the history a new master needs. The result is safe to act on only
// if each INFO was requested after the caller won the election.
//
// An acknowledged write is on k+1 of the N members, and a valid member has forgotten nothing. So
// any N-k valid members include one that has the write, and so does the master alone.
//
// Rule: SY-4, SY-5.
func (r *Record) Assess(servers []Server) Assessment {
	a := Assessment{Required: -1}
	var offsets []int64
	resynced := false
	for _, m := range r.Members {
		report := r.assess(m, servers)
		a.Reports = append(a.Reports, report)
		// A member that has rejected commands lacks data, but its offset still bounds what it has acknowledged.
		if report.Standing == Valid || report.Standing == Rejecting {
			offsets = append(offsets, report.Offset)
			resynced = resynced || bestcopy.OffsetIn(r.Inherited.ReplID, servers[report.Server].Info) < 0
		}
	}
	slices.Sort(offsets)
	if a.Valid = len(offsets); r.On() && r.Quorum() > 0 && a.Valid >= r.Quorum() {
		a.Required = offsets[r.Quorum()-1]
	}
	if r.On() && a.Reports[0].Standing == Valid && (a.Required < 0 || a.Reports[0].Offset < a.Required) {
		a.Required = a.Reports[0].Offset
	}
	// A member without the inherited replication ID has taken a full sync since the promotion. If that
	// came from a lagging replica, it has lost inherited writes without a trace.
	if a.Required >= 0 && resynced {
		a.Required = max(a.Required, r.Inherited.Offset)
	}
	return a
}

func (r *Record) assess(m Member, servers []Server) Report {
	k := slices.IndexFunc(servers, func(s Server) bool { return s.Info != nil && s.Info.RunID == m.RunID })
	if k < 0 {
		k = indexAt(servers, m.Addr, func(s Server) replication.Addr { return s.Addr })
	}
	if k < 0 || servers[k].Info == nil {
		return Report{Unreachable, k, -1}
	}
	s := &servers[k]
	report := Report{Valid, k, r.Offset(s)}
	switch {
	case s.Info.Loading:
		report.Standing = Loading
	case s.Info.RunID != m.RunID:
		report.Standing = Restarted
	case s.Discarded:
		report.Standing = Discarded
	case report.Offset < 0:
		report.Standing = OtherHistory
	case s.Rejecting:
		report.Standing = Rejecting
	}
	return report
}

// Offset returns how much of the record's history a server has, or -1. A server that has not
// followed the master yet has at most the inherited part.
//
// Rule: SY-4.
func (r *Record) Offset(s *Server) int64 {
	if s.Info == nil || s.Info.Loading || s.Discarded {
		return -1
	}
	if offset := bestcopy.OffsetIn(r.ReplID, s.Info); offset >= 0 {
		return offset
	}
	return min(bestcopy.OffsetIn(r.Inherited.ReplID, s.Info), r.Inherited.Offset)
}

// Selection is a server's data at the moment at which it was selected for promotion.
type Selection struct {
	RunID    string
	Position replication.Position
	Empty    bool
}

// Select notes the data of a server.
func Select(in *replication.Info) Selection {
	return Selection{in.RunID, replication.PositionOf(in), in.Empty}
}

// Kept reports whether a promoted server still has the data for which it was selected. It may have
// restarted, or begun to load another master's snapshot, in between.
//
// Rule: SY-6.
func (s Selection) Kept(in *replication.Info) bool {
	flushed := in.Empty && !s.Empty && in.MasterOffset == s.Position.Offset // no command did that
	return in.RunID == s.RunID && !in.Loading && !flushed && isWord(in.ReplID) && bestcopy.OffsetIn(s.Position.ReplID, in) >= s.Position.Offset
}

// Of returns the report of the member that is servers[server], or nil.
func (a *Assessment) Of(server int) *Report {
	if k := slices.IndexFunc(a.Reports, func(r Report) bool { return r.Server == server }); k >= 0 {
		return &a.Reports[k]
	}
	return nil
}

// Unreachable returns the names of the members that do not respond.
func (r *Record) Unreachable(a *Assessment) (names []string) {
	for k, report := range a.Reports {
		if report.Standing == Unreachable {
			names = append(names, r.Members[k].Name())
		}
	}
	return names
}

// Complete reports whether servers[server] is known to have every acknowledged write.
//
// Rule: SY-5.
func (a *Assessment) Complete(server int) bool {
	r := a.Of(server)
	return r != nil && r.Standing == Valid && a.Required >= 0 && r.Offset >= a.Required
}

// Intact reports whether a server is still the record's master process, and still a master.
func (r *Record) Intact(s *Server) bool {
	return r.On() && s.Info != nil && s.Info.RunID == r.Members[0].RunID && s.Info.Role == replication.Master && !s.Info.Loading
}

// Promoted returns the record of the epoch in which s has become the master. The other members
// stay, so each acknowledged write keeps its k+1 holders. required is Assessment.Required, or -1
// if s is not known to have every acknowledged write.
//
// Rule: SY-6.
func (r *Record) Promoted(epoch uint64, s *Server, required int64) Record {
	master := Member{s.Addr, s.Info.RunID}
	next := Record{Epoch: epoch, Replicas: r.Replicas, ReplID: s.Info.ReplID, Members: []Member{master}}
	switch {
	case next.ReplID == r.ReplID:
		next.Inherited = r.Inherited
	case required >= 0:
		next.Inherited = replication.Position{ReplID: r.ReplID, Offset: required}
	}
	same := r.MemberWith(master.RunID)
	if same < 0 {
		same = r.MemberAt(master.Addr)
	}
	for k, m := range r.Members {
		if k != same && len(next.Members) < MaxMembers {
			next.Members = append(next.Members, m)
		}
	}
	return next
}
