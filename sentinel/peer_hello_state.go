package sentinel

import (
	"time"

	"gosentinel/sentinel/internal/hello"
)

// lastHello is what a peer has announced in its hellos.
type lastHello struct {
	helloReceivedAt time.Duration      // the time of the last hello, or of the peer's creation
	hello           string             // its payload, to recognize a repetition; "" = process the next one in full
	announcedConfig configuration      // the master's address and config epoch in that hello
	agreedAt        time.Duration      // the last hello that named the same master as this Sentinel; never = none
	claim           hello.AddressClaim // a new address of the peer that is not accepted yet

	vouchedConfig hello.Config // of the last direct or signed hello that was processed in full (G-103)
	isVouchedFor  bool         // announcedConfig is that one
	unconfirmed   unconfirmedHello
}

// unconfirmedHello is the last newer configuration that a peer has announced without evidence, and since when.
type unconfirmedHello struct {
	config configuration
	since  time.Duration
}

// ageHello makes the peer's last hello older by d, for time that the clock missed while the host was suspended. A hello
// from before the suspension must not count as recent evidence of the peer's configuration.
func (p *peer) ageHello(d time.Duration) { p.helloReceivedAt = backdated(p.helloReceivedAt, d) }

// forgetAgreement runs when the master switches. Queries to a peer that has agreed recently use this Sentinel's address of
// the master, but this peer agreed on the previous one and may not know the new one yet.
func (p *peer) forgetAgreement() { p.agreedAt = never }
