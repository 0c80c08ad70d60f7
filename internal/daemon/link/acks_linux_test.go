package link

import (
	"crypto/tls"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
)

// awaitAcks checks link 1 until a condition holds.
func (b *bed) awaitAcks(holds func(platform.Acks) bool) {
	for deadline := time.Now().Add(patience); ; time.Sleep(10 * time.Millisecond) {
		b.Flush()
		b.CheckAcks(1)
		ev := b.next()
		require.Equal(b.t, Checked, ev.Kind)
		require.False(b.t, ev.Acks.Unavailable)
		if holds(ev.Acks) {
			return
		}
		require.True(b.t, time.Now().Before(deadline), "%+v", ev.Acks)
	}
}

// dropAll makes a socket discard its packets before TCP sees them, as a lost host does.
func dropAll(t *testing.T, c net.Conn) {
	raw, err := c.(*net.TCPConn).SyscallConn()
	require.NoError(t, err)
	drop := unix.SockFprog{Len: 1, Filter: &unix.SockFilter{Code: unix.BPF_RET | unix.BPF_K}}
	require.NoError(t, raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &drop)
	}))
	require.NoError(t, err)
}

// Rule: G-54.
func TestLostHostLeavesDataUnacknowledged(t *testing.T) {
	ca := certificate(t, "ca", nil)
	for _, config := range []func() *tls.Config{nil, func() *tls.Config { return trusting(ca) }} {
		accepted := make(chan net.Conn, 1)
		port := server(t, func(c net.Conn) {
			accepted <- c
			if config != nil {
				io.Copy(io.Discard, tls.Server(c, &tls.Config{Certificates: []tls.Certificate{certificate(t, "server", &ca)}}))
			}
		})
		b := newBed(t, Options{TLS: config})
		b.Dial(DialOptions{Link: 1, IP: "127.0.0.1", Port: port, Timeout: patience})
		require.Equal(t, Up, b.next().Kind)
		dropAll(t, <-accepted)
		b.Send(1, 1, [][]string{{"PING"}})
		b.awaitAcks(func(a platform.Acks) bool { return a.Unacknowledged && a.Silence > 100*time.Millisecond })
	}
}

// Rule: G-54.
func TestFullReceiveWindowIsNoEvidence(t *testing.T) {
	b := newBed(t, Options{})
	b.Dial(DialOptions{Link: 1, IP: "127.0.0.1", Port: silent(t), Timeout: patience})
	require.Equal(t, Up, b.next().Kind)
	b.Send(1, 1, [][]string{{strings.Repeat("x", maxQueuedBytes/2)}})
	b.awaitAcks(func(a platform.Acks) bool { return !a.Unacknowledged && a.Silence > 100*time.Millisecond })
	unsent, err := unix.IoctlGetInt(int(b.links[1].transport.(socket)), unix.SIOCOUTQNSD)
	require.NoError(t, err)
	require.Positive(t, unsent)
}

// Rule: G-54.
func TestProbeNeedsNoHandshake(t *testing.T) {
	b := newBed(t, Options{TLS: func() *tls.Config { return &tls.Config{} }})
	b.Dial(DialOptions{Link: 1, IP: "127.0.0.1", Port: silent(t), Timeout: patience, NoTLS: true})
	require.Equal(t, Up, b.next().Kind)
}
