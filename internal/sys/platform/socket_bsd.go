//go:build darwin || freebsd

package platform

import (
	"io/fs"
	"math"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// DeferPortChoice does nothing on this system: bind always chooses the local port.
func DeferPortChoice(int) {}

// ListenUnix listens on a Unix socket that never accepts a client that mode excludes.
func ListenUnix(path string, mode fs.FileMode) (net.Listener, error) {
	fd, err := Socket(unix.AF_UNIX, unix.SOCK_STREAM)
	if err != nil {
		return nil, &fs.PathError{Op: "socket", Path: path, Err: err}
	}
	file := os.NewFile(uintptr(fd), path)
	defer file.Close()
	err = unix.Bind(fd, &unix.SockaddrUnix{Name: path})
	if err != nil {
		return nil, &fs.PathError{Op: "bind", Path: path, Err: err}
	}
	// fchmod fails on a socket here. Changing the file is safe, because no client can connect before listen.
	err = os.Chmod(path, mode)
	if err != nil {
		return nil, err
	}
	err = unix.Listen(fd, math.MaxInt16) // the kernel reduces the backlog to its limit
	if err != nil {
		return nil, &fs.PathError{Op: "listen", Path: path, Err: err}
	}
	return net.FileListener(file)
}

// LimitBackoff does nothing on this system, which has no such limit for one socket.
func LimitBackoff(int) {}

// MinRoundTrip is unknown on this system.
func MinRoundTrip(int) time.Duration { return 0 }

// ReadAcks has no result on this system, which does not report the time of the last acknowledgement.
func ReadAcks(int) Acks { return Acks{Unavailable: true} }
