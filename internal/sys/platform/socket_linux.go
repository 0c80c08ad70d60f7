package platform

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// SetSendTimeout drops a TCP connection whose output stays unacknowledged for that long.
// It has no effect on other sockets.
func SetSendTimeout(fd int, timeout time.Duration) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(timeout.Milliseconds()))
}

// SetSocketMark labels the packets of a socket for routing and firewall rules.
func SetSocketMark(fd int, mark uint32) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_MARK, int(mark))
}

// DeferPortChoice makes connect, rather than bind, choose the local port if the kernel supports that.
func DeferPortChoice(fd int) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
}

// PeerPID returns the process at the other end of a Unix socket, or 0 if it is unknown.
func PeerPID(fd int) int32 {
	peer, err := unix.GetsockoptUcred(fd, unix.SOL_SOCKET, unix.SO_PEERCRED)
	if err != nil {
		return 0
	}
	return peer.Pid
}

// ListenUnix listens on a Unix socket that never accepts a client that mode excludes.
func ListenUnix(path string, mode fs.FileMode) (net.Listener, error) {
	// The file inherits the socket's mode, less the umask.
	config := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var chmodErr error
		err := raw.Control(func(fd uintptr) { chmodErr = unix.Fchmod(int(fd), uint32(mode)) })
		return errors.Join(err, chmodErr)
	}}
	return config.Listen(context.Background(), "unix", path)
}

// tcpRTOMaxMS is TCP_RTO_MAX_MS. Kernels before Linux 6.15 reject it.
const tcpRTOMaxMS = 44

// LimitBackoff makes a TCP socket retransmit at least once per MaxRetransmitGap, if the kernel supports
// that. Without SetSendTimeout, the kernel then uses up its retries in about 15 s.
func LimitBackoff(fd int) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, tcpRTOMaxMS, int(MaxRetransmitGap.Milliseconds()))
}

// MinRoundTrip returns the shortest round trip of a TCP connection, or 0 if that is unknown. It shows the
// distance to the other host, whose kernel responds however busy the server process is.
func MinRoundTrip(fd int) time.Duration {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil || info.Min_rtt == math.MaxUint32 {
		return 0
	}
	return time.Duration(info.Min_rtt) * time.Microsecond
}

// ReadAcks reads the state of an established TCP connection.
func ReadAcks(fd int) Acks {
	info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
	// Every connection has a segment size. A system that only emulates Linux can leave such fields empty.
	if err != nil || info.Snd_mss == 0 {
		return Acks{Unavailable: true}
	}
	return Acks{Unacknowledged: info.Unacked > 0, Silence: time.Duration(min(info.Last_ack_recv, info.Last_data_recv)) * time.Millisecond}
}
