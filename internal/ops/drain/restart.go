package drain

import (
	"cmp"
	"fmt"
	"slices"

	"gosentinel/internal/base/plural"
)

// Peer is a replica other than the one that is to be restarted.
type Peer struct {
	Address string
	// InSync says that it is connected to the master, has its data and may be promoted.
	InSync bool
	// Needed says that the group relies on it: it is a member in synchronous mode, and promotable otherwise.
	Needed bool
}

// Restart is one Sentinel's view of a group in which a replica is to be restarted.
type Restart struct {
	// Trouble says why the group is not in normal operation, or is "".
	Trouble string
	// SyncReplicas is the k in force, or 0 in asynchronous mode.
	SyncReplicas int
	Others       []Peer
}

// Obstacle returns what the restart must wait for, or "". Writes must continue without the replica,
// and one copy besides the master's must remain if the group has more than one replica.
//
// Rule: O-125.
func (r *Restart) Obstacle() string {
	if r.Trouble != "" {
		return r.Trouble
	}
	inSync, missing := 0, ""
	for _, p := range r.Others {
		switch {
		case p.Needed && p.InSync:
			inSync++
		case p.Needed:
			missing = cmp.Or(missing, p.Address)
		}
	}
	hasSpare := slices.ContainsFunc(r.Others, func(p Peer) bool { return p.Needed })
	switch {
	case r.SyncReplicas > 0 && missing != "":
		return "member " + missing + " is not in sync"
	case inSync < r.SyncReplicas:
		return fmt.Sprintf("writes need %s, and %d would remain", plural.Count(r.SyncReplicas, "member replica"), inSync)
	case hasSpare && inSync == 0:
		return "no other replica is in sync, so the master would have the only copy"
	}
	return ""
}
