package bestcopy

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/replication"
)

// Copy describes the data on one server. The zero value is no data.
type Copy struct {
	// Era is above 0 if the copy is part of the group's history. A later era is newer.
	Era int
	// Stream is the oldest known replication ID of a copy outside that history.
	Stream string
	// Offset is how much of its era or stream the copy has.
	Offset int64
	// Extra is how far it has continued from there under a replication ID of its own.
	Extra int64
	Keys  int64
}

// Placed reports whether the copy is part of the group's history.
func (c Copy) Placed() bool { return c.Era > 0 }

// Compare orders two copies by replication position: the order is positive if a is ahead. It is
// known only if they have positions in the same history. An append-only file stores none.
//
// Rule: D-5.
func Compare(a, b Copy) (order int, known bool) {
	if !shareOffsets(a, b) {
		return 0, false
	}
	return cmp.Or(cmp.Compare(a.Era, b.Era), cmp.Compare(a.Offset, b.Offset), cmp.Compare(a.Extra, b.Extra)), true
}

func shareOffsets(a, b Copy) bool {
	if a.Placed() {
		return b.Placed()
	}
	return a.Stream != "" && a.Stream == b.Stream
}

// OffsetIn returns how much of one replication stream a server has, or -1. What a promoted server
// has written under its new replication ID is not part of the former one.
func OffsetIn(replID string, in *replication.Info) int64 {
	switch {
	case replID == "":
	case in.ReplID == replID:
		return in.MasterOffset
	case in.ReplID2 == replID && in.SecondOffset > 0:
		return min(in.MasterOffset, in.SecondOffset-1)
	}
	return -1
}

// locator finds the place of a copy in the group's history.
type locator struct {
	line     []segment
	branches []Branch // the recorded ones, then those that the servers report
}

func newLocator(g *Group) locator {
	l := locator{line: g.History.mainLine(), branches: slices.Clip(g.History.Branches)}
	for k := range g.Servers {
		in := g.Servers[k].Info
		if l.segmentOf(in.ReplID) == nil && branchOf(in).Parent != "" && indexOf(l.branches, in.ReplID) < 0 {
			l.branches = append(l.branches, branchOf(in))
		}
	}
	return l
}

// Locate returns the place in h of the data that one server reports.
//
// Rule: D-4.
func (h *History) Locate(in *replication.Info) Copy {
	l := newLocator(&Group{Servers: []Server{{Info: in}}, Memory: Memory{History: h}})
	return l.locate(in)
}

// inLatestEra reports whether a copy's offset can be compared with the master's last one.
func (l *locator) inLatestEra(c Copy) bool { return c.Placed() && c.Era == l.line[0].era }

func (l *locator) segmentOf(id string) *segment {
	for k := range l.line {
		if l.line[k].id == id {
			return &l.line[k]
		}
	}
	return nil
}

// idAge counts the replication IDs that the group has had since the newest one that a server reports.
// It is highest for a server that reports none of them.
func (l *locator) idAge(in *replication.Info) int {
	for age, s := range l.line {
		if s.id == in.ReplID || s.id == in.ReplID2 {
			return age
		}
	}
	return len(l.line)
}

// locate follows a server's replication ID back until it meets the group's history.
//
// Rule: D-4.
func (l *locator) locate(in *replication.Info) Copy {
	own := offsetOf(in)
	id, offset := in.ReplID, own
	for range 2 * MaxBranches { // servers may report a loop
		s := l.segmentOf(id)
		if s != nil && id == in.ReplID {
			return Copy{Era: s.era, Offset: min(offset, s.end), Keys: in.Keys}
		}
		if s != nil {
			return Copy{Era: s.era, Offset: min(offset, s.end), Extra: own - offset, Keys: in.Keys}
		}
		at := indexOf(l.branches, id)
		if at < 0 || l.branches[at].Parent == "" {
			break
		}
		id, offset = l.branches[at].Parent, min(offset, l.branches[at].Start)
	}
	return Copy{Stream: id, Offset: offset, Extra: own - offset, Keys: in.Keys}
}

// ProgressOf returns what a server's INFO, received at the given time, shows about the progress of
// its replication stream. It shows nothing on a replica that has had no link.
func ProgressOf(in *replication.Info, at time.Duration) (p Progress, known bool) {
	return Progress{Offset: offsetOf(in), At: at - in.LinkDown}, hasHadLink(in) || in.Role == replication.Master
}

// offsetOf is the offset of a server's data under its current replication ID. slave_repl_offset
// is 1 on a replica that has had no link, and on Redis 6.2 during a full sync.
func offsetOf(in *replication.Info) int64 {
	if in.Role == replication.Replica && in.Offset > 1 {
		return max(in.MasterOffset, in.Offset)
	}
	return in.MasterOffset
}
