package proxyd

import (
	"context"
	"net"
	"net/netip"
	"time"
)

const (
	probeDelay   = 250 * time.Millisecond // head start of each address over the next
	probeTimeout = 2 * time.Second        // for one address
)

// dialFunc is the signature of net.Dialer.DialContext.
type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// firstReachable returns the first of ips to accept a TCP connection on port, or the zero Addr if
// none does. Each attempt starts when an earlier one has failed, or probeDelay after the previous one.
//
// Rule: P-10.
func firstReachable(ctx context.Context, dial dialFunc, ips []netip.Addr, port uint16) netip.Addr {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan netip.Addr, len(ips))
	started, failed := 0, 0
	for failed < len(ips) {
		var nextTurn <-chan time.Time
		if started < len(ips) {
			target := netip.AddrPortFrom(ips[started], port)
			go func() { results <- probeAddress(ctx, dial, target) }()
			started++
			nextTurn = time.After(probeDelay)
		}
		select {
		case ip := <-results:
			if ip.IsValid() {
				return ip
			}
			failed++
		case <-nextTurn:
		}
	}
	return netip.Addr{}
}

// probeAddress returns the IP address of target if it accepts a connection, or else the zero Addr.
func probeAddress(ctx context.Context, dial dialFunc, target netip.AddrPort) netip.Addr {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := dial(ctx, "tcp", target.String())
	if err != nil {
		return netip.Addr{}
	}
	conn.Close()
	return target.Addr()
}
