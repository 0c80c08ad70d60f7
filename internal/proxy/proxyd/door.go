package proxyd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/sys/platform"
)

// door is where clients come in: who comes while it rests waits.
type door struct {
	f    *os.File
	take func(fd int)
	// exhausted is called when a connection cannot be accepted for lack of resources.
	exhausted func(error)
	rested    chan struct{} // closed when the accept loop has ended; nil while it is not running

	suspended bool  // see suspend
	loopback  doors // serve local clients while a wildcard listener is suspended
}

func (d *door) close() {
	d.loopback.close()
	d.f.Close()
}

// doors are all there are, by address.
type doors map[string]*door

// find gives the doors of the settings: those that there are already, those of a former process,
// and new ones. After an error, which says which one cannot be opened, no new one is.
//
// beforeNetwork accepts an address or host name that does not exist yet. It is false for a reload and
// a hot restart, where a mistyped address would replace one that works.
//
// Rule: P-5, P-100, P-112.
func (s *server) find(ctx context.Context, set *Settings, former map[string]*os.File, beforeNetwork bool) (doors, error) {
	all, added := doors{}, doors{}
	missing := false
	var listenError error
	var control, http []string
	if set.HTTP != "" {
		http = append(http, set.HTTP)
	}
	if set.Control != "" {
		control = append(control, "unix:"+set.Control)
	}
	type group struct {
		addrs []string
		take  func(fd int)
		how   string
		mode  fs.FileMode
	}
	var groups []group
	for _, option := range ListenOptions {
		groups = append(groups, group{option.Addresses(set), func(fd int) { s.acceptClient(option, fd) }, option.suffix(), set.SocketMode})
	}
	groups = append(groups,
		group{http, s.monitor.accept, httpSuffix, set.SocketMode},
		group{control, func(fd int) { go s.control(ctx, fd) }, controls, controlMode})
	for _, d := range groups {
		for _, addr := range d.addrs {
			name := addr + d.how
			if s.doors[name] != nil || former[name] != nil {
				s.updateSocketMode(addr, d.mode)
			}
			if s.doors[name] != nil {
				all[name] = s.doors[name]
				continue
			}
			f, err := listener(addr, d.mode, former[name])
			if beforeNetwork && errors.Is(err, syscall.EADDRNOTAVAIL) {
				s.log.Warn("this host does not have the address " + addr + "; clients can connect as soon as it does")
				f, err = listenOnAbsentAddress(addr)
			}
			_, isUnresolved := errors.AsType[*net.DNSError](err)
			if err != nil && s.child && d.how != "" || beforeNetwork && isUnresolved {
				missing = true
				s.miss(name, err)
				if d.how != httpSuffix && d.how != controls {
					listenError = err
				}
				continue
			}
			if err != nil {
				added.close()
				return nil, err
			}
			if f == former[name] {
				delete(former, name)
			}
			all[name] = &door{f: f, take: d.take, exhausted: s.logExhaustion}
			added[name] = all[name]
			s.log.Info("listening on " + name)
		}
	}
	s.missing = missing
	s.listenError.Store(&listenError)
	return all, nil
}

func (s *server) acceptClient(option ListenOption, fd int) {
	sock := sockets.New(fd, false)
	if option.TLS {
		sock = sock.Encrypt(tls.Server, s.keys.now.Load().clients)
	}
	s.tracking.dormancy.admit()
	s.engine.Accept(option.endpoint(), sock)
}

func (s *server) logExhaustion(err error) {
	s.engine.LogRefusal("cannot accept new clients; raise the open file limit or lower max-clients", "error", err)
}

// updateSocketMode applies the mode to a listener that is already open, which keeps serving if that fails.
func (s *server) updateSocketMode(addr string, mode fs.FileMode) {
	err := applySocketMode(addr, mode)
	if err != nil {
		s.log.Warn("cannot set the permissions of "+addr, "error", err)
	}
}

// miss logs why a listener is retried, once for each cause.
//
// Rule: P-2.
func (s *server) miss(name string, err error) {
	if text := err.Error(); s.told[name] != text {
		s.told[name] = text
		s.log.Warn("cannot listen on "+name+"; retrying", "error", text)
	}
}

// listener is the socket of an address: a new one, or that of the former process; nil = there is
// none.
func listener(addr string, mode fs.FileMode, former *os.File) (*os.File, error) {
	if former != nil && !strings.HasPrefix(addr, "fd:") {
		return former, nil
	}
	// What a service manager gives this process is newer than what it gave the former one. Who
	// was started by hand was given nothing.
	f, err := Listen(addr, mode)
	if err != nil && former != nil {
		return former, nil
	}
	return f, err
}

// acceptMost is how long a door waits in a system call that should not wait.
const acceptMost = 50 * time.Millisecond

// doorAgain is how long it takes until a door is tried again that could not be opened.
const doorAgain = time.Second

// controls marks the control socket, which is for its owner only.
const controls = ", control"

const controlMode fs.FileMode = 0o600

// open lets clients in where they are not yet.
func (all doors) open() {
	for _, d := range all { // any order: each for itself
		if d.rested == nil && !d.suspended {
			rested := make(chan struct{})
			d.rested = rested
			// A service manager that gives the same socket to another process has it block, here too.
			timeout := syscall.NsecToTimeval(acceptMost.Nanoseconds())
			_ = syscall.SetsockoptTimeval(descriptor(d.f), syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &timeout)
			_ = d.f.SetReadDeadline(time.Time{}) // the runtime waits for it, so it has one
			go func() {
				accept(d.f, d.take, d.exhausted)
				close(rested)
			}()
		}
	}
}

// rest stops accepting clients until open is called.
func (all doors) rest() {
	for _, d := range all { // any order: each for itself
		if d.suspended {
			continue
		}
		_ = d.f.SetReadDeadline(time.Now())
		<-d.rested
		d.rested = nil
	}
}

func (all doors) close() {
	for _, d := range all { // any order: each for itself
		d.close()
	}
}

// Listen opens a listener, as a file that the runtime can wait for. mode is Settings.SocketMode.
//
// Rule: P-5.
func Listen(addr string, mode fs.FileMode) (*os.File, error) {
	if number, ok := strings.CutPrefix(addr, "fd:"); ok {
		return inherited(number)
	}
	ln, err := openListener(addr, mode)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	defer ln.Close()
	err = applySocketMode(addr, mode)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	if u, ok := ln.(*net.UnixListener); ok {
		u.SetUnlinkOnClose(false)
	}
	return ln.(interface{ File() (*os.File, error) }).File()
}

func openListener(addr string, mode fs.FileMode) (net.Listener, error) {
	path, isUnix := strings.CutPrefix(addr, "unix:")
	if !isUnix {
		return net.Listen("tcp", addr)
	}
	removeStale(path)
	if mode == 0 {
		return net.Listen("unix", path)
	}
	return platform.ListenUnix(path, mode)
}

// accept has take take all who come, by a socket that does not block, until the door is closed.
func accept(f *os.File, take func(fd int), exhausted func(error)) {
	raw, err := f.SyscallConn()
	for err == nil {
		err = raw.Read(func(fd uintptr) bool {
			c, failed := platform.Accept(int(fd))
			switch failed {
			case nil:
				take(c)
			case syscall.EAGAIN:
				return false
			case syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM:
				exhausted(failed)
				<-time.After(100 * time.Millisecond) // wait for a client to disconnect
			}
			return true
		})
	}
}
