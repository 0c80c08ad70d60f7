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

// Online counts the member replicas that the master streams to.
func (r *Record) Online(master *replication.Info) (n int) {
	for k, m := range r.Members {
		if k > 0 && m.streamsFrom(master) {
			n++
		}
	}
	return n
}

// Committed returns the highest offset that k member replicas have acknowledged, or -1. info is
// the reply to INFO replication of a master that Serves the record. Other replicas, such as backup
// tools, do not count, and a member counts once however many connections it has.
//
// Rule: SY-3.
func (r *Record) Committed(info string) int64 {
	var buffer [MaxMembers]int64
	acknowledged := buffer[:len(r.Members)]
	for k := range acknowledged {
		acknowledged[k] = -1
	}
	for listed, offset := range replication.Acknowledged(info) {
		if k := slices.IndexFunc(r.Members, func(m Member) bool { return m.is(listed) }); k > 0 && listed.Online {
			acknowledged[k] = max(acknowledged[k], offset)
		}
	}
	if !r.On() {
		return -1
	}
	slices.Sort(acknowledged)
	return acknowledged[len(acknowledged)-r.Replicas]
}
