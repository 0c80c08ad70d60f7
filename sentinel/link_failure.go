package sentinel

import (
	"cmp"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
)

// neverReplied reports whether l has had no valid PING reply. Its lastOK is then the time at which
// monitoring began, and must not be presented as that of a reply.
func (l *link) neverReplied() bool { return l.wellAt == 0 }

// unresponsiveFor returns the time since the last reply on l, or 0 unless a connection attempt
// has failed or a PING is overdue. It is for display and has no effect on failure detection.
//
// Rule: O-31a.
func (c *Core) unresponsiveFor(l *link) time.Duration {
	// A new connection with TLS needs up to four round trips for its first reply.
	allowed := time.Second + 4*l.rtt
	if l.neverReplied() {
		allowed = 3 * time.Second // the round-trip time is unknown
	}
	// An error reply leaves the PING pending, and the next PING follows a period later.
	pendingSince := max(l.silentSince(c), l.errorReplyAt+c.params.PingPeriod)
	isOverdue := l.waits && pendingSince < c.now.Mono-allowed
	if !l.failure.IsUnresponsive() && !isOverdue {
		return 0
	}
	return max(time.Millisecond, c.now.Mono-max(cmp.Or(l.wellAt, l.lastOK), l.errorReplyAt))
}

// recordConnectionEnd records why a command connection failed. The end of one that has had a reply
// says nothing: either that reply was the error, or the next attempt shows whether there is one.
func (c *Core) recordConnectionEnd(cn *conn, in LinkDown) {
	if cn.pubsub || cn.answered || in.Reason == "" {
		return
	}
	l := cn.link
	l.failure.RecordEnd(c.now.Mono, cn.describeEnd(in))
	// +sdown reports the loss of an instance that has worked.
	neverReachedMaster := l.users[0].kind == kindMaster && l.neverReplied()
	if neverReachedMaster && l.failure.MarkUnreachableLogged() {
		c.logLine(event.LevelWarning, "Cannot connect to "+l.users[0].describe(c)+": "+l.failure.Text+". It has not replied since monitoring began")
	}
}

// recordReply records an error reply that keeps the instance from counting as up. A rejected AUTH
// does so only if PING fails too, because a server may need no password.
func (c *Core) recordReply(cn *conn, kind sendKind, v *resp.Value) {
	if kind == sendAuth {
		cn.authError = ""
	}
	if v.Kind != resp.Error || cn.pubsub {
		return
	}
	l := cn.link
	switch fault, text := c.errorReply(l, kind.command(), v.Str).Classify(cn.authError); {
	case fault != "":
		l.failure.Record(c.now.Mono, fault, text)
		l.errorReplyAt = c.now.Mono
		c.touch(l.users[0]) // a master, which shares no link, may need INFO sooner
	case kind == sendAuth:
		cn.authError = text
	}
}
