package replication

import "strings"

// DefaultInfo returns the Redis defaults, which are assumed for a server before its first INFO.
func DefaultInfo() Info { return Info{Priority: defaultPriority, Announced: true} }

// Shown returns a role as events and replies show it. Like Redis Sentinel, it shows a missing role as "slave".
//
// Rule: B-520.
func (r Role) Shown() string {
	if r == Unknown {
		return Replica.String()
	}
	return r.String()
}

// TruncateInfo returns the whole lines of an INFO reply that fit in limit bytes. A truncated text is a copy, so that it
// does not keep the reply in memory.
//
// Rule: S2.7.
func TruncateInfo(text string, limit int) (kept string, isTruncated bool) {
	if len(text) <= limit {
		return text, false
	}
	return strings.Clone(text[:strings.LastIndexByte(text[:limit], '\n')+1]), true
}

// Update is Read for a monitored server, and reports whether it is a replica that names another master than before. A
// master does not report the fields of a replica, so they keep their last values, as in Redis Sentinel.
//
// Rule: K-2.13.
func (in *Info) Update(text string) (hasNewMaster bool) {
	old := *in
	in.Read(text)
	if in.Role == Replica {
		return in.MasterPort != old.MasterPort || !strings.EqualFold(in.MasterHost, old.MasterHost)
	}
	in.MasterHost, in.MasterPort = old.MasterHost, old.MasterPort
	in.LinkUp, in.Priority = old.LinkUp, old.Priority
	in.Offset, in.Announced = old.Offset, old.Announced
	return false
}
