package engine_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
)

// Rule: P-94.
func TestProtectedModeAppliesToRemoteClients(t *testing.T) {
	isRemote, state := false, engine.Protected
	h, s := start(t, master, func(o *engine.Options) {
		o.IsRemote = func(*sockets.Socket) bool { return isRemote }
		o.Protection = func(netip.AddrPort) engine.Protection { return state }
	})
	local := h.connect()
	local.roundTrip(s, "GET a")

	isRemote = true
	remote := h.connect()
	for _, command := range []string{"GET a", "SET a 1", "BLPOP a 0", "SUBSCRIBE x", "AUTH default any", "HELLO 3 AUTH default any", "CONFIG GET dir",
		"MULTI", "WATCH a", "WAIT 0 0", "CLIENT LIST", "CLIENT KILL ID 1", "CLIENT UNBLOCK 1", "CLIENT TRACKING ON", "MODULE.GET a", "SCRIPT KILL"} {
		require.Contains(t, h.connect().send(command).next(), "-DENIED ", command)
	}
	remote.send("GET a").expectContains("-DENIED ")
	local.roundTrip(s, "GET a")
	remote.send("AUTH app pw").expect(ok)
	remote.roundTrip(s, "GET a")
	remote.send("RESET").expect("+RESET\r\n")
	remote.send("GET a").expectContains("-DENIED ")

	state = engine.ProtectionUnknown
	remote.send("GET a").expectNothing()
	subscriber := h.connect().send("SUBSCRIBE x")
	subscriber.expectNothing()
	s.expectNothing()
	state = engine.Unprotected
	h.advance(100 * time.Millisecond)
	s.expect("GET a").reply(null)
	remote.expect(null)
	subscriber.expectContains("subscribe")

	// A server on another host sees that the proxy is remote, and decides for itself.
	state = engine.Protected
	other := h.newServer()
	h.routeWith(func(n *engine.Node) { n.Addr = netip.AddrPortFrom(netip.MustParseAddr("192.0.2.1"), n.Addr.Port()) }, other)
	h.connect().roundTrip(other, "GET a")
}
