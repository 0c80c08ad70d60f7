package proxyd

import (
	"context"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"time"

	"gosentinel/internal/wire/syntax"
)

const (
	resolvePeriod  = 5 * time.Second        // between lookups of a name that is in use
	resolveHurry   = time.Second            // the same while requests are waiting or connections fail
	resolveRetry   = 250 * time.Millisecond // the same while the name has no address
	resolveTimeout = 5 * time.Second
	// resolvePatience is how long requests wait for a new master's name before its last known address
	// is used. A working name server responds sooner, and two polls (pollHurry) can report a restart.
	resolvePatience = 2 * pollHurry
)

// resolver translates announced addresses through `map` and DNS. It caches an IP address only for
// one use of a name, such as one master in one epoch, or one server process: by the time the name is
// used again, its former IP address may belong to an unrelated server.
//
// Only one goroutine may use it, and that goroutine must pass all results to record.
//
// Rule: P-10, P-14.
type resolver struct {
	rules   map[string]string // `map`: by host:port, or by host
	log     *slog.Logger
	lookUp  func(ctx context.Context, network, host string) ([]netip.Addr, error)
	dial    dialFunc
	entries map[hostUse]*hostEntry
	results chan lookupResult
	// leadsTo is called with each address that an announced one is translated to.
	leadsTo func(announced, dialled string)
}

type hostUse struct{ host, use string }

type hostEntry struct {
	host      string
	port      uint16
	ip        netip.Addr
	suspect   bool      // requests have waited or connections have failed since the latest lookup began
	startedAt time.Time // of the latest lookup
	pending   bool
	failed    bool
	used      bool // since the previous prune
	prefetch  bool // no request waits for it
	bypassed  bool // a last known address is available in its place
}

type lookupResult struct {
	entry *hostEntry
	ips   []netip.Addr
	err   error

	reachable netip.Addr // the one of several ips that accepted a connection, if they were probed
}

func newResolver(rules map[string]string, log *slog.Logger) *resolver {
	return &resolver{
		rules: rules, log: log, lookUp: net.DefaultResolver.LookupNetIP, dial: new(net.Dialer).DialContext,
		entries: map[hostUse]*hostEntry{}, results: make(chan lookupResult), leadsTo: func(_, _ string) {},
	}
}

// mapped applies the `map` rules to an announced address.
func (r *resolver) mapped(addr string) string {
	to, _ := syntax.Mapped(r.rules, addr)
	r.leadsTo(addr, to)
	return to
}

// indirect reports whether an announced address could reach another server from the proxy than from
// the Sentinels.
func (r *resolver) indirect(addr string) bool {
	_, err := netip.ParseAddrPort(addr)
	return err != nil || r.mapped(addr) != addr
}

// resolve returns where to connect for an announced address. For a host name, the result is invalid
// until a lookup has succeeded that began after the first call with this use.
func (r *resolver) resolve(ctx context.Context, addr, use string) netip.AddrPort {
	to, _ := r.track(ctx, addr, use)
	return to
}

// resolveOr is resolve with a last known address, which it returns until a lookup succeeds.
func (r *resolver) resolveOr(ctx context.Context, addr, use string, lastKnown netip.AddrPort) netip.AddrPort {
	to, e := r.track(ctx, addr, use)
	if e == nil || to.IsValid() {
		return to
	}
	e.bypassed = lastKnown.IsValid()
	return lastKnown
}

// prefetch returns the last known address of the process with a run ID, and keeps it up to date. A
// restarted server has a new run ID, so it never inherits the address of its former process.
func (r *resolver) prefetch(ctx context.Context, addr, runID string) netip.AddrPort {
	to, e := r.track(ctx, addr, "process "+runID)
	if e != nil {
		e.prefetch = true
	}
	return to
}

// track implements resolve. The entry is nil unless the address has a host name.
func (r *resolver) track(ctx context.Context, announced, use string) (netip.AddrPort, *hostEntry) {
	addr := r.mapped(announced)
	if direct, err := netip.ParseAddrPort(addr); err == nil {
		return direct, nil
	}
	host, port, _ := net.SplitHostPort(addr)
	withPort, err := netip.ParseAddrPort("0.0.0.0:" + port)
	if host == "" || err != nil {
		return netip.AddrPort{}, nil
	}
	e := r.entries[hostUse{host, use}]
	if e == nil {
		e = &hostEntry{host: host}
		r.entries[hostUse{host, use}] = e
	}
	e.used, e.port = true, withPort.Port()
	if r.refresh(ctx, e, resolvePeriod); !e.ip.IsValid() {
		return netip.AddrPort{}, e
	}
	to := netip.AddrPortFrom(e.ip, withPort.Port())
	r.leadsTo(announced, to.String())
	r.leadsTo(addr, to.String())
	return to, e
}

// prune forgets the uses that resolve has not seen since the previous call.
func (r *resolver) prune() {
	maps.DeleteFunc(r.entries, func(_ hostUse, e *hostEntry) bool {
		unused := !e.used
		e.used = false
		return unused
	})
}

// hurry repeats lookups early, because a server may have moved to another IP address.
func (r *resolver) hurry(ctx context.Context) {
	for e := range maps.Values(r.entries) {
		e.suspect = true
		r.refresh(ctx, e, resolveHurry)
	}
}

func (r *resolver) refresh(ctx context.Context, e *hostEntry, period time.Duration) {
	if !e.ip.IsValid() && !e.prefetch {
		period = resolveRetry
	}
	if e.pending || time.Since(e.startedAt) < period {
		return
	}
	e.pending, e.startedAt = true, time.Now()
	current, port, suspect := e.ip, e.port, e.suspect
	e.suspect = false
	go func() {
		limited, cancel := context.WithTimeout(ctx, resolveTimeout)
		defer cancel()
		ips, err := r.lookUp(limited, "ip", e.host)
		result := lookupResult{entry: e, ips: ips, err: err}
		result.reachable = r.choose(ctx, ips, current, port, suspect)
		select {
		case r.results <- result:
		case <-ctx.Done():
		}
	}()
}

// choose returns which of several addresses accepts connections, preferring the current one. It
// returns the zero Addr if none does, or if there is no reason to probe. It may run on any goroutine.
func (r *resolver) choose(ctx context.Context, ips []netip.Addr, current netip.Addr, port uint16, suspect bool) netip.Addr {
	var others []netip.Addr
	for _, ip := range ips {
		if ip.Unmap() != current {
			others = append(others, ip.Unmap())
		}
	}
	listed := len(others) < len(ips)
	if len(ips) < 2 || listed && !suspect {
		return netip.Addr{}
	}
	// A change of address closes the server's connections, so a slow server must not lose a race.
	if listed {
		reached := probeAddress(ctx, r.dial, netip.AddrPortFrom(current, port))
		if reached.IsValid() {
			return reached
		}
	}
	return firstReachable(ctx, r.dial, others, port)
}

// record stores the result of a lookup.
func (r *resolver) record(result lookupResult) {
	e := result.entry
	failedBefore := e.failed
	log := r.log
	if e.prefetch {
		log = slog.New(slog.DiscardHandler) // a name is logged once requests depend on it
	}
	e.pending, e.failed = false, result.err != nil || len(result.ips) == 0
	switch {
	case e.failed && failedBefore:
	case e.failed && e.ip.IsValid():
		log.Warn("cannot resolve server name "+e.host+"; keeping its current IP address", "address", e.ip, "error", result.err)
	case e.failed && e.bypassed:
		log.Warn("cannot resolve server name "+e.host+"; using its last known IP address", "error", result.err)
	case e.failed:
		log.Warn("cannot resolve server name "+e.host+"; requests for it wait until DNS responds", "error", result.err)
	case result.reachable.IsValid() && result.reachable != e.ip:
		if e.ip.IsValid() || failedBefore {
			log.Info("server name " + e.host + " is now reached at " + result.reachable.String())
		}
		e.ip = result.reachable
	case slices.ContainsFunc(result.ips, func(ip netip.Addr) bool { return ip.Unmap() == e.ip }):
		// DNS servers rotate their records, and a change of address closes the server's connections.
	default:
		changed := e.ip.IsValid() || failedBefore
		if e.ip = result.ips[0].Unmap(); changed {
			log.Info("server name " + e.host + " now resolves to " + e.ip.String())
		}
	}
}
