package engine_test

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-45.
func TestDeadClientWithInputBehindABlockedCommand(t *testing.T) {
	write := encode("SET a " + strings.Repeat("x", 1000))
	for name, count := range map[string]int{"more than the read buffer": 24, "more than the kernel's buffers": 4000} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				c := h.connect().send("BLPOP a 0").write(strings.Repeat(write, count))
				pop := s.expect("BLPOP a 0")
				h.advance(sweepTime)
				h.await("the engine to take the whole pipeline", func() bool { return len(c.out) == 0 })
				c.close()
				pop.conn.awaitClose()
				s.expectNothing()
			})
		})
	}
}

// Rule: P-45.
func TestDeadClientBehindAnEarlierReply(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("CLIENT NO-EVICT on")
	c.expect(ok)
	c.send("GET a", "BLPOP a 0").closeWrite()
	read, pop := s.expect("GET a"), s.expect("BLPOP a 0")
	read.reply(null)
	pop.conn.awaitClose()
	c.expect(null, closed)
}

// Rule: P-45, P-92.
func TestPipelineOfPromptPopsIsNotBuffered(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().write(strings.Repeat(encode("BLPOP a 0"), 100_000))
	for range 20 {
		s.expect("BLPOP a 0").reply(ok)
		c.expect(ok)
	}
	require.NotEmpty(t, c.out, "the sender is not slowed down")
	s.expect("BLPOP a 0")
}

// Rule: P-45.
func TestHalfClosedClientGetsAnElementThatIsThere(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.keepHalfClosed = true
		c := h.connect().send("BLPOP a 0", "BLPOP a 1", "SET a 1")
		c.closeWrite()
		first := s.expect("BLPOP a 0")
		first.conn.awaitClose()
		first.reply(bulk("job"))
		second := s.expect("BLPOP a 1")
		second.conn.awaitClose()
		second.conn.close() // the list is empty now
		c.expect(bulk("job"), closed)
		require.Zero(t, h.Stats().ClosedUnknown)
	})
}

// Rule: P-45, P-52.
func TestHalfClosedClientInWait(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("SET a 1", "WAIT 1 0", "WAIT 2 0", "SET a 2")
	c.closeWrite()
	s.expect("SET a 1").reply(ok)
	s.expect("WAIT 1 100").reply(integer(1))
	s.expect("WAIT 2 100").reply(integer(1))
	c.expect(ok, integer(1), closed)
}

// Rule: P-45.
func TestWriteOfAClosedClientWaitsBrieflyForALease(t *testing.T) {
	for name, pipeline := range map[string]string{
		"short": encode("SET a 1"),
		"long":  encode("SET a 1") + strings.Repeat(encode("CLIENT SETINFO lib-name x"), 1000),
	} {
		t.Run(name, func(t *testing.T) {
			if name == "long" && runtime.GOOS == "darwin" {
				t.Skip("macOS does not report a disconnect behind unread input")
			}
			h, s := start(t, master)
			h.SetHold(time.Minute)
			h.holdWrites(s)
			late := h.connect().write(pipeline)
			late.closeWrite()
			h.advance(600 * time.Millisecond)
			h.connect().send("CLIENT SETINFO lib-name x", "SET b 1").close()
			h.advance(600 * time.Millisecond)
			late.expect(closed)
			h.route(s)
			s.expect("SET b 1").reply(ok)
		})
	}
}

// Rule: P-45.
func TestWriteOfAClosedClientWaitsForItsModes(t *testing.T) {
	h, first, _ := startCluster(t)
	c := h.connect().useRESP3()
	c.out = []byte(encode("CLIENT TRACKING ON", "SET b 1"))
	c.pump(h.scratch)
	c.closeWrite()
	first.expect("SET b 1").reply(ok)
	c.expect(ok, ok, closed)
}

// Rule: P-45, P-73.
func TestNoReplyFollowsACommandThatEndsWithoutOne(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect()
	c.send("CLIENT NO-EVICT ON").expect(ok)
	c.roundTrip(first, "GET b")
	c.send("EVAL x 1 b", "MGET b a", "GET d").closeWrite()
	first.expect("EVAL x 1 b")
	first.expect("MGET b")
	second.expect("MGET a").reply(array(bulk("1")))
	second.expect("GET d").reply(bulk("2"))
	h.advance(sweepTime)
	first.disconnect()
	c.expect(closed)
}
