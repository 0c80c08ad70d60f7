package names

import "time"

const (
	// QuickDial is the least time that an attempt gets while other IPs wait for their turn.
	QuickDial = 500 * time.Millisecond
	// quickDialRoundTrips extends that on a slow network. It allows for a TLS handshake.
	quickDialRoundTrips = 6
)

// Search is the progress of a link through the IPs of its host name. A round tries the instance's
// own IP and then each alternative. The zero value starts at the own IP.
//
// Rule: B-1128, B-1129.
type Search struct {
	LocalError bool   // the last attempt at the own IP failed because of a local error
	WorkedIP   string // the IP of the last established connection

	next      int  // 0 = the own IP, k = the k-th alternative
	repeated  bool // a whole round has failed
	rechecked bool // the own IP was tried again after an alternative had connected
}

// Attempt returns the IP to dial, and a timeout of at most limit. others must not contain own.
// refused says that the own IP refuses connections.
func (s *Search) Attempt(own string, others []string, refused bool, rtt, limit time.Duration) (ip string, timeout time.Duration) {
	if s.next > len(others) {
		s.next = 0
	}
	ip = own
	if s.next > 0 {
		ip = others[s.next-1]
	}
	// The first round is quick, so that an unresponsive IP does not cause SDOWN. Later rounds allow
	// for a slow server, except where its own IP has worked and now refuses.
	ownRefuses := refused && s.WorkedIP == own
	quick := !s.repeated || s.next > 0 && ownRefuses
	if quick && len(others) > 0 {
		return ip, min(limit, max(QuickDial, quickDialRoundTrips*rtt))
	}
	return ip, limit
}

// Failed records a failed attempt, and reports whether this round has another alternative to try.
func (s *Search) Failed(alternatives int, localError bool) bool {
	if s.next == 0 {
		s.LocalError = localError
	}
	s.next++
	if s.next <= alternatives {
		return true
	}
	s.next, s.repeated, s.rechecked = 0, alternatives > 0, false
	return false
}

// Recheck is called when an alternative has connected. If the own IP has worked before, the search
// returns to it once, and Recheck reports true.
func (s *Search) Recheck(own string) bool {
	if s.WorkedIP != own || s.rechecked {
		return false
	}
	*s = Search{rechecked: true, WorkedIP: own}
	return true
}

// Connected ends the search at ip.
func (s *Search) Connected(ip string) { *s = Search{WorkedIP: ip} }
