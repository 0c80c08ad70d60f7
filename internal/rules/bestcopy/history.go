package bestcopy

import (
	"math"
	"slices"

	"gosentinel/replication"
)

// Limits of a History. The oldest entries are dropped first.
const (
	MaxBranches = 8
	MaxVolatile = 32
	// maxPending keeps a crash loop from displacing the branches that the replicas still have.
	maxPending = MaxBranches / 2
)

// Branch is one replication ID that the group's master has had.
type Branch struct {
	ID string
	// Parent is the ID whose stream this one continues, and Start the last offset that they share.
	// Parent is "" if the master started without a replication ID, as from an append-only file.
	Parent string
	Start  int64
}

// History is what a Sentinel saves about a group's data. The zero value knows nothing.
//
// Rule: D-2.
type History struct {
	Branches []Branch // oldest first
	RunID    string   // of the process that had the newest one as the master; "" if unknown
	// Pending is the number of newest branches that began with a restart of the master. They
	// do not count as the group's data until Accept, because a replica may have more.
	Pending int
	// Keys is the group's key count within a factor of two, so that it rarely changes.
	Keys int64
	// Volatile names the servers that are known to have no persistence.
	Volatile []string
	// Incomplete names the replicas that may have skipped commands (SY-15).
	Incomplete []string
}

// Origin says how a master came to have a replication ID.
type Origin uint8

// The origins of a branch.
const (
	SameProcess Origin = iota // the running master changed its ID, as it does for its first replica
	Promotion
	Restart
)

// Known reports whether the master has ever been seen, apart from a pending restart.
func (h *History) Known() bool { return len(h.accepted()) > 0 }

func (h *History) accepted() []Branch { return h.Branches[:len(h.Branches)-h.Pending] }

// Recent reports whether id is the newest accepted replication ID or a pending one.
func (h *History) Recent(id string) bool {
	return indexOf(h.Branches[max(0, len(h.accepted())-1):], id) >= 0
}

func (h *History) isPending(id string) bool { return indexOf(h.Branches[len(h.accepted()):], id) >= 0 }

func indexOf(branches []Branch, id string) int {
	return slices.IndexFunc(branches, func(b Branch) bool { return b.ID == id })
}

// Observe records the replication ID of a loaded master, and reports whether h changed.
func (h *History) Observe(in *replication.Info, origin Origin) bool {
	newest := len(h.Branches) - 1
	if !isReplID(in.ReplID) {
		return false
	}
	sameRunID := h.RunID == in.RunID
	h.RunID = in.RunID
	if newest >= 0 && h.Branches[newest].ID == in.ReplID {
		return !sameRunID
	}
	branch := branchOf(in)
	if branch.Parent == "" && origin == SameProcess && newest >= 0 {
		branch.Parent, branch.Start = h.Branches[newest].ID, max(0, in.MasterOffset)
	}
	earlier := indexOf(h.Branches, in.ReplID)
	switch {
	case earlier >= 0: // a former master is the master again
		branch = h.Branches[earlier]
		h.Branches, h.Pending = slices.Delete(h.Branches, earlier, earlier+1), 0
	case origin == Promotion:
		h.Branches, h.Pending = h.accepted(), 0
	case origin == Restart || h.Pending > 0:
		h.Pending++
	}
	h.Branches = append(h.Branches, branch)
	if h.Pending > maxPending {
		oldest := len(h.accepted())
		h.Branches, h.Pending = slices.Delete(h.Branches, oldest, oldest+1), maxPending
	}
	h.Branches = slices.Delete(h.Branches, 0, max(0, len(h.Branches)-MaxBranches))
	return true
}

// Accept makes the restarted master's data the group's data.
func (h *History) Accept() { h.Pending = 0 }

// Switch forgets a pending restart and the master's process, because another server has replaced it.
func (h *History) Switch() {
	h.Branches, h.Pending, h.RunID = h.accepted(), 0, ""
}

// SetVolatile records whether a server has no persistence, and reports whether h changed.
func (h *History) SetVolatile(name string, volatile bool) bool {
	at := slices.Index(h.Volatile, name)
	switch {
	case volatile == (at >= 0):
		return false
	case !volatile:
		h.Volatile = slices.Delete(h.Volatile, at, at+1)
	case len(h.Volatile) == MaxVolatile: // replacing an entry would rewrite the file endlessly
		return false
	default:
		h.Volatile = append(h.Volatile, name)
	}
	return true
}

// branchOf returns the branch that a server reports.
func branchOf(in *replication.Info) Branch {
	if !isReplID(in.ReplID2) || in.SecondOffset <= 0 {
		return Branch{ID: in.ReplID}
	}
	return Branch{ID: in.ReplID, Parent: in.ReplID2, Start: in.SecondOffset - 1}
}

// segment is the part of one replication stream that belongs to the group's data.
type segment struct {
	id  string
	era int   // offsets are comparable within an era; a later era has a higher number, from 1
	end int64 // later offsets of this stream are writes that a failover has discarded
}

// mainLine returns the streams that lead to the newest accepted branch, newest first.
func (h *History) mainLine() []segment {
	accepted := h.accepted()
	line := make([]segment, 0, len(accepted)+1)
	era, end := len(accepted), int64(math.MaxInt64)
	for k := len(accepted) - 1; k >= 0; {
		b := accepted[k]
		line = append(line, segment{b.ID, era, end})
		end = min(end, b.Start)
		parent := indexOf(accepted[:k], b.Parent)
		if parent >= 0 {
			k = parent
			continue
		}
		if b.Parent != "" {
			line = append(line, segment{b.Parent, era, end})
		}
		era, end, k = era-1, math.MaxInt64, k-1
	}
	return line
}

// SetIncomplete records whether a replica may have skipped commands, and reports whether that is
// a change. The oldest entry makes room if the list is full.
func (h *History) SetIncomplete(name string, incomplete bool) bool {
	if slices.Contains(h.Incomplete, name) == incomplete {
		return false
	}
	names := slices.DeleteFunc(slices.Clone(h.Incomplete), func(other string) bool { return other == name })
	if incomplete {
		names = append(names[max(0, len(names)-MaxVolatile+1):], name)
	}
	h.Incomplete = names
	return true
}
