//go:build !linux || poll

package epoll

import (
	"fmt"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/internal/sys/platform"
)

// Backend names the system interface that a Waiter uses.
const Backend = "poll"

// Event reports a change in the state of one socket.
type Event struct {
	Events uint32
	tag    uint64
}

// The bits of Event.Events.
const (
	Readable   = unix.POLLIN
	Writable   = unix.POLLOUT
	PeerClosed = unix.POLLHUP | pollHalfClose
	HungUp     = unix.POLLHUP
	Failed     = unix.POLLERR
)

// Tag returns the tag that was passed to Add for the event's socket.
func Tag(ev *Event) uint64 { return ev.tag }

// Waiter waits for sockets, a deadline or Wake. Open it before use. Except for
// Wake, its methods belong to one goroutine.
//
// Callers expect edge-triggered events, but poll(2) is level-triggered. A reported
// condition is therefore disarmed until Read consumes input or Write runs out of room.
type Waiter struct {
	wakeReader, wakeWriter int
	sockets                []*watch

	// These buffers are reused by each Wait. sockets[i] belongs to fds[i+1].
	fds    []unix.PollFd
	events []Event

	mu      sync.Mutex
	blocked bool // Wait is in poll(2) and has not been interrupted
	woken   bool // Wake was called since the last Wait returned
}

// Open creates the descriptors. Call Close even if it fails. The argument is
// ignored, because this backend always blocks a thread.
func (w *Waiter) Open(bool) error {
	pair, err := platform.NonblockingSocketpair()
	if err != nil {
		return os.NewSyscallError("socketpair", err)
	}
	w.wakeReader = pair[0]
	w.wakeWriter = pair[1]
	w.sockets = []*watch{}
	return nil
}

// Close releases the Waiter. The watched sockets stay open.
func (w *Waiter) Close() {
	if w.sockets == nil {
		return
	}
	for _, s := range w.sockets {
		s.unregister()
	}
	w.sockets = nil
	unix.Close(w.wakeReader)
	unix.Close(w.wakeWriter)
}

// Add watches a socket, which no other Waiter may be watching. Its events carry tag.
func (w *Waiter) Add(fd int, tag uint64) error {
	if fd < 0 || w.sockets == nil {
		return os.NewSyscallError("poll", unix.EBADF)
	}
	if len(w.sockets)+1 >= platform.MaxPollDescriptors {
		return os.NewSyscallError("poll", unix.EMFILE)
	}
	s := &watch{waiter: w, fd: fd, tag: tag, armed: unix.POLLIN | unix.POLLOUT | pollHalfClose}
	s.index = int32(len(w.sockets))
	w.sockets = append(w.sockets, s)
	s.register()
	return nil
}

// Remove stops watching a socket and leaves it open.
func (w *Waiter) Remove(fd int) error {
	s := findWatch(fd)
	if s == nil || s.waiter != w {
		return os.NewSyscallError("poll", unix.ENOENT)
	}
	last := w.sockets[len(w.sockets)-1]
	last.index = s.index
	w.sockets[s.index] = last
	w.sockets = w.sockets[:len(w.sockets)-1]
	s.unregister()
	return nil
}

// Wait blocks until a socket is ready, the deadline passes or Wake is called. It may
// return early, and does not block if busy is set. The events are valid until the next call.
func (w *Waiter) Wait(until time.Time, busy bool) []Event {
	mayBlock := w.prepare(busy)
	for {
		timeoutMillis := 0
		if mayBlock {
			timeoutMillis = millisUntil(until)
		}
		_, err := unix.Poll(w.fds, timeoutMillis)
		switch err {
		case unix.EINTR:
		case nil, unix.EAGAIN, unix.ENOMEM: // after a shortage of kernel memory, the next Wait retries
			return w.collect()
		default:
			panic(fmt.Sprintf("cannot poll %d sockets: %v", len(w.fds), err))
		}
	}
}

// millisUntil rounds up, so that the caller does not spin just before its deadline.
func millisUntil(deadline time.Time) int {
	wait := min(max(time.Until(deadline), 0), time.Hour)
	return int((wait + time.Millisecond - 1) / time.Millisecond)
}

// prepare lists the armed sockets and reports whether Wait may block.
func (w *Waiter) prepare(busy bool) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.fds = append(w.fds[:0], unix.PollFd{Fd: int32(w.wakeReader), Events: unix.POLLIN})
	for _, s := range w.sockets {
		entry := unix.PollFd{Fd: int32(s.fd), Events: s.armed}
		if s.armed == 0 {
			entry.Fd = -1 // otherwise poll(2) would still report its hangup
		}
		w.fds = append(w.fds, entry)
	}
	w.blocked = !busy && !w.woken
	return w.blocked
}

// collect converts the results of poll(2) to events and disarms their conditions.
func (w *Waiter) collect() []Event {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked = false
	w.woken = false
	if w.fds[0].Revents != 0 {
		var discard [16]byte
		_, _ = unix.Read(w.wakeReader, discard[:]) // a leftover byte only ends one Wait early
	}
	w.events = w.events[:0]
	for i, s := range w.sockets {
		ready := w.fds[i+1].Revents
		if ready&(unix.POLLHUP|unix.POLLERR|unix.POLLNVAL) != 0 {
			ready |= s.armed // the next Read or Write returns the cause
		}
		if ready != 0 {
			s.armed &^= ready
			w.events = append(w.events, Event{Events: uint32(ready), tag: s.tag})
		}
	}
	return w.events
}

// Wake ends the current Wait, or else the next one. Any goroutine may call it.
func (w *Waiter) Wake() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.woken = true
	w.interrupt()
}

// interrupt makes a blocked Wait return. The caller holds mu.
func (w *Waiter) interrupt() {
	if w.blocked {
		w.blocked = false
		_, _ = unix.Write(w.wakeWriter, []byte{0}) // a full buffer also wakes the reader
	}
}
