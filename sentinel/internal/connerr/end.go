package connerr

import (
	"strings"
	"time"

	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// Phrases in the reason for the end of a connection.
//
// Rule: O-31a.
const (
	// TLSWord occurs only if there is evidence that TLS settings or certificates are the cause.
	// It is also the key of that problem.
	TLSWord = "TLS"
	// InHandshake follows a timeout, reset or close during the handshake, which is no such evidence.
	InHandshake = " during the handshake"
	// HandshakeTimeout is how a hung TLS server appears: its kernel still accepts the connection.
	HandshakeTimeout = "Connection timed out" + InHandshake
)

// earlyEndsLogged is how many consecutive connections must end before their first reply to be logged.
// Fewer are normal, because a role change disconnects the server's clients.
const earlyEndsLogged = 3

// Reason is why a connection ended. The core receives it as text, which only ClassifyReason interprets.
type Reason struct {
	Text    string // for display
	IsKnown bool   // a reason was given

	isTLS              bool
	isInHandshake      bool
	isHandshakeTimeout bool
}

// ClassifyReason recognizes the phrases above in the reason for the end of a connection.
func ClassifyReason(text string) Reason {
	return Reason{
		Text:               text,
		IsKnown:            text != "",
		isTLS:              strings.Contains(text, TLSWord),
		isInHandshake:      strings.HasSuffix(text, InHandshake),
		isHandshakeTimeout: text == HandshakeTimeout,
	}
}

// End describes how a connection, or an attempt to connect, ended.
type End struct {
	Reason        Reason
	IsLocal       bool // this process lacked a resource
	IsRefused     bool // the port is closed
	WasOpening    bool
	WasUnanswered bool // it was established, but had received no reply
}

func (e End) fault() status.ConnectionFault {
	switch {
	case e.IsLocal:
		return status.FaultLocal
	case e.IsRefused:
		return status.FaultRefused
	case e.Reason.isTLS:
		return status.FaultTLS
	case e.WasOpening && !e.Reason.isInHandshake:
		return status.FaultNetwork
	}
	return status.FaultClosed
}

// EarlyEnds counts the consecutive connections that ended before their first reply. A reply resets it to 0.
type EarlyEnds uint8

// Note records the end in set and returns the line to log, or "". A closed port or an unreachable
// host gets no line, because +sdown reports those. conn is problems.Connect or problems.Subscribe.
func (e End) Note(set *problems.Set, now time.Duration, conn problems.Topic, earlyEnds *EarlyEnds) string {
	// A TLS mismatch may be confirmed after the first line. Its own key gives it a line of its own.
	key := ""
	if e.Reason.isTLS {
		key = TLSWord
	}
	var text string
	switch {
	case e.WasOpening && e.Reason.isTLS:
		text = "refuses " + connections(conn)
	case e.WasUnanswered && e.Reason.IsKnown, e.Reason.isInHandshake:
		*earlyEnds = min(*earlyEnds+1, earlyEndsLogged)
		if *earlyEnds < earlyEndsLogged {
			return ""
		}
		text = "closes " + connections(conn) + " without replying"
		if e.Reason.isHandshakeTimeout {
			text = "does not respond to new " + connections(conn)
		}
	default:
		return ""
	}
	if !set.Begin(now, conn, key) {
		return ""
	}
	return text + ": " + problems.PrintableReason(e.Reason.Text)
}

func connections(conn problems.Topic) string {
	if conn == problems.Subscribe {
		return "Pub/Sub connections"
	}
	return "connections"
}
