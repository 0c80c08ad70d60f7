package engine_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

const (
	loading     = "-LOADING Redis is loading the dataset in memory\r\n"
	masterDown  = "-MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.\r\n"
	tryAgain    = "-TRYAGAIN Multiple keys request during rehashing of slot\r\n"
	clusterDown = "-CLUSTERDOWN The cluster is down\r\n"

	slotOfA, slotOfB = "15495", "3300"
)

var refusals = map[topology][]string{
	master:  {readOnly, loading, masterDown},
	cluster: {readOnly, loading, masterDown, tryAgain, clusterDown},
}

func moved(slot string, to *server) string { return "-MOVED " + slot + " " + to.addr + "\r\n" }

// Rule: P-53, P-72.
func TestRefusedRequestIsSentAgain(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		for _, refusal := range append(refusals[h.topology], unblocked) {
			c.send("SET a 1")
			s.expect("SET a 1").reply(refusal)
			s.expectNothing() // not before a pause
			s.expectRetry("SET a 1").reply(refusal)
			c.expectNothing()
			next := h.newServer()
			h.route(next)
			next.expectRetry("SET a 1").reply(ok)
			c.expect(ok)
			s = next
		}
	})
}

// Rule: P-53, P-54, P-78.
func TestRefusalReachesTheClientAfterTheHoldTime(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.scripted["SET"] = loading
		c := h.connect().send("SET a 1")
		for range 9 {
			h.advance(sweepTime)
		}
		c.expectNothing()
		for range 4 {
			h.advance(sweepTime)
		}
		c.expect(loading)
		require.Less(t, s.count("SET"), 15)
	})
}

// Rule: P-39, P-53.
func TestRoleChangeErrorIsReplacedAfterTheHoldTime(t *testing.T) {
	h, s := start(t, master)
	s.scripted["XREAD"] = unblocked
	c := h.connect().send("XREAD BLOCK 0 STREAMS a 0")
	for range 13 {
		h.advance(sweepTime)
	}
	c.expect(noMaster)
}

// Rule: P-53.
func TestPermanentErrorsAreNotRetried(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		for command, reply := range map[string]string{
			"XREADGROUP GROUP g w BLOCK 0 STREAMS a >": "-UNBLOCKED the stream key no longer exists\r\n",
			"BLPOP a 0": "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n",
			"SET a 1":   "-OOM command not allowed when used memory > 'maxmemory'.\r\n",
			"GET a":     bulk("\r\n" + readOnly),
		} {
			c.send(command)
			s.expect(command).reply(reply)
			c.expect(reply)
		}
		require.Zero(t, h.Stats().Retries)
	})
}

// Rule: P-77.
func TestRedirectionsPassWithoutAClusterTopology(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("SET a 1")
	s.expect("SET a 1").reply(moved(slotOfA, s))
	c.expect(moved(slotOfA, s))
}

// Rule: P-46, P-53, P-72.
func TestOnlyAServersOwnErrorsRepeatAScript(t *testing.T) {
	own := []string{"-READONLY later\r\n", "-LOADING x\r\n", "-UNBLOCKED x\r\n", "-TRYAGAIN later\r\n", "-CLUSTERDOWN x\r\n",
		"-MOVED 1 127.0.0.1:7000\r\n", "-ASK 1 x\r\n", strings.TrimSpace(readOnly) + " script: aa, on @user_script:2.\r\n"}
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.scripted["COMMAND GETKEYS"] = array(bulk("b"))
		c := h.connect()
		for _, command := range []string{"EVAL script 1 b", "EVALSHA aa 1 b", "fcall f 1 b", "module.command b"} {
			for _, reply := range own {
				c.send(command)
				s.expect(command).reply(reply)
				c.expect(reply)
			}
			for _, refusal := range refusals[h.topology] {
				c.send(command)
				s.expect(command).reply(refusal)
				s.expectRetry(command).reply(ok)
				c.expect(ok)
			}
		}
	})
}

// Rule: P-14, P-53.
func TestRoleIsCheckedAgainAfterReadOnly(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	c.roundTrip(s, "GET a")
	c.send("EVAL script 0")
	s.role = "slave"
	s.expect("EVAL script 0").reply(strings.TrimSpace(readOnly) + " script: aa\r\n")
	c.expectContains("READONLY")
	c.send("GET a")
	s.expectNothing()
	h.advance(holdTime)
	c.expectContains("role is slave")
}

// Rule: P-53, P-72.
func TestRetriesKeepTheOrder(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c, other := h.connect(), h.connect()

		c.send("SET b 1", "SET b 2") // repeating the first would undo the second
		s.expect("SET b 1").reply(loading)
		s.expect("SET b 2").reply(ok)
		c.expect(loading, ok)

		c.send("SET b 1", "SET b 2")
		s.expect("SET b 1").reply(loading)
		s.expect("SET b 2").reply(loading)
		s.expectRetry("SET b 1").reply(ok)
		s.expectRetry("SET b 2").reply(ok)
		c.expect(ok, ok)

		c.send("SET b 3", "GET b") // the read must see the write
		s.expect("SET b 3").reply(readOnly)
		s.expect("GET b").reply(bulk("2"))
		s.expectRetry("SET b 3").reply(ok)
		s.expectRetry("GET b").reply(bulk("3"))
		c.expect(ok, bulk("3"))

		c.send("SET b 4") // another client's write is no reason to give up
		other.send("SET b 5")
		s.expect("SET b 4").reply(loading)
		s.expect("SET b 5").reply(ok)
		s.expectRetry("SET b 4").reply(ok)
		c.expect(ok)
		other.expect(ok)
	})
}

// Rule: P-72.
func TestUnblockedConnectionIsNotReused(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("BLPOP b 0")
		first := s.expect("BLPOP b 0").reply(unblocked)
		require.NotSame(t, first.conn, s.expectRetry("BLPOP b 0").reply(ok).conn)
		c.expect(ok)
	})
}

// Rule: P-79.
func TestReadThatClosesConnectionsIsIsolated(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c, other := h.connect().send("GET fatal"), h.connect()
		s.expect("GET fatal").conn.close()
		s.expectRetry("GET fatal").conn.close()
		for range 2 {
			fatal := s.expectRetry("GET fatal")
			require.NotSame(t, fatal.conn, other.roundTrip(s, "GET a").conn)
			fatal.conn.close()
		}
		c.expect(closed)
	})
}

// Rule: P-72.
func TestRedirectionsAreFollowed(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect()
	for _, command := range []string{"SET a 1", "SET a " + strings.Repeat("x", 100000), "EVAL script 1 a"} {
		c.send(command, "GET b")
		second.expect(command).reply(moved(slotOfA, first))
		first.expect("GET b").reply(null)
		first.expect(command).reply(ok)
		c.expect(ok, null)

		first.intercept("ASKING")
		c.send(command)
		second.expect(command).reply("-ASK " + slotOfA + " " + first.addr + "\r\n")
		asking := first.expect("ASKING").reply(ok)
		require.Same(t, asking.conn, first.expect(command).reply(ok).conn)
		c.expect(ok)
	}
	require.Positive(t, h.refreshes.Load())
}

// Rule: P-72.
func TestRedirectionTargets(t *testing.T) {
	h, first, second := startCluster(t)
	h.routeWith(func(n *engine.Node) { n.Alias = "first.test:7000" }, first, second)
	c := h.connect()
	for _, target := range []string{"first.test:7000", ":7000", "?:7000"} {
		c.send("SET a 1")
		second.expect("SET a 1").reply("-MOVED " + slotOfA + " " + target + "\r\n")
		first.expect("SET a 1").reply(ok)
		c.expect(ok)
	}

	unknown := h.newServer()
	c.send("SET a 1")
	second.expect("SET a 1").reply(moved(slotOfA, unknown))
	c.expectNothing()
	require.Zero(t, unknown.dials.Load(), "only nodes of the topology are used")
	h.route(first, unknown)
	unknown.expectRetry("SET a 1").reply(ok)
	c.expect(ok)
}

// Rule: P-72, P-78.
func TestRedirectionLoopEnds(t *testing.T) {
	h, first, second := startCluster(t)
	first.scripted["SET"], second.scripted["SET"] = moved(slotOfA, second), moved(slotOfA, first)
	c := h.connect().send("SET a 1")
	for range 15 {
		h.advance(sweepTime)
	}
	c.expectContains("command not executed")
	require.Less(t, first.count("SET"), 15)
}

// Rule: P-71.
func TestRequestDoesNotOvertakeAfterASlotMoves(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("SET a 1")
	early := second.expect("SET a 1")
	h.route(second, first)
	c.send("SET a 2")
	first.expectNothing()
	early.reply(moved(slotOfA, first))
	first.expect("SET a 1").reply(ok)
	first.expect("SET a 2").reply(ok)
	c.expect(ok, ok)
}

// Rule: P-46, P-79.
func TestUnexpectedReplyClosesTheConnection(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("SET a 1")
		s.expect("SET a 1").reply(ok + integer(1)).conn.awaitClose()
		c.expect(ok)
		c.send("SET a 2")
		s.expect("SET a 2").reply("nonsense\r\n")
		c.expect(closed)
		require.Contains(t, h.logged(), "unexpected reply")
	})
}
