package proxyd

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"time"
)

const (
	lookUpAgain   = time.Second // a name that leads nowhere may have a new address
	lookUpTimeout = 5 * time.Second
)

// names finds where addresses lead that the Sentinels announce.
type names struct {
	rules map[string]string // `map`: by host:port, or by host
	known map[string]netip.Addr
	asked map[string]time.Time
	found chan struct{ host, ip string }
}

func newNames(rules map[string]string) *names {
	return &names{rules, map[string]netip.Addr{}, map[string]time.Time{}, make(chan struct{ host, ip string })}
}

// mapped is an announced address as it is seen from here.
//
// Rule: P-10.
func (n *names) mapped(addr string) string {
	if to, ok := n.rules[addr]; ok {
		return to
	}
	host, port, err := net.SplitHostPort(addr)
	if to, ok := n.rules[host]; ok && err == nil {
		return net.JoinHostPort(to, port)
	}
	return addr
}

// find is where an announced address leads; not valid while its name is looked up, which
// ends in found.
func (n *names) find(ctx context.Context, addr string) netip.AddrPort {
	host, port, err := net.SplitHostPort(n.mapped(addr))
	number, _ := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return netip.AddrPort{}
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		n.lookUp(ctx, host)
		ip = n.known[host]
	}
	if !ip.IsValid() {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip, uint16(number))
}

func (n *names) lookUp(ctx context.Context, host string) {
	if time.Since(n.asked[host]) < lookUpAgain {
		return
	}
	n.asked[host] = time.Now()
	go func() {
		limited, end := context.WithTimeout(ctx, lookUpTimeout)
		defer end()
		ips, err := net.DefaultResolver.LookupNetIP(limited, "ip", host)
		if err != nil || len(ips) == 0 {
			return // the last address that it had is kept
		}
		select {
		case n.found <- struct{ host, ip string }{host, ips[0].Unmap().String()}:
		case <-ctx.Done():
		}
	}()
}
