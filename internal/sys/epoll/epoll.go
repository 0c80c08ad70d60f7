//go:build linux && !poll

package epoll

import (
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Backend names the system interface that a Waiter uses.
const Backend = "epoll"

// Event reports a change in the state of one socket.
type Event = unix.EpollEvent

// The bits of Event.Events.
const (
	Readable   = unix.EPOLLIN
	Writable   = unix.EPOLLOUT
	PeerClosed = unix.EPOLLRDHUP
	HungUp     = unix.EPOLLHUP
	Failed     = unix.EPOLLERR
)

// CloseSocket closes a socket that a Waiter may be watching.
func CloseSocket(fd int) { unix.Close(fd) }

// Poll watches descriptors. Wait and Take belong to one goroutine; Add and
// Close may be called from any.
type Poll struct {
	fd      int
	file    *os.File // the runtime waits for it as for a socket; nil = a thread waits in the system call
	raw     syscall.RawConn
	tryTake func(fd uintptr) bool
	events  []unix.EpollEvent
	n       int // of events, that are valid
}

// Open makes a Poll that watches nothing and tells of so many descriptors at a
// time. The error names the system call that failed.
//
// With ownThread a thread is blocked in each Wait, else the runtime wakes the goroutine
// as it does for sockets. The former is cheaper for who is woken all the time, by a tenth
// with 50 clients; the latter for who mostly waits, as the runtime's monitor looks after
// blocked threads.
func Open(events int, ownThread bool) (*Poll, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if ownThread {
		return &Poll{fd: fd, events: make([]unix.EpollEvent, events)}, nil
	}
	if err := unix.SetNonblock(fd, true); err != nil { // else the runtime would not wait for it
		unix.Close(fd)
		return nil, os.NewSyscallError("fcntl", err)
	}
	p := &Poll{fd: fd, file: os.NewFile(uintptr(fd), "epoll"), events: make([]unix.EpollEvent, events)}
	p.tryTake = func(fd uintptr) bool {
		p.n = take(fd, p.events)
		return p.n > 0
	}
	if p.raw, err = p.file.SyscallConn(); err != nil {
		p.file.Close()
		return nil, err
	}
	return p, nil
}

// Add watches fd for what mask says, once for each change. Its events carry
// tag. A descriptor that is closed is watched no more.
func (p *Poll) Add(fd int, mask uint32, tag uint64) error {
	return p.control(unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: mask | unix.EPOLLET, Fd: int32(uint32(tag)), Pad: int32(uint32(tag >> 32))})
}

// Remove watches fd no more. It is needed only where the socket stays open, here or in
// another process.
func (p *Poll) Remove(fd int) error { return p.control(unix.EPOLL_CTL_DEL, fd, nil) }

func (p *Poll) control(op, fd int, ev *unix.EpollEvent) error {
	if p.file == nil {
		return os.NewSyscallError("epoll_ctl", unix.EpollCtl(p.fd, op, fd, ev))
	}
	var failed error
	err := p.raw.Control(func(poll uintptr) {
		failed = os.NewSyscallError("epoll_ctl", unix.EpollCtl(int(poll), op, fd, ev))
	})
	if err == nil {
		err = failed
	}
	return err
}

// Tag is what Add was given for the descriptor of ev.
func Tag(ev *unix.EpollEvent) uint64 {
	return uint64(uint32(ev.Fd)) | uint64(uint32(ev.Pad))<<32
}

// Wait waits until there are events; they are valid until the next call. The
// error says that the Poll is closed.
func (p *Poll) Wait() ([]unix.EpollEvent, error) {
	if p.file == nil {
		return p.block()
	}
	if err := p.raw.Read(p.tryTake); err != nil {
		return nil, err
	}
	return p.events[:p.n], nil
}

// block waits in the system call.
func (p *Poll) block() ([]unix.EpollEvent, error) {
	for {
		n, err := unix.EpollWait(p.fd, p.events, -1)
		if err == nil {
			return p.events[:n], nil
		}
		if err != unix.EINTR {
			return nil, os.NewSyscallError("epoll_wait", err)
		}
	}
}

// Take is Wait that does not wait. It must not come after Close.
func (p *Poll) Take() []unix.EpollEvent {
	if p.file == nil {
		return p.events[:take(uintptr(p.fd), p.events)]
	}
	p.n = 0
	_ = p.raw.Control(func(fd uintptr) { p.n = take(fd, p.events) })
	return p.events[:p.n]
}

// Close ends the Poll and any Wait in progress, except a Wait on a dedicated thread, which must have
// returned before.
func (p *Poll) Close() error {
	if p.file == nil {
		return unix.Close(p.fd)
	}
	return p.file.Close()
}

func take(poll uintptr, events []unix.EpollEvent) int {
	n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, poll, uintptr(unsafe.Pointer(unsafe.SliceData(events))), uintptr(len(events)), 0, 0, 0)
	if errno != 0 {
		return 0
	}
	return int(n)
}

// Read reads what is there of a socket that does not block. The Errno is 0, or
// why nothing was read; EAGAIN says that nothing is there.
func Read(socket uintptr, b []byte) (int, unix.Errno) { return call(unix.SYS_RECVFROM, socket, b, 0) }

// Write writes as much as there is room for. The Errno is 0, or why nothing was
// written; EAGAIN says that there is no room.
func Write(socket uintptr, b []byte) (int, unix.Errno) {
	return call(unix.SYS_SENDTO, socket, b, unix.MSG_NOSIGNAL)
}

// call makes a system call of sockets, which is shorter than that of files.
func call(number, socket uintptr, b []byte, flags uintptr) (int, unix.Errno) {
	for {
		n, _, errno := unix.RawSyscall6(number, socket, uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)), flags, 0, 0)
		switch errno {
		case 0:
			return int(n), 0
		case unix.EINTR:
		default:
			return 0, errno
		}
	}
}
