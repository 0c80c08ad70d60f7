package proxyd

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/wire/resp"
)

// serverReplying starts a server that gives each connection the replies to PING and to the commands that follow.
func serverReplying(t *testing.T, replies ...string) netip.AddrPort {
	return serverChoosing(t, func() []string { return replies })
}

func serverChoosing(t *testing.T, replies func() []string) netip.AddrPort {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			for _, text := range replies() {
				_, _ = conn.Read(make([]byte, 1024)) // the client sees any failure
				_, _ = io.WriteString(conn, text)
			}
			conn.Close()
		}
	}()
	return netip.MustParseAddrPort(listener.Addr().String())
}

func protectedMode(value string) string {
	return string(resp.AppendCommand(nil, "protected-mode", value))
}

func serverInfo(version, runID string) string {
	text := "redis_version:" + version + "\r\nrun_id:" + runID + "\r\n"
	return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text)
}

// Redis 6 with "bind 127.0.0.1" admits every source address that reaches it.
//
// Rule: P-94.
func TestRedis6OnLoopbackIsProtectedWithoutConfig(t *testing.T) {
	k := &keys{networkAddresses: func(netip.Addr) []netip.Addr { return []netip.Addr{netip.MustParseAddr("127.0.0.2")} }}
	k.now.Store(&configs{})
	server := serverReplying(t, "+PONG\r\n", "-ERR unknown command\r\n", serverInfo("6.2.0", "a"))
	state, _ := k.queryProtection(t.Context(), server)
	require.Equal(t, engine.Protected, state)
}

// Rule: P-94.
func TestProtectionFollowsTheServer(t *testing.T) {
	k := &keys{networkAddresses: func(server netip.Addr) []netip.Addr { return []netip.Addr{server} }}
	k.now.Store(&configs{})
	bound := func(version, bind string) netip.AddrPort {
		return serverReplying(t, "+PONG\r\n", protectedMode("yes"), serverInfo(version, "a"), string(resp.AppendCommand(nil, "bind", bind)))
	}
	// Every second connection is the one from the network source.
	withoutConfig := func(info, toRemoteClient string) netip.AddrPort {
		connections := 0
		return serverChoosing(t, func() []string {
			connections++
			if connections%2 == 0 {
				return []string{toRemoteClient}
			}
			return []string{"+PONG\r\n", "-ERR unknown command\r\n", info}
		})
	}
	redis6, redis7 := serverInfo("6.2.0", "a"), serverInfo("7.0.0", "a")
	cache := &protections{keys: k}
	for server, want := range map[netip.AddrPort]engine.Protection{
		serverReplying(t, "+PONG\r\n", protectedMode("yes")):      engine.Protected,
		serverReplying(t, "-LOADING x\r\n", protectedMode("yes")): engine.Protected,
		withoutConfig(redis6, redis6):                             engine.Unprotected,
		withoutConfig(redis6, serverInfo("6.2.0", "another")):     engine.Protected,
		withoutConfig(redis6, "-DENIED x\r\n"):                    engine.Protected,
		withoutConfig(redis7, "-DENIED x\r\n"):                    engine.Protected,
		withoutConfig(redis7, "+PONG\r\n"):                        engine.Unprotected,
		bound("6.2.0", "127.0.0.1 10.0.0.1"):                      engine.Unprotected,
		bound("6.2.0", "*"):                                       engine.Unprotected,
		bound("6.2.0", "127.0.0.1 -::1"):                          engine.Protected,
		bound("6.2.0", ""):                                        engine.Protected,
		bound("7.0.0", "* -::*"):                                  engine.Protected,
		serverReplying(t, "+PONG\r\n", protectedMode("no")):       engine.Unprotected,
		serverReplying(t, "-NOAUTH x\r\n"):                        engine.Unprotected,
		serverReplying(t, "-BUSY x\r\n"):                          engine.ProtectionUnknown,
	} {
		state, _ := k.queryProtection(t.Context(), server)
		require.Equal(t, want, state)
		require.Eventually(t, func() bool { return cache.of(server) == want }, time.Minute, time.Millisecond)
	}
}

// Rule: P-94.
func TestExposure(t *testing.T) {
	for bound, remote := range map[string]bool{"0.0.0.0:1": true, "[::]:1": true, "10.0.0.1:1": true, "127.0.0.2:1": false, "[::1]:1": false, "unix:/a": false} {
		require.Equal(t, remote, acceptsRemoteClients(bound), bound)
	}

	var logged bytes.Buffer
	k := &keys{}
	k.now.Store(&configs{})
	e := newExposure(k, slog.New(slog.NewTextHandler(&logged, nil)))
	open, locked, loading := serverReplying(t, "+PONG\r\n", protectedMode("no")), serverReplying(t, "-NOAUTH x\r\n"), serverReplying(t, "-LOADING x\r\n")
	server, certain := e.findOpen(t.Context(), []netip.AddrPort{locked})
	require.True(t, server == "" && certain)
	_, certain = e.findOpen(t.Context(), []netip.AddrPort{loading})
	require.False(t, certain)
	server, _ = e.findOpen(t.Context(), []netip.AddrPort{locked, open})
	require.Equal(t, open.String(), server)

	e.record(server, "0.0.0.0:1")
	e.record(server, "0.0.0.0:1")
	require.Equal(t, 1, strings.Count(logged.String(), "protected mode"))
	require.Equal(t, [][2]string{{"exposed-server", server}}, e.statusFields())
	announced, _ := ParseAnnouncement((&Announcement{ID: "a", ExposedServer: server}).ClientName())
	require.Equal(t, server, announced.ExposedServer)
	e.record("", "0.0.0.0:1")
	require.Empty(t, e.statusFields())
}
