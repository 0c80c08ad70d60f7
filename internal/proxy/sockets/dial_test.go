package sockets

import (
	"net"
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Who vanishes is found out within 30 s, and who takes nothing of what he is sent after a minute, a
// server after half of one.
//
// Rule: P-58.
func TestWhoVanishesIsFoundOut(t *testing.T) {
	l, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	require.NoError(t, err)
	defer unix.Close(l)
	require.NoError(t, unix.Bind(l, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}))
	require.NoError(t, unix.Listen(l, 1))
	at, err := unix.Getsockname(l)
	require.NoError(t, err)
	s, err := Dial(netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(at.(*unix.SockaddrInet4).Port)))
	require.NoError(t, err)
	defer unix.Close(s.fd)
	has := func(level, option int) int {
		v, err := unix.GetsockoptInt(s.fd, level, option)
		require.NoError(t, err)
		return v
	}
	require.Equal(t, 1, has(unix.SOL_SOCKET, unix.SO_KEEPALIVE))
	silent := has(unix.IPPROTO_TCP, unix.TCP_KEEPIDLE) + has(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL)*has(unix.IPPROTO_TCP, unix.TCP_KEEPCNT)
	require.Equal(t, 30, silent)
	require.Equal(t, 30000, has(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT))
	s.TuneClient()
	require.Equal(t, 60000, has(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT))
}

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
