package proxyd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/sockets"
)

// door is where clients come in: who comes while it rests waits.
type door struct {
	f      *os.File
	take   func(fd int)
	rested chan struct{} // closed when nobody is let in any more; nil = it rests
}

// doors are all there are, by address.
type doors map[string]*door

// find gives the doors of the settings: those that there are already, those of a former process,
// and new ones. After an error, which says which one cannot be opened, no new one is.
//
// Rule: P-5, P-100, P-112.
func (s *server) find(ctx context.Context, set *Settings, former map[string]*os.File) (doors, error) {
	all, added := doors{}, doors{}
	s.missing = false
	var control, http []string
	if set.HTTP != "" {
		http = append(http, set.HTTP)
	}
	if set.Control != "" {
		control = append(control, "unix:"+set.Control)
	}
	for _, d := range []struct {
		addrs []string
		take  func(fd int)
		how   string
	}{
		{set.Listen, func(fd int) { s.engine.Accept(engine.Main, sockets.New(fd, false)) }, ""},
		{set.TLS.Listen, func(fd int) {
			s.engine.Accept(engine.Main, sockets.New(fd, false).Encrypt(tls.Server, s.keys.now.Load().clients))
		}, tlsSuffix},
		{set.ReadOnly, func(fd int) { s.engine.Accept(engine.ReadOnly, sockets.New(fd, false)) }, readOnlySuffix},
		{http, s.monitor.accept, httpSuffix},
		{control, func(fd int) { go s.control(ctx, fd) }, controls},
	} {
		for _, addr := range d.addrs {
			name := addr + d.how
			if s.doors[name] != nil {
				all[name] = s.doors[name]
				continue
			}
			f, err := listener(addr, d.how == controls, former[name])
			if err != nil && s.child && d.how != "" {
				s.miss(name, err)
				continue
			}
			if err != nil {
				added.close()
				return nil, err
			}
			if f == former[name] {
				delete(former, name)
			}
			all[name] = &door{f: f, take: d.take}
			added[name] = all[name]
			s.log.Info("listening on " + name)
		}
	}
	return all, nil
}

// miss notes that a door is to be tried again.
//
// Rule: P-2.
func (s *server) miss(name string, err error) {
	s.missing = true
	if text := err.Error(); s.told[name] != text {
		s.told[name] = text
		s.log.Warn("cannot listen on "+name+"; retrying", "error", text)
	}
}

// listener is the socket of an address: a new one, or that of the former process; nil = there is
// none.
func listener(addr string, private bool, former *os.File) (*os.File, error) {
	if former != nil && !strings.HasPrefix(addr, "fd:") {
		return former, nil
	}
	// What a service manager gives this process is newer than what it gave the former one. Who
	// was started by hand was given nothing.
	f, err := listen(addr, private)
	if err != nil && former != nil {
		return former, nil
	}
	return f, err
}

// acceptMost is how long a door waits in a system call that should not wait.
const acceptMost = 50 * time.Millisecond

// doorAgain is how long it takes until a door is tried again that could not be opened.
const doorAgain = time.Second

// Suffixes that distinguish listeners in the log and in a hot restart.
const tlsSuffix, readOnlySuffix = ", TLS", ", read-only"

// controls marks the control socket, which is for its owner only.
const controls = ", control"

// open lets clients in where they are not yet.
func (all doors) open() {
	for _, d := range all { // any order: each for itself
		if d.rested == nil {
			rested := make(chan struct{})
			d.rested = rested
			// A service manager that gives the same socket to another process has it block, here too.
			_ = syscall.SetsockoptTimeval(descriptor(d.f), syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &syscall.Timeval{Usec: acceptMost.Microseconds()})
			_ = d.f.SetReadDeadline(time.Time{}) // the runtime waits for it, so it has one
			go func() {
				accept(d.f, d.take)
				close(rested)
			}()
		}
	}
}

// rest lets nobody in until open.
func (all doors) rest() {
	for _, d := range all { // any order: each for itself
		_ = d.f.SetReadDeadline(time.Now())
		<-d.rested
		d.rested = nil
	}
}

func (all doors) close() {
	for _, d := range all { // any order: each for itself
		d.f.Close()
	}
}

// Listen opens a door, as a file that the runtime can wait for.
//
// Rule: P-5.
func Listen(addr string) (*os.File, error) { return listen(addr, false) }

// listen is Listen; what is private only its owner can connect to.
func listen(addr string, private bool) (*os.File, error) {
	if number, ok := strings.CutPrefix(addr, "fd:"); ok {
		return inherited(number)
	}
	network := "tcp"
	if path, ok := strings.CutPrefix(addr, "unix:"); ok {
		network, addr = "unix", path
		removeStale(path)
	}
	var how net.ListenConfig
	if private { // from the beginning: the file gets the mode of the socket
		how.Control = func(_, _ string, raw syscall.RawConn) error {
			var failed error
			return errors.Join(raw.Control(func(fd uintptr) { failed = syscall.Fchmod(int(fd), 0o600) }), failed)
		}
	}
	ln, err := how.Listen(context.Background(), network, addr)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	if u, ok := ln.(*net.UnixListener); ok {
		u.SetUnlinkOnClose(false)
	}
	defer ln.Close()
	return ln.(interface{ File() (*os.File, error) }).File()
}

// accept has take take all who come, by a socket that does not block, until the door is closed.
func accept(f *os.File, take func(fd int)) {
	raw, err := f.SyscallConn()
	for err == nil {
		err = raw.Read(func(fd uintptr) bool {
			c, _, failed := syscall.Accept4(int(fd), syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC)
			switch failed {
			case nil:
				take(c)
			case syscall.EAGAIN:
				return false
			case syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM:
				<-time.After(100 * time.Millisecond) // until somebody has gone
			}
			return true
		})
	}
}
