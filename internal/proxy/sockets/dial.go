package sockets

import (
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
)

const (
	clientTakes = time.Minute      // … after which a client that accepts no data counts as gone
	serverTakes = 30 * time.Second // … longer than a script that keeps it busy
)

// Dial begins a connection by TCP. An error says which system call failed.
func Dial(to netip.AddrPort) (Socket, error) {
	family, addr := unix.AF_INET6, unix.Sockaddr(&unix.SockaddrInet6{Port: int(to.Port()), Addr: to.Addr().As16()})
	if ip := to.Addr().Unmap(); ip.Is4() {
		family, addr = unix.AF_INET, &unix.SockaddrInet4{Port: int(to.Port()), Addr: ip.As4()}
	}
	fd, err := platform.Socket(family, unix.SOCK_STREAM)
	if err != nil {
		return Socket{fd: -1}, err
	}
	tune(fd, serverTakes)
	// A server may have closed an idle connection during a network outage, and a subscriber misses
	// messages until the next probe. With five probes, the proxy still gives up after 30 s.
	const probeSeconds, probes = 5, 5
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, platform.TCPKeepIdle, probeSeconds)
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_KEEPCNT, probes)
	platform.LimitBackoff(fd)
	if err := unix.Connect(fd, addr); err != nil && err != unix.EINPROGRESS {
		unix.Close(fd)
		return Socket{fd: -1}, err
	}
	return New(fd, true), nil
}

// TuneClient sets what the sockets of clients have.
//
// Rule: P-58.
func (s *Socket) TuneClient() { tune(s.fd, clientTakes) }

// tune sets the options of all sockets: no delay, keepalive probes, and a timeout for a peer that
// accepts no data for the given time.
//
// Rule: P-58.
func tune(fd int, takes time.Duration) {
	for _, o := range [][3]int{
		{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1}, {unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
		{unix.IPPROTO_TCP, platform.TCPKeepIdle, 15}, {unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 5}, {unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 3},
	} {
		_ = unix.SetsockoptInt(fd, o[0], o[1], o[2]) // a Unix socket has none of it
	}
	platform.SetSendTimeout(fd, takes)
}

// failFastTimeout allows for two keepalive probes, or three retransmissions, before backoff costs seconds.
const failFastTimeout = 3 * time.Second

// FailFast makes the kernel close the connection soon after the other host stops acknowledging. The host
// of a busy server still acknowledges, provided that the connection never fills its receive buffer.
//
// Rule: P-58.
func (s *Socket) FailFast() {
	const probeSeconds = 1
	_ = unix.SetsockoptInt(s.fd, unix.IPPROTO_TCP, platform.TCPKeepIdle, probeSeconds)
	_ = unix.SetsockoptInt(s.fd, unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, probeSeconds)
	platform.SetSendTimeout(s.fd, failFastTimeout)
}

// DiscardOnClose makes the kernel drop undelivered output when the socket is closed.
func (s *Socket) DiscardOnClose() {
	_ = unix.SetsockoptLinger(s.fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
}

// IsNoRoute reports whether an error says that the network cannot reach a host.
func IsNoRoute(err error) bool {
	return errors.Is(err, unix.EHOSTUNREACH) || errors.Is(err, unix.ENETUNREACH)
}

// HasNoRoute reports whether s has ended with such an error.
func (s *Socket) HasNoRoute() bool {
	if s.secure != nil && !s.secure.handshaking {
		return IsNoRoute(s.secure.err)
	}
	return IsNoRoute(s.errno)
}
