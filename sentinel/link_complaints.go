package sentinel

import (
	"fmt"
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/problems"
)

// complain tells the log that something is wrong with the instance behind l, if
// it is to be told.
//
// Rule: W-32.
func (c *Core) complain(l *link, about problems.Topic, word, format string, args ...any) {
	if l.complaints.Begin(c.now.Mono, about, word) {
		c.logProblem(l, fmt.Sprintf(format, args...))
	}
}

// appease tells the log that something is right again, if it has heard that it
// was not.
func (c *Core) appease(l *link, about problems.Topic, word, text string) {
	if len(l.complaints) == 0 {
		return
	}
	if lasted, tell := l.complaints.End(c.now.Mono, about, word); tell {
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

// command is the original name of what was sent, where a refusal is told.
func (k sendKind) command() string {
	switch k {
	case sendPing:
		return "PING"
	case sendInfo, sendKindQuestion:
		return "INFO"
	case sendHello:
		return "PUBLISH"
	case sendAsk, sendIdentity, sendListQuestion:
		return "SENTINEL"
	case sendAuth:
		return "AUTH"
	case sendName:
		return "CLIENT"
	}
	return ""
}

// hearWords looks for errors in a reply on cn, whatever else it means: an
// instance that answers with errors looks as if it were dead, and nothing else
// says why it does.
//
// Rule: B-931, W-32.
func (c *Core) hearWords(cn *conn, k sendKind, v *resp.Value) {
	l := cn.link
	cn.answered, cn.cutOff = true, 0
	if v.Kind != resp.Error {
		if len(l.complaints) > 0 {
			isPong := k == sendPing && v.Kind == resp.Simple && strings.HasPrefix(v.Str, "PONG")
			c.logProblem(l, connerr.NoteSuccess(l.complaints, c.now.Mono, cn.topic(), k.command(), isPong)...)
		}
		return
	}
	if word := k.command(); word != "" {
		c.refused(cn, word, v.Str)
	}
}

// refused logs an error reply to a command.
func (c *Core) refused(cn *conn, command, words string) {
	l := cn.link
	c.logProblem(l, c.errorReply(l, command, words).Note(&l.complaints, c.now.Mono, cn.topic()))
}

func (c *Core) errorReply(l *link, command, text string) connerr.ErrorReply {
	return connerr.ErrorReply{Command: command, Raw: text, Printable: c.words(l, text)}
}

// hearSubscription takes what a SUBSCRIBE came to.
func (c *Core) hearSubscription(cn *conn, in *Hello) {
	cn.answered, cn.cutOff = true, 0
	switch {
	case !in.Failed:
		c.logProblem(cn.link, connerr.NoteSuccess(cn.link.complaints, c.now.Mono, cn.topic(), "SUBSCRIBE", false)...)
	case len(in.Payload) > 0:
		c.refused(cn, "SUBSCRIBE", string(in.Payload))
	}
}

// hearEnd logs why a connection has ended, if that points to a lasting problem.
func (c *Core) hearEnd(cn *conn, in LinkDown) {
	c.logProblem(cn.link, cn.describeEnd(in).Note(&cn.link.complaints, c.now.Mono, cn.topic(), &cn.cutOff))
}

func (cn *conn) describeEnd(in LinkDown) connerr.End {
	return connerr.End{
		Reason: in.Reason, IsLocal: in.Ours, IsRefused: in.Refused,
		WasOpening: cn.state == connOpening, WasUnanswered: cn.state == connUp && !cn.answered,
	}
}

func (cn *conn) topic() problems.Topic {
	if cn.pubsub {
		return problems.Subscribe
	}
	return problems.Connect
}

// words returns an error reply of the instance behind l in a form that is safe to log.
func (c *Core) words(l *link, text string) string {
	return problems.PrintableError(text, c.credentials(l.users[0]))
}
