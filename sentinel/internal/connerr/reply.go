package connerr

import (
	"cmp"
	"strings"
	"time"

	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// tooManyClients starts the error with which a full server closes a new connection.
const tooManyClients = "ERR max number of clients"

// ErrorReply is an error that a server or peer returned for a command.
type ErrorReply struct {
	Command   string // its name before any rename-command
	Raw       string
	Printable string // see problems.PrintableError
}

func (r ErrorReply) code() string {
	code, _, _ := strings.Cut(r.Raw, " ")
	return code
}

// Note records the error in set and returns the line to log, or "". Errors that describe the
// connection or the server's state are one problem, whichever command they are returned for.
//
// Rule: B-931.
func (r ErrorReply) Note(set *problems.Set, now time.Duration, conn problems.Topic) string {
	topic, key := problems.Command, r.Command
	switch code := r.code(); {
	case code == "DENIED" || strings.HasPrefix(r.Raw, tooManyClients):
		topic, key = conn, ""
	case code == "NOAUTH" || code == "LOADING" || code == "MASTERDOWN" || code == "BUSY":
		topic, key = problems.State, code
	}
	switch {
	case !set.Begin(now, topic, key):
		return ""
	case topic == conn:
		return "refuses " + connections(conn) + ": " + r.Printable
	}
	return "replies to " + r.Command + " with an error: " + r.Printable
}

// Classify returns the first sentence of the error, and a fault if the error keeps the instance from
// counting as up. A rejected AUTH has no fault, because the server may need no password. If PING then
// fails with NOAUTH, authError, the sentence of that rejection, is the more useful text.
//
// Rule: O-31a.
func (r ErrorReply) Classify(authError string) (fault status.ConnectionFault, text string) {
	firstSentence, _, _ := strings.Cut(r.Printable, ". ")
	text = strings.TrimSuffix(firstSentence, ".")
	switch code := r.code(); {
	case code == "DENIED":
		return status.FaultProtected, text
	case strings.HasPrefix(r.Raw, tooManyClients):
		return status.FaultReply, text
	case r.Command != "PING" || code == "LOADING" || code == "MASTERDOWN":
		return "", text
	case code == "NOAUTH":
		return status.FaultAuth, cmp.Or(authError, text)
	}
	return status.FaultReply, text
}

// NoteSuccess ends the problems that a reply without an error disproves, and returns the lines to
// log. command is "" if its errors are not logged. Only a PONG shows that the server serves again.
func NoteSuccess(set problems.Set, now time.Duration, conn problems.Topic, command string, isPong bool) (lines []string) {
	// One line ends both problems of the connection.
	key := ""
	if set.IsLogged(conn, TLSWord) {
		key = TLSWord
	}
	if lasted, shouldLog := set.End(now, conn, key); shouldLog {
		lines = append(lines, problems.Resolved("accepts "+connections(conn)+" again", lasted))
	}
	set.End(now, conn, "")
	set.End(now, conn, TLSWord)

	if lasted, shouldLog := set.End(now, problems.Command, command); shouldLog {
		lines = append(lines, problems.Resolved("no longer replies to "+command+" with an error", lasted))
	}
	for _, p := range set {
		if !isPong || p.Topic != problems.State {
			continue
		}
		if lasted, shouldLog := set.End(now, p.Topic, p.Key); shouldLog {
			lines = append(lines, problems.Resolved("no longer replies with the error "+p.Key, lasted))
		}
	}
	return lines
}
