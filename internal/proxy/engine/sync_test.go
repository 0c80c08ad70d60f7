package engine_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/syncrep"
)

// barrierPause is long enough for the engine to repeat a barrier that confirmed nothing.
const barrierPause = sweepTime / 5

// startSync returns an engine in synchronous mode, its master and the only member replica.
func startSync(t *testing.T) (*harness, *server, *streamReplica) {
	h := newHarness(t, master)
	s := h.newServer().synchronize()
	h.route(s)
	return h, s, s.stream.replicas[0]
}

// sendUnconfirmed has s reply to a command at an offset that its member replica does not
// acknowledge. The other replicas do, and so satisfy WAIT.
func (c *client) sendUnconfirmed(s *server, command, reply string) *client {
	c.t.Helper()
	received := s.expectAfter(c, command)
	s.stream.replicas[0].stalled = true
	s.stream.write()
	received.reply(reply)
	c.advance(barrierPause)
	return c
}

// expectAfter sends a command and takes its call. The clock moves, because a barrier that admits
// the command may wait for replies to other clients.
func (s *server) expectAfter(c *client, command string) *call {
	s.t.Helper()
	c.send(command).advance(time.Millisecond)
	return s.expect(command)
}

// Rule: SY-3.
func TestReplyWaitsForAMember(t *testing.T) {
	for command, reply := range map[string]string{
		"SET a 1": ok, "GET a": bulk("1"), "GET large": bulk(strings.Repeat("x", 600_000)), "INCR a": "-ERR value is not an integer\r\n",
		"EVAL return 0": integer(1), "BLPOP a 1": nullArray, "DBSIZE": integer(1),
		"FUNCTION LIST": array(), "FUNCTION DUMP": bulk("dump"), "SCRIPT EXISTS 00": array(integer(1)),
		"INFO keyspace": bulk("db0:keys=1"), "INFO memory KEYSPACE": bulk("db0:keys=1"),
	} {
		t.Run(command, func(t *testing.T) {
			h, s, member := startSync(t)
			c := h.connect().sendUnconfirmed(s, command, reply)
			c.expectNothing()
			member.acknowledged = s.stream.lastWrite - 1
			h.advance(barrierPause)
			c.expectNothing()
			member.acknowledged = s.stream.lastWrite
			h.advance(barrierPause)
			c.expect(reply)
		})
	}
}

// Rule: SY-3.
func TestRepliesWithoutDataNeedNoBarrier(t *testing.T) {
	for _, command := range []string{"CLIENT PAUSE 100 WRITE", "CLIENT UNPAUSE", "PING x", "INFO", "INFO memory"} {
		t.Run(command, func(t *testing.T) {
			h, s, _ := startSync(t)
			h.connect().sendUnconfirmed(s, command, ok).expect(ok)
			require.Zero(t, s.count(barrierInfo))
		})
	}
}

// Rule: SY-3.
func TestReadsFromAnIdleMasterWaitForAReplica(t *testing.T) {
	h, s, _ := startSync(t)
	c := h.connect()
	c.roundTrip(s, "SET a 1")
	offset := s.stream.offset
	c.roundTrip(s, "GET a")
	require.Greater(t, s.stream.offset, offset, "the read needs a barrier of its own")
}

// Rule: SY-3.
func TestUnconfirmedReplyOutlastsTheHoldTime(t *testing.T) {
	for _, command := range []string{"SET a 1", "GET a"} {
		t.Run(command, func(t *testing.T) {
			h, s, member := startSync(t)
			c := h.connect().sendUnconfirmed(s, command, ok)
			h.advance(2 * holdTime)
			c.expectNothing()
			member.acknowledged = s.stream.lastWrite
			h.advance(barrierPause)
			c.expect(ok)
		})
	}
}

// confirmWithoutLease returns a client whose reply a barrier has confirmed after the lease expired.
func confirmWithoutLease(h *harness, s *server, command string) *client {
	h.t.Helper()
	h.grantLease(s, sweepTime)
	s.stream.waitBlocks = true
	c := h.connect().send(command)
	s.finishBarrier()
	received := s.expect(command)
	s.stream.write()
	received.reply(ok)
	h.advance(sweepTime)
	s.finishBarrier()
	s.stream.waitBlocks = false
	return c
}

// finishBarrier ends the WAIT of a barrier that is blocked.
func (s *server) finishBarrier() {
	s.t.Helper()
	for _, command := range []string{"WAIT 1 100", barrierInfo} {
		s.expect(command).reply(s.stream.execute(command))
	}
	s.settle()
}

// Rule: SY-3.
func TestConfirmedReplyWaitsForALease(t *testing.T) {
	for _, command := range []string{"SET a 1", "GET a"} {
		t.Run(command, func(t *testing.T) {
			h, s, member := startSync(t)
			c := confirmWithoutLease(h, s, command)
			c.expectNothing()
			member.stalled = true
			barriers := s.count(barrierInfo)
			h.route(s)
			c.expect(ok)
			require.Equal(t, barriers, s.count(barrierInfo), "only the lease was missing")
		})
	}
}

// Rule: SY-3.
func TestReplyIsConfirmedAgainUnderTheNextRecord(t *testing.T) {
	for _, command := range []string{"SET a 1", "GET a", "BLPOP a 1"} { // the last gets no probe
		t.Run(command, func(t *testing.T) {
			h, s, _ := startSync(t)
			joining := s.stream.replicas[1]
			joining.stalled = true
			c := confirmWithoutLease(h, s, command)
			s.changeMembers(1)
			h.route(s)
			c.expectNothing()
			joining.stalled = false
			h.advance(barrierPause)
			c.expect(ok)
		})
	}
}

// eachElection runs a test for two elections that keep the master's address and replace its member
// replica. kept says that the Lineage stays the same.
func eachElection(t *testing.T, test func(t *testing.T, h *harness, s *server, elect func(), kept bool)) {
	for name, kept := range map[string]bool{"same lineage": true, "another lineage": false} {
		t.Run(name, func(t *testing.T) {
			h, s, _ := startSync(t)
			elect := func() {
				h.settle()
				s.changeMembers(1)
				if !kept {
					s.stream.replID = strings.Repeat("f", 40)
				}
				h.route(s)
				h.advance(barrierPause)
			}
			test(t, h, s, elect, kept)
		})
	}
}

// Rule: P-55.
func TestConnectionsLastAsLongAsTheLineage(t *testing.T) {
	eachElection(t, func(t *testing.T, h *harness, s *server, elect func(), kept bool) {
		c := h.connect()
		before := c.roundTrip(s, "GET a").conn
		elect()
		require.Equal(t, !kept, before.ended)
		require.Equal(t, kept, c.roundTrip(s, "GET a").conn == before)
	})
}

// Rule: P-55.
func TestWatchLastsAsLongAsTheLineage(t *testing.T) {
	eachElection(t, func(t *testing.T, h *harness, s *server, elect func(), kept bool) {
		c := h.connect()
		c.send("WATCH a").expect(ok)
		elect()
		c.send("MULTI", "SET a 1", "EXEC")
		if !kept {
			c.expect(ok, queued, nullArray)
			return
		}
		require.True(t, s.expect("EXEC SET a 1").reply(array(ok)).watching)
		c.expect(ok, queued, array(ok))
	})
}

// Rule: P-55.
func TestStreamReadStaysBlockedAsLongAsTheLineage(t *testing.T) {
	eachElection(t, func(_ *testing.T, h *harness, s *server, elect func(), kept bool) {
		c := h.connect()
		read := s.expectAfter(c, "XREAD BLOCK 0 STREAMS a $")
		elect()
		if !kept {
			c.expect(nullArray)
			return
		}
		c.expectNothing()
		read.reply(array(bulk("entry")))
		c.expect(array(bulk("entry")))
	})
}

// Rule: P-55, SY-3.
func TestHeldWriteIsReleasedOnlyInItsLineage(t *testing.T) {
	eachElection(t, func(_ *testing.T, h *harness, s *server, elect func(), kept bool) {
		c := h.connect().sendUnconfirmed(s, "SET a 1", ok)
		c.expectNothing()
		elect()
		if kept {
			c.expect(ok)
		} else {
			c.expect(closed)
		}
	})
}

// Rule: P-55, SY-3.
func TestHeldReadIsRepeatedInAnotherLineage(t *testing.T) {
	eachElection(t, func(_ *testing.T, h *harness, s *server, elect func(), kept bool) {
		value := bulk("unconfirmed")
		c := h.connect().sendUnconfirmed(s, "GET a", value)
		c.expectNothing()
		elect()
		if !kept {
			value = bulk("current")
			s.expect("GET a").reply(value)
		}
		c.expect(value)
	})
}

// Rule: P-49, P-55.
func TestScanCursorLastsAsLongAsTheLineage(t *testing.T) {
	eachElection(t, func(t *testing.T, h *harness, s *server, elect func(), kept bool) {
		sc := &scan{h.connect(), "SCAN", "0"}
		require.False(t, sc.step(s, "0", "7"))
		elect()
		require.Equal(t, kept, sc.step(s, "7", "0"), "a scan ends only in the lineage in which it began")
	})
}

// Rule: SY-17.
func TestReadsWaitAndFailAfterReadsEnd(t *testing.T) {
	h, s := start(t, master)
	allowReads := func() { h.routeWith(func(n *engine.Node) { n.ReadsEnd = h.now() + sweepTime }, s) }
	allowReads()
	c := h.connect()
	h.advance(sweepTime - 1)
	c.roundTrip(s, "GET a")

	h.advance(1)
	c.roundTrip(s, "PING x")
	c.send("GET b").expectNothing()
	s.expectNothing()
	allowReads()
	s.expect("GET b").reply(ok)
	c.expect(ok)

	h.advance(sweepTime)
	c.send("GET c").advance(holdTime - sweepTime)
	c.expectNothing()
	h.advance(sweepTime)
	c.expectContains("-LOADING gosentinel: too few Sentinels respond")
}

// A null reply before the timeout would claim that the list is empty, and the new master may have elements.
//
// Rule: P-44, SY-3.
func TestInterruptedPopIsRepeatedInSynchronousMode(t *testing.T) {
	const command = "BLPOP a 60"
	for name, interrupt := range map[string]func(h *harness, s *server, pop *call){
		"the proxy unblocks it": func(h *harness, s *server, pop *call) {
			h.holdWrites(s)
			s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
			pop.reply(nullArray)
		},
		"the master is demoted": func(_ *harness, s *server, pop *call) {
			s.role = "slave"
			pop.reply(unblocked)
		},
		"its null reply is not confirmed": func(h *harness, s *server, pop *call) {
			s.stream.replicas[0].stalled = true
			s.stream.write()
			pop.reply(nullArray)
			h.advance(barrierPause)
		},
	} {
		t.Run(name, func(t *testing.T) {
			h, s, _ := startSync(t)
			next := h.newServer().synchronize()
			c, end := h.connect().send(command), h.now()+time.Minute
			pop := s.expect(command)
			h.advance(2 * time.Second)
			interrupt(h, s, pop)
			h.route(next)
			c.expectNothing()
			popped := array(bulk("a"), bulk("element"))
			next.expectRemaining("BLPOP a %s", end).reply(popped)
			c.expect(popped)
		})
	}
}

// Rule: SY-3.
func TestPatternSubscriberGetsNoBarrierMessages(t *testing.T) {
	h, s, _ := startSync(t)
	c := h.connect().send("PSUBSCRIBE *")
	c.expect(confirmation("psubscribe", "*", 1))
	conn := s.subscriber("psubscribe *")
	conn.push("pmessage", "*", syncrep.Channel, "")
	c.expect(conn.push("pmessage", "*", "news", "hi"))
}

// Each change of the members holds writes briefly.
//
// Rule: P-44.
func TestBlockedPopKeepsItsConnectionIfTheMasterStays(t *testing.T) {
	const command = "BLPOP a 60"
	h, s, _ := startSync(t)
	c, end := h.connect().send(command), h.now()+time.Minute
	pop := s.expect(command)
	h.advance(time.Second)
	h.holdWrites(s)
	pop.reply(nullArray)
	s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
	h.route(s)
	again := s.expectRemaining("BLPOP a %s", end)
	require.Same(t, pop.conn, again.conn)

	again.reply(nullArray) // its timeout
	h.advance(barrierPause)
	c.expect(nullArray)
}
