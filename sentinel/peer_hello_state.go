package sentinel

import "time"

// helloState schedules the hellos that are published to an instance.
type helloState struct {
	helloAt    time.Duration // last hello that was acknowledged; never = none yet
	helloBusy  bool          // one is on its way
	helloNext  time.Duration // no hello before, after an error
	helloNow   bool          // something changed: send one at once
	helloEarly time.Duration // by how much the next comes before its period
	echoes     uint8         // how many of ours its own channel has yet to send back (G-31)
}

// lastHello is what a peer has announced in its hellos.
type lastHello struct {
	heardAt  time.Duration // last hello; creation counts
	hello    string        // the payload of that hello, to know a repetition
	said     configuration // what that hello says of the master
	agreedAt time.Duration // the last hello that gave the master the address that we ask for; never
	claim    claimed       // the address it is said to have moved to
}

// reset stops waiting for the reply to a hello, and for the pause after an error.
func (s *helloState) reset() { s.helloBusy, s.helloNext = false, never }

// requestHello makes the next hello due immediately. The caller must touch the instance.
func (s *helloState) requestHello() { s.helloNow = true }

// helloLost repeats a hello whose connection has closed before the reply.
func (s *helloState) helloLost() { s.helloBusy, s.helloNow = false, true }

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

// ageHello makes the peer's last hello older by d.
func (p *peer) ageHello(d time.Duration) { p.heardAt = backdated(p.heardAt, d) }

// forgetAgreement discards the peer's confirmation of the master's previous address.
func (p *peer) forgetAgreement() { p.agreedAt = never }
