package transfer

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/sys/respio"
	"gosentinel/internal/wire/resp"
)

// Rule: M-41.
func TestChecksumEndFindsTheFirstOfTwoSnapshots(t *testing.T) {
	// One checksum in 256 ends in a zero.
	for n := range 2000 {
		var c checker
		file := fmt.Appendf(nil, "REDIS0010%d\xff\xff", n)
		_, _ = c.Write(file)
		file = binary.LittleEndian.AppendUint64(file, c.crc)
		end, err := checksumEnd(bytes.NewReader(bytes.Repeat(file, 1+n%2)))
		require.NoError(t, err)
		require.EqualValues(t, len(file), end)
	}
}

type recordedConn struct {
	net.Conn
	sent strings.Builder
}

func (c *recordedConn) Write(p []byte) (int, error) { return c.sent.Write(p) }
func (c *recordedConn) SetDeadline(time.Time) error { return nil }

// Rule: M-43.
func TestLoginWithoutUsers(t *testing.T) {
	var conn recordedConn
	c := replicaConn{&conn, respio.NewReader(strings.NewReader("-ERR wrong number of arguments for 'auth' command\r\n+OK\r\n"), resp.Limits{})}
	require.NoError(t, c.logIn("", "pw"))
	require.Contains(t, conn.sent.String(), "*2\r\n$4\r\nAUTH\r\n$2\r\npw\r\n")
}

// Rule: M-41.
func TestReservedPortIsLeftToAServer(t *testing.T) {
	port, err := reservePort()
	require.NoError(t, err)
	address, err := net.ResolveTCPAddr("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	_, err = net.DialTCP("tcp", address, &net.TCPAddr{IP: address.IP, Port: 1})
	require.ErrorIs(t, err, syscall.EADDRINUSE)
	listener, err := net.ListenTCP("tcp", address)
	require.NoError(t, err)
	listener.Close()
}
