package engine_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

// The commands in this file are invented. They stand for those of a server that is newer than the catalogue.

// newerCommands is a reply to COMMAND. The second word of each command is its key.
var newerCommands = array(
	commandEntry("newstate", "+write\r\n"), commandEntry("newread", "+readonly\r\n"),
	commandEntry("bnewmove", "+write\r\n", "+blocking\r\n"), commandEntry("bnewread", "+readonly\r\n", "+blocking\r\n"),
	commandEntry("modset", "+write\r\n", "+module\r\n"), commandEntry("mod.bpop", "+write\r\n", "+module\r\n", "+blocking\r\n"),
	commandEntry("object|newstate", "+write\r\n"))

func commandEntry(name string, flags ...string) string {
	return array(bulk(name), integer(-2), array(flags...), integer(1), integer(1), integer(1), array(), array(), array(), array())
}

// learn makes the engine read newerCommands from s.
func (h *harness) learn(s *server) {
	h.t.Helper()
	s.scripted["COMMAND"] = newerCommands
	h.connect().roundTrip(s, "GET b")
	h.await("the catalogue to be merged", func() bool { return h.Knows("newstate") })
}

// eachCatalog runs a test with and without the server's reply to COMMAND.
func eachCatalog(t *testing.T, test func(t *testing.T, h *harness, s *server)) {
	t.Run("reported", func(t *testing.T) {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			h.learn(s)
			test(t, h, s)
		})
	})
	t.Run("unreported", func(t *testing.T) {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			s.scripted["COMMAND GETKEYS"] = array(bulk("b"))
			test(t, h, s)
		})
	})
}

// Rule: P-47.
func TestNewerCommandKeepsItsConnection(t *testing.T) {
	for _, command := range []string{"NEWSTATE b", "NEWREAD b", "OBJECT NEWSTATE b"} {
		eachCatalog(t, func(t *testing.T, h *harness, s *server) {
			c, other := h.connect(), h.connect()
			own := c.roundTrip(s, command).conn
			for _, next := range []string{command, "GET b", "SET b 1", "BLPOP b 0"} {
				require.NotSame(t, own, other.roundTrip(s, next).conn, next)
				require.Same(t, own, c.roundTrip(s, next).conn, next)
			}
			h.advance(time.Minute)
			require.Same(t, own, c.roundTrip(s, command).conn)
			c.send("RESET").expect("+RESET\r\n")
			own.awaitClose()
			c.roundTrip(h.switchOver(s), "GET b")
		})
	}
}

// Rule: P-47.
func TestNewerCommandInATransaction(t *testing.T) {
	for _, whole := range []bool{true, false} {
		each(t, writable, func(t *testing.T, h *harness, s *server) {
			h.learn(s)
			c := h.connect()
			if whole {
				c.send("MULTI", "NEWSTATE b", "EXEC")
			} else {
				c.send("MULTI").send("NEWSTATE b").send("EXEC")
			}
			own := s.expect("EXEC NEWSTATE b").reply(array(ok)).conn
			c.expect(ok, queued, array(ok))
			require.NotSame(t, own, h.connect().roundTrip(s, "NEWSTATE b").conn)
			require.Same(t, own, c.roundTrip(s, "GET b").conn)
			own.close()
			c.expect(closed)
		})
	}
}

// Rule: P-44, P-47.
func TestLostStateOfANewerCommandClosesTheClient(t *testing.T) {
	for name, event := range map[string]func(*harness, *server){
		"switchover": func(h *harness, s *server) { h.switchOver(s) },
		"disconnect": func(_ *harness, s *server) { s.disconnect() },
	} {
		t.Run(name, func(t *testing.T) {
			eachCatalog(t, func(t *testing.T, h *harness, s *server) {
				c, refused, module := h.connect(), h.connect(), h.connect()
				c.roundTrip(s, "NEWSTATE b")
				module.roundTrip(s, "MOD.SET b")
				refused.send("NEWSTATE b")
				s.expect("NEWSTATE b").reply(noPerm)
				refused.expect(noPerm)
				event(h, s)
				c.expect(closed)
				refused.expectNothing()
				module.expectNothing()
			})
		})
	}
}

// Rule: P-47.
func TestNewerCommandOnSeveralShards(t *testing.T) {
	h, first, second := startCluster(t)
	h.learn(first)
	both, one := h.connect(), h.connect()
	both.roundTrip(first, "NEWSTATE b")
	both.roundTrip(second, "NEWSTATE a")
	own := one.roundTrip(second, "NEWSTATE a").conn
	one.roundTrip(first, "GET b")

	promoted := h.newServer()
	demoted := h.node(first)
	demoted.Standby = true
	h.update(clusterOf([]engine.Node{h.node(promoted), h.node(second), demoted}, func(slot int) int { return slot / 8192 }))
	both.expect(closed)
	require.Same(t, own, one.roundTrip(second, "NEWSTATE a").conn)
}

// Rule: P-47.
func TestNewerCommandDoesNotMoveToAnotherReplica(t *testing.T) {
	h, s := start(t, replica)
	h.learn(s)
	c := h.connect()
	c.roundTrip(s, "NEWREAD b")
	plain := h.connect()
	plain.roundTrip(s, "GET b")
	other := h.newServer()
	h.routeWith(func(n *engine.Node) { n.Liveness = engine.Down }, s, other)
	c.send("NEWREAD b").expect(closed)
	plain.roundTrip(other, "GET b")
}

// Rule: P-47, P-79.
func TestModuleCommandsStayPooled(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		h.learn(s)
		c := h.connect()
		used := c.roundTrip(s, "MODSET b").conn
		h.advance(time.Minute) // the connection is no longer reserved for a WAIT
		require.Same(t, used, h.connect().roundTrip(s, "MODSET b").conn)
		c.roundTrip(h.switchOver(s), "MODSET b")
	})
}

// Rule: P-47.
func TestNewerCommandDoesNotRepeatTheCatalogQuery(t *testing.T) {
	h, s := start(t, master)
	h.learn(s)
	c := h.connect()
	for range 3 {
		c.roundTrip(s, "NEWSTATE b")
		h.advance(time.Minute)
	}
	require.Equal(t, 1, s.count("COMMAND"))
}

// Rule: P-47, P-112.
func TestHotRestartKeepsTheStateOfANewerCommand(t *testing.T) {
	eachRestart(t, func(t *testing.T, h *harness, s *server, restart func() *harness) {
		h.learn(s)
		c, blocked, plain := h.connect(), h.connect().send("BNEWMOVE b 5 COUNT 2"), h.connect()
		own := c.roundTrip(s, "NEWSTATE b").conn
		plain.roundTrip(s, "MODSET b")
		h.advance(time.Second)
		next := restart()
		require.Zero(t, h.total())
		s.expect("BNEWMOVE b 5 COUNT 2").reply(nullArray)
		blocked.expect(nullArray)
		require.Same(t, own, c.roundTrip(s, "GET b").conn)
		other := next.switchOver(s)
		c.expect(closed)
		plain.roundTrip(other, "GET b")
	})
}
