package web

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// lookupTime bounds the lookup of a host name in a load balancer's request.
const lookupTime = 500 * time.Millisecond

// target is the server that a load balancer checks.
type target struct {
	text string // host:port as given; "" if the check names no server
	host string
	port int
	// resolve returns the addresses of host. It looks them up once, and only when needed.
	resolve func() []netip.Addr
}

// newTarget parses host:port; ok is false if it is malformed.
func (s *Server) newTarget(ctx context.Context, text string) (t target, ok bool) {
	if text == "" {
		return t, true
	}
	host, port, err := net.SplitHostPort(text)
	n, bad := strconv.Atoi(port)
	var found []netip.Addr
	pending := s.o.Resolve != nil
	t = target{text, host, n, func() []netip.Addr {
		if pending {
			ctx, stop := context.WithTimeout(ctx, lookupTime)
			defer stop()
			found, _ = s.o.Resolve(ctx, host) // a name that does not resolve matches no IP
			pending = false
		}
		return found
	}}
	return t, err == nil && host != "" && bad == nil && n > 0 && n < 65536
}

// is reports whether t is the server known by that host name and IP. HAProxy always
// sends an IP, whichever of the two the Sentinel announces.
//
// Rule: O-20.
func (t target) is(host, ip string, port int) bool {
	if t.port != port {
		return false
	}
	if strings.EqualFold(strings.TrimSuffix(t.host, "."), strings.TrimSuffix(host, ".")) {
		return true
	}
	known, err := netip.ParseAddr(ip)
	if err != nil {
		return false
	}
	known = known.Unmap()
	if given, err := netip.ParseAddr(t.host); err == nil {
		return given.Unmap() == known
	}
	// A master lists its replicas by IP. A name that also has other servers' addresses identifies none.
	matches := false
	for _, a := range t.resolve() {
		if a = a.Unmap(); a.Is4() == known.Is4() && a != known {
			return false
		}
		matches = matches || a == known
	}
	return matches
}
