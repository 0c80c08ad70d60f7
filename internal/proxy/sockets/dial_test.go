package sockets

import (
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: P-14: a master may have an address of either family.
func TestDialBothFamilies(t *testing.T) {
	for _, c := range []struct{ listens, dialled string }{{"127.0.0.1", "127.0.0.1"}, {"127.0.0.1", "::ffff:127.0.0.1"}, {"::1", "::1"}} {
		ln, err := net.Listen("tcp", net.JoinHostPort(c.listens, "0"))
		if err != nil && c.listens == "::1" { // this machine has no IPv6
			_, _ = Dial(netip.MustParseAddrPort("[::1]:1"))
			continue
		}
		require.NoError(t, err)
		defer ln.Close()
		port := ln.Addr().(*net.TCPAddr).Port
		s, err := Dial(netip.AddrPortFrom(netip.MustParseAddr(c.dialled), uint16(port)))
		require.NoError(t, err)
		conn, err := ln.Accept()
		require.NoError(t, err)
		require.NoError(t, conn.Close())
		s.Close()
	}
}
