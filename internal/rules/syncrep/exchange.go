package syncrep

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
)

// NoticePeriod is how often notices are sent while the mode is on or set.
const NoticePeriod = time.Second

// Conn identifies a connection. 0 is none.
type Conn uint64

// Exchange is the state of the exchange of notices with one peer.
//
// Rule: SY-9.
type Exchange struct {
	HasSetting bool // a notice has been received, so Setting is valid
	Setting    Setting
	Request    Notice // the latest notice that the peer has sent as a request
	Reply      Notice // the peer's latest reply, to a request sent at replyRequestedAt

	replyRequestedAt time.Duration
	// refusal classifies the peer's error reply to the last notice, on the connection refusedOn.
	refusal   NoticeError
	refusedOn Conn

	sentAt time.Duration
	sentOn Conn // the connection on which a notice is in flight, or 0
	urgent bool // the next notice does not wait for its period
}

// Due returns when the next notice must be sent on conn, or DistantFuture if none is needed. isWanted says that the
// mode is on or set.
func (x *Exchange) Due(now time.Duration, conn Conn, isWanted bool) time.Duration {
	switch {
	case x.sentOn == conn: // at most one notice is in flight
		return quorum.DistantFuture
	case x.urgent:
		return now
	case !isWanted: // while the mode is off, only changes are sent
		return quorum.DistantFuture
	case x.sentAt == 0:
		return now
	}
	return x.sentAt + NoticePeriod
}

// Hurry makes the next notice due immediately.
func (x *Exchange) Hurry() { x.urgent = true }

// HurryIfNotSentSince calls Hurry unless a notice has been sent at or after since. It reports whether that has changed
// the schedule.
func (x *Exchange) HurryIfNotSentSince(since time.Duration) bool {
	if x.sentAt >= since || x.urgent {
		return false
	}
	x.Hurry()
	return true
}

// NoteSent records that a notice is in flight on conn.
func (x *Exchange) NoteSent(now time.Duration, conn Conn) {
	x.sentAt, x.sentOn, x.urgent = now, conn, false
}

// NoteError ends the notice in flight with an error reply, which can show that the peer does not support the mode.
func (x *Exchange) NoteError(conn Conn, text string) {
	x.sentOn, x.refusal, x.refusedOn = 0, ClassifyNoticeError(text), conn
}

// NoteReply ends the notice in flight with a reply that is no error. It returns false unless that is a valid notice of
// the Sentinel runID. It stores when the request was sent, because the reply is only known to be newer than that.
func (x *Exchange) NoteReply(v resp.Value, runID string, requestedAt time.Duration) (Notice, bool) {
	x.sentOn, x.refusal = 0, NoticeInconclusive
	var words []string
	for _, e := range v.Elems[:min(len(v.Elems), MaxNoticeWords)] {
		words = append(words, strings.Clone(e.Str))
	}
	n, err := ParseNotice(words)
	if err != nil || n.RunID != runID {
		return Notice{}, false
	}
	x.Reply, x.replyRequestedAt = n, requestedAt
	return n, true
}

// HasReplySince reports whether Reply belongs to a request sent at or after since.
func (x *Exchange) HasReplySince(since time.Duration) bool { return x.replyRequestedAt >= since }

// Refusal classifies the peer's error reply to the last notice. Only a reply on the current connection counts, because
// the peer may have been upgraded.
//
// Rule: SY-7.
func (x *Exchange) Refusal(current Conn) NoticeError {
	if x.refusedOn != current {
		return NoticeInconclusive
	}
	return x.refusal
}

// ParseNoticeRequest parses the arguments after SENTINEL SYNC <master> NOTICE.
func ParseNoticeRequest(args [][]byte) (Notice, error) {
	var words []string
	for _, arg := range args[:min(len(args), MaxNoticeWords)] {
		words = append(words, string(arg))
	}
	return ParseNotice(words)
}

// AsReply encodes the notice as the reply to a peer's.
func (n *Notice) AsReply() resp.Value {
	var words []resp.Value
	for _, word := range n.Words() {
		words = append(words, resp.Str(word))
	}
	return resp.List(words...)
}
