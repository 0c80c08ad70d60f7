package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/hello"
)

// helloState schedules the hellos that are published to an instance.
type helloState struct {
	helloAt        time.Duration // last hello that was acknowledged; never = none yet
	helloInFlight  bool          // a hello is in flight
	helloNext      time.Duration // the end of the pause after an error
	helloRequested bool          // the next hello is due immediately
	helloEarly     time.Duration // how much earlier than its period the next hello is due
	echoes         uint8         // own hellos that the instance's channel has yet to echo; an extra echo shows that it replicates
}

// lastHello is what a peer has announced in its hellos.
type lastHello struct {
	helloReceivedAt time.Duration      // the time of the last hello, or of the peer's creation
	hello           string             // its payload, to recognize a repetition; "" = process the next one in full
	announcedConfig configuration      // the master's address and config epoch in that hello
	agreedAt        time.Duration      // the last hello that named the same master as this Sentinel; never = none
	claim           hello.AddressClaim // a new address of the peer that is not accepted yet
}

// reset stops waiting for the reply to a hello, and for the pause after an error.
func (s *helloState) reset() { s.helloInFlight, s.helloNext = false, never }

// requestHello makes the next hello due immediately. The caller must touch the instance.
func (s *helloState) requestHello() { s.helloRequested = true }

// retryLostHello repeats a hello whose connection has closed before the reply.
func (s *helloState) retryLostHello() { s.helloInFlight, s.helloRequested = false, true }

// takeEcho reports whether one of this Sentinel's hellos was still expected back, and counts it as received.
func (s *helloState) takeEcho() bool {
	if s.echoes == 0 {
		return false
	}
	s.echoes--
	return true
}

// staggerHello sends the next hello early, so that instances do not all become due together.
func (c *Core) staggerHello(i *instance) { i.helloEarly = c.takePhase(c.params.PublishPeriod) }

// ageHello makes the peer's last hello older by d, for time that the clock missed while the host was suspended.
func (p *peer) ageHello(d time.Duration) { p.helloReceivedAt = backdated(p.helloReceivedAt, d) }

// forgetAgreement discards the peer's confirmation of the master's previous address.
func (p *peer) forgetAgreement() { p.agreedAt = never }
