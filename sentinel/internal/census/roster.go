package census

import (
	"strings"
	"time"

	"gosentinel/internal/rules/roster"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/peermsg"
)

// Roster is a peer's latest reply to SENTINEL SENTINELS under expected-sentinels. Unlike a List, it is requested again
// after each hello, because a dead peer is removed only if no other Sentinel can still reach it.
//
// Rule: E-72.
type Roster struct {
	Reaches  []string // the run IDs that the peer does not see as SDOWN
	IsDenied bool     // an ACL refused the request

	requestedAt   time.Duration
	on, pendingOn Conn // the connections of the last list and of the request in flight; 0 = none
}

// ClaimRequest reports whether no request is in flight on a connection, and assumes that the caller then sends one.
func (r *Roster) ClaimRequest(on Conn) bool {
	isPending := r.pendingOn == on
	r.pendingOn = on
	return !isPending
}

// Receive replaces the list with the reply to a request that was sent at requestedAt. It reports whether that is a list.
func (r *Roster) Receive(v resp.Value, on Conn, requestedAt time.Duration) bool {
	list, isList := peermsg.ParseList(v)
	*r = Roster{IsDenied: v.Kind == resp.Error && strings.HasPrefix(v.Str, "NOPERM"), requestedAt: requestedAt}
	if !isList {
		return false
	}
	r.on = on
	for _, entry := range list {
		if !entry.IsDown {
			r.Reaches = append(r.Reaches, entry.RunID)
		}
	}
	return true
}

// IsCurrent reports whether a recent list has arrived on the given connection.
func (r *Roster) IsCurrent(on Conn, now time.Duration) bool {
	return r.on == on && now-r.requestedAt <= roster.MaxListAge
}
