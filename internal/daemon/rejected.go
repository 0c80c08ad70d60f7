package daemon

import (
	"net/netip"
	"sync"
	"time"

	"gosentinel/internal/daemon/listener"
	"gosentinel/internal/proxy/proxyd"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/sentinel"
)

// maxRejections is how many rejected proxies reach the event loop in one rejectionDelay.
const (
	maxRejections  = 256
	rejectionDelay = time.Second
)

// rejectedProxies passes failed logins of standalone proxies to the core. Their clients are not
// authenticated, so it limits their rate, and keeps nothing of their names but the master's.
//
// Rule: O-150.
type rejectedProxies struct {
	report func(sentinel.ProxyRejected)

	mu      sync.Mutex
	pending map[sentinel.ProxyRejected]bool
}

// note is listener.Options.RejectedHello.
func (r *rejectedProxies) note(addr, clientName string) {
	a, isProxy := proxyd.ParseAnnouncement(clientName)
	if !isProxy || a.Embedded { // its Sentinel's own login has failed too, which has another finding
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pending == nil {
		r.pending = map[sentinel.ProxyRejected]bool{}
		time.AfterFunc(rejectionDelay, r.flush)
	}
	if len(r.pending) < maxRejections {
		r.pending[sentinel.ProxyRejected{Name: a.Master, Host: clientHost(addr)}] = true
	}
}

func (r *rejectedProxies) flush() {
	r.mu.Lock()
	pending := r.pending
	r.pending = nil
	r.mu.Unlock()
	for in := range pending { // in any order: they are independent
		r.report(in)
	}
}

func clientHost(addr string) string {
	from, err := netip.ParseAddrPort(addr)
	if err != nil {
		return "localhost" // a Unix socket
	}
	return from.Addr().String()
}

// clientOf returns sentinel.Request.Client.
func clientOf(r *listener.Request) string {
	if len(r.Args) == 7 && r.Command.FullName == "sentinel|lease" && string(r.Args[4]) == syncrep.Refusing {
		return clientHost(r.Addr)
	}
	return r.Client
}
