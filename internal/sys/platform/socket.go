//go:build linux || freebsd

package platform

import (
	"math"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	// TCPKeepIdle is the socket option for the idle seconds before the first keepalive probe.
	TCPKeepIdle = unix.TCP_KEEPIDLE
	// MaxPollDescriptors is the largest number of descriptors that poll(2) accepts.
	MaxPollDescriptors = math.MaxInt32
)

// Socket creates a non-blocking, close-on-exec socket.
func Socket(family, kind int) (int, error) {
	return unix.Socket(family, kind|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
}

// Socketpair creates two connected, close-on-exec Unix stream sockets.
func Socketpair() ([2]int, error) {
	return unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
}

// NonblockingSocketpair is like Socketpair, but neither socket blocks.
func NonblockingSocketpair() ([2]int, error) {
	return unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
}

// Accept returns the next connection as a non-blocking, close-on-exec socket.
func Accept(listener int) (int, error) {
	// unix.Accept4 would add a getsockopt call to each connection.
	fd, _, err := syscall.Accept4(listener, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	return fd, err
}

// IsListening reports whether a socket accepts connections.
func IsListening(fd int) (bool, error) {
	listens, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
	return listens != 0, err
}
