package syncrep

import (
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// Request describes the failover for which a server is selected.
type Request struct {
	// Planned says that the master is up, so that any member can still catch up.
	Planned bool
	// Force says that the operator accepts a loss, and WaitIsOver that wait-for-best-copy has passed.
	Force, WaitIsOver bool
	// Required is an earlier Assessment.Required of this election, or -1. Clients that bypass the
	// proxies keep moving the offsets, so the lowest one counts.
	Required int64
	// WaitsForAll says that wait-for-best-copy is set, so that a cold start does not continue without a member.
	WaitsForAll bool

	hasResumed bool // members that have stopped cleanly count as valid
}

// Basis is the rule by which a server was selected.
type Basis uint8

// The bases.
const (
	NoBasis       Basis = iota
	Complete            // it has every acknowledged write
	CatchingUp          // it must not be promoted until it is Complete
	DurableMaster       // the master has restarted with appendfsync always, so its file has every write
	ColdStart           // more than k members have restarted, and it has the best copy of those that respond
	Forced              // nothing shows that it has every acknowledged write
)

// Choice is the result of Decide.
type Choice struct {
	Server int // an index in the servers, or bestcopy.None
	Basis  Basis
	// Estimate says that no replication position supports the choice.
	Estimate bool
	// Awaited has the best copy but cannot be promoted yet, or is bestcopy.None.
	Awaited int
	// IntactFiles says that a cold start waits for missing members only until enough servers have Waited.
	IntactFiles bool
	// IsCleanStop says that members which have stopped cleanly show that Server has every acknowledged write.
	// Without a Server, they will once one has Waited.
	IsCleanStop bool
	// AwaitsFormerMember says that no member has data, so a cold start waits for a server that has left the group.
	AwaitsFormerMember bool
	// Bars say why the mode excludes each server, or are nil.
	Bars []replication.Bar
	// Advantages say what Server has over each other server.
	Advantages []Advantage
	// Streaming are the other member replicas that still receive the master's stream, and Trails
	// says that Server is still catching up with one. See levelReplicas.
	Streaming []int
	Trails    bool
	Assessment
}

// selection holds the inputs of one decision.
type selection struct {
	*Record
	Request
	servers []Server
	members *Assessment
}

// Decide selects the server that replaces the configured master servers[0], which after a restart
// can be that server itself. Failovers, dry runs and explanations all use it.
//
// Rule: SY-5, SY-10, SY-11, SY-12, SY-31.
func (r *Record) Decide(servers []Server, request Request) Choice {
	return r.afterCleanStop(r.decide(servers, request), servers, request)
}

func (r *Record) decide(servers []Server, request Request) Choice {
	a := r.Assess(servers)
	isLower := a.Required < 0 || request.Required < a.Required
	if request.Required >= 0 && isLower {
		a.Required = request.Required
	}
	s := selection{r, request, servers, &a}
	c := s.choose()
	c.Assessment = a
	c.Bars = make([]replication.Bar, len(servers))
	c.Advantages = make([]Advantage, len(servers))
	for k := range servers {
		if k == c.Server || k == c.Awaited {
			continue
		}
		c.Bars[k] = s.bar(k)
		if c.Server != bestcopy.None {
			_, c.Advantages[k] = s.compare(c.Server, k)
		}
	}
	return c
}

func (s *selection) choose() Choice {
	member := s.bestMember()
	if member != bestcopy.None {
		c := Choice{Server: member, Basis: CatchingUp, Awaited: bestcopy.None}
		if s.members.Complete(member) {
			c.Basis = Complete
		}
		// If it were killed during the rewrite, it would restart without the writes that it has acknowledged.
		if s.servers[member].StaleFile && !s.Force && !s.WaitIsOver {
			return Choice{Server: bestcopy.None, Awaited: member}
		}
		s.levelReplicas(&c)
		return c
	}
	recovered := s.recover()
	if recovered.Server != bestcopy.None && s.canServe(recovered.Server) {
		return recovered
	}
	blocked := Choice{Server: bestcopy.None, Awaited: recovered.Server, IntactFiles: recovered.IntactFiles, AwaitsFormerMember: recovered.AwaitsFormerMember}
	if !s.Force && !s.WaitIsOver {
		return blocked
	}
	forced := s.leastLoss()
	switch {
	case forced.Server == bestcopy.None:
		return blocked
	case s.servers[forced.Server].Info.Empty && !s.Force:
		return blocked // only an operator may erase everything
	}
	return forced
}

// levelReplicas finds what must happen before the promotion so that no replica ends up ahead of the
// new master. Such a replica would need a full sync, and clients would wait for it.
//
// Rule: SY-20.
func (s *selection) levelReplicas(c *Choice) {
	chosen := &s.servers[c.Server]
	if c.Server == bestcopy.Master || chosen.isMaster() || !s.isValid(c.Server) {
		return
	}
	for k := 1; k < len(s.servers); k++ {
		if k == c.Server || !s.isValid(k) || s.servers[k].isMaster() {
			continue
		}
		if s.servers[k].Info.LinkUp {
			c.Streaming = append(c.Streaming, k)
		}
		if chosen.Info.LinkUp && s.offsetOf(k) > s.offsetOf(c.Server) {
			c.Trails = true
		}
	}
}

func (s *selection) offsetOf(k int) int64 { return s.Offset(&s.servers[k]) }

// canServe reports whether a restarted server may be promoted, and would keep the writes that it accepts.
func (s *selection) canServe(k int) bool {
	return s.servers[k].Promotable && !membership.Preparing(s.servers[k].Info)
}

// bestMember returns the best member that has every acknowledged write or can still get them.
func (s *selection) bestMember() int {
	best := bestcopy.None
	for k := range s.servers {
		if !s.qualifies(k) || !s.servers[k].Promotable {
			continue
		}
		if best == bestcopy.None || s.prefers(k, best) {
			best = k
		}
	}
	return best
}

func (s *selection) qualifies(k int) bool {
	mayCatchUp := s.Planned && !s.Force
	if mayCatchUp && k != bestcopy.Master {
		return s.bar(k) == nil
	}
	return s.members.Complete(k)
}

// prefers decides between server k and an earlier one whose data is as good.
func (s *selection) prefers(k, other int) bool {
	preferred, _ := s.compare(k, other)
	return preferred
}

// compare is prefers with the winner's advantage, which is NoAdvantage if the usual ranking decides.
func (s *selection) compare(k, other int) (preferred bool, advantage Advantage) {
	a, b := &s.servers[k], &s.servers[other]
	switch {
	case a.Promotable != b.Promotable:
		return a.Promotable, IsPromotable
	case s.isValid(k) != s.isValid(other):
		return s.isValid(k), IsValidMember
	case s.qualifies(k) != s.qualifies(other):
		return s.qualifies(k), HasEveryWrite
	case a.isMaster() != b.isMaster():
		// Clients that bypass the proxies may have written to it.
		return a.isMaster(), IsMasterAlready
	case other == bestcopy.Master:
		// A configured master that has kept running was demoted on purpose. One that has restarted keeps its place.
		return s.isValid(other) && !s.hasResumed, NoAdvantage
	case a.StaleFile != b.StaleFile:
		return b.StaleFile, HasCompleteFile
	case s.hasFollowers(k) != s.hasFollowers(other):
		return s.hasFollowers(k), HasFollowers
	case !s.Planned && s.offsetOf(k) != s.offsetOf(other):
		return s.offsetOf(k) > s.offsetOf(other), IsFurtherAhead
	}
	return replication.Better(a.Candidate, b.Candidate), NoAdvantage
}

func (s *Server) isMaster() bool { return s.Info != nil && s.Info.Role == replication.Master }

func (s *selection) isValid(k int) bool {
	report := s.members.Of(k)
	return report != nil && report.Standing == Valid
}

// hasFollowers reports whether enough replicas can follow the server's version for writes to resume (SY-15).
func (s *selection) hasFollowers(k int) bool { return s.Followers(s.servers, k) >= s.Replicas }

// bar says why a replica cannot be promoted whatever its offset is, or returns nil.
func (s *selection) bar(k int) replication.Bar {
	report := s.members.Of(k)
	switch {
	case s.Force, s.WaitIsOver:
		return nil
	case s.servers[k].Rejecting:
		return standingBar(Rejecting)
	case report == nil:
		return notMember
	case report.Standing != Valid && report.Standing != Unreachable:
		return standingBar(report.Standing)
	case s.Planned && s.servers[k].StaleFile:
		return writingFile
	case !s.Planned && s.members.Required < 0:
		return tooFewMembers
	}
	return nil
}

// bar is a reason why the mode excludes a replica from promotion.
type bar string

const (
	notMember     bar = "it is not a member of the synchronous group"
	writingFile   bar = "it is still writing its append-only file after a restart or a full sync"
	tooFewMembers bar = "too few members respond to show that it has every acknowledged write"
)

func (b bar) String() string { return string(b) }

// standingBar excludes a replica because of its standing.
type standingBar Standing

func (b standingBar) String() string { return "it " + Standing(b).Describe() }
