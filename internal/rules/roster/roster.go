package roster

import (
	"slices"
	"time"
)

const (
	// DefaultForgetAfter is the value of forget-after if it is unset.
	DefaultForgetAfter = 5 * time.Minute
	// MaxListAge is how long a peer's list is current. It is requested every two seconds, and one reply may be late.
	MaxListAge = 5 * time.Second
)

// Peer is another Sentinel that this one knows.
type Peer struct {
	ID string
	// IsHealthy says that it replies, and announces this Sentinel's master.
	IsHealthy bool
	// DeadFor is how long it has neither replied nor sent a hello.
	DeadFor time.Duration
	// IsDisplaced says that another process replies at its address. No peer then reports it as down.
	IsDisplaced bool
	// Reaches has the IDs that its reply to SENTINEL SENTINELS lists as up, if HasCurrentList.
	Reaches        []string
	HasCurrentList bool
}

// Group is one Sentinel's view of the Sentinels of a master.
type Group struct {
	Expected    int
	ForgetAfter time.Duration
	Peers       []Peer
}

// MayForget reports whether a peer has been replaced.
//
// Rule: E-72.
func (g Group) MayForget(dead Peer) bool {
	healthy := 1
	for _, p := range g.Peers {
		if !p.IsHealthy {
			continue
		}
		// Two Sentinels that are partitioned only from each other must not forget each other.
		reachesIt := slices.Contains(p.Reaches, dead.ID) && !dead.IsDisplaced
		if reachesIt || !p.HasCurrentList {
			return false
		}
		healthy++
	}
	return healthy >= g.Expected && dead.DeadFor >= g.ForgetAfter
}
