package proxyd

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/engine"
)

// exposureRecheck is how long a server's need for a password is assumed not to change.
const exposureRecheck = 10 * time.Second

// exposure detects that the proxy opens a server without a password to the network. With protected
// mode off, `bind 127.0.0.1` keeps remote clients away from such a server, but not the clients of a
// proxy that connects to it over loopback.
//
// Rule: P-94.
type exposure struct {
	keys *keys
	log  *slog.Logger
	// listener is an address at which remote clients need no certificate, or "".
	listener atomic.Value
	// server is the address of an exposed server, or "".
	server  atomic.Value
	changed chan struct{} // has room for one
}

func newExposure(keys *keys, log *slog.Logger) *exposure {
	e := &exposure{keys: keys, log: log, changed: make(chan struct{}, 1)}
	e.listener.Store("")
	e.server.Store("")
	return e
}

func (e *exposure) exposedServer() string { return e.server.Load().(string) }

// statusFields returns the field of STATUS that names an exposed server, if there is one.
func (e *exposure) statusFields() [][2]string {
	server := e.exposedServer()
	if server == "" {
		return nil
	}
	return [][2]string{{"exposed-server", server}}
}

// remoteListener returns a bound address that accepts remote clients without a certificate, or "".
func (s *server) remoteListener(set *Settings) string {
	for _, option := range ListenOptions {
		if option.TLS && set.TLS.Clients == "yes" {
			continue
		}
		for _, address := range option.Addresses(set) {
			d := s.doors[address+option.suffix()]
			if d == nil {
				continue
			}
			bound := boundAddress(descriptor(d.f), "")
			if acceptsRemoteClients(bound) {
				return bound
			}
		}
	}
	return ""
}

func acceptsRemoteClients(bound string) bool {
	addr, err := netip.ParseAddrPort(bound)
	return err == nil && !addr.Addr().IsLoopback()
}

// run checks the servers until ctx ends. It connects to none unless both ends could be exposed.
func (e *exposure) run(ctx context.Context, t *tracking) {
	var checked []netip.AddrPort
	var checkedAt time.Time
	ticker := time.NewTicker(pollPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		listener := e.listener.Load().(string)
		var local []netip.AddrPort
		if listener != "" {
			local = loopbackServers(ctx, t)
		}
		if slices.Equal(local, checked) && time.Since(checkedAt) < exposureRecheck {
			continue
		}
		server, certain := e.findOpen(ctx, local)
		if certain {
			checked, checkedAt = local, time.Now()
			e.record(server, listener)
		}
	}
}

func loopbackServers(ctx context.Context, t *tracking) (local []netip.AddrPort) {
	state, _ := t.snapshot(ctx, false) // empty once ctx has ended
	for _, n := range slices.Concat(state.nodes, state.readers) {
		if n.Addr.Addr().IsLoopback() {
			local = append(local, n.Addr)
		}
	}
	return local
}

// findOpen returns the first server that admits every client, or "". The result is not certain if
// there are servers and none of them responded.
func (e *exposure) findOpen(ctx context.Context, servers []netip.AddrPort) (server string, certain bool) {
	certain = len(servers) == 0
	for _, addr := range servers {
		state, isOpen := e.keys.queryProtection(ctx, addr)
		if isOpen {
			return addr.String(), true
		}
		certain = certain || state != engine.ProtectionUnknown
	}
	return "", certain
}

func (e *exposure) record(server, listener string) {
	if server == e.exposedServer() {
		return
	}
	e.server.Store(server)
	newest(e.changed, struct{}{})
	if server == "" {
		e.log.Info("the proxy no longer exposes a server without a password")
		return
	}
	e.log.Warn("the proxy exposes a server without a password to the network: the server has protected mode turned off; "+
		"require a password on the server, or make the proxy listen on loopback",
		"server", server, "listener", listener)
}
