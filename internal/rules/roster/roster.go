package roster

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/quorum"
)

const (
	// DefaultForgetAfter is the value of forget-after if it is unset.
	DefaultForgetAfter = 5 * time.Minute
	// MaxListAge is how long a peer's list is current. It is requested every two seconds, and one reply may be late.
	MaxListAge = 5 * time.Second
	// leaseMargin covers the longest lease, of one second, and the clocks of two hosts.
	leaseMargin = 2 * time.Second
)

// Entry is a Sentinel in a peer's reply to SENTINEL SENTINELS.
type Entry struct {
	ID      string
	Down    bool
	DownFor time.Duration
}

// List is a peer's latest reply to SENTINEL SENTINELS.
type List struct {
	Entries []Entry
	Age     time.Duration // since the request
	// IsDenied says that the peer has replied with an error, as for a missing ACL permission.
	IsDenied bool
}

func (l *List) find(id string) (Entry, bool) {
	k := slices.IndexFunc(l.Entries, func(e Entry) bool { return e.ID == id })
	if k < 0 {
		return Entry{}, false
	}
	return l.Entries[k], true
}

func (l *List) showsUp(id string) bool {
	e, found := l.find(id)
	return found && !e.Down
}

// Peer is another Sentinel that this one knows.
type Peer struct {
	ID string
	// Counts is false for an ID that another process has disproved before it ever replied.
	Counts bool
	// IsOriginal is set for Redis Sentinel, which forgets nothing.
	IsOriginal bool
	// IsConnected says that the connection on which List arrived is still open.
	IsConnected bool
	// HealthyFor is how long it has replied and announced this Sentinel's master, or 0 if it does not now.
	HealthyFor time.Duration
	// DeadFor is how long it has neither replied nor sent a hello.
	DeadFor time.Duration
	// IsDisplaced says that another process replies at its address. No peer then reports it as down.
	IsDisplaced bool
	List        *List // nil before the first reply
}

func (p *Peer) hasCurrentList() bool {
	return p.List != nil && p.IsConnected && p.List.Age <= MaxListAge
}

// Group is one Sentinel's view of the Sentinels of a master.
type Group struct {
	Self        string
	Expected    int
	ForgetAfter time.Duration
	Peers       []Peer
}

// Voters is the number of Sentinels of which an election needs a majority.
//
// Rule: E-71.
func (g Group) Voters() int {
	return g.countWith(slices.DeleteFunc(slices.Clone(g.Peers), func(p Peer) bool { return !p.hasCurrentList() }))
}

// countWith counts the known Sentinels, and those that only some peers list.
func (g Group) countWith(reporters []Peer) int {
	counts := map[string]bool{g.Self: true}
	for _, p := range reporters {
		for _, e := range p.List.Entries {
			// Redis Sentinel would keep every replaced Sentinel in the count.
			counts[e.ID] = counts[e.ID] || !p.IsOriginal || !e.Down
		}
	}
	for _, p := range g.Peers {
		counts[p.ID] = p.Counts
	}
	n := 0
	for _, isCounted := range counts { // in any order: it is a sum
		if isCounted {
			n++
		}
	}
	return max(n, g.Expected)
}

// Healthy counts this Sentinel and its healthy peers.
func (g Group) Healthy() int {
	n := 1
	for _, p := range g.Peers {
		if p.HealthyFor > 0 {
			n++
		}
	}
	return n
}

// contactWindow is how long a peer's list shows that it has not forgotten this Sentinel.
func (g Group) contactWindow() time.Duration { return max(g.ForgetAfter/2, MaxListAge) }

// LeasesNeeded returns how many leases a proxy must hold, or 0 if this Sentinel must grant none.
//
// Rule: E-73.
func (g Group) LeasesNeeded() int {
	contacts := slices.DeleteFunc(slices.Clone(g.Peers), func(p Peer) bool {
		return p.List == nil || p.List.Age > g.contactWindow() || (!p.List.IsDenied && !p.List.showsUp(g.Self))
	})
	// A Sentinel that too few peers have seen may have been replaced and forgotten.
	required := quorum.Majority(g.Expected) - 1
	if len(contacts) < required {
		return 0
	}
	// The last list of a peer that has just died can name a Sentinel that the others have since forgotten.
	slices.SortStableFunc(contacts, func(a, b Peer) int { return cmp.Compare(a.List.Age, b.List.Age) })
	// Half of an even number is not enough, because the other half may count fewer Sentinels.
	needed := quorum.Majority(g.countWith(contacts[:required]))
	// The expected number overlaps every majority of the running ones, however many dead ones are still known.
	return min(needed, max(g.Expected, g.Healthy()))
}

// MayForget reports whether a peer has been replaced.
//
// Rule: E-72.
func (g Group) MayForget(dead Peer) bool {
	// Every lease of the dead peer must have ended, and so must each contact that lets it grant another.
	leastDowntime := g.contactWindow() + leaseMargin
	if dead.DeadFor < max(g.ForgetAfter, leastDowntime) || g.Healthy() < g.Expected {
		return false
	}
	for _, p := range g.Peers {
		if p.HealthyFor == 0 {
			continue
		}
		// The lists of the others can predate a peer's return, and two Sentinels could then forget different peers.
		if p.HealthyFor < MaxListAge || !p.hasCurrentList() || !g.listsAllHealthy(p) {
			return false
		}
		e, isListed := p.List.find(dead.ID)
		if isListed && !dead.IsDisplaced && e.DownFor < leastDowntime {
			return false
		}
	}
	return true
}

// listsAllHealthy reports whether p knows every Sentinel that remains. If the forgotten one returns
// and requests p's vote, it then learns of them all.
func (g Group) listsAllHealthy(p Peer) bool {
	return p.List.showsUp(g.Self) && !slices.ContainsFunc(g.Peers, func(other Peer) bool {
		return other.HealthyFor > 0 && other.ID != p.ID && !p.List.showsUp(other.ID)
	})
}

// Replicas describes the replicas of a healthy master.
type Replicas struct {
	Expected    int // 0 turns the rule off
	InSync      int
	ForgetAfter time.Duration
}

// MayForget reports whether a replica that has been down for that long has been replaced.
//
// Rule: E-72.
func (r Replicas) MayForget(downFor time.Duration) bool {
	return r.Expected > 0 && r.InSync >= r.Expected && downFor >= r.ForgetAfter
}
