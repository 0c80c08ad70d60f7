package proxyd

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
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
	if strings.HasPrefix(ping.Str, "NOAUTH") {
		return engine.Unprotected, false
	}
	if !servesWithoutLogin(ping) {
		return engine.ProtectionUnknown, false
	}
	setting, _ := c.do("CONFIG", "GET", "protected-mode")
	switch {
	case len(setting.Elems) == 2:
		isOpen = setting.Elems[1].Str == "no" || isOpenThroughBind(c)
	case strings.HasPrefix(setting.Str, "NOPERM"), strings.HasPrefix(setting.Str, "ERR unknown"):
		isOpen = k.admitsNetworkClients(ctx, server, c)
	default:
		return engine.ProtectionUnknown, false
	}
	if isOpen {
		return engine.Unprotected, true
	}
	return engine.Protected, false
}

// servesWithoutLogin reports whether a reply to PING shows that the server has admitted the client.
func servesWithoutLogin(ping resp.Value) bool {
	code, _, _ := strings.Cut(ping.Str, " ")
	return slices.Contains([]string{"PONG", "NOPERM", "LOADING", "MASTERDOWN"}, code)
}

// isOpenThroughBind reports whether the server is a Redis 6 that listens on the network. In that
// version, any bind line turns protected mode off.
func isOpenThroughBind(c *asker) bool {
	if redis6RunID(c) == "" {
		return false
	}
	setting, _ := c.do("CONFIG", "GET", "bind") // without a reply, the server counts as protected
	return slices.ContainsFunc(strings.Fields(reply.FieldsOf(setting)["bind"]), func(word string) bool {
		ip, err := netip.ParseAddr(strings.TrimPrefix(word, "-"))
		return strings.HasSuffix(word, "*") || (err == nil && !ip.IsLoopback())
	})
}

// redis6RunID returns the server's run ID if it reports version 6, or "".
func redis6RunID(c *asker) string {
	info, _ := c.do("INFO", "server") // an error reply has no fields
	fields := reply.InfoFields(info.Str)
	if !strings.HasPrefix(fields["redis_version"], "6.") {
		return ""
	}
	return fields["run_id"]
}

// admitsNetworkClients tests the protected mode of a server that hides CONFIG. Other servers are not
// tested like this, because each refusal counts in their rejected_connections.
func (k *keys) admitsNetworkClients(ctx context.Context, server netip.AddrPort, local *asker) bool {
	sources := k.networkAddresses(server.Addr())
	if len(sources) == 0 {
		return false
	}
	probe := func(source netip.Addr, target netip.AddrPort, isAdmitted func(*asker) bool) bool {
		conn, err := dialFrom(ctx, &net.TCPAddr{IP: source.AsSlice()}, target.String(), k.forClients(server), nodeTimeout)
		if err != nil {
			return false
		}
		defer conn.Close()
		return isAdmitted(&asker{conn: conn, patience: nodeTimeout})
	}
	runID := redis6RunID(local)
	if runID == "" {
		return probe(sources[0], server, func(c *asker) bool {
			ping, _ := c.do("PING") // an error reply is a result too
			return servesWithoutLogin(ping)
		})
	}
	// With "bind 127.0.0.1", Redis 6 admits any source address, although no other host can reach it.
	// Another process can have the same port on a network address, so the run ID must match.
	return slices.ContainsFunc(sources, func(source netip.Addr) bool {
		return probe(source, netip.AddrPortFrom(source, server.Port()), func(c *asker) bool { return redis6RunID(c) == runID })
	})
}

func networkAddresses(server netip.Addr) (found []netip.Addr) {
	own, _ := net.InterfaceAddrs() // without an address, the server counts as protected
	for _, address := range own {
		prefix, err := netip.ParsePrefix(address.String())
		if err == nil && prefix.Addr().IsGlobalUnicast() && prefix.Addr().Is4() == server.Is4() {
			found = append(found, prefix.Addr())
		}
	}
	return found
}
