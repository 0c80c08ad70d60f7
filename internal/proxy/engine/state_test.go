package engine_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

const invalidateAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

func confirmation(command, name string, count int) string {
	return array(bulk(command), bulk(name), integer(count))
}

func (c *client) subscribe(name string) *client {
	c.t.Helper()
	require.Equal(c.t, confirmation("subscribe", name, 1)[1:], c.send("SUBSCRIBE " + name).next()[1:])
	return c
}

// expectMessage checks that a message published at s reaches the client.
func (c *client) expectMessage(s *server, name string) {
	c.t.Helper()
	conn := s.subscriber("subscribe " + name)
	require.NotNil(c.t, conn, "%s has no subscriber", s.addr)
	c.expect(conn.push("message", name, "hi"))
}

// Rule: P-44, P-73.
func TestTransactionMovesToTheNewMaster(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		multi, watch, quit, reset := h.connect(), h.connect(), h.connect(), h.connect()
		for _, c := range []*client{multi, quit, reset} {
			c.send("MULTI").send("SET b 1").expect(ok, queued)
		}
		watch.send("WATCH b").expect(ok)
		next := h.switchOver(s)

		multi.send("SET b 2", "EXEC")
		next.expect("EXEC SET b 1; SET b 2").reply(array(ok, ok))
		multi.expect(queued, array(ok, ok))

		watch.send("WATCH b", "MULTI", "SET b 3", "EXEC").expect(ok, ok, queued, nullArray)
		watch.send("MULTI", "SET b 4", "EXEC")
		next.expect("EXEC SET b 4").reply(array(ok))
		watch.expect(ok, queued, array(ok))

		quit.send("QUIT").expect(ok, closed)
		reset.send("RESET").expect("+RESET\r\n")
		reset.roundTrip(next, "SET b 5")
	})
}

// Rule: P-26, P-44, P-54.
func TestExecWaitsForALease(t *testing.T) {
	h, s := start(t, master)
	multi, watch, late := h.connect().send("MULTI"), h.connect().send("WATCH a"), h.connect().send("MULTI")
	h.holdWrites(s)
	late.send("SET a 0", "EXEC")
	h.advance(holdTime)
	late.expect(ok, queued, noLease)
	late.roundTrip(s, "GET a")

	multi.send("SET a 1", "EXEC").expect(ok, queued)
	watch.send("MULTI", "SET a 2", "EXEC")
	require.True(t, h.drained())
	next := h.newServer()
	h.route(next)
	next.expect("EXEC SET a 1").reply(array(ok))
	multi.expect(array(ok))
	watch.expect(ok, ok, queued, nullArray)
}

// Rule: P-44, P-50.
func TestStateChangesInFlightAtASwitchover(t *testing.T) {
	h, s := start(t, master)
	multi, watch, selects := h.connect().send("MULTI"), h.connect(), h.connect()
	for _, command := range []string{"SET a 1", "WATCH b", "SELECT 3"} {
		s.intercept(command)
	}
	multi.send("SET a 1")
	watch.send("WATCH b")
	selects.send("SELECT 3", "GET c")
	for command := range s.scripted {
		s.expect(command)
	}
	next := h.newServer()
	h.route(next)
	require.Equal(t, 3, next.expect("GET c").reply(null).db)
	selects.expect(ok, null)
	multi.send("EXEC")
	next.expect("EXEC SET a 1").reply(array(ok))
	multi.expect(ok, queued, array(ok))
	watch.send("MULTI", "GET b", "EXEC")
	require.True(t, next.expect("EXEC GET b").reply(array(null)).watching)
	watch.expect(ok, ok, queued, array(null))
}

// Rule: P-44, P-53.
func TestTransactionAtADemotedMaster(t *testing.T) {
	for _, refusesExec := range []bool{false, true} {
		for _, watches := range []bool{false, true} {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				c := h.connect()
				if watches {
					c.send("WATCH b").expect(ok)
				}
				if !refusesExec {
					s.scripted["SET"] = readOnly
				}
				c.send("MULTI").send("SET b 1").send("EXEC").expect(ok, queued)
				if s.role, s.scripted["CLUSTER"] = "slave", loading; refusesExec {
					s.expect("EXEC SET b 1").reply("-EXECABORT Transaction discarded because of: " + readOnly[1:])
				}
				next := h.newServer()
				if h.route(next); watches {
					c.expect(nullArray)
					return
				}
				next.expectRetry("EXEC SET b 1").reply(array(ok))
				c.expect(array(ok))
			})
		}
	}
}

// Rule: P-46, P-53.
func TestExecutedTransactionIsNotRepeated(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("MULTI", "INCR b", "SET b 1", "EXEC")
		s.expect("EXEC INCR b; SET b 1").reply(array(integer(1), readOnly))
		c.expect(ok, queued, queued, array(integer(1), readOnly))
		c.send("MULTI").send("INCR b", "EXEC")
		s.expect("EXEC INCR b").conn.close()
		c.expect(ok, queued, closed)
	})
}

// Rule: P-44.
func TestTransactionErrors(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.send("EXEC", "DISCARD").expect("-ERR EXEC without MULTI\r\n", "-ERR DISCARD without MULTI\r\n")
		c.send("MULTI", "SET b 1", "CLIENT KILL ID 1", "EXEC").expect(ok, queued)
		c.expectContains("not supported inside MULTI")
		c.expect(aborted)
		c.send("WATCH b", "MULTI", "SET b 1", "DISCARD").expect(ok, ok, queued, ok)
		require.False(t, c.roundTrip(s, "BLPOP b 0").watching)

		s.scripted["SET"] = noPerm
		c.send("MULTI").send("SET b 1", "EXEC").expect(ok)
		if h.topology == master {
			c.expect(noPerm, aborted)
		} else {
			c.expect(queued, "-EXECABORT Transaction discarded because of: "+noPerm[1:])
		}
	})
}

// Rule: P-43, P-79.
func TestStateOfAClosedClientIsNotInherited(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		for _, command := range []string{"MULTI", "WATCH a", "SUBSCRIBE x", "CLIENT TRACKING ON", "CLIENT NO-EVICT ON"} {
			for _, leave := range []func(*client){(*client).close, func(c *client) { c.send("RESET") }} {
				c := h.connect().send(command)
				c.next()
				leave(c)
				require.Equal(t, connState{user: "default", protocol: 2}, h.connect().roundTrip(s, "BLPOP a 0").connState)
			}
		}
	})
}

// Rule: P-43, P-44, P-47.
func TestUnknownStateStaysWithItsClient(t *testing.T) {
	for _, command := range []string{"CLIENT FUTURE ON", "MODULE.MODE ON"} {
		for reply, kept := range map[string]bool{ok: true, "-ERR unknown subcommand\r\n": false} {
			h, s := start(t, master)
			c := h.connect().send(command)
			first := s.expect(command).reply(reply)
			c.expect(reply)
			c.close()
			require.Equal(t, kept, h.connect().roundTrip(s, "BLPOP a 0").conn != first.conn, command)
		}
	}
}

// Rule: P-44.
func TestBlockedClientsAtASwitchover(t *testing.T) {
	h, s := start(t, master)
	forever, lucky, timed := h.connect().send("BLPOP a 0"), h.connect().send("BLPOP b 0"), h.connect().send("BLPOP c 60")
	h.holdWrites(s)
	require.False(t, h.drained())
	for _, pop := range []*call{s.expect("BLPOP a 0").reply(nullArray), s.expect("BLPOP b 0").reply(ok), s.expect("BLPOP c 60").reply(nullArray)} {
		s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
	}
	lucky.expect(ok)
	require.True(t, h.drained())
	next := h.newServer()
	h.route(next)
	next.expect("BLPOP a 0").reply(ok)
	forever.expect(ok)
	next.expect("BLPOP c 60").reply(ok)
	timed.expect(ok)
}

// CLIENT UNBLOCK crashes a paused Redis 6.2 or 7.0, so it must follow a command that the pause postpones.
//
// Rule: P-44.
func TestUnblockFollowsAProbe(t *testing.T) {
	h, s := start(t, master)
	s.intercept("BLPOP a -1")
	h.connect().send("BLPOP a 0")
	pop := s.expect("BLPOP a 0")
	h.holdWrites(s)
	require.Same(t, s.expect("BLPOP a -1").conn, s.expect("CLIENT UNBLOCK "+strconv.Itoa(pop.conn.id)).conn)
}

// Rule: P-44.
func TestUnblockOvertakesItsCommand(t *testing.T) {
	h, s := start(t, master)
	h.connect().send("BLPOP a 0")
	pop := s.expect("BLPOP a 0")
	h.holdWrites(s)
	s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(0))
	s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
	pop.reply(nullArray)
	require.True(t, h.drained())
}

// Rule: P-44.
func TestLateUnblockCannotEndTheNextCommand(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("BLPOP a 0", "BLPOP a 0")
	pop := s.expect("BLPOP a 0")
	h.holdWrites(s)
	unblock := s.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id))
	pop.reply(ok)
	c.expect(ok)
	h.route(s)
	require.Same(t, pop.conn, s.expect("BLPOP a 0").reply(nullArray).conn)
	unblock.reply(integer(1))
	s.expect("BLPOP a 0").reply(ok)
	c.expect(ok)
}

// Rule: P-43.
func TestUnblockIsNotSentAsAnotherUser(t *testing.T) {
	h, s := start(t, master)
	h.connect().send("AUTH app pw", "BLPOP a 0").expect(ok)
	pop := s.expect("BLPOP a 0")
	for _, conn := range s.open() {
		if conn != pop.conn {
			conn.close()
		}
	}
	delete(s.passwords, "app")
	h.holdWrites(s)
	h.advance(sweepTime)
	s.expectNothing()
}

// Rule: P-44, P-46.
func TestBlockedPopMovesOnlyIfNothingWasPopped(t *testing.T) {
	for name, test := range map[string]struct {
		oldMaster func(*harness, *call)
		moves     bool
	}{
		"is demoted": {func(_ *harness, pop *call) { pop.reply(unblocked) }, true},
		"closes":     {func(_ *harness, pop *call) { pop.conn.close() }, false},
		"replies":    {func(_ *harness, pop *call) { pop.reply(ok).conn.close() }, false},
		"hangs":      {func(h *harness, _ *call) { h.advance(2 * holdTime) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				s.scripted["CLIENT"] = noPerm
				c := h.connect().send("BLPOP a 0")
				pop, next := s.expect("BLPOP a 0"), h.newServer()
				h.route(next)
				next.expectNothing()
				if test.oldMaster(h, pop); !test.moves {
					c.expect(closed)
					return
				}
				next.expectRetry("BLPOP a 0").reply(ok)
				c.expect(ok)
			})
		})
	}
}

// Writes are also held when a partition keeps the proxy from renewing its lease.
//
// Rule: P-44, P-46.
func TestPopIsNotRepeatedIfItsConnectionEndsWhileWritesAreHeld(t *testing.T) {
	for _, command := range []string{"BLPOP a 0", "BLPOP a 60", "XREADGROUP GROUP g c BLOCK 0 STREAMS a >"} {
		h, s := start(t, master)
		s.scripted["CLIENT"] = noPerm
		c := h.connect().send(command)
		pop := s.expect(command)
		h.holdWrites(s)
		pop.conn.close()
		h.route(s)
		s.expectNothing()
		c.expect(closed)
	}
}

// Rule: P-44.
func TestReadOfNewEntriesIsNotRepeated(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		newest, fixed := h.connect().send("XREAD BLOCK 0 STREAMS a $"), h.connect().send("XREAD BLOCK 0 STREAMS a 1-1")
		s.expect("XREAD BLOCK 0 STREAMS a $")
		s.expect("XREAD BLOCK 0 STREAMS a 1-1")
		s.crash()
		next := h.switchOver(s)
		newest.expect(nullArray)
		next.expect("XREAD BLOCK 0 STREAMS a 1-1").reply(ok)
		fixed.expect(ok)
	})
}

// Rule: P-45.
func TestNothingIsPoppedForAClosedClient(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("BLPOP a 0")
		pop := s.expect("BLPOP a 0")
		c.close()
		pop.conn.awaitClose()

		h.connect().send("GET a", "BLPOP a 0").close()
		h.settle()
		s.expect("GET a").reply(null)
		h.settle()
		for _, pop := range s.calls {
			pop.conn.awaitClose()
		}
		s.calls = nil
		require.Zero(t, h.Clients(engine.Main))
	})
}

// Rule: P-44.
func TestSubscriptions(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("SUBSCRIBE x y", "PSUBSCRIBE p*", "PING", "GET a")
		c.expect(confirmation("subscribe", "x", 1), confirmation("subscribe", "y", 2), confirmation("psubscribe", "p*", 3), array(bulk("pong"), bulk("")))
		c.expectContains("Can't execute 'get'")
		c.expectMessage(s, "y")
		c.send("UNSUBSCRIBE", "PUNSUBSCRIBE p*")
		c.expect(confirmation("unsubscribe", "x", 2), confirmation("unsubscribe", "y", 1), confirmation("punsubscribe", "p*", 0))
		require.Nil(t, s.subscriber("subscribe x"))
		c.roundTrip(s, h.permitted("BLPOP a 0"))
	})
}

// Rule: P-43, P-44.
func TestSubscriberChangesItsProtocol(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().useRESP3().subscribe("x")
		c.send("HELLO 2", "PING").expectContains("mode")
		c.expect(array(bulk("pong"), bulk("")))
		c.expectMessage(s, "x")
	})
}

// Rule: P-44.
func TestSubscribersFollowTheMaster(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		long := strings.Repeat("x", 20000)
		c := h.connect().subscribe(long)
		for range 3 {
			s = h.switchOver(s)
			c.expectMessage(s, long)
			h.advance(2 * holdTime) // each switchover has the whole hold time
		}
	})
}

// Rule: P-44, P-46.
func TestSubscriptionDoesNotMoveIntoATransaction(t *testing.T) {
	for _, answered := range []bool{true, false} {
		h, first := start(t, replica)
		c, second := h.connect().useRESP3().subscribe("x"), h.newServer()
		h.route(first, second) // the client's commands now go to second, and its subscription stays
		second.intercept("MULTI")
		c.send("MULTI")
		if multi := second.expect("MULTI"); answered {
			multi.proceed()
			c.expect(ok)
		}
		h.route(second)
		c.expect(closed)
		require.Zero(t, second.count("subscribe"))
	}
}

// Rule: P-44, P-57.
func TestSubscriberWaitsForTheNewMaster(t *testing.T) {
	h, _ := start(t, master)
	c, next := h.connect().subscribe("x"), h.newServer()
	next.role = "slave"
	h.route(next)
	next.role = "master"
	h.advance(sweepTime)
	c.expectMessage(next, "x")

	last := h.newServer()
	last.crash()
	h.route(last)
	c.expectNothing()
	h.advance(holdTime)
	c.expect(closed)
}

// Rule: P-44.
func TestPublishWaitsForSubscribersToMove(t *testing.T) {
	h, s := start(t, master, twoWorkers)
	h.connect().subscribe("x")
	next := h.newServer()
	next.intercept("subscribe")
	h.holdWrites(s)
	h.route(next)
	h.connect().send("PUBLISH x hi")
	subscription := next.expect("subscribe x")
	next.expectNothing()
	subscription.proceed()
	next.expect("PUBLISH x hi")
}

// Rule: P-44.
func TestSubscriberLearnsOfAGap(t *testing.T) {
	for _, held := range []bool{false, true} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			c := h.connect().subscribe("x")
			if held {
				h.holdWrites(s)
			}
			s.disconnect()
			h.route(s)
			c.expect(closed)
		})
	}
}

// Rule: P-43, P-44, P-46.
func TestRefusedSubscription(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		subscriber := h.connect().useRESP3().subscribe("x")
		s.scripted["subscribe"] = noPerm
		c := h.connect().send("SUBSCRIBE x")
		c.expect(noPerm)
		c.roundTrip(s, "INCR a")
		subscriber.send("SUBSCRIBE y").expect(noPerm)
		subscriber.expectMessage(s, "x")

		next := h.newServer()
		next.intercept("subscribe")
		h.route(next)
		subscriber.send("GET a")
		next.expect("subscribe x").reply(noPerm)
		subscriber.expect(closed)
	})
}

// Rule: P-73.
func TestMessagesNeverSplitOrOvertakeAReply(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().useRESP3().subscribe("x")
		reply := largeValue(400000)
		c.send("GET a")
		read := s.expect("GET a").replyPart(reply[:300000])
		h.settle()
		message := s.subscriber("subscribe x").push("message", "x", strings.Repeat("m", 100000))
		h.settle()
		read.reply(reply[300000:])
		c.expect(reply, message)
	})
}

// A busy server refuses the client's modes, which must neither block SCRIPT KILL nor be forgotten.
//
// Rule: P-43, P-44.
func TestScriptKillOfAClientWithModes(t *testing.T) {
	const mode = "CLIENT NO-EVICT ON"
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.send(mode).expect(ok)
		s.disconnect()
		s.scripted[mode] = "-BUSY Redis is busy running a script.\r\n"
		c.send("SCRIPT KILL")
		s.expect("SCRIPT KILL").reply(ok)
		c.expect(ok)
		delete(s.scripted, mode)
		require.Equal(t, []string{mode}, c.roundTrip(s, "GET a").modes)
	})
}

// Rule: P-44.
func TestTrackingFollowsTheMaster(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		modes := []string{"CLIENT TRACKING ON BCAST PREFIX a", "CLIENT TRACKING ON BCAST PREFIX redirect"}
		c := h.connect().useRESP3()
		c.send(modes...).expect(ok, ok)
		for _, crash := range []bool{false, true, false} {
			if crash {
				s.crash()
			}
			s = h.switchOver(s)
			c.expect(invalidateAll)
			c.in = []byte(strings.ReplaceAll(string(c.in), invalidateAll, ""))
			read := c.roundTrip(s, "GET a")
			require.Equal(t, modes, read.modes)
			c.expect(read.conn.push("invalidate", "a"))
			require.Empty(t, h.connect().useRESP3().roundTrip(s, "GET a").modes)
			h.advance(2 * holdTime)
		}
	})
}

// Rule: P-44.
func TestClientCachingPrecedesItsCommand(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().useRESP3().send("CLIENT TRACKING ON OPTIN", "CLIENT CACHING YES", "GET a")
	caching := second.expect("CLIENT CACHING YES").reply(ok)
	require.Same(t, caching.conn, second.expect("GET a").reply(moved(slotOfA, first)).conn)
	caching = first.expect("CLIENT CACHING YES").reply(ok)
	require.Same(t, caching.conn, first.expect("GET a").reply(null).conn)
	c.expect(ok, ok, null)
	c.roundTrip(second, "GET a")
}

// Rule: P-44.
func TestMessagesDoNotWaitForABlockedCommand(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().useRESP3().subscribe("x").send("GET a", "BLPOP a 0")
		message := s.subscriber("subscribe x").push("message", "x", "early")
		c.expectNothing()
		s.expect("GET a").reply(null)
		pop := s.expect("BLPOP a 0")
		c.expect(null, message)
		pop.reply(ok)
		c.expect(ok)
	})
}

// Rule: P-92, I-47.
func TestNothingIsFetchedForASlowSubscriber(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().subscribe("x")
	c.paused = true
	conn, message := s.subscriber("subscribe x"), ""
	for range 400 {
		message = conn.push("message", "x", strings.Repeat("m", 10000))
	}
	h.settle()
	require.Greater(t, len(conn.out), 2<<20)
	c.paused = false
	for range 400 {
		c.expect(message)
	}
}
