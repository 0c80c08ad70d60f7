package census

import (
	"slices"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/peermsg"
)

const (
	// SettleTime is how long discovery must stay closed before an election. A peer may have begun an election
	// before it knew this Sentinel, and its vote request needs a tick and 1.5 round trips to arrive.
	SettleTime = 500 * time.Millisecond
	// MaxListRequests limits the list requests to one peer. A request is repeated if the list lacks this Sentinel or the
	// connection closes.
	MaxListRequests = 4
)

// Discovery tracks the search for the other Sentinels of a master.
//
// Rule: E-18.
type Discovery struct {
	Since    time.Duration // when it began; quorum.DistantPast = the peers were loaded from the file
	ClosedAt time.Duration // when it closed; quorum.DistantPast = it is open
}

// Reset starts the discovery from the beginning.
func (d *Discovery) Reset(now time.Duration) {
	*d = Discovery{Since: now, ClosedAt: quorum.DistantPast}
}

// Skip ends the discovery for a master whose peers were loaded from the state file.
func (d *Discovery) Skip() { d.Since = quorum.DistantPast }

// Close records that the peers' lists agree with the known peers. The time of the first call counts.
func (d *Discovery) Close(now time.Duration) {
	if d.ClosedAt == quorum.DistantPast {
		d.ClosedAt = now
	}
}

// Reopen resumes a closed discovery, because there may be further Sentinels.
func (d *Discovery) Reopen() { d.ClosedAt = quorum.DistantPast }

// Limit returns when the wait for discovery ends at the latest, or quorum.DistantPast if there is no wait.
func (d *Discovery) Limit(maxWait time.Duration) time.Duration {
	if d.Since == quorum.DistantPast {
		return quorum.DistantPast
	}
	return d.Since + maxWait
}

// End returns when discovery stops delaying this Sentinel's elections.
func (d *Discovery) End(maxWait time.Duration) time.Duration {
	if d.ClosedAt == quorum.DistantPast {
		return d.Limit(maxWait)
	}
	return min(d.Limit(maxWait), d.ClosedAt+SettleTime)
}

// Conn identifies a connection to a peer. 0 is none.
type Conn uint64

// List is a peer's reply to SENTINEL SENTINELS during discovery. It is valid only for the connection that carried
// it, because the next connection may reach another process.
//
// Rule: E-18.
type List struct {
	Listed      []peermsg.Listed // the list without this Sentinel
	requestedOn Conn             // the connection of the request; 0 = a request is needed
	isReceived  bool             // the list has arrived and includes this Sentinel
	requests    int              // requests so far
}

// NeedsRequest reports whether the list should be requested on conn.
func (l *List) NeedsRequest(conn Conn) bool {
	return l.requestedOn != conn && l.requests < MaxListRequests
}

// RecordRequest records a request on conn, and discards the previous list.
func (l *List) RecordRequest(conn Conn) { *l = List{requestedOn: conn, requests: l.requests + 1} }

// RecordReply records the peer's reply, and reports whether it is a list. After an error or a malformed reply, the
// request is not repeated on this connection. A list that lacks myID shows that the peer does not count this Sentinel
// as a voter yet, so it needs another request.
func (l *List) RecordReply(v resp.Value, myID string) bool {
	list, ok := peermsg.ParseList(v)
	if !ok {
		return false
	}
	others := slices.DeleteFunc(list, func(listed peermsg.Listed) bool { return listed.RunID == myID })
	l.Listed, l.isReceived = others, len(others) < len(list)
	if !l.isReceived {
		l.requestedOn = 0
	}
	return true
}

// WasReceivedOn reports whether a list that includes this Sentinel has arrived on conn.
func (l *List) WasReceivedOn(conn Conn) bool { return l.isReceived && l.requestedOn == conn }
