package syncrep

import (
	"slices"
	"strings"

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

// SharedLogin precedes HolderSuffix if the proxy logs in to the servers as its Sentinel's user.
//
// Rule: SY-18.
const SharedLogin = "+shared"

// Refusing is the word of SENTINEL LEASE with which a proxy reports that it cannot confirm commands.
//
// Rule: SY-18.
const Refusing = "REFUSING"

// FlushesEarly reports whether a value of repl-diskless-load makes a replica delete its data before
// it has received a whole snapshot. Valkey and Redis 8 have different words for that.
func FlushesEarly(value string) bool { return value == "flush-before-load" || value == "flushdb" }

// IsDenial reports whether a server's error says that a user may not run a command.
func IsDenial(text string) bool {
	return strings.HasPrefix(text, "NOPERM") || strings.HasPrefix(text, "NOAUTH") || strings.HasPrefix(text, "ERR unknown command")
}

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
// tools, do not count. The master identifies a replica only by its address, which two servers
// behind one NAT can share, so a member has only the lowest offset that is listed for its address.
//
// Rule: SY-3.
func (r *Record) Committed(info string) int64 {
	if !r.On() {
		return -1
	}
	var buffer [MaxMembers]int64
	var seen [MaxMembers]bool
	acknowledged := buffer[:len(r.Members)]
	for k := range acknowledged {
		acknowledged[k] = -1
	}
	for listed, offset := range replication.Acknowledged(info) {
		k := slices.IndexFunc(r.Members, func(m Member) bool { return m.is(listed) })
		if !listed.Online {
			offset = -1
		}
		if k > 0 && (!seen[k] || offset < acknowledged[k]) {
			acknowledged[k], seen[k] = offset, true
		}
	}
	slices.Sort(acknowledged)
	return acknowledged[len(acknowledged)-r.Replicas]
}
