package proxy

import (
	"io"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// A client that sends a request and shuts down its side, as `nc` does for a health check, gets the
// reply and then EOF.
//
// Rule: P-42.
func TestClientsThatEndTheirSide(t *testing.T) {
	t.Parallel()
	l := prepare(t)
	l.up(t)
	d := open(t, l.bed, []*testbed.Sentinel{l.sentinel}, "--hold", longest, "--threads", "1")
	text(t, d.client(t), "SET", "key", "value")
	for k := range 50 {
		conn, err := net.DialTimeout("tcp", d.addr, patience)
		require.NoError(t, err)
		defer conn.Close()
		require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
		_, err = conn.Write(resp.AppendCommand(nil, "GET", "key"))
		require.NoError(t, err)
		require.NoError(t, conn.(*net.TCPConn).CloseWrite())
		all, err := io.ReadAll(conn)
		require.NoError(t, err, "client %d, after %q", k, all)
		require.Equal(t, "$5\r\nvalue\r\n", string(all), "client %d", k)
	}
}

// WAIT is about what the client has written, on whichever connection to the server that
// was: here all replicas stand still, so none can have it, and another client is blocked
// on the connection that had the write.
//
// Rule: P-44.
func TestWaitIsAboutOwnWrites(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Replicas: 1, DownAfter: time.Minute})
	d := open(t, bed, c.Sentinels, "--hold", longest, "--threads", "1")
	writer, worker, other := d.client(t), d.client(t), d.client(t)
	// Two clients at a time need two connections to the server, which both stay.
	require.NoError(t, worker.Send("BLPOP", "jobs", "0"))
	fixture.Until(t, patience, func() error { return blocks(c.Redis[0]) })
	text(t, other, "RPUSH", "jobs", "1")
	_, err := worker.Receive()
	require.NoError(t, err)
	v, err := writer.Do("WAIT", "1", "0")
	require.NoError(t, err)
	require.EqualValues(t, 1, v.Int)

	c.Redis[1].Signal(syscall.SIGSTOP)
	defer c.Redis[1].Signal(syscall.SIGCONT)
	text(t, writer, "SET", "key", "value")
	require.NoError(t, worker.Send("BLPOP", "jobs", "0"))
	fixture.Until(t, patience, func() error { return blocks(c.Redis[0]) })
	v, err = writer.Do("WAIT", "1", "100")
	require.NoError(t, err)
	require.Zero(t, v.Int, "no replica can have it")
}
