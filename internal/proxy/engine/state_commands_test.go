package engine_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const maxClients = "-ERR max number of clients reached\r\n"

// admitted returns a client that a server has accepted, and whose writes and reads have a shared connection.
func admitted(h *harness, s *server) *client {
	h.t.Helper()
	c := h.connect()
	c.roundTrip(s, "SET b 0")
	c.roundTrip(s, "GET b")
	return c
}

// fill makes s refuse new connections.
func (s *server) fill() { s.scripted["ROLE"], s.scripted["CLUSTER MYID"] = maxClients, maxClients }

// recoverFromOutage makes s accept connections again, and waits for the engine's backoff.
func (s *server) recoverFromOutage() {
	clear(s.scripted)
	s.down.Store(false)
	s.advance(holdTime)
}

// outlastHold lets the request that waits for a server fail.
func (c *client) outlastHold() *client {
	c.advance(holdTime)
	c.advance(sweepTime)
	return c
}

// Rule: P-121.
func TestTransactionThatBeginsInAnOutageRunsWhole(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := admitted(h, s)
		s.crash()
		c.send("MULTI", "INCR b").outlastHold().expect(ok, queued)
		s.recoverFromOutage()
		c.send("DECR b", "EXEC")
		s.expect("EXEC INCR b; DECR b").reply(array(integer(1), integer(0)))
		c.expect(queued, array(integer(1), integer(0)))
	})
}

// Rule: P-54, P-121.
func TestHoldCoversAPipelineThatIsLargerThanTheBuffer(t *testing.T) {
	writes := slices.Repeat([]string{"RPUSH b order-00000000"}, 1000)
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		inTransaction, plain := admitted(h, s), admitted(h, s)
		s.crash()
		inTransaction.send(slices.Concat([]string{"MULTI"}, writes, []string{"EXEC"})...)
		plain.send(writes...).outlastHold()
		s.recoverFromOutage()
		s.expectNothing()
		inTransaction.expect(ok)
		for range writes {
			inTransaction.expect(queued)
			plain.expectContains("command not executed")
		}
		inTransaction.expectContains("command not executed")
		inTransaction.roundTrip(s, "GET b")
	})
}

// Rule: P-54.
func TestFailedConnectionsDoNotRestartHoldForAClientWithModes(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	s.crash()
	c.send("CLIENT NO-EVICT ON").outlastHold().expect(ok)
	s.recoverFromOutage()
	s.scripted["ROLE"] = "-LOADING Redis is loading the dataset in memory\r\n"
	c.send("GET a")
	for range holdTime/sweepTime + 1 {
		c.advance(sweepTime)
	}
	reply, _ := c.poll()
	require.Contains(t, reply, "command not executed")
}

// Rule: P-121.
func TestStateIsAppliedAfterAnOutage(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	s.crash()
	for _, command := range []string{"SELECT 1", "CLIENT NO-EVICT ON", "CLIENT SETNAME worker", "UNWATCH"} {
		c.send(command).outlastHold().expect(ok)
	}
	c.send("CLIENT REPLY SKIP").outlastHold().expectNothing()
	s.recoverFromOutage()
	c.send("SET a 1", "CLIENT GETNAME")
	received := s.expect("SET a 1").reply(ok)
	require.Equal(t, 1, received.db)
	require.Equal(t, []string{"CLIENT NO-EVICT ON"}, received.modes)
	c.expect(bulk("worker"))
}

// Rule: P-121.
func TestAcceptedStateThatTheServerRejectsClosesTheClient(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	s.crash()
	c.send("SELECT 99").outlastHold().expect(ok)
	s.recoverFromOutage()
	c.send("SET a 1", "SET a 2").expect("-ERR DB index is out of range\r\n", closed)
}

// Rule: P-121.
func TestDeclinedStateClosesTheClient(t *testing.T) {
	for _, command := range []string{"AUTH app pw", "HELLO 3", "HELLO 2 SETNAME n", "SUBSCRIBE x", "PSUBSCRIBE x", "SSUBSCRIBE x", "CLIENT TRACKING ON"} {
		t.Run(command, func(t *testing.T) {
			each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
				c := h.connect()
				c.roundTrip(s, "GET b")
				s.crash()
				c.send(command, "GET b").outlastHold().expectContains("command not executed")
				c.expect(closed)
			})
		})
	}
}

// Rule: P-121.
func TestNothingIsAcceptedBeforeALogin(t *testing.T) {
	for _, command := range []string{"SELECT 0", "MULTI", "WATCH b", "CLIENT NO-EVICT ON", "CLIENT REPLY OFF", "WATCH b " + strings.Repeat("b", 100_000)} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			s.crash()
			c := h.connect().send(command, "SET b 1").outlastHold()
			c.expectContains("command not executed")
			c.expect(closed)
		})
	}
}

// Rule: P-121.
func TestRefusalsThatChangeNoStateKeepTheClient(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	c.send("SELECT 99", "AUTH app wrong", "HELLO 3 AUTH app wrong", "MULTI", "SELECT", "DISCARD")
	c.expect("-ERR DB index is out of range\r\n", wrongPass, wrongPass, ok, queued, ok)
	s.crash()
	// go-redis probes for MAINT_NOTIFICATIONS when it connects.
	for _, command := range []string{"HELLO", "HELLO 2", "SELECT x", "CLIENT MAINT_NOTIFICATIONS ON", "CLIENT ID", "EXEC", "GET b"} {
		c.send(command).outlastHold().expectContains("command not executed")
	}
	s.recoverFromOutage()
	require.Equal(t, "default/0", c.roundTrip(s, "SET b 1").identity())

	s.passwords["default"] = "pw"
	c = h.connect().send("SELECT 1", "HELLO 3", "MULTI", "SUBSCRIBE x", "AUTH pw")
	for range 4 {
		c.expectContains("-NOAUTH ")
	}
	c.expect(ok)
}

// Rule: P-43, P-121.
func TestStateCommandWithAFormerPasswordClosesTheClient(t *testing.T) {
	for _, command := range []string{"SELECT 1", "HELLO 3", "MULTI", "WATCH b", "SUBSCRIBE x"} {
		h, s := start(t, master)
		c := h.connect()
		c.send("AUTH app pw").expect(ok)
		c.roundTrip(s, "SET b 0")
		s.passwords["app"] = "new"
		c.send(command, "SET b 1").expect(wrongPass, closed)
	}
}

// Rule: P-121.
func TestStatesThatTheProxyCannotSetCloseTheClient(t *testing.T) {
	for _, tc := range []struct {
		kind     topology
		commands []string
		text     string
	}{
		{cluster, []string{"SELECT 1"}, "out of range"},
		{cluster, []string{"MULTI", "SELECT 1"}, "not supported inside MULTI"},
		{master, []string{"MULTI", "AUTH app pw"}, "not supported inside MULTI"},
		{master, []string{"SCRIPT DEBUG YES"}, "not supported through the proxy"},
		{master, []string{"CLIENT TRACKING ON REDIRECT 1"}, "not supported through the proxy"},
		{master, []string{"HELLO 3 SETNAME " + strings.Repeat("n", 20_000)}, "Client names"},
	} {
		h, s := start(t, tc.kind)
		c := admitted(h, s).send(append(tc.commands, "SET b 1")...)
		if len(tc.commands) > 1 {
			c.expect(ok)
		}
		c.expectContains(tc.text)
		c.expect(closed)
	}
	h, s := start(t, master)
	c := admitted(h, s).write("*2\r\n$5\r\nWATCH\r\n$70000000\r\n" + strings.Repeat("k", 100_000))
	c.expectContains("64 MB limit")
	c.expect(closed)
}

// Rule: P-73, P-121.
func TestClosedClientOfAnotherDatabaseIsLogged(t *testing.T) {
	h, s := start(t, cluster)
	c := admitted(h, s).send("SELECT 1", "SET b 1")
	c.expect("-ERR DB index is out of range\r\n", closed)
	require.Regexp(t, `closed a client whose next commands depend on a refused command" command=SELECT reply="ERR DB index is out of range"`, h.logged())
}

// Rule: P-73, P-121.
func TestClusterKeepsClientsOfDatabaseZero(t *testing.T) {
	h, s := start(t, cluster)
	c := h.connect().send("SELECT 0", "MULTI", "SELECT 0", "INCR b", "EXEC")
	s.expect("EXEC SELECT 0; INCR b").reply(array(ok, integer(1)))
	c.expect(ok, ok, queued, queued, array(ok, integer(1)))
	c.send("MULTI", "SELECT", "EXEC").expect(ok, "-ERR wrong number of arguments for 'select' command\r\n", aborted)
	c.roundTrip(s, "GET b")
}

// Rule: P-121.
func TestAskingIsAppliedAfterAnOutage(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	s.crash()
	c.send("ASKING").outlastHold().expect(ok)
	s.recoverFromOutage()
	c.roundTrip(s, "GET b")
	require.Equal(t, 1, s.count("ASKING"))
}

// Rule: P-121.
func TestDeclinedTransactionWithSelectClosesTheClient(t *testing.T) {
	h, s := start(t, master)
	c := admitted(h, s)
	c.send("MULTI", "SELECT 1").expect(ok, queued)
	s.crash()
	c.send("EXEC", "SET b 1").outlastHold().expectContains("command not executed")
	c.expect(closed)

	s.recoverFromOutage()
	c = admitted(h, s).send("MULTI", "SELECT 1", "WAIT 0 0", "EXEC", "SET b 1")
	c.expect(ok, queued)
	c.expectContains("not supported inside MULTI")
	c.expect(aborted, closed)

	h, s = start(t, master)
	c = admitted(h, s)
	s.fill()
	c.send("WATCH b", "MULTI", "SELECT 1", "EXEC", "SET b 1").expect(ok, ok, queued, "-EXECABORT Transaction discarded because of: "+maxClients[1:], closed)
}

// Rule: P-112, P-121.
func TestHotRestartInATransactionWithSelectClosesTheClient(t *testing.T) {
	h, s := start(t, master)
	next := h.newEngine(master)
	next.route(s)
	c := admitted(h, s)
	c.send("MULTI", "SELECT 1").expect(ok, queued)
	h.handOff(next)
	c.send("EXEC", "SET b 1").expect(aborted, closed)
}

// Rule: P-121.
func TestWatchThatWasNotPlacedFailsItsExec(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := admitted(h, s)
		s.fill()
		c.send("WATCH b").expect(ok)
		c.roundTrip(s, "GET b")
		c.send("MULTI", "SET b 1", "EXEC").expect(ok, queued, "-EXECABORT Transaction discarded because of: "+maxClients[1:])

		s.recoverFromOutage()
		s.crash()
		c.send("WATCH b").outlastHold().expect(ok)
		s.recoverFromOutage()
		c.send("MULTI", "SET b 1", "EXEC").expect(ok, queued)
		c.expectContains(map[topology]string{master: nullArray, cluster: "-EXECABORT Transaction discarded because of: LOADING"}[h.topology])

		s.crash()
		c.send("WATCH b").outlastHold().expect(ok)
		c.send("MULTI", "SET b 1", "EXEC").outlastHold().expect(ok, queued)
		c.expectContains("-EXECABORT Transaction discarded because of: LOADING") // after null, a library would retry for as long as the outage lasts
		s.recoverFromOutage()

		c.send("WATCH b", "MULTI", "SET b 1", "EXEC")
		require.True(t, s.expect("EXEC SET b 1").reply(array(ok)).watching)
		c.expect(ok, ok, queued, array(ok))
	})
}

// Rule: P-73, P-121.
func TestWatchAcrossSlotsFailsItsExec(t *testing.T) {
	h, first, _ := startCluster(t)
	c := h.connect()
	c.send("WATCH b", "WATCH a", "WATCH c", "MULTI", "SET b 1", "EXEC")
	require.Equal(t, 1, first.count("UNWATCH"), "the next client of that connection must not inherit the watched key")
	c.expect(ok, crossSlot, ok, ok, queued, "-EXECABORT Transaction discarded because of: "+crossSlot[1:])
	c.send("WATCH a b", "UNWATCH", "MULTI", "SET b 1", "EXEC")
	require.False(t, first.expect("EXEC SET b 1").reply(array(ok)).watching)
	c.expect(crossSlot, ok, ok, queued, array(ok))
}

// Rule: P-122.
func TestExecKeepsItsConditions(t *testing.T) {
	const exec = "EXEC IFEQ balance 100"
	run := func(c *client, s *server) {
		t.Helper()
		c.advance(sweepTime)
		received := s.expect("EXEC DECRBY balance 80").reply(nullArray)
		require.Equal(t, encode(exec), received.raw)
		c.advance(sweepTime)
		c.expect(ok, queued, nullArray)
	}
	h, s := start(t, master)
	run(h.connect().send("MULTI", "DECRBY balance 80", exec), s)
	run(h.connect().send("MULTI").send("DECRBY balance 80").send(exec), s)

	c := h.connect().send("MULTI").send("DECRBY balance 80")
	next := h.switchOver(s)
	run(c.send(exec), next)

	h, s, _ = startSync(t)
	run(h.connect().send("MULTI", "DECRBY balance 80", exec), s)
	run(h.connect().send("MULTI").send("DECRBY balance 80").send(exec), s)
}

// widen makes the engine learn from s that the commands take any number of further arguments.
func (h *harness) widen(s *server, names ...string) {
	h.t.Helper()
	entries := []string{commandEntry("newstate")}
	for _, name := range names {
		entries = append(entries, array(bulk(name), integer(-1), array(), integer(0), integer(0), integer(0), array(), array(), array(), array()))
	}
	s.scripted["COMMAND"] = array(entries...)
	h.connect().roundTrip(s, "GET b")
	h.await("the catalogue to be merged", func() bool { return h.Knows("newstate") })
}

// Rule: P-122.
func TestClusterRefusesConditionsOfExec(t *testing.T) {
	h, s := start(t, cluster)
	c := h.connect().send("MULTI", "DECRBY b 80", "EXEC IFEQ b 100")
	c.expect(ok, queued)
	c.expectContains("-EXECABORT Transaction discarded because of: gosentinel: 'EXEC' with conditions is not supported")
	c.roundTrip(s, "GET b")
}

// Rule: P-122.
func TestOptionsThatTheProxyWouldDropAreRefused(t *testing.T) {
	for command, closes := range map[string]bool{
		"MULTI": true, "DISCARD": true, "UNWATCH": true, "RESET": true, "SELECT 1": true, "CLIENT SETNAME n": true, "CLIENT REPLY ON": true,
		"WAIT 0 0": false, "WAITAOF 0 0 0": false, "CLIENT ID": false, "CLIENT GETNAME": false, "CLIENT INFO": false, "CLIENT SETINFO lib-name n": false,
	} {
		t.Run(command, func(t *testing.T) {
			h, s := start(t, master)
			name := strings.Fields(strings.Replace(strings.ToLower(command), "client ", "client|", 1))[0]
			h.widen(s, name)
			c := h.connect().send(command + " 5")
			c.expectContains("these options of")
			if closes {
				c.expect(closed)
			} else {
				c.roundTrip(s, "GET b")
			}
			c = h.connect().send("MULTI").send(command + " 5")
			c.expect(ok)
			c.expectContains("not supported")
		})
	}
}

// Rule: P-47, P-121.
func TestDeclinedModeOfANewerServerClosesTheClient(t *testing.T) {
	h, s := start(t, master)
	h.widen(s, "client|newmode")
	c := admitted(h, s)
	s.fill()
	c.send("CLIENT NEWMODE ON", "SET b 1").expect(maxClients, closed)
}
