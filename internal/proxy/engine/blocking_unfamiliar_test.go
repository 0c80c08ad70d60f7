package engine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-44.
func TestUnfamiliarBlockingCommandIsPassedAsItIs(t *testing.T) {
	for _, command := range []string{"BNEWMOVE b 5 COUNT 2", "MOD.BPOP b 5 COUNT 2"} {
		eachCatalog(t, func(t *testing.T, h *harness, s *server) {
			for _, reply := range []string{nullArray, array(bulk("element"))} {
				c := h.connect().send(command)
				pop := s.expect(command)
				h.advance(2 * time.Second)
				h.holdWrites(s)
				h.advance(sweepTime)
				require.Zero(t, s.count("CLIENT UNBLOCK"))
				pop.reply(reply)
				c.expect(reply)
				h.route(s)
			}
			c := h.connect().send(command)
			s.expect(command)
			h.route(h.newServer())
			c.expect(closed)
		})
	}
}

// Rule: P-44.
func TestUnfamiliarTimeoutDoesNotStartAgain(t *testing.T) {
	for command, interrupt := range map[string]func(*call){
		"BNEWMOVE b 5 COUNT 2": func(pop *call) { pop.reply(unblocked) },
		"BNEWREAD b 5 COUNT 2": func(pop *call) { pop.conn.close() },
	} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			h.learn(s)
			c := h.connect().send(command)
			interrupt(s.expect(command))
			again := s.expectRetry(command) // it had not waited yet
			h.advance(4 * time.Second)
			interrupt(again)
			h.advance(holdTime / 2)
			s.expectNothing()
			c.expect(closed)
		})
	}
}

// A command that stayed blocked for a dead client would swallow the next element.
//
// Rule: P-45.
func TestHangUpEndsAnUnfamiliarBlockingCommand(t *testing.T) {
	for _, command := range []string{"BNEWMOVE b 0", "MOD.BPOP b 0", "MODSET b"} {
		eachCatalog(t, func(t *testing.T, h *harness, s *server) {
			c := h.connect().send(command)
			pop := s.expect(command)
			c.close()
			h.advance(2 * sweepTime)
			require.True(t, pop.conn.ended)
		})
	}
}

// Rule: P-45.
func TestHalfClosedClientGetsSlowModuleReplies(t *testing.T) {
	h, s := start(t, master)
	h.learn(s)
	s.keepHalfClosed = true
	c := h.connect().send("MODSET b", "MODSET c", "SELECT 1", "MODSET d", "MODSET e")
	c.closeWrite()
	for _, pair := range [][2]string{{"MODSET b", "MODSET c"}, {"MODSET d", "MODSET e"}} {
		for _, command := range pair {
			slow := s.expect(command)
			h.advance(5 * time.Second)
			slow.reply(ok)
		}
	}
	c.expect(ok, ok, ok, ok, ok, closed)
	h.connect().send("SELECT 1").roundTrip(s, "MODSET b")
}
