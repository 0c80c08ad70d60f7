package proxyd

import (
	"context"
	"crypto/tls"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
)

// protectionRetry is how soon a server that keeps remote clients out is queried again.
const protectionRetry = 200 * time.Millisecond

// isRemote reports whether a client is on another host, and needs no certificate.
//
// Rule: P-94.
func (k *keys) isRemote(client *sockets.Socket) bool {
	if client.IsEncrypted() && k.now.Load().clients.ClientAuth == tls.RequireAndVerifyClientCert {
		return false
	}
	return !client.IsLocal()
}

// protections caches the state of protected mode on the loopback servers that remote clients use.
type protections struct {
	keys    *keys
	servers sync.Map // from netip.AddrPort to *protection
}

type protection struct {
	state   atomic.Uint32 // an engine.Protection
	isFresh atomic.Bool
}

// of returns the last known state, and refreshes an outdated one in the background.
func (p *protections) of(server netip.AddrPort) engine.Protection {
	entry, found := p.servers.Load(server)
	if !found {
		entry, _ = p.servers.LoadOrStore(server, &protection{})
	}
	cached := entry.(*protection)
	if !cached.isFresh.Load() && cached.isFresh.CompareAndSwap(false, true) {
		go p.refresh(server, cached)
	}
	return engine.Protection(cached.state.Load())
}

func (p *protections) refresh(server netip.AddrPort, cached *protection) {
	state, _ := p.keys.queryProtection(context.Background(), server)
	if state != engine.ProtectionUnknown {
		cached.state.Store(uint32(state))
	}
	lifetime := protectionRetry
	if engine.Protection(cached.state.Load()) == engine.Unprotected {
		lifetime = exposureRecheck
	}
	time.AfterFunc(lifetime, func() { cached.isFresh.Store(false) })
}

// queryProtection connects as a client without a login. isOpen says that the server admits such a
// client from any host.
//
// Rule: P-94.
func (k *keys) queryProtection(ctx context.Context, server netip.AddrPort) (state engine.Protection, isOpen bool) {
	conn, err := k.dial(ctx, server.String(), k.forClients(server), nodeTimeout)
	if err != nil {
		return engine.ProtectionUnknown, false
	}
	defer conn.Close()
	c := &asker{conn: conn, patience: nodeTimeout}
	ping, _ := c.do("PING") // an error reply is a result too
	switch code, _, _ := strings.Cut(ping.Str, " "); code {
	case "NOAUTH":
		return engine.Unprotected, false
	case "PONG", "NOPERM", "LOADING", "MASTERDOWN":
	default:
		return engine.ProtectionUnknown, false
	}
	setting, _ := c.do("CONFIG", "GET", "protected-mode")
	switch {
	case len(setting.Elems) == 2 && setting.Elems[1].Str == "no":
		return engine.Unprotected, true
	case len(setting.Elems) == 2:
		return engine.Protected, false
	case strings.HasPrefix(setting.Str, "NOPERM"), strings.HasPrefix(setting.Str, "ERR unknown"):
		return engine.Protected, false // the servers' default, where CONFIG is not available
	}
	return engine.ProtectionUnknown, false
}
