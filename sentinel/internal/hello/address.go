package hello

import (
	"bytes"
	"maps"
	"strconv"
	"time"

	"gosentinel/quorum"
	"gosentinel/sentinel/internal/ratelimit"
)

// MaxLocalIPs limits the local IPs that are remembered.
const MaxLocalIPs = 64

// LocalIPs is the set of local IPs of recent connections. Without announce-ip, hellos carry those IPs.
type LocalIPs map[string]bool

// Add remembers ip, unless it is empty. It reports false if there is no room for it.
func (s LocalIPs) Add(ip string) bool {
	if ip == "" || s[ip] {
		return true
	}
	if len(s) >= MaxLocalIPs {
		return false
	}
	s[ip] = true
	return true
}

// KeepOnly forgets the IPs that are not in use.
func (s LocalIPs) KeepOnly(inUse LocalIPs) {
	maps.DeleteFunc(s, func(ip string, _ bool) bool { return !inUse[ip] })
}

// OwnAddress is what a Sentinel announces as its address.
type OwnAddress struct {
	Host     string // announce-ip; "" = the local IP of each connection
	Port     int
	LocalIPs LocalIPs
}

// Matches reports whether the Sentinel may have announced ip and port. It does not allocate.
//
// Rule: B-932.
func (a OwnAddress) Matches(ip, port []byte) bool {
	var b [8]byte
	if !bytes.Equal(port, strconv.AppendInt(b[:0], int64(a.Port), 10)) {
		return false
	}
	if a.Host != "" {
		return string(ip) == a.Host
	}
	return len(a.LocalIPs) == 0 || a.LocalIPs[string(ip)]
}

// AddressClaim is a new address that hellos announce for a known peer, but that has not been accepted yet. The zero
// value means that there is none.
type AddressClaim struct {
	host  string
	port  int
	since time.Duration // since when no hello has announced a different address
}

// IsPending reports whether there is a claim.
func (c *AddressClaim) IsPending() bool { return c.port != 0 }

// Move is a hello that announces a new address for a known peer.
type Move struct {
	Host        string
	Port        int
	IsOnChannel bool // it came from a server's channel, not directly
	LeavesProof bool // the peer is up and has proven its run ID at another address
}

// Moves limits the address changes of one peer, under all masters.
type Moves struct {
	announcedAt time.Duration // the last hello that gave the current address; quorum.DistantPast = none
	// The limits are separate, because a flood on the channels must not block a move that the peer sends directly.
	onChannel, direct ratelimit.Bucket
}

// NewMoves returns the state of a peer that has sent no hello.
func NewMoves() Moves { return Moves{announcedAt: quorum.DistantPast} }

// RecordCurrent records a hello that announces the peer's current address.
func (m *Moves) RecordCurrent(now time.Duration) { m.announcedAt = now }

// Admit records a move in claim, and reports whether to accept it. Any client can publish on a server's channel, so a
// hello there moves a proven peer only after the new address has been the only one announced for 1.5 publish periods.
// Other moves are accepted immediately but rate-limited, because each costs an event and a disk write.
//
// Rule: B-430, E-6, W-28.
func (m *Moves) Admit(move Move, claim *AddressClaim, now, publishPeriod time.Duration) bool {
	// The claim is recorded even if the move is refused now, so that its age can count later.
	if claim.host != move.Host || claim.port != move.Port {
		*claim = AddressClaim{move.Host, move.Port, now}
	}
	switch {
	case !move.IsOnChannel:
		return m.direct.Take(now, time.Second, ratelimit.MoveBurst)
	case !move.LeavesProof:
		return m.onChannel.Take(now, time.Second, ratelimit.MoveBurst)
	}
	steady := 3 * publishPeriod / 2 // a peer that has not moved sends a hello in this time
	isNewClaim := now-claim.since < steady
	isContradicted := now-m.announcedAt < steady
	return !isNewClaim && !isContradicted
}
