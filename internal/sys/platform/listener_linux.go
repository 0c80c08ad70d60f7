package platform

import (
	"math"

	"golang.org/x/sys/unix"
)

// SuspendListener makes a TCP listener refuse connections, in every process that has it. It stays bound.
func SuspendListener(fd int) error { return unix.Shutdown(fd, unix.SHUT_RD) }

// ReservePort keeps other sockets from binding the address of a suspended listener.
func ReservePort(fd int) error { return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 0) }

// ResumeListener reverses SuspendListener and ReservePort. It does nothing to a socket that is listening.
func ResumeListener(fd int) error {
	listening, err := IsListening(fd)
	if err != nil || listening {
		return err
	}
	err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	if err != nil {
		return err
	}
	return unix.Listen(fd, math.MaxInt32) // the kernel lowers it to somaxconn
}
