//go:build !linux || poll

package epoll

import (
	"sync"

	"golang.org/x/sys/unix"
)

// watches has the watch of each descriptor. Like descriptors, it is process-wide. A slice needs a
// fraction of a map's memory per idle client.
var watches struct {
	sync.RWMutex
	byFD []*watch
}

// watch is the registration of one socket with a Waiter.
type watch struct {
	waiter *Waiter
	fd     int
	tag    uint64
	index  int32 // in waiter.sockets
	// armed holds the conditions to poll for. It is guarded by waiter.mu.
	armed int16
}

func findWatch(fd int) *watch {
	watches.RLock()
	defer watches.RUnlock()
	if fd < 0 || fd >= len(watches.byFD) {
		return nil
	}
	return watches.byFD[fd]
}

func (s *watch) register() {
	watches.Lock()
	defer watches.Unlock()
	if s.fd >= len(watches.byFD) {
		watches.byFD = append(watches.byFD, make([]*watch, s.fd+1)...)
	}
	watches.byFD[s.fd] = s
}

// unregister does nothing if the descriptor has been reused for another socket.
func (s *watch) unregister() {
	watches.Lock()
	defer watches.Unlock()
	if watches.byFD[s.fd] == s {
		watches.byFD[s.fd] = nil
	}
}

// rearm resumes polling for a condition, if a Waiter watches the socket.
func rearm(fd int, condition int16) {
	s := findWatch(fd)
	if s == nil {
		return
	}
	s.waiter.mu.Lock()
	defer s.waiter.mu.Unlock()
	if s.armed&condition == 0 {
		s.armed |= condition
		s.waiter.interrupt() // TLS handshakes read and write while the Waiter is blocked
	}
}

// Read reads from a non-blocking socket. It returns EAGAIN if there is no input.
func Read(socket uintptr, b []byte) (int, unix.Errno) {
	n, errno := transfer(unix.Read, int(socket), b)
	if n > 0 || errno == unix.EAGAIN {
		rearm(int(socket), unix.POLLIN)
	}
	return n, errno
}

// Write writes as much as fits into a non-blocking socket. It returns EAGAIN if nothing fits.
func Write(socket uintptr, b []byte) (int, unix.Errno) {
	n, errno := transfer(unix.Write, int(socket), b)
	if errno == unix.ENOTCONN {
		errno = unix.EAGAIN // BSD kernels return ENOTCONN while a connect is in progress
	}
	isPartial := errno == 0 && n < len(b)
	if isPartial || errno == unix.EAGAIN {
		rearm(int(socket), unix.POLLOUT)
	}
	return n, errno
}

func transfer(call func(int, []byte) (int, error), fd int, b []byte) (int, unix.Errno) {
	for {
		n, err := call(fd, b)
		if err == nil {
			return n, 0
		}
		if err != unix.EINTR {
			return 0, err.(unix.Errno)
		}
	}
}

// CloseSocket closes a socket that a Waiter may be watching. Call it from that Waiter's goroutine.
func CloseSocket(fd int) {
	s := findWatch(fd)
	if s != nil {
		_ = s.waiter.Remove(fd) // fails only for an unwatched socket
	}
	unix.Close(fd)
}
