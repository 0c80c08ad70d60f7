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

const (
	// rateSample is the number of waits after which a Waiter chooses how to wait.
	rateSample = 64
	// busyGap is the mean time between waits below which a blocked thread is cheaper.
	busyGap = 500 * time.Microsecond
)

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

	// watcher lets the runtime wait for a poll that would block its thread. It is nil without ownThread.
	watcher   *Poll
	isWatched bool
	waits     int // since sampledAt
	sampledAt time.Time
}

// Open makes the descriptors. With ownThread, a Waiter blocks its thread while it is busy; see the
// function Open. An error says which system call failed; Close must follow then too.
func (w *Waiter) Open(ownThread bool) (err error) {
	w.event, w.timer = -1, -1
	if w.poll, err = Open(waiterEvents, ownThread); err != nil {
		return err
	}
	if ownThread {
		if w.watcher, err = Open(1, false); err != nil {
			return err
		}
		if err = w.watcher.Add(w.poll.fd, unix.EPOLLIN, NoSocket); err != nil {
			return err
		}
		w.isWatched = true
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
	if w.watcher != nil {
		w.watcher.Close()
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
		if events, err = w.sleep(); err != nil {
			panic(fmt.Sprintf("waiting for sockets: %v", err)) // only after Close
		}
	}
	w.state.Store(awake)
	return events
}

// sleep waits for events. The runtime's monitor checks a blocked thread dozens of times in each long
// wait, which would nearly double the CPU time of a process with few requests.
func (w *Waiter) sleep() ([]unix.EpollEvent, error) {
	if w.waits++; w.watcher != nil && w.waits == rateSample {
		now := time.Now()
		w.watch(now.Sub(w.sampledAt) > rateSample*busyGap)
		w.waits, w.sampledAt = 0, now
	}
	if !w.isWatched {
		return w.poll.Wait()
	}
	for {
		if events := w.poll.Take(); len(events) > 0 {
			return events, nil
		}
		if _, err := w.watcher.Wait(); err != nil {
			return nil, err
		}
	}
}

// watch mutes the watcher while the Waiter is busy, because each event would wake a second thread.
// Removing the poll instead would make the kernel visit all of its sockets when it is added again.
func (w *Waiter) watch(isWanted bool) {
	if isWanted == w.isWatched {
		return
	}
	event := unix.EpollEvent{Events: unix.EPOLLET}
	if isWanted {
		event.Events |= unix.EPOLLIN
	}
	if w.watcher.control(unix.EPOLL_CTL_MOD, w.poll.fd, &event) == nil { // either way of waiting works
		w.isWatched = isWanted
	}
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
