package connerr

import "strings"

// PingReply is the class of a status or error reply to PING.
//
// Rule: B-303, B-304, B-305.
type PingReply uint8

// The classes of replies to PING.
const (
	PingOther    PingReply = iota
	PingPong               // the server serves
	PingNotReady           // LOADING or MASTERDOWN: it is up, but does not serve yet
	PingNoAuth             // it requires a login that it has not been given
	PingMisconf            // it cannot write to its disk
	PingBusy               // it runs a long script
)

// ClassifyPing returns the class of a reply by its code.
func ClassifyPing(reply string) PingReply {
	switch {
	case strings.HasPrefix(reply, "PONG"):
		return PingPong
	case strings.HasPrefix(reply, "LOADING"), strings.HasPrefix(reply, "MASTERDOWN"):
		return PingNotReady
	case strings.HasPrefix(reply, "NOAUTH"):
		return PingNoAuth
	case strings.HasPrefix(reply, "MISCONF"):
		return PingMisconf
	case strings.HasPrefix(reply, "BUSY"):
		return PingBusy
	}
	return PingOther
}
