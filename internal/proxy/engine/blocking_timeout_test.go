package engine_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
)

// expectRemaining waits for a repeated blocking command, whose timeout replaces %s in format.
func (s *server) expectRemaining(format string, end time.Duration) *call {
	s.t.Helper()
	s.settle()
	for limit := s.now() + holdTime; len(s.calls) == 0 && s.now() < limit; {
		s.advance(sweepTime / 10)
	}
	left := max(end-s.now(), 10*time.Millisecond)
	if strings.HasPrefix(format, "XREAD") {
		return s.expect(fmt.Sprintf(format, strconv.FormatInt(left.Milliseconds(), 10)))
	}
	return s.expect(fmt.Sprintf(format, fmt.Sprintf("%.3f", left.Seconds())))
}

// Rule: P-44.
func TestRepeatedCommandGetsItsRemainingTime(t *testing.T) {
	for format, timeout := range map[string]string{
		"BLPOP a %s": "12", "BLMOVE a a LEFT LEFT %s": "12.0", "BLMPOP %s 1 a LEFT": "1.2e1",
		"BLMOVEM a a LEFT LEFT %s COUNT 2 BULK": "12", "BZMOVE a a MIN %s COUNT 2": "12",
		"XREAD BLOCK %s STREAMS a 0": "12000", "XREADGROUP GROUP g c BLOCK %s STREAMS a >": "12000",
	} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			command := fmt.Sprintf(format, timeout)
			c, end := h.connect().send(command), h.now()+12*time.Second
			pop := s.expect(command)
			for range 3 { // the last repetition is after the timeout
				h.advance(5 * time.Second)
				pop.reply(unblocked)
				pop = s.expectRemaining(format, end)
			}
			pop.reply(nullArray)
			c.expect(nullArray)
		})
	}
}

// Rule: P-44.
func TestAnySpellingOfZeroMeansNoTimeout(t *testing.T) {
	h, s := start(t, master)
	h.connect().send("BLPOP a 0e0")
	pop := s.expect("BLPOP a 0e0")
	h.holdWrites(s)
	s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
	pop.reply(nullArray)
	h.route(s)
	s.expectRetry("BLPOP a 0e0")
}

// Rule: P-44, P-112.
func TestHotRestartKeepsTheRemainingTime(t *testing.T) {
	eachRestart(t, func(t *testing.T, h *harness, s *server, restart func() *harness) {
		h.connect().send("BLPOP a 12")
		pop, end := s.expect("BLPOP a 12"), h.now()+12*time.Second
		h.advance(5 * time.Second)
		next, other := restart(), h.newServer()
		pop.reply(unblocked)
		next.route(other)
		other.expectRemaining("BLPOP a %s", end)
	})
}

// Rule: P-44.
func TestTimeoutEndsAPopWhoseUnblockIsLost(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("BLPOP a 12")
	pop := s.expect("BLPOP a 12")
	h.holdWrites(s)
	s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).conn.close()
	h.route(s)
	h.advance(12 * time.Second)
	pop.reply(nullArray)
	c.expect(nullArray)
}

// Rule: P-44.
func TestLostUnblockIsSentAgain(t *testing.T) {
	h, s := start(t, master)
	h.connect().send("BLPOP a 0")
	unblock := "CLIENT UNBLOCK " + strconv.Itoa(s.expect("BLPOP a 0").conn.id)
	h.holdWrites(s)
	s.expect(unblock).conn.close()
	s.expectRetry(unblock)
}
