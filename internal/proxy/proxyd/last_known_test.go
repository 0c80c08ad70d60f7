package proxyd

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

// Rule: P-10.
func TestLastKnownAddressBelongsToOneProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "db:1"
		l := &loop{tracking: tracking{resolver: newResolver(nil, slog.New(slog.DiscardHandler))}}
		for range 2 {
			l.sentinels = append(l.sentinels, &sentinel{servers: serverReport{runIDs: map[string]string{name: "old"}}})
		}
		// route returns the master's address, after which DNS responds with ip, or fails if that is "".
		route := func(master, epoch, ip string) netip.AddrPort {
			l.resolver.lookUp = func(context.Context, string, string) ([]netip.Addr, error) {
				if ip == "" {
					return nil, errors.New("timeout")
				}
				return []netip.Addr{netip.MustParseAddr(ip)}, nil
			}
			node := engine.Node{Name: master, ID: master + "#" + epoch}
			node.Addr = l.resolveMaster(t.Context(), &node)
			l.master = node
			l.resolver.prune()
			for {
				synctest.Wait()
				select {
				case result := <-l.resolver.results:
					l.resolver.record(result)
				default:
					return node.Addr
				}
			}
		}
		route("10.0.0.9:1", "1", "10.0.0.1")
		require.Zero(t, route(name, "2", ""), "a new lookup has precedence at first")
		time.Sleep(resolvePatience)
		require.Equal(t, "10.0.0.1:1", route(name, "2", "").String())
		require.Equal(t, "10.0.0.1:1", route(name, "3", "").String(), "a new epoch of the same master causes no pause")

		for _, s := range l.sentinels {
			s.servers.runIDs[name] = "new"
		}
		require.Zero(t, route(name, "3", ""), "all Sentinels report a restart")
		time.Sleep(resolvePeriod)
		route(name, "3", "10.0.0.2")
		require.Equal(t, "10.0.0.2:1", route(name, "4", "").String())

		l.sentinels[0].servers.runIDs[name] = "newer"
		require.Zero(t, route(name, "4", ""), "one Sentinel reports a restart")
	})
}

// remoteConn is a connection to a fixed address.
type remoteConn struct {
	net.Conn
	remote string
}

func (c remoteConn) RemoteAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(c.remote))
}

// The master has restarted since DNS failed, so no lookup belongs to its process.
//
// Rule: P-10.
func TestMasterIsFoundAtItsSentinelsIP(t *testing.T) {
	conn := remoteConn{remote: "10.0.0.1:26379"}
	for _, tc := range []struct {
		name     string
		sentinel sentinel
		isFound  bool
	}{
		{"same host", sentinel{addr: "DB:26379", conn: conn, runID: "a"}, true},
		{"connected under another address", sentinel{addr: "db:26379", conn: conn, twin: &sentinel{conn: conn, runID: "a"}}, true},
		{"another host", sentinel{addr: "db2:26379", conn: conn, runID: "a"}, false},
		{"disconnected", sentinel{addr: "db:26379", runID: "a"}, false},
		{"not identified", sentinel{addr: "db:26379", conn: conn}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := &loop{tracking: tracking{resolver: newResolver(nil, slog.New(slog.DiscardHandler))}}
			l.resolver.lookUp = func(context.Context, string, string) ([]netip.Addr, error) { return nil, errors.New("timeout") }
			l.sentinels = []*sentinel{&tc.sentinel}
			l.master = engine.Node{Name: "db:6379", ID: "db:6379#1"}
			var want netip.AddrPort
			if tc.isFound {
				want = netip.MustParseAddrPort("10.0.0.1:6379")
			}
			require.Equal(t, want, l.resolveMaster(t.Context(), &l.master))
		})
	}
}
