package engine_test

import (
	"crypto/sha1"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	script      = "return(1)"
	noScript    = "-NOSCRIPT No matching script. Please use EVAL.\r\n"
	unconfirmed = "cannot confirm this client's earlier writes"
)

var evalSHA = fmt.Sprintf("EVALSHA %x 1 a", sha1.Sum([]byte(script)))

// Rule: P-48.
func TestScriptIsLoadedOnTheNewMaster(t *testing.T) {
	for _, load := range []string{"SCRIPT LOAD " + script, "EVAL " + script + " 0"} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			c := h.connect()
			c.roundTrip(s, load)
			next := h.switchOver(s)
			c.send(evalSHA)
			require.Same(t, next.expect("SCRIPT LOAD "+script).reply(ok).conn, next.expect(evalSHA).reply(ok).conn)
			c.expect(ok)
			c.roundTrip(next, evalSHA)

			next.disconnect() // it may have restarted
			c.send("MULTI").send(evalSHA, "EXEC")
			next.expect("SCRIPT LOAD " + script).reply(ok)
			next.expect("EXEC " + evalSHA).reply(array(ok))
			c.expect(ok, queued, array(ok))

			c.roundTrip(next, "SCRIPT FLUSH")
			c.roundTrip(next, evalSHA)
			require.Empty(t, h.Scripts())
		})
	}
}

// Rule: P-48, P-72.
func TestScriptIsLoadedOnTheTargetOfARedirection(t *testing.T) {
	h, first, second := startCluster(t)
	h.AddScripts([]string{script})
	second.scripted["SCRIPT LOAD"], second.scripted["EVALSHA"] = ok, moved(slotOfA, first)
	c := h.connect().send(evalSHA)
	first.expect("SCRIPT LOAD " + script).reply(ok)
	first.expect(evalSHA).reply(ok)
	c.expect(ok)
}

// Rule: P-48.
func TestUserWithoutScriptLoad(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	c.roundTrip(s, "EVAL "+script+" 0")
	next := h.switchOver(s)
	next.scripted["SCRIPT"], next.scripted["EVALSHA"] = noPerm, noScript
	c.send(evalSHA).send(evalSHA).expect(noScript, noScript)
	require.Equal(t, 1, next.count("SCRIPT"))

	clear(next.scripted)
	c.send("MULTI", evalSHA, "EXEC") // a library loads its scripts again only after a reconnect
	next.expect("EXEC " + evalSHA).reply(array(noScript))
	c.expect(ok, queued, array(noScript), closed)
}

// Rule: P-52.
func TestWaitUsesTheConnectionsOfTheWrites(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect()
	a, b := c.roundTrip(second, "SET a 1"), c.roundTrip(first, "SET b 1")
	c.send("WAIT 1 0")
	wait := second.expect("WAIT 1 100")
	require.Same(t, a.conn, wait.conn)
	require.NotSame(t, a.conn, h.connect().roundTrip(second, "SET d 1").conn, "other clients do not wait")
	wait.reply(integer(0))
	second.expect("WAIT 1 100").reply(integer(2))
	require.Same(t, b.conn, first.expect("WAIT 1 100").reply(integer(1)).conn)
	c.expect(integer(1))

	own := c.roundTrip(first, "SET b 2")
	c.send("WAIT 1 0")
	require.Same(t, own.conn, first.expect("WAIT 1 100").reply(integer(1)).conn)
	c.expect(integer(1))
}

// Rule: P-52.
func TestWaitTimesOut(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		pop := c.roundTrip(s, "BLPOP a 0")
		require.NotSame(t, pop.conn, h.connect().roundTrip(s, "BLPOP b 0").conn, "it is kept for the writer")
		c.send("WAITAOF 1 1 150")
		for _, slice := range []int{100, 50} {
			wait := s.expect("WAITAOF 1 1 " + strconv.Itoa(slice))
			require.Same(t, pop.conn, wait.conn)
			h.advance(time.Duration(slice) * time.Millisecond)
			wait.reply(array(integer(1), integer(0)))
		}
		c.expect(array(integer(1), integer(0)))
	})
}

// Rule: P-52.
func TestWaitAfterAnotherClientTookTheConnection(t *testing.T) {
	h, s := start(t, master)
	writer := h.connect()
	used := writer.roundTrip(s, "BLPOP a 0").conn
	h.advance(time.Second)
	var taken []*serverConn
	for range 2 {
		h.connect().send("BLPOP b 0")
		taken = append(taken, s.expect("BLPOP b 0").conn)
		h.advance(time.Millisecond)
	}
	require.Contains(t, taken, used)
	writer.send("WAIT 1 0").expect(integer(1))
}

// Rule: P-52.
func TestInterruptedCountOfReplicasIsRepeated(t *testing.T) {
	h, s := start(t, master)
	s.intercept("WAIT")
	s.intercept("WATCH")
	writer := h.connect()
	used := writer.roundTrip(s, "BLPOP a 0").conn
	h.advance(time.Second)
	h.connect().send("BLPOP b 0") // starts the count
	count := s.expect("WAIT 1024 100")
	s.expect("BLPOP b 0")

	writer.send("WATCH a")
	h.advance(time.Millisecond)
	count.reply(integer(0))
	require.Same(t, used, s.expect("WATCH a").reply(ok).conn)
	writer.expect(ok)
	writer.send("UNWATCH").expect(ok)

	h.connect().send("BLPOP b 0")
	s.expect("WAIT 1024 100").reply(integer(1))
	require.NotSame(t, used, s.expect("BLPOP b 0").conn)
	h.advance(time.Millisecond)
	h.connect().send("BLPOP b 0")
	require.Same(t, used, s.expect("BLPOP b 0").conn)
	writer.send("WAIT 1 0").expect(integer(1))
}

// Rule: P-52.
func TestWaitLeavesAConnectionToItsLatestWriter(t *testing.T) {
	h, s := start(t, master)
	earlier, later := h.connect(), h.connect()
	used := earlier.roundTrip(s, "BLPOP a 0").conn
	h.advance(time.Second)
	h.connect().send("BLPOP b 0") // starts the count that frees the connection
	s.expect("BLPOP b 0")
	h.advance(time.Millisecond)
	require.Same(t, used, later.roundTrip(s, "BLPOP c 0").conn)

	earlier.send("WAIT 1 0").expect(integer(1))
	later.send("WAIT 1 0")
	require.Same(t, used, s.expect("WAIT 1 100").reply(integer(1)).conn)
	later.expect(integer(1))
}

// Rule: P-52.
func TestWaitDoesNotConfirmLostWrites(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		before, during, continues := h.connect(), h.connect(), h.connect()
		for _, c := range []*client{before, during, continues} {
			c.roundTrip(s, "SET a 1")
		}
		during.send("WAIT 1 0")
		s.expect("WAIT 1 100")
		s.crash()
		next := h.newServer()
		h.route(next)
		continues.roundTrip(next, "SET a 2")
		during.expectContains(unconfirmed)
		before.send("WAIT 1 0").expectContains(unconfirmed)
		continues.send("WAIT 1 0").expectContains(unconfirmed)

		before.roundTrip(next, "SET a 3")
		before.send("WAIT 1 0")
		next.expect("WAIT 1 100").reply(integer(1))
		before.expect(integer(1))
	})
}

// Rule: P-47.
func TestCatalogueIsFetchedFromTheServer(t *testing.T) {
	h, first, second := startCluster(t)
	first.intercept("COMMAND")
	c, admin := h.connect(), h.connect()
	c.roundTrip(first, "GET b")
	first.expect("COMMAND").reply(noPerm)
	c.roundTrip(first, "GET b")

	admin.send("AUTH admin pw").expect(ok)
	entry := array(bulk("new.get"), integer(2), array("+readonly\r\n"), integer(1), integer(1), integer(1), array())
	require.Equal(t, "admin", first.expect("COMMAND").reply(array(entry)).user)
	first.scripted["COMMAND"] = "-ERR Invalid command specified\r\n"
	h.holdWrites(second, first)
	second.scripted["COMMAND"], second.scripted["NEW.GET"], first.scripted["NEW.GET"] = first.scripted["COMMAND"], integer(2), integer(1)
	h.await("the catalogue to be merged", func() bool { return c.send("NEW.GET b").next() == integer(2) })
	c.send("NEW.GET a").expect(integer(1))
}

// Rule: P-47, P-73.
func TestKeysOfAnUnknownCommandAreQueried(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("NEW.SET a", "GET a")
	keys := first.expect("COMMAND GETKEYS NEW.SET a")
	second.expectNothing()
	keys.reply(array(bulk("a")))
	write := second.expect("NEW.SET a")
	second.expectNothing()
	write.reply(ok)
	require.NotSame(t, write.conn, second.expect("GET a").reply(null).conn)
	c.expect(ok, null)

	for reply, want := range map[string]string{
		array(bulk("a"), bulk("b")):          "CROSSSLOT",
		"-ERR Invalid command specified\r\n": "ERR unknown command 'NEW.SET'",
		noPerm:                               "cannot route 'NEW.SET'",
	} {
		c.send("NEW.SET a")
		first.expect("COMMAND GETKEYS NEW.SET a").reply(reply)
		c.expectContains(want)
	}
}

// Rule: P-61.
func TestClientCommandsDescribeTheProxysClients(t *testing.T) {
	for _, kind := range writable {
		h, _ := start(t, kind, twoWorkers)
		c, other := h.connect(), h.connect()
		c.send("CLIENT SETNAME me", "CLIENT GETNAME", "CLIENT ID", "CLIENT SETINFO LIB-NAME lib").expect(ok, bulk("me"), integer(1), ok)
		c.send("CLIENT SETNAME a\tb").expectContains("cannot contain")
		c.send("CLIENT SETNAME é").expectContains("cannot contain")
		c.send("CLIENT SETNAME bob's", "CLIENT SETNAME me").expect(ok, ok)
		other.send("AUTH app pw", "CLIENT GETNAME").expect(ok, null)
		other.subscribe("x")
		lines := strings.Split(decode(c.send("CLIENT LIST").next()).Str, "\n")
		require.Len(t, lines, 3)
		require.Regexp(t, "^id=1 .* name=me .* user=default .* lib-name=lib ", lines[0])
		require.Regexp(t, "^id=2 .* flags=PU .* sub=1 .* user=app ", lines[1])
		require.Regexp(t, "^id=2 [^\n]*\n$", decode(c.send("CLIENT LIST TYPE pubsub").next()).Str)
		c.send("CLIENT INFO").expectContains("name=me")
	}
}

// Rule: P-61.
func TestClientCommandsNeedThePermission(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		other, c := h.connect().send("BLPOP a 0"), h.connect()
		s.expect("BLPOP a 0")
		s.scripted["CLIENT"] = noPerm
		for _, command := range []string{"LIST", "ID", "INFO", "SETNAME x", "REPLY OFF", "KILL ID 1", "KILL USER default", "UNBLOCK 1"} {
			c.send("CLIENT " + command).expect(noPerm)
		}
		other.expectNothing()
	})
}

// Rule: P-61.
func TestClientKill(t *testing.T) {
	h, first, second := startCluster(t, twoWorkers)
	c, byID, byUser := h.connect(), h.connect(), h.connect()
	byUser.send("AUTH app pw").expect(ok)
	c.send("CLIENT KILL ID 2", "CLIENT KILL ID 2", "CLIENT KILL 192.0.2.1:1").expect(integer(1), integer(0), "-ERR No such client\r\n")
	byID.expect(closed)
	c.send("CLIENT KILL USER app")
	first.expect("CLIENT KILL USER app").reply(integer(5))
	second.expect("CLIENT KILL USER app").reply(integer(5))
	c.expect(integer(1))
	byUser.expect(closed)
	c.send("CLIENT KILL ID 1 SKIPME no", "GET a").expect(integer(1), closed)
}

// Rule: P-61.
func TestClientUnblock(t *testing.T) {
	h, _, second := startCluster(t, twoWorkers)
	c, blocked := h.connect(), h.connect().send("BLPOP a 0")
	pop := second.expect("BLPOP a 0")
	c.send("CLIENT UNBLOCK 1", "CLIENT UNBLOCK 2")
	second.expect("CLIENT UNBLOCK " + strconv.Itoa(pop.conn.id)).reply(integer(1))
	pop.reply(nullArray)
	c.expect(integer(0), integer(1))
	blocked.expect(nullArray)
}

// Rule: P-61.
func TestClientReply(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.scripted["ECHO 1"], s.scripted["ECHO 2"], s.scripted["ECHO 3"] = integer(1), integer(2), integer(3)
		c := h.connect().send("CLIENT REPLY SKIP", "ECHO 1", "ECHO 2", "CLIENT REPLY OFF", "ECHO 1", "CLIENT REPLY ON", "ECHO 3")
		c.expect(integer(2), ok, integer(3))
		require.Equal(t, 4, s.count("ECHO"))
		require.Equal(t, s.count("CLIENT REPLY"), s.count("CLIENT REPLY ON"))
	})
}

// Rule: P-49, P-61.
func TestResultsInsideATransactionAreTranslated(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("MULTI", "CLIENT SETNAME me", "CLIENT ID", "HSCAN a 0", "EXEC")
		s.expect("EXEC CLIENT SETNAME gosentinel-proxy; CLIENT ID; HSCAN a 0").reply(array(ok, integer(99), array(bulk("77"), array())))
		c.expect(ok, queued, queued, queued)
		results := decode(c.next()).Elems
		require.EqualValues(t, 1, results[1].Int)
		require.True(t, (&scan{c, "HSCAN a", results[2].Elems[0].Str}).step(s, "77", "0"))
		c.send("CLIENT GETNAME").expect(bulk("me"))
	})
}

// A replica can be promoted before the proxy learns of it.
//
// Rule: P-65.
func TestReadOnlyEndpointSendsNoWrites(t *testing.T) {
	h, s := start(t, replica)
	c := h.connect().send("SET a 1", "MULTI", "DEL a", "EXEC")
	c.expect(readOnly, ok, readOnly, "-EXECABORT Transaction discarded because of previous errors.\r\n")
	require.Zero(t, s.count("SET")+s.count("DEL"))
}

// Rule: P-52.
func TestWaitCoversWritesBeforeReset(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.send("AUTH app pw").expect(ok)
		write := c.roundTrip(s, "SET a 1")
		c.send("RESET", "WAIT 1 0").expect("+RESET\r\n")
		require.Same(t, write.conn, s.expect("WAIT 1 100").reply(integer(1)).conn)
		c.expect(integer(1))

		c.send("AUTH app pw").expect(ok)
		c.roundTrip(s, "BLPOP a 0") // a dedicated connection cannot log out
		c.send("RESET", "WAIT 1 0").expect("+RESET\r\n")
		c.expectContains("cannot confirm")

		c.send("AUTH app pw").expect(ok)
		c.roundTrip(s, "BLPOP a 0")
		c.send("RESET").expect("+RESET\r\n")
		write = c.roundTrip(s, "SET a 1") // the next borrower of a pooled connection starts afresh
		c.send("WAIT 1 0")
		require.Same(t, write.conn, s.expect("WAIT 1 100").reply(integer(1)).conn)
		c.expect(integer(1))

		s.passwords["default"] = "pw"
		c = h.connect()
		c.send("AUTH app pw").expect(ok)
		c.roundTrip(s, "SET a 1")
		c.send("RESET", "WAIT 1 0").expect("+RESET\r\n", noAuth)
	})
}

// Rule: P-52.
func TestRepeatedWaitCountsTheReplicasAgain(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.roundTrip(s, "SET a 1")
		for _, replicas := range []int{2, 1} {
			c.send("WAIT 1 0")
			s.expect("WAIT 1 100").reply(integer(replicas))
			c.expect(integer(replicas))
		}
	})
}

// Rule: P-61.
func TestClientUnblockEndsWait(t *testing.T) {
	h, s := start(t, master, twoWorkers)
	c, waiter := h.connect(), h.connect()
	waiter.roundTrip(s, "SET a 1")
	s.scripted["CLIENT UNBLOCK 9"] = integer(0)
	for mode, want := range map[string]string{"TIMEOUT": integer(1), "ERROR": "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"} {
		waiter.send("WAIT 2 0")
		slice := s.expect("WAIT 2 100")
		c.send("CLIENT UNBLOCK 2 " + mode).expect(integer(1))
		slice.reply(integer(1))
		waiter.expect(want)
	}
}

// Rule: P-46, P-61.
func TestRefusedWriteWithoutAReplyClosesTheClient(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("CLIENT REPLY OFF", "INCR a", "SET a 1")
	s.expect("INCR a").reply("-WRONGTYPE Operation against a key holding the wrong kind of value\r\n")
	c.expectNothing()
	s.expect("SET a 1").reply(moved(slotOfA, s)) // from a shard's former master
	c.expect(closed)

	h.holdWrites(s)
	c = h.connect().send("CLIENT REPLY SKIP", "SET a 1")
	h.advance(holdTime)
	c.expect(closed)
}

// Rule: P-46, P-61.
func TestDeclinedWriteWithoutAReplyClosesTheClient(t *testing.T) {
	t.Run("too few replicas", func(t *testing.T) {
		h, s, _ := startSync(t)
		c := h.connect().send("CLIENT REPLY OFF")
		s.stream.replicas = nil
		c.send("SET a 1")
		h.advance(2 * holdTime)
		h.advance(2 * holdTime)
		c.expect(closed)
	})
	t.Run("the server is full", func(t *testing.T) {
		h, s := start(t, master)
		c := h.connect().send("CLIENT REPLY OFF")
		s.scripted["ROLE"] = "-ERR max number of clients reached\r\n"
		s.disconnect()
		c.send("SET a 1")
		h.advance(2 * holdTime)
		c.expect(closed)
	})
}
