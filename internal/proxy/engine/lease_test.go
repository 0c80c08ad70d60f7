package engine_test

import (
	"net/netip"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

const (
	noLease  = "-READONLY gosentinel: no write lease for 'm'; command not executed\r\n"
	noMaster = "-LOADING gosentinel: no master available for 'm'; command not executed\r\n"
)

func (h *harness) grantLease(s *server, length time.Duration) {
	h.t.Helper()
	h.routeWith(func(n *engine.Node) { n.LeaseEnd = h.now() + length }, s)
}

// Rule: P-36, P-75.
func TestWritesWaitForALeaseAndReadsDoNot(t *testing.T) {
	for _, write := range []string{"SET a 1", "EVAL return 0", "PUBLISH x hi", "BLPOP a 0", "SCRIPT LOAD return"} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			h.holdWrites(s)
			writer := h.connect().send(write)
			h.connect().roundTrip(s, "GET a")
			s.expectNothing()
			require.Positive(t, h.refreshes.Load())
			h.route(s)
			s.expect(write).reply(ok)
			writer.expect(ok)
		})
	}
}

// Rule: P-36.
func TestExpiredLeaseHoldsWrites(t *testing.T) {
	h, s := start(t, master)
	h.grantLease(s, sweepTime)
	h.advance(sweepTime)
	c := h.connect().send("MULTI", "SET a 1", "EXEC")
	require.Zero(t, s.count("SET"))
	h.route(s)
	s.expect("EXEC SET a 1").reply(array(ok))
	c.expect(ok, queued, array(ok))
}

// Rule: P-36, P-43.
func TestLeaseEndsDuringHandshake(t *testing.T) {
	h, s := start(t, master)
	s.intercept("ROLE")
	c := h.connect().send("SET a 1")
	role := s.expect("ROLE")
	clear(s.scripted)
	h.holdWrites(s)
	role.proceed()
	s.expectNothing()
	h.route(s)
	require.Same(t, role.conn, s.expect("SET a 1").reply(ok).conn)
	c.expect(ok)
}

// Rule: P-35.
func TestReplyToAWriteWaitsForALease(t *testing.T) {
	large := bulk(strings.Repeat("x", 300<<10))
	for name, test := range map[string]struct {
		then     func(*harness, *server)
		released bool
	}{
		"same master":   {func(h *harness, s *server) { h.route(s) }, true},
		"another epoch": {func(h *harness, s *server) { s.epoch++; h.route(s) }, false},
		"no lease":      {func(h *harness, _ *server) { h.advance(holdTime) }, false},
	} {
		for _, reply := range []string{ok, large} {
			t.Run(name, func(t *testing.T) {
				h, s := start(t, master)
				h.grantLease(s, sweepTime)
				writer := h.connect().send("GETSET a 1")
				write := s.expect("GETSET a 1")
				h.advance(sweepTime)
				write.reply(reply)
				h.connect().roundTrip(s, "GET a")
				writer.expectNothing()
				if test.then(h, s); test.released {
					writer.expect(reply)
				} else {
					writer.expect(closed)
					require.Empty(t, shorten(string(writer.in)))
				}
			})
		}
	}
}

// Rule: P-26, P-56.
func TestDrainedIsReportedAfterTheLastReply(t *testing.T) {
	h, s := start(t, master, twoWorkers)
	require.False(t, h.drained(), "writes are still allowed")
	first, second, gone := h.connect(), h.connect(), h.connect()
	first.send("SET a 1")
	second.send("SET b 1")
	gone.send("SET c 1")
	calls := []*call{s.expect("SET a 1"), s.expect("SET b 1"), s.expect("SET c 1")}
	gone.close()
	h.holdWrites(s)
	for _, write := range calls {
		require.False(t, h.drained())
		write.reply(ok)
	}
	require.True(t, h.drained())
	first.expect(ok)
	second.expect(ok)
}

// Rule: P-11, P-44.
func TestBlockedPopKeepsTheLeaseAlive(t *testing.T) {
	h, s := start(t, master)
	h.connect().roundTrip(s, "GET a")
	require.False(t, h.Wrote())
	h.connect().send("BLPOP a 60")
	s.expect("BLPOP a 60")
	for range 3 {
		require.True(t, h.Wrote())
		require.False(t, h.Wrote())
		h.advance(sweepTime)
	}
}

// Rule: P-39, P-54, P-78.
func TestHoldTimeEndsWithAnError(t *testing.T) {
	h := newHarness(t, master)
	c := h.connect().send("GET a", "GET b")
	h.advance(holdTime - sweepTime)
	c.expectNothing()
	h.advance(sweepTime)
	c.expect(noMaster, noMaster) // the time covers the whole pipeline

	s := h.newServer()
	h.holdWrites(s)
	c.send("SET a 1", "GET a").expectNothing()
	h.advance(holdTime)
	s.expect("GET a").reply(null)
	c.expect(noLease, null)

	h.SetHold(0)
	c.send("SET a 1").expect(noLease)
}

// Rule: P-59.
func TestCommandMayRunForHours(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("EVAL slow 0")
		slow := s.expect("EVAL slow 0")
		for range 3 {
			h.advance(time.Hour)
			h.route(s)
			h.connect().roundTrip(s, "SET a 1")
		}
		slow.reply(ok)
		c.expect(ok)
	})
}

// Rule: P-14, P-57.
func TestWrongServerGetsNoRequest(t *testing.T) {
	for name, test := range map[string]struct {
		kind           topology
		command, reply string
		reason         string
	}{
		"replica":       {master, "ROLE", array(bulk("slave")), "role is slave"},
		"another ID":    {master, "INFO server", bulk("# Server\r\nrun_id:other\r\n"), "run ID other"},
		"loading":       {master, "ROLE", "-LOADING Redis is loading the dataset in memory\r\n", "loading the dataset"},
		"not Redis":     {master, "ROLE", "HTTP/1.1 400 Bad Request\r\n", "unexpected reply"},
		"another node":  {cluster, "CLUSTER MYID", bulk("other"), "node ID"},
		"not a cluster": {cluster, "CLUSTER MYID", "-ERR This instance has cluster support disabled\r\n", "not a cluster node"},
	} {
		t.Run(name, func(t *testing.T) {
			h, s := start(t, test.kind)
			h.routeWith(func(n *engine.Node) { n.RunIDs = []string{s.addr} }, s)
			s.scripted[test.command] = test.reply
			c := h.connect().send("SET a 1")
			require.EqualValues(t, 1, s.dials.Load())
			h.advance(holdTime)
			c.expectContains(test.reason)
			require.Contains(t, h.logged(), test.reason)
			c.send("SET a 2")
			s.expectNothing()
			clear(s.scripted)
			s.expectRetry("SET a 2").reply(ok)
			c.expect(ok)
		})
	}
}

// Rule: P-14.
func TestIdentityCheckIsSkippedIfDenied(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.scripted["ROLE"], s.scripted["CLUSTER"], s.scripted["CLIENT"] = noPerm, noPerm, noPerm
		c := h.connect()
		c.roundTrip(s, "SET a 1")
		c.roundTrip(s, "BLPOP a 0")
	})
}

// Rule: P-14, P-55.
func TestNameThatResolvesToAnotherAddress(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	old := c.roundTrip(s, "SET a 1")
	moved := h.newServer()
	h.routeWith(func(n *engine.Node) { n.Addr = netip.MustParseAddrPort(moved.addr) }, s)
	old.conn.awaitClose()
	c.roundTrip(moved, "SET a 2")
}

// Rule: P-57.
func TestFailedConnectionsBackOff(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		s.crash()
		var clients []*client
		for range 20 {
			clients = append(clients, h.connect().send("GET a"))
		}
		for range 100 {
			h.advance(holdTime / 100)
		}
		require.InDelta(t, 6, s.dials.Load(), 1) // after 0, 20, 60, 140, 300 and 620 ms
		require.Equal(t, 1, strings.Count(h.logged(), "cannot connect"))
		for _, c := range clients {
			c.expectContains("connection refused); command not executed")
		}
	})
}

// Rule: P-57.
func TestFullServerIsReportedWithItsOwnError(t *testing.T) {
	const full = "-ERR max number of clients reached\r\n"
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		reader := c.roundTrip(s, "GET a")
		s.scripted["ROLE"], s.scripted["CLUSTER"] = full, full
		for range 10 {
			c.send("BLPOP a 0").expect(full)
		}
		require.EqualValues(t, 2, s.dials.Load())
		require.Same(t, reader.conn, c.roundTrip(s, "SET a 1").conn, "writes use the connection that exists")
	})
}

// Rule: P-57.
func TestHandshakeTimesOut(t *testing.T) {
	h, s := start(t, master)
	h.SetHold(time.Minute)
	s.intercept("ROLE")
	c := h.connect().send("SET a 1")
	hung := s.expect("ROLE")
	clear(s.scripted)
	h.advance(time.Second)
	hung.conn.awaitClose()
	s.expectRetry("SET a 1").reply(ok)
	c.expect(ok)
}

// Rule: P-57.
func TestHandshakesAreLimitedAndClientsKeepTheirOrder(t *testing.T) {
	h, s := start(t, master)
	s.intercept("ROLE")
	for i := range 40 {
		h.connect().send("BLPOP k" + strconv.Itoa(i) + " 0")
	}
	require.EqualValues(t, 1, s.dials.Load())
	s.expect("ROLE").proceed()
	s.settle()
	require.EqualValues(t, 1+32, s.dials.Load())
	clear(s.scripted)
	for range 32 {
		s.expect("ROLE").proceed()
	}
	last := 0
	for i := range 40 {
		id := s.expect("BLPOP k" + strconv.Itoa(i) + " 0").conn.id
		require.Greater(t, id, last)
		last = id
	}
}

// Rule: P-44, P-50, P-55.
func TestIdleClientSurvivesASwitchover(t *testing.T) {
	each(t, []topology{master, replica}, func(t *testing.T, h *harness, s *server) {
		c := h.connect().useRESP3()
		c.send("AUTH app pw", "SELECT 3").expect(ok, ok)
		old := c.roundTrip(s, "GET a")
		next := h.switchOver(s)
		require.Equal(t, old.connState, c.roundTrip(next, "GET a").connState)
		require.Equal(t, "app/3", old.identity())
		require.Empty(t, s.open())
	})
}

// Rule: P-55.
func TestNewEpochNeedsNewConnections(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	old := c.roundTrip(s, "SET a 1")
	s.epoch++
	h.route(s)
	require.NotSame(t, old.conn, c.roundTrip(s, "SET a 2").conn)
}

// Rule: P-44, P-46, P-51, P-74.
func TestLostServer(t *testing.T) {
	for name, lose := range map[string]func(*server){"crashed": (*server).crash, "hung": func(*server) {}} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				idle, streamed := h.connect(), h.connect().useRESP3().send("GET large")
				idle.roundTrip(s, "SET c 1")
				s.expect("GET large").replyPart("$900000\r\n" + strings.Repeat("x", 400000))
				writer, reader := h.connect().send("SET a 1", "GET a"), h.connect().send("GET b", "GET c")
				s.expect("SET a 1")
				s.expect("GET a")
				s.expect("GET b").replyPart("$5\r\nab")
				s.expect("GET c")
				h.settle()
				lose(s)
				next := h.newServer()
				h.route(next)
				next.expect("GET b").reply(integer(1))
				next.expect("GET c").reply(integer(2))
				reader.expect(integer(1), integer(2))
				writer.expect(closed)
				streamed.expect(closed)
				idle.roundTrip(next, "SET c 2")
				require.EqualValues(t, 2, h.Stats().ClosedUnknown)
			})
		})
	}
}

// Rule: P-44, P-51.
func TestConnectionsOfADyingServerAreNotUsed(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		unlucky, other := h.connect().send("BLPOP a 0"), h.connect()
		first, idle := s.expect("BLPOP a 0"), other.roundTrip(s, "SET b 1")
		idle.conn.paused = true
		first.conn.close()
		unlucky.expect(closed)
		other.send("SET b 2")
		idle.conn.close()
		s.expect("SET b 2").reply(ok)
		other.expect(ok)
	})
}

// Rule: P-45, P-54.
func TestWaitingRequestOfAClosedClientIsNotSent(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		h.SetHold(time.Minute)
		h.holdWrites(s)
		h.connect().send("SET a 1").close()
		h.advance(1100 * time.Millisecond)
		other := h.connect().send("SET b 1")
		h.route(s)
		s.expect("SET b 1").reply(ok)
		other.expect(ok)
		s.expectNothing()
	})
}

// Rule: P-63, P-64, P-65.
func TestReadOnlyEndpoint(t *testing.T) {
	h := newHarness(t, replica)
	first, second, primary := h.newServer(), h.newServer(), h.newServer()
	fallback := h.node(primary)
	fallback.Writes = engine.WritesRejected
	h.update(engine.Replicas([]engine.Node{h.node(first), h.node(second)}, &fallback))
	odd, even := h.connect(), h.connect()
	odd.roundTrip(second, "GET a")
	even.roundTrip(first, "GET a")

	odd.send("EVAL write 0")
	second.expect("EVAL write 0").reply(readOnly)
	odd.expect(readOnly)

	odd.send("GET b")
	second.expect("GET b")
	second.crash()
	first.expectRetry("GET b").reply(null)
	odd.expect(null)

	h.update(engine.Replicas(nil, &fallback))
	odd.roundTrip(primary, "GET a")
	odd.send("EVAL write 0").expect(readOnly)
	require.False(t, h.Wrote())
}
