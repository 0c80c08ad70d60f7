package sentinel

import (
	"cmp"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// failurePersistsAfter is how far apart two errors must be, with no valid reply between them, to be
// reported for an instance that has worked before. It keeps a transient error out of the status.
const failurePersistsAfter = 2 * time.Second

// linkFailure is the last error of a link's command connection. It is the zero value from a valid
// PING reply until the next error. It has no effect on failure detection.
//
// Rule: O-31a.
type linkFailure struct {
	fault       status.ConnectionFault
	text        string
	first, last time.Duration // the first and the last error since the last valid reply
	logged      bool
	offset      int64 // in a master's first INFO after MISCONF; 0 = none
}

func (f *linkFailure) persists() bool { return f.last-f.first >= failurePersistsAfter }

// beforeConnecting reports whether the error ended an attempt to connect.
func (f *linkFailure) beforeConnecting() bool {
	return f.fault == status.FaultRefused || f.fault == status.FaultNetwork || f.fault == status.FaultLocal
}

// neverReplied reports whether l has had no valid PING reply. Its lastOK is then the time at which
// monitoring began, and must not be presented as that of a reply.
func (l *link) neverReplied() bool { return l.wellAt == 0 }

// unresponsiveFor returns the time since the last reply on l, or 0 unless a connection attempt
// has failed or a PING is overdue. It is for display and has no effect on failure detection.
//
// Rule: O-31a.
func (c *Core) unresponsiveFor(l *link) time.Duration {
	fault := l.failure.fault
	hasFailed := fault != "" && fault != status.FaultLocal && !fault.IsErrorReply()
	// A new connection with TLS needs up to four round trips for its first reply.
	allowed := time.Second + 4*l.rtt
	if l.neverReplied() {
		allowed = 3 * time.Second // the round-trip time is unknown
	}
	// An error reply leaves the PING pending, and the next PING follows a period later.
	pendingSince := max(l.silentSince(c), l.errorReplyAt+c.params.PingPeriod)
	isOverdue := l.waits && pendingSince < c.now.Mono-allowed
	if !hasFailed && !isOverdue {
		return 0
	}
	return max(time.Millisecond, c.now.Mono-max(cmp.Or(l.wellAt, l.lastOK), l.errorReplyAt))
}

// rejectsWrites reports whether the error is MISCONF. Unlike BUSY and NOAUTH, it does not apply to INFO.
func (l *link) rejectsWrites() bool { return strings.HasPrefix(l.failure.text, "MISCONF") }

func (c *Core) recordFailure(l *link, fault status.ConnectionFault, text string) {
	f := &l.failure
	if f.fault == "" {
		f.first = c.now.Mono
	}
	f.fault, f.text, f.last = fault, text, c.now.Mono
	if fault.IsErrorReply() {
		l.errorReplyAt = c.now.Mono
		c.touch(l.users[0]) // a master, which shares no link, may need INFO sooner
	}
}

// recordConnectionEnd records why a command connection failed. The end of one that has had a reply
// says nothing: either that reply was the error, or the next attempt shows whether there is one.
func (c *Core) recordConnectionEnd(cn *conn, in LinkDown) {
	if cn.pubsub || cn.answered || in.Reason == "" {
		return
	}
	l := cn.link
	if in.Reason == handshakeTimeout {
		// Without TLS, a hung server has an open connection and no error. It gets the same diagnosis with TLS.
		if !l.failure.fault.IsErrorReply() {
			l.failure = linkFailure{}
		}
		return
	}
	c.recordFailure(l, faultOf(cn, in), plainReason(in.Reason))
	// The other faults have complaints of their own, and +sdown reports the loss of a working instance.
	f := &l.failure
	unreachable := f.fault == status.FaultRefused || f.fault == status.FaultNetwork
	neverReachedMaster := l.users[0].kind == kindMaster && l.neverReplied()
	if unreachable && neverReachedMaster && f.persists() && !f.logged {
		f.logged = true
		c.logLine(event.LevelWarning, "Cannot connect to "+l.users[0].describe(c)+": "+f.text+". It has not replied since monitoring began")
	}
}

func faultOf(cn *conn, in LinkDown) status.ConnectionFault {
	switch {
	case in.Ours:
		return status.FaultLocal
	case in.Refused:
		return status.FaultRefused
	case strings.Contains(in.Reason, tlsWord):
		return status.FaultTLS
	case cn.state == connOpening && !strings.HasSuffix(in.Reason, inHandshake):
		return status.FaultNetwork
	}
	return status.FaultClosed
}

// recordConnected forgets an error that the new connection disproves.
func (l *link) recordConnected() {
	if l.failure.beforeConnecting() {
		l.failure = linkFailure{}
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
	code, _, _ := strings.Cut(v.Str, " ")
	firstSentence, _, _ := strings.Cut(c.words(l, v.Str), ". ")
	text := strings.TrimSuffix(firstSentence, ".")
	switch {
	case code == "DENIED":
		c.recordFailure(l, status.FaultProtected, text)
	case strings.HasPrefix(v.Str, tooManyClients):
		c.recordFailure(l, status.FaultReply, text)
	case kind == sendAuth:
		cn.authError = text
	case kind != sendPing || code == "LOADING" || code == "MASTERDOWN":
	case code == "NOAUTH":
		c.recordFailure(l, status.FaultAuth, cmp.Or(cn.authError, text))
	default:
		c.recordFailure(l, status.FaultReply, text)
	}
}
