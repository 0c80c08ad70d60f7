package proxyd

import (
	"net/netip"
	"os"
	"strings"

	"gosentinel/internal/sys/platform"
)

// applyVerdict suspends or resumes the listeners for Redis clients, and disconnects the remote clients
// of a refused endpoint. It reports whether it must be called again, because a listener has not resumed.
//
// Rule: P-118.
func (s *server) applyVerdict(verdict isolationVerdict) (retry bool) {
	for _, option := range ListenOptions {
		refuses := verdict.refuses(option.endpoint())
		for _, addr := range option.Addresses(&s.set) {
			d := s.doors[addr+option.suffix()]
			// A service manager would not resume its socket after a crash of the proxy. A Sentinel does.
			isForeign := strings.HasPrefix(addr, "fd:") && !s.child
			if d == nil || isForeign || d.suspended == refuses {
				continue
			}
			change := d.resume
			if refuses {
				change = d.suspend
			}
			err := change()
			if err != nil {
				s.log.Warn("cannot suspend or resume the listener "+addr, "suspend", refuses, "error", err)
				retry = retry || d.suspended
			}
		}
		if refuses {
			s.engine.CloseRemoteClients(option.endpoint())
		}
	}
	return retry
}

// suspend makes the kernel refuse remote clients. Accepting and closing them would pass a load balancer's
// TCP check, and clients would not try their next address. Local clients usually have no other proxy, so they stay.
func (d *door) suspend() error {
	fd := descriptor(d.f)
	bound, err := netip.ParseAddrPort(boundAddress(fd, ""))
	if err != nil || bound.Addr().IsLoopback() {
		return nil // a Unix socket has no such address
	}
	doors{"": d}.rest()
	err = platform.SuspendListener(fd)
	if err != nil {
		doors{"": d}.open()
		return err
	}
	d.suspended = true
	if bound.Addr().IsUnspecified() {
		d.listenOnLoopback(bound.Port())
	}
	return platform.ReservePort(fd)
}

func (d *door) listenOnLoopback(port uint16) {
	d.loopback = doors{}
	for _, ip := range []string{"127.0.0.1", "::1"} {
		f, err := Listen(netip.AddrPortFrom(netip.MustParseAddr(ip), port).String(), 0)
		if err != nil {
			continue // the host may lack this address family
		}
		d.loopback[ip] = &door{f: f, take: d.take, exhausted: d.exhausted}
	}
	d.loopback.open()
}

func (d *door) resume() error {
	d.loopback.close()
	d.loopback = nil
	err := ResumeListener(d.f)
	if err != nil {
		return err
	}
	d.suspended = false
	doors{"": d}.open()
	return nil
}

// ResumeListener makes a socket from Listen accept connections again, if an isolated proxy has suspended it.
func ResumeListener(f *os.File) error { return platform.ResumeListener(descriptor(f)) }
