package sockets

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
	"gosentinel/internal/testkit/testbed"
)

const patience = 20 * time.Second

// echo sends back what it is sent, and ends when that does.
type echo struct {
	l     *Loop
	sock  Socket
	place uint32
}

func (e *echo) Socket() *Socket { return &e.sock }

func (e *echo) Work() {
	if e.sock.Unsent() > BufferSize {
		e.l.Stall(e, &e.sock, BufferSize)
		return
	}
	e.l.Write(&e.sock, e.sock.Unused())
	e.sock.Use(len(e.sock.Unused()))
	e.l.Keep(&e.sock)
	switch {
	case e.sock.More:
		e.l.Reschedule(e)
	case e.sock.Ended && e.sock.Unsent() > 0:
		e.l.Stall(e, &e.sock, 0)
	case e.sock.Ended:
		e.l.Drop(e.place)
	}
}

// serve has a Loop echo to the other end of what it returns, and reports when that is dropped.
func serve(t *testing.T, encrypt func(Socket) Socket) (net.Conn, <-chan struct{}) {
	t.Helper()
	pair, err := platform.NonblockingSocketpair()
	require.NoError(t, err)
	f := os.NewFile(uintptr(pair[1]), "")
	defer f.Close()
	conn, err := net.FileConn(f)
	require.NoError(t, err)
	require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
	t.Cleanup(func() { conn.Close() })

	l, gone := &Loop{}, make(chan struct{})
	require.NoError(t, l.Open())
	e := &echo{l: l, sock: encrypt(New(pair[0], false))}
	e.place, err = l.Add(e)
	require.NoError(t, err)
	go func() {
		defer close(gone)
		defer l.Close()
		for end := time.Now().Add(patience); e.sock.Open() && time.Now().Before(end); {
			for _, p := range l.Wait(end) {
				if p.Socket().Open() {
					p.Work()
				}
			}
			l.Flush()
		}
	}()
	return conn, gone
}

func configs(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	server, client, err := testbed.TLS(t.TempDir())
	require.NoError(t, err)
	return server, client
}

// trickle gives and takes few bytes at a time, so that nothing comes whole.
type trickle struct{ net.Conn }

func (c trickle) Read(b []byte) (int, error) { return c.Conn.Read(b[:min(len(b), 1000)]) }

func (c trickle) Write(b []byte) (int, error) {
	for k := 0; k < len(b); k += 777 {
		if _, err := c.Conn.Write(b[k:min(len(b), k+777)]); err != nil {
			return k, err
		}
	}
	return len(b), nil
}

// The client sends more than the sockets hold, and shuts down its side before it has all replies.
//
// Rule: P-100.
func TestTLSLosesNothing(t *testing.T) {
	server, client := configs(t)
	for _, version := range []uint16{tls.VersionTLS12, tls.VersionTLS13} {
		for _, isServer := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s,server=%v", tls.VersionName(version), isServer), func(t *testing.T) {
				ours, theirs, own, other := tls.Server, tls.Client, server, client.Clone()
				if !isServer {
					ours, theirs, own, other = tls.Client, tls.Server, client, server.Clone()
				}
				other.MaxVersion = version
				raw, gone := serve(t, func(s Socket) Socket { return s.Encrypt(ours, own) })
				conn := theirs(trickle{raw}, other)
				data := make([]byte, 3<<20)
				_, err := rand.Read(data)
				require.NoError(t, err)
				wrote := make(chan error)
				go func() {
					_, err := conn.Write(data)
					wrote <- errors.Join(err, conn.CloseWrite())
				}()
				got, err := io.ReadAll(conn)
				require.NoError(t, err)
				require.NoError(t, <-wrote)
				require.True(t, bytes.Equal(data, got))
				<-gone
			})
		}
	}
}

// Rule: P-100: who speaks no TLS, or has gone before it began, is not served, nor waited for.
func TestHandshakeThatFails(t *testing.T) {
	server, client := configs(t)
	for name, what := range map[string]func(net.Conn){
		"plain": func(c net.Conn) { _, _ = c.Write([]byte("PING\r\n")) },
		"gone":  func(c net.Conn) { c.Close() },
		"half": func(c net.Conn) { // the first record only
			_ = c.SetReadDeadline(time.Now().Add(-time.Second))
			_ = tls.Client(c, client).Handshake()
			c.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			conn, gone := serve(t, func(s Socket) Socket { return s.Encrypt(tls.Server, server) })
			what(conn)
			select {
			case <-gone:
			case <-time.After(handshakeTimeout / 2):
				t.Fatal("it is waited for")
			}
		})
	}
}

// Rule: P-100: an abandoned handshake ends with its socket.
func TestHandshakeThatIsDropped(t *testing.T) {
	server, _ := configs(t)
	pair, err := platform.NonblockingSocketpair()
	require.NoError(t, err)
	defer unix.Close(pair[1])
	l := &Loop{}
	require.NoError(t, l.Open())
	defer l.Close()
	e := &echo{l: l, sock: New(pair[0], false).Encrypt(tls.Server, server)}
	e.place, err = l.Add(e)
	require.NoError(t, err)
	l.Drop(e.place)
	require.Eventually(t, func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.handshaken) == 1
	}, patience, time.Millisecond)
	require.Empty(t, l.Wait(time.Now()))
}
