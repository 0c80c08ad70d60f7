package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: P-43.
func TestClientsKeepTheirIdentities(t *testing.T) {
	each(t, []topology{master, replica}, func(t *testing.T, h *harness, s *server) {
		plain, app, admin := h.connect(), h.connect(), h.connect().useRESP3()
		app.send("AUTH app pw").expect(ok)
		admin.send("AUTH admin pw", "SELECT 3").expect(ok, ok)
		for range 2 {
			for _, command := range []string{"GET a", "SET a 1", "BLPOP a 0"} {
				command = h.permitted(command)
				require.Equal(t, connState{user: "admin", db: 3, protocol: 3}, admin.roundTrip(s, command).connState)
				require.Equal(t, connState{user: "app", protocol: 2}, app.roundTrip(s, command).connState)
				require.Equal(t, connState{user: "default", protocol: 2}, plain.roundTrip(s, command).connState)
			}
		}
		require.Zero(t, s.count("SELECT 0"), "a user may lack the permission for SELECT")
		admin.send("CLIENT SETNAME x", "RESET", "CLIENT GETNAME").expect(ok, "+RESET\r\n", null)
		require.Equal(t, connState{user: "default", protocol: 2}, admin.roundTrip(s, h.permitted("BLPOP a 0")).connState)
	})
}

// Rule: P-43.
func TestIdentityChangesInsideAPipeline(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("SET a 1", "SELECT 2", "SET a 2", "AUTH app pw", "SET a 3", "SELECT 99", "AUTH admin wrong", "SET a 4")
	for i, want := range []string{"default/0", "default/2", "app/2", "app/2"} {
		require.Equal(t, want, s.expect("SET a "+"1234"[i:i+1]).reply(ok).identity())
	}
	c.expect(ok, ok, ok, ok, ok, "-ERR DB index is out of range\r\n", wrongPass, ok)
}

// Rule: P-14, P-43.
func TestPasswordIsRequired(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		s.passwords["default"] = "secret"
		c, other := h.connect(), h.connect()
		c.send("GET a", "AUTH wrong", "AUTH secret").expect(noAuth, wrongPass, ok)
		c.roundTrip(s, "GET a")
		c.roundTrip(s, h.permitted("BLPOP a 0"))
		for _, command := range []string{"GET a", "SET a 1", "BLPOP a 0", "SUBSCRIBE x", "MULTI", "WATCH a", "HELLO 3", "WAIT 0 0",
			"CLIENT LIST", "CLIENT KILL ID 1", "CLIENT UNBLOCK 1", "CLIENT TRACKING ON", "MODULE.GET a", "SCRIPT KILL"} {
			require.True(t, strings.HasPrefix(other.send(h.permitted(command)).next(), "-NOAUTH"), command)
		}
		c.send("RESET", "GET a").expect("+RESET\r\n", noAuth)
	})
}

// Rule: P-14, P-43.
func TestRoleIsCheckedAfterTheLogin(t *testing.T) {
	h, s := start(t, master)
	s.passwords["default"], s.role = "secret", "slave"
	c := h.connect().send("AUTH secret", "GET a")
	c.expectNothing()
	s.role = "master"
	s.expectRetry("GET a").reply(null)
	c.expect(ok, null)
}

// Rule: P-43.
func TestNewClientCannotBypassANewPassword(t *testing.T) {
	for _, command := range []string{"GET a", "SET a 1", "BLPOP a 0"} {
		each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
			old, command := h.connect(), h.permitted(command)
			used := old.roundTrip(s, command).conn
			h.advance(20 * time.Second) // until its replicas are counted, a dedicated connection is kept for its last writer
			require.Same(t, used, h.connect().roundTrip(s, command).conn)
			h.advance(time.Second)

			s.passwords["default"] = "secret"
			late := h.connect()
			late.send(command, "SUBSCRIBE x", "HELLO 2", "MULTI").expect(noAuth, noAuth, noAuth, noAuth)
			h.advance(2 * holdTime)
			late.send(command).expect(noAuth)
			old.roundTrip(s, "GET a")
			late.send("AUTH secret").expect(ok)
			late.roundTrip(s, command)
			old.send("RESET", command).expect("+RESET\r\n", noAuth)
		})
	}
}

// Rule: P-43.
func TestNewPasswordOnOneNode(t *testing.T) {
	h, first, second := startCluster(t)
	h.connect().roundTrip(second, "GET a")
	second.passwords["default"] = "secret"
	c := h.connect()
	c.send("GET a").expect(noAuth)
	c.roundTrip(first, "GET b")
	second.disconnect()
	c.send("GET a").expect(noAuth)
}

// Rule: P-43.
func TestRequestWaitsForThePasswordCheck(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		h.connect().roundTrip(s, "DEL a")
		s.intercept("AUTH default")
		h.SetHold(0)
		c := h.connect().send("DEL b")
		check := s.expect("AUTH default ")
		h.advance(sweepTime)
		s.expectNothing()
		check.proceed()
		s.expect("DEL b").reply(ok)
		c.expect(ok)
	})
}

// Rule: P-43.
func TestFailedSetupSendsNoRequest(t *testing.T) {
	for _, test := range []struct{ setup, refusal string }{
		{"AUTH app pw", wrongPass},
		{"SELECT 3", noPerm},
		{"HELLO 3", "-NOPROTO unsupported protocol version\r\n"},
	} {
		for _, command := range []string{"DEL a", "BLPOP a 0"} {
			each(t, []topology{master, replica}, func(t *testing.T, h *harness, s *server) {
				c, command := h.connect(), h.permitted(command)
				c.send(test.setup).next()
				next := h.switchOver(s)
				h.connect().roundTrip(next, command)
				next.intercept(test.setup)
				c.send(command)
				setup := next.expect(test.setup)
				next.expectNothing()
				setup.reply(test.refusal).conn.awaitClose()
				c.expect(test.refusal, closed)
			})
		}
	}
}

// Rule: P-43.
func TestUnexpectedSetupReplySendsNoRequest(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	c.send("AUTH app pw").expect(ok)
	next := h.switchOver(s)
	next.scripted["AUTH app"] = queued
	c.send("DEL a")
	next.expectNothing()
}

// Rule: P-43, P-57.
func TestManyClientsWithARevokedPassword(t *testing.T) {
	h, s := start(t, master)
	var clients []*client
	for range 40 {
		c := h.connect()
		c.send("AUTH app pw").expect(ok)
		clients = append(clients, c)
	}
	delete(h.switchOver(s).passwords, "app")
	for _, c := range clients {
		c.out = []byte(encode("BLPOP a 0"))
	}
	for _, c := range clients {
		c.expect(wrongPass, closed)
	}
}

// Rule: P-43.
func TestDeletedUserLosesAccess(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.send("AUTH app pw").expect(ok)
		c.roundTrip(s, "GET a")
		delete(s.passwords, "app")
		h.connect().send("AUTH app pw").expect(wrongPass) // although a connection of that user is open
		s.disconnect()
		c.send("GET a").expect(wrongPass, closed)
	})
}

// Rule: P-43.
func TestRefusedHelloChangesNothing(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c, app := h.connect(), h.connect()
		for _, command := range []string{"HELLO 3 AUTH admin pw SETNAME my\tapp", "HELLO 3 AUTH admin pw NOSUCH", "HELLO 4 AUTH admin pw",
			"HELLO 3 AUTH admin wrong SETNAME app"} {
			require.Equal(t, byte('-'), c.send(command).next()[0])
			c.send("CLIENT GETNAME").expect(null)
			require.Equal(t, connState{user: "default", protocol: 2}, c.roundTrip(s, "GET a").connState)
		}

		app.send("AUTH app pw").expect(ok)
		s.passwords["app"] = "changed"
		c.send("HELLO 2 AUTH admin pw AUTH app pw").expect(wrongPass)
		require.Equal(t, "app", app.roundTrip(s, "GET a").user)
	})
}

// Rule: P-43, P-61, P-73.
func TestHelloDescribesTheProxyConnection(t *testing.T) {
	h, s := start(t, cluster)
	c := h.connect().send("HELLO 3 AUTH app pw SETNAME me", "CLIENT GETNAME")
	c.expect("%2\r\n"+bulk("id")+integer(1)+bulk("mode")+bulk("standalone"), bulk("me"))
	require.Equal(t, connState{user: "app", protocol: 3}, c.roundTrip(s, "GET a").connState)
}

// Rule: P-43.
func TestWatchingConnectionFollowsTheLogin(t *testing.T) {
	for _, accepted := range []bool{true, false} {
		h, _, second := startCluster(t)
		c := h.connect()
		c.send("WATCH a", "AUTH app pw").expect(ok, ok)
		if !accepted {
			delete(second.passwords, "app")
			c.send("MULTI", "DEL a", "EXEC").expect(ok, queued, wrongPass, closed)
			continue
		}
		c.send("MULTI", "DEL a", "EXEC")
		require.Equal(t, connState{user: "app", protocol: 2, watching: true}, second.expect("EXEC DEL a").connState)
	}
}

// Rule: P-43.
func TestConnectionOfALoggedOutClientKeepsItsUser(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.passwords["default"] = "secret"
		c := h.connect()
		c.send("AUTH secret").expect(ok)
		h.holdWrites(s)
		c.send("WATCH a", "BLPOP a 0").expect(ok)
		h.advance(holdTime)
		c.expectContains("not executed")
		h.route(s)
		c.send("RESET", "BLPOP a 0", "SUBSCRIBE x").expect("+RESET\r\n", noAuth, noAuth)
	})
}

// Rule: P-43, P-79.
func TestSelectInsideATransactionAffectsOnlyItsClient(t *testing.T) {
	for _, staysConnected := range []bool{true, false} {
		h, s := start(t, master)
		h.grantLease(s, sweepTime)
		c := h.connect().send("MULTI", "SELECT 2", "SET a 1", "EXEC")
		exec := s.expect("EXEC SELECT 2; SET a 1")
		h.advance(sweepTime)
		exec.reply(array(ok, ok)).conn.db = 2
		c.expect(ok, queued, queued)
		if c.expectNothing(); !staysConnected {
			c.close()
			h.advance(holdTime)
		}
		h.route(s)
		if staysConnected {
			c.expect(array(ok, ok))
			require.Equal(t, 2, c.roundTrip(s, "GET a").db)
		}
		require.Zero(t, h.connect().roundTrip(s, "BLPOP a 0").db)
	}
}

// Rule: P-43, P-57.
func TestRejectedModeDoesNotCauseReconnects(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().useRESP3().subscribe("x")
	c.send("CLIENT NO-EVICT ON").expect(ok)
	s.intercept("subscribe y")
	c.send("SUBSCRIBE y")
	s.expect("subscribe y")
	next := h.newServer()
	next.scripted["CLIENT NO-EVICT"] = noPerm
	h.route(next)
	c.expect(closed)
	require.Less(t, next.dials.Load(), int64(5))
}

// Rule: P-43.
func TestSelectAfterARefusedMulti(t *testing.T) {
	h, s := start(t, master)
	s.scripted["MULTI"] = noPerm
	c := h.connect().send("MULTI", "SELECT 2", "EXEC")
	c.expect(noPerm, ok, "-ERR EXEC without MULTI\r\n")
	require.Equal(t, 2, c.roundTrip(s, "SET a 1").db)
}
