package link

import (
	"context"
	"maps"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"gosentinel/internal/sys/tlsdiag"
)

const (
	// probeAfter is how many connections in a row must end without a reply before an address is
	// probed. A crash ends two, the command and the Pub/Sub connection.
	probeAfter = 3
	probeEvery = 10 * time.Second
	// forgetAfter bounds Set.suspects, which is not told when an address is no longer monitored.
	forgetAfter = time.Minute
)

// suspect is an address whose connections time out, or are closed, before the first reply. A hung or
// crashing server does that, and so does one that differs in whether it uses TLS. Only a connection
// in the other mode distinguishes them.
//
// Rule: O-31a.
type suspect struct {
	failures           int
	failedAt, probedAt time.Time
	confirmed          atomic.Int32 // the tlsdiag.Mismatch that the last probe found
}

// reason is why the link ended. It names a TLS mismatch only on evidence.
func (l *link) reason(err error) string {
	if l.heard || l.mute || l.hungUp {
		return Reason(err)
	}
	_, usedTLS := l.transport.(*secure)
	handshake, inHandshake := err.(handshakeError)
	if inHandshake {
		err = handshake.error
	} else if l.phase != open {
		delete(l.set.suspects, l.to) // the next server at this address may have other settings
		return Reason(err)
	}
	mismatch := tlsdiag.Classify(err, usedTLS)
	switch {
	case !mismatch.IsGuess():
	case usedTLS && !inHandshake: // the server has completed a handshake
		mismatch = tlsdiag.None
	default:
		mismatch = l.set.confirm(l.to, err, usedTLS)
		if mismatch == tlsdiag.None && inHandshake {
			return Reason(err) + " during the handshake" // the core takes "TLS" in a reason for a mismatch
		}
	}
	mismatch = tlsdiag.Of(mismatch.Wrap(err)) // only the original error shows an expiry
	text := mismatch.Wrap(failure(Reason(err))).Error()
	if inHandshake {
		return "TLS handshake: " + text
	}
	return text
}

// confirm counts an ambiguous failure, and returns what the last probe of the address found. Probes
// run in the background, so they delay no event and show in the reason of a later connection.
func (s *Set) confirm(to netip.AddrPort, err error, usedTLS bool) tlsdiag.Mismatch {
	now := time.Now()
	if now.Sub(s.prunedAt) >= forgetAfter {
		s.prunedAt = now
		maps.DeleteFunc(s.suspects, func(_ netip.AddrPort, x *suspect) bool { return now.Sub(x.failedAt) >= forgetAfter })
	}
	x := s.suspects[to]
	if x == nil {
		x = new(suspect)
		s.suspects[to] = x
	}
	x.failures, x.failedAt = x.failures+1, now
	found := tlsdiag.Mismatch(x.confirmed.Load())
	if x.failures >= probeAfter && now.Sub(x.probedAt) >= probeEvery {
		x.probedAt = now
		d := s.dialer()
		go func() {
			x.confirmed.Store(int32(tlsdiag.ConfirmFrom(context.Background(), d, to.String(), err, usedTLS)))
		}()
	}
	return found
}

// dialer connects from the Set's source address.
func (s *Set) dialer() *net.Dialer {
	d := new(net.Dialer) // with TCP_NODELAY and keepalive
	if s.source.IsValid() {
		d.LocalAddr = net.TCPAddrFromAddrPort(s.source)
	}
	return d
}
