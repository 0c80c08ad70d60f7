package engine_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/commit"
)

const barrierWait = "WAIT 1 100"

// Rule: SY-26.
func TestBarrierLeavesWithItsCommand(t *testing.T) {
	h, s, _ := startSync(t)
	c := h.connect()
	c.roundTrip(s, "SET a 0")
	s.stream.waitBlocks = true
	write := s.expectAfter(c, "SET a 1")
	barriers := s.count(barrierWait)
	s.stream.write()
	write.reply(ok)
	c.expectNothing()
	s.finishBarrier()
	c.expect(ok)
	require.Equal(t, barriers, s.count(barrierWait))
}

// The master serves the whole barrier before the write, so every offset on that connection is acknowledged.
//
// Rule: SY-26.
func TestEarlyBarrierConfirmsNothing(t *testing.T) {
	for name, execute := range map[string]func(*stream){
		"in the same history": (*stream).write,
		"in another history":  func(st *stream) { st.replID, st.offset = strings.Repeat("f", 40), 1 },
	} {
		t.Run(name, func(t *testing.T) {
			h, s, member := startSync(t)
			c := h.connect()
			write := s.expectAfter(c, "SET a 1")
			h.settle()
			member.stalled = true
			execute(s.stream)
			write.reply(ok)
			h.advance(barrierPause)
			c.expectNothing()
		})
	}
}

// Rule: SY-27.
func TestBarriersOverlap(t *testing.T) {
	h, s, _ := startSync(t)
	first, second := h.connect(), h.connect()
	first.roundTrip(s, "SET a 0")
	s.stream.waitBlocks = true
	write := func(c *client) {
		call := s.expectAfter(c, "SET a 1")
		s.stream.write()
		call.reply(ok)
		h.advance(barrierPause)
	}
	write(first)
	s.expect(barrierWait)
	s.expect(barrierInfo)
	write(second)
	s.finishBarrier()
	first.expect(ok)
	second.expect(ok)
}

// Rule: SY-27.
func TestQuietProxyFollowsTheReplicas(t *testing.T) {
	h, s, _ := startSync(t)
	c := h.connect()
	c.roundTrip(s, "SET a 0")
	barriers := s.count(barrierWait)
	h.beQuiet()
	require.Equal(t, barriers, s.count(barrierWait), "polls add nothing to the replication stream")
	s.stream.waitBlocks = true
	s.expectAfter(c, "SET a 1").reply(ok) // no barrier has finished
	s.finishBarrier()
	c.expect(ok)

	s.stream.waitBlocks, s.stream.replicas = false, nil
	h.beQuiet()
	c.send("SET a 2").advance(barrierPause)
	s.expectNothing()
}

// Rule: SY-27.
func TestQuietProxyReplacesItsConnections(t *testing.T) {
	for name, fault := range map[string]func(*harness, *server) *server{
		"closed by the master": func(_ *harness, s *server) *server {
			s.disconnect()
			return s
		},
		"failover": func(h *harness, s *server) *server {
			s.crash()
			next := h.newServer().synchronize()
			h.route(next)
			return next
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, s, _ := startSync(t)
			c := h.connect()
			c.roundTrip(s, "SET a 0")
			c.roundTrip(s, "GET a")
			s = fault(h, s)
			h.beQuiet()
			before := s.open()
			require.Contains(t, before, c.roundTrip(s, "SET a 1").conn)
			require.Contains(t, before, c.roundTrip(s, "GET a").conn)

			c.close()
			h.settle()
			s.disconnect()
			h.beQuiet()
			require.Len(t, s.open(), 1, "without a client, only the barrier reconnects")
		})
	}
}

func (h *harness) beQuiet() {
	for range 4 {
		h.advance(commit.PollPeriod)
	}
}

// The master accepts no new connection, while busy clients keep using the shared one.
//
// Rule: SY-27.
func TestBatchingDoesNotExtendTheHoldTime(t *testing.T) {
	const busyClients = 8 // enough for the engine to batch their commands
	h, s, _ := startSync(t)
	busy := make([]*client, busyClients)
	for i := range busy {
		busy[i] = h.connect()
		busy[i].roundTrip(s, "SET a 0")
	}
	s.down.Store(true)
	blocked := h.connect().send("BLPOP a 0")
	for range 2 * holdTime / sweepTime {
		var writes []*call
		for _, c := range busy {
			writes = append(writes, s.expectAfter(c, "SET a 1"))
		}
		s.stream.waitBlocks = true
		for _, write := range writes {
			s.stream.write()
			write.reply(ok)
		}
		h.settle()
		h.route(s) // wakes the blocked client while the barrier is in flight
		s.stream.waitBlocks = false
		s.finishBarrier()
		h.advance(sweepTime)
		for _, c := range busy {
			c.expect(ok)
		}
	}
	reply, found := blocked.poll()
	require.True(t, found, "no reply after twice the hold time")
	require.Contains(t, reply, "not executed")
}
