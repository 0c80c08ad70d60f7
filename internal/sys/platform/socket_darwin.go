package platform

import (
	"errors"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// TCPKeepIdle is the socket option for the idle seconds before the first keepalive probe.
	TCPKeepIdle = unix.TCP_KEEPALIVE
	// MaxPollDescriptors is the largest number of descriptors that poll(2) accepts.
	MaxPollDescriptors = 10240
)

// Socket creates a non-blocking, close-on-exec socket.
func Socket(family, kind int) (int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := unix.Socket(family, kind, 0)
	if err != nil {
		return -1, err
	}
	unix.CloseOnExec(fd)
	return fd, setNonblocking(fd)
}

// Socketpair creates two connected, close-on-exec Unix stream sockets.
func Socketpair() ([2]int, error) {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	if err != nil {
		return pair, err
	}
	unix.CloseOnExec(pair[0])
	unix.CloseOnExec(pair[1])
	return pair, nil
}

// NonblockingSocketpair is like Socketpair, but neither socket blocks.
func NonblockingSocketpair() ([2]int, error) {
	pair, err := Socketpair()
	if err != nil {
		return pair, err
	}
	return pair, setNonblocking(pair[:]...)
}

// Accept returns the next connection as a non-blocking, close-on-exec socket.
func Accept(listener int) (int, error) {
	// ForkLock is not held, because an inherited listener may block.
	fd, _, err := syscall.Accept(listener)
	if err != nil {
		return -1, err
	}
	unix.CloseOnExec(fd)
	return fd, setNonblocking(fd)
}

// setNonblocking closes all the descriptors if it fails.
func setNonblocking(fds ...int) error {
	var err error
	for _, fd := range fds {
		err = errors.Join(err, unix.SetNonblock(fd, true))
	}
	if err != nil {
		for _, fd := range fds {
			unix.Close(fd)
		}
	}
	return err
}

// IsListening reports whether a socket has no peer. That is the closest available
// check, because macOS cannot read SO_ACCEPTCONN.
func IsListening(fd int) (bool, error) {
	_, err := unix.Getpeername(fd)
	if err == unix.ENOTCONN {
		return true, nil
	}
	return false, err
}

// SetSendTimeout drops a TCP connection whose output stays unacknowledged for that long.
// It has no effect on other sockets.
func SetSendTimeout(fd int, timeout time.Duration) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_RXT_CONNDROPTIME, int(timeout.Seconds()))
}

// SetSocketMark fails, because macOS has no socket marks.
func SetSocketMark(int, uint32) error { return errors.ErrUnsupported }

// PeerPID returns the process at the other end of a Unix socket, or 0 if it is unknown.
func PeerPID(fd int) int32 {
	pid, err := unix.GetsockoptInt(fd, unix.SOL_LOCAL, unix.LOCAL_PEERPID)
	if err != nil {
		return 0
	}
	return int32(pid)
}
