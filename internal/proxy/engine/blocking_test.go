package engine_test

import (
	"testing"
	"time"
)

// pingPatience is how long a former master has for the PING of P-44.
const pingPatience = 250 * time.Millisecond

// freeze makes the server read nothing more on its connections, as if its host were lost.
func (s *server) freeze(frozen bool) {
	s.settle()
	for _, c := range s.open() {
		c.paused = frozen
	}
}

// blockPop returns a client that is blocked at s, which refuses CLIENT UNBLOCK. Both shared lanes are connected.
func blockPop(h *harness, s *server) (*client, *call) {
	s.scripted["CLIENT UNBLOCK"] = noPerm
	other := h.connect()
	other.roundTrip(s, "GET a")
	other.roundTrip(s, "SET a 1")
	return h.connect().send("BLPOP a 0"), s.expect("BLPOP a 0")
}

// Rule: P-44, P-46.
func TestPopAtAnUnresponsiveMasterIsClosedEarly(t *testing.T) {
	h, s := start(t, master)
	c, pop := blockPop(h, s)
	s.freeze(true)
	h.holdWrites(s)
	h.advance(pingPatience - sweepTime)
	next := h.newServer()
	h.route(next)
	c.expectNothing()

	h.advance(sweepTime)
	c.expect(closed)
	next.expectNothing() // the old master may have popped an element
	s.freeze(false)
	pop.conn.awaitClose()
}

// Rule: P-44.
func TestPopStaysAtAnUnresponsiveMasterThatIsNotReplaced(t *testing.T) {
	h, s := start(t, master)
	c, pop := blockPop(h, s)
	s.freeze(true)
	h.holdWrites(s)
	h.advance(3 * pingPatience)
	s.freeze(false)
	h.route(s)
	pop.reply(ok)
	c.expect(ok)
}

// Rule: P-44.
func TestPopWaitsForTheDemotionOfAMasterThatResponds(t *testing.T) {
	for name, switchOver := range map[string]func(h *harness, s, next *server){
		"it refuses CLIENT UNBLOCK": func(h *harness, s, next *server) {
			h.holdWrites(s)
			h.route(next)
		},
		"a write pause postpones CLIENT UNBLOCK": func(h *harness, s, next *server) {
			s.intercept("BLPOP a -1")
			h.holdWrites(s)
			s.expect("BLPOP a -1")
			h.advance(2 * time.Second)
			h.route(next)
		},
		"it responds late": func(h *harness, s, next *server) {
			s.freeze(true)
			h.holdWrites(s)
			h.advance(3 * pingPatience)
			s.freeze(false)
			h.route(next)
		},
		"it closes the connection of the PING": func(h *harness, s, next *server) {
			s.intercept("BLPOP a -1")
			s.intercept("PING")
			h.holdWrites(s)
			s.expect("BLPOP a -1")
			s.expect("PING").conn.close()
			h.route(next)
		},
		"writes were not held": func(h *harness, _, next *server) { h.route(next) },
	} {
		t.Run(name, func(t *testing.T) {
			h, s := start(t, master)
			c, pop := blockPop(h, s)
			next := h.newServer()
			switchOver(h, s, next)
			delete(s.scripted, "PING")
			delete(s.scripted, "BLPOP a -1")
			h.advance(3 * pingPatience)
			next.expectNothing()
			pop.reply(unblocked)
			next.expectRetry("BLPOP a 0").reply(ok)
			c.expect(ok)
		})
	}
}
