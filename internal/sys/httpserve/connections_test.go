package httpserve

import (
	"io"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: O-14.
func TestEvictionOrder(t *testing.T) {
	l := newEvictingListener(nil, 4)
	connect := func(source string) *trackedConn {
		conn, _ := net.Pipe()
		return &trackedConn{Conn: conn, listener: l, source: source}
	}
	probe, stream, older, newer := connect("a"), connect("b"), connect("b"), connect("b")
	for i, c := range []*trackedConn{probe, stream, older, newer} {
		require.True(t, l.admit(c, false))
		c.progress = time.Now().Add(time.Duration(1+i) * time.Hour) // stays within the grace period
	}
	stream.pinned = true
	require.False(t, l.admit(connect("c"), false))
	require.True(t, l.admit(connect("c"), true))
	require.Len(t, l.conns, 4)
	require.NotContains(t, l.conns, older)
	_, err := older.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.ErrClosedPipe)
	require.NoError(t, newer.Close())
	require.True(t, l.admit(connect("c"), false))
}
