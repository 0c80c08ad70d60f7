package listener

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// Rule: 4.2, socket-mark-id: listeners bear the mark, if we may give one.
func TestSocketMark(t *testing.T) {
	ln, err := Listen("127.0.0.1", 0, 16, 7)
	require.NoError(t, err)
	defer ln.Close()
	raw, err := ln.(*net.TCPListener).SyscallConn()
	require.NoError(t, err)
	var mark int
	var got, may error
	require.NoError(t, raw.Control(func(fd uintptr) {
		mark, got = unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK)
		may = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MARK, 8)
	}))
	require.NoError(t, got)
	if may != nil {
		require.Zero(t, mark)
		return
	}
	require.Equal(t, 7, mark)
}
