package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/liveness"
	"gosentinel/sentinel/internal/problems"
)

// reportProblem logs a problem of the instance behind l, unless the same topic and key were logged recently. Commands and
// dials are repeated, so a lasting fault would otherwise flood the log. The key separates the problems of one topic.
//
// Rule: W-32.
func (c *Core) reportProblem(l *link, topic problems.Topic, key, format string, args ...any) {
	if l.openProblems.Begin(c.now.Mono, topic, key) {
		c.logProblem(l, fmt.Sprintf(format, args...))
	}
}

// resolveProblem ends a problem, and logs that only if the problem itself was logged. Otherwise an intermittent fault would
// bypass the rate limit, and log recoveries from problems that the log never showed.
func (c *Core) resolveProblem(l *link, topic problems.Topic, key, text string) {
	if len(l.openProblems) == 0 {
		return
	}
	if lasted, wasLogged := l.openProblems.End(c.now.Mono, topic, key); wasLogged {
		c.logProblem(l, problems.Resolved(text, lasted))
	}
}

// logProblem logs each non-empty line as a warning, preceded by the instance behind l.
func (c *Core) logProblem(l *link, lines ...string) {
	for _, line := range lines {
		if line != "" {
			c.logLine(event.LevelWarning, l.users[0].describe(c)+" "+line)
		}
	}
}

// command returns the command's name before any rename, or "" if its errors are not logged here.
func (k sendKind) command() string {
	switch k {
	case sendPing:
		return "PING"
	case sendInfo, sendPeerInfo:
		return "INFO"
	case sendHello:
		return "PUBLISH"
	case sendIsMasterDown, sendIdentity, sendDiscoveryQuery:
		return "SENTINEL"
	case sendAuth:
		return "AUTH"
	case sendSetName:
		return "CLIENT"
	}
	return ""
}

// logReplyProblems logs an error reply, or the end of earlier problems after a successful reply. It sees every reply on cn. An
// instance that replies with errors appears to be down, and only this log shows why.
//
// Rule: B-931, W-32.
func (c *Core) logReplyProblems(cn *conn, k sendKind, v *resp.Value) {
	l := cn.link
	cn.hasReplied, cn.earlyEnds = true, 0 // earlyEnds counts consecutive connections that ended before any reply
	if v.Kind != resp.Error {
		if len(l.openProblems) > 0 {
			isPong := k == sendPing && v.Kind == resp.Simple && connerr.ClassifyPing(v.Str) == connerr.PingPong
			c.logProblem(l, connerr.NoteSuccess(l.openProblems, c.now.Mono, cn.topic(), k.command(), isPong)...)
		}
		return
	}
	if command := k.command(); command != "" {
		c.logErrorReply(cn, command, v.Str)
	}
}

// logErrorReply logs an error reply to a command.
func (c *Core) logErrorReply(cn *conn, command, text string) {
	l := cn.link
	c.logProblem(l, c.errorReply(l, command, text).Note(&l.openProblems, c.now.Mono, cn.topic()))
}

// errorReply pairs the raw text of an error, by which it is classified, with a form that is safe to log.
func (c *Core) errorReply(l *link, command, text string) connerr.ErrorReply {
	return connerr.ErrorReply{Command: command, Raw: text, Printable: c.printableError(l, text)}
}

// logSubscribeResult is the equivalent of logReplyProblems for the reply to SUBSCRIBE.
func (c *Core) logSubscribeResult(cn *conn, in *Hello) {
	cn.hasReplied, cn.earlyEnds = true, 0
	switch {
	case !in.Failed:
		c.logProblem(cn.link, connerr.NoteSuccess(cn.link.openProblems, c.now.Mono, cn.topic(), "SUBSCRIBE", false)...)
	case len(in.Payload) > 0:
		c.logErrorReply(cn, "SUBSCRIBE", string(in.Payload))
	}
}

// logConnectionEnd logs why a connection has ended, if that points to a lasting problem.
func (c *Core) logConnectionEnd(cn *conn, end connerr.End) {
	if c.reportIdentityMismatch(cn, end) {
		return
	}
	c.logProblem(cn.link, end.Note(&cn.link.openProblems, c.now.Mono, cn.topic(), &cn.earlyEnds))
}

// describeEnd classifies the end of cn. It must be called before the connection is released, which resets its state.
func (cn *conn) describeEnd(in LinkDown) connerr.End {
	return connerr.End{
		Reason: connerr.ClassifyReason(in.Reason), IsLocal: in.Ours, IsRefused: in.Refused,
		WasOpening: cn.state == connOpening, WasUnanswered: cn.state == connUp && !cn.hasReplied,
	}
}

// topic separates the problems of a link's two connections, so that success on one does not end those of the other.
func (cn *conn) topic() problems.Topic {
	if cn.pubsub {
		return problems.Subscribe
	}
	return problems.Connect
}

// printableError returns an error reply of the instance behind l in a form that is safe to log: short, printable and without the
// password.
func (c *Core) printableError(l *link, text string) string {
	return problems.PrintableError(text, c.credentials(l.users[0]))
}

// unresponsiveFor returns the time since the last reply on l, or 0 unless a connection attempt
// has failed or a PING is overdue. It is for display and has no effect on failure detection.
//
// Rule: O-31a.
func (c *Core) unresponsiveFor(l *link) time.Duration {
	return l.pings.UnresponsiveFor(c.now.Mono, liveness.Symptoms{
		HasFailedDial: l.failure.IsUnresponsive(), SilentSince: l.silentSince(c), ErrorReplyAt: l.errorReplyAt,
		RTT: l.rtt, PingPeriod: c.params.PingPeriod,
	})
}

// recordConnectionEnd records why a command connection failed. The end of one that has had a reply
// says nothing: either that reply was the error, or the next attempt shows whether there is one.
func (c *Core) recordConnectionEnd(cn *conn, end connerr.End) {
	if cn.pubsub || cn.hasReplied || !end.Reason.IsKnown {
		return
	}
	l := cn.link
	l.failure.RecordEnd(c.now.Mono, end)
	// +sdown reports the loss of an instance that has worked.
	neverReachedMaster := l.users[0].kind == kindMaster && l.pings.NeverReplied()
	if neverReachedMaster && l.failure.MarkUnreachableLogged() {
		c.logLine(event.LevelWarning, "Cannot connect to "+l.users[0].describe(c)+": "+l.failure.Text+". It has not replied since monitoring began")
	}
}

// recordReply records an error reply that keeps the instance from counting as up. A rejected AUTH
// does so only if PING fails too, because a server may need no password. The AUTH error is kept until then, to explain the
// NOAUTH that follows. The record appears in status reports.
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
