//go:build linux && !poll

package epoll

import (
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

// waiterEvents is how many events one Wait of a Waiter brings at most.
const waiterEvents = 256

// whatever is what is wanted of a socket: it is registered once and never again.
const whatever = unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLRDHUP

// NoSocket is the tag of events that are the Waiter's own: there is nothing to do.
const NoSocket = ^uint64(0)

// Whether the goroutine of a Waiter waits, and whether it has been called.
const (
	awake uint32 = iota
	asleep
	called
)

// Waiter is a Poll that waits for a moment and a call of Wake as well, whichever
// comes first. Open it before use. It belongs to one goroutine, but for Wake.
//
// The moment is a timer's descriptor: the runtime's timers count whole
// milliseconds, and epoll_pwait2 is unknown to older system call filters
// (C-119).
type Waiter struct {
	poll         *Poll
	event, timer int
	armed        time.Time // what timer is set to
	state        atomic.Uint32
}

// Open makes the descriptors; for ownThread see the function Open. An error says which system call failed; Close must
// follow then too.
func (w *Waiter) Open(ownThread bool) (err error) {
	w.event, w.timer = -1, -1
	if w.poll, err = Open(waiterEvents, ownThread); err != nil {
		return err
	}
	if w.event, err = unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK); err != nil {
		return os.NewSyscallError("eventfd2", err)
	}
	if w.timer, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK); err != nil {
		return os.NewSyscallError("timerfd_create", err)
	}
	if err = w.poll.Add(w.event, unix.EPOLLIN, NoSocket); err != nil {
		return err
	}
	return w.poll.Add(w.timer, unix.EPOLLIN, NoSocket)
}

// Close ends the Waiter. What it has waited for is not closed.
func (w *Waiter) Close() {
	if w.poll != nil {
		w.poll.Close()
	}
	for _, fd := range []int{w.event, w.timer} {
		if fd >= 0 {
			unix.Close(fd)
		}
	}
}

// Add watches a socket for whatever happens, once for each change.
func (w *Waiter) Add(fd int, tag uint64) error { return w.poll.Add(fd, whatever, tag) }

// Remove is Poll.Remove.
func (w *Waiter) Remove(fd int) error { return w.poll.Remove(fd) }

// Wait waits until something is ready, until the moment until, or for a Wake
// that came since the last wait; not at all if busy. The events are valid until
// the next call.
func (w *Waiter) Wait(until time.Time, busy bool) (events []unix.EpollEvent) {
	// Who has been called since the last wait only looks, and so loses no call.
	if busy || !w.arm(until) || !w.state.CompareAndSwap(awake, asleep) {
		events = w.poll.Take()
	} else {
		var err error
		if events, err = w.poll.Wait(); err != nil {
			panic(fmt.Sprintf("waiting for sockets: %v", err)) // only after Close
		}
	}
	w.state.Store(awake)
	return events
}

// arm sets the timer. It reports false if the moment has come.
func (w *Waiter) arm(until time.Time) bool {
	wait := time.Until(until)
	if wait <= 0 {
		return false
	}
	// The timer stands as it was set: a system call less.
	if until.Equal(w.armed) {
		return true
	}
	spec := unix.ItimerSpec{Value: unix.NsecToTimespec(int64(wait))}
	if err := unix.TimerfdSettime(w.timer, 0, &spec, nil); err != nil {
		panic(fmt.Sprintf("timerfd_settime: %v", err)) // only a wrong argument gives one
	}
	w.armed = until
	return true
}

// Wake ends the Wait in progress, or else the next one. Any goroutine may call it.
func (w *Waiter) Wake() {
	if w.state.Swap(called) != asleep {
		return
	}
	one := [8]byte{1}
	_, _ = unix.Write(w.event, one[:]) // a full counter wakes as well
}
