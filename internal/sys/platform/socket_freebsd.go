package platform

import (
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// tcpMaxUnackTime is TCP_MAXUNACKTIME. Kernels before FreeBSD 14 reject it.
const tcpMaxUnackTime = 68

// SetSendTimeout drops a TCP connection whose output stays unacknowledged for that long.
// It has no effect on other sockets.
func SetSendTimeout(fd int, timeout time.Duration) {
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, tcpMaxUnackTime, int(timeout.Seconds()))
}

// SetSocketMark labels the packets of a socket for routing and firewall rules.
func SetSocketMark(fd int, mark uint32) error {
	return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_USER_COOKIE, int(mark))
}

// PeerPID returns the process at the other end of a Unix socket, or 0 if it is unknown.
func PeerPID(fd int) int32 {
	peer, err := unix.GetsockoptXucred(fd, unix.SOL_LOCAL, unix.LOCAL_PEERCRED)
	if err != nil {
		return 0
	}
	// cr_pid is in the pointer-sized union that ends the structure, which unix.Xucred does not name.
	offset := unsafe.Sizeof(*peer) - unsafe.Sizeof(uintptr(0))
	return *(*int32)(unsafe.Add(unsafe.Pointer(peer), offset))
}
