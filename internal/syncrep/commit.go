package syncrep

import (
	"slices"

	"gosentinel/replication"
)

// Channel carries the message with which a proxy moves its connection's offset to the end of
// the replication stream, so that WAIT covers the commands of its other connections.
const Channel = "__gosentinel__:sync"

// HolderSuffix ends the lease holder name of a proxy that applies the commit rule. Sentinels
// grant no other holder a lease in synchronous mode.
//
// Rule: SY-7.
const HolderSuffix = "+sync1"

// Serves reports whether INFO comes from a master that writes the record's history. A restart
// or a demotion changes the replication ID.
//
// Rule: SY-3.
func (r *Record) Serves(master *replication.Info) bool {
	return master.Role == replication.Master && master.ReplID == r.ReplID
}

// Committed returns the highest offset that k member replicas have acknowledged, or -1, and how
// many member replicas are online. Other replicas, such as backup tools, do not count.
//
// Rule: SY-3.
func (r *Record) Committed(master *replication.Info) (offset int64, online int) {
	if !r.On() || !r.Serves(master) {
		return -1, 0
	}
	var buffer [MaxMembers]int64
	acknowledged := buffer[:0]
	var taken [replication.MaxReported]bool // two members must not count one connection
	for _, m := range r.Members[1:] {
		best := -1
		for k, listed := range master.Replicas {
			if listed.Online && !taken[k] && m.is(listed) && (best < 0 || listed.Offset > master.Replicas[best].Offset) {
				best = k
			}
		}
		if best >= 0 {
			taken[best] = true
			acknowledged = append(acknowledged, master.Replicas[best].Offset)
		}
	}
	if online = len(acknowledged); online < r.Replicas {
		return -1, online
	}
	slices.Sort(acknowledged)
	return acknowledged[online-r.Replicas], online
}
