package sockets

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
)

// Keepalives detect a dead peer within 30 s. Unacknowledged data times out after 60 s for a
// client and after 30 s for a server.
//
// Rule: P-58.
func TestWhoVanishesIsFoundOut(t *testing.T) {
	l, err := platform.Socket(unix.AF_INET, unix.SOCK_STREAM)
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
	silent := has(unix.IPPROTO_TCP, platform.TCPKeepIdle) + has(unix.IPPROTO_TCP, unix.TCP_KEEPINTVL)*has(unix.IPPROTO_TCP, unix.TCP_KEEPCNT)
	require.Equal(t, 30, silent)
	require.Equal(t, 5, has(unix.IPPROTO_TCP, platform.TCPKeepIdle), "a server may have closed the connection during an outage")
	require.Equal(t, 30000, has(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT))
	s.TuneClient()
	require.Equal(t, 60000, has(unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT))
}
