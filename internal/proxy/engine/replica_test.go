package engine_test

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

// serveReplicas gives each replica of a synchronous master a server that the engine can query.
func (s *server) serveReplicas() *server {
	for _, r := range s.stream.replicas {
		r.server, r.of = s.newServer(), s.stream
		r.server.role, r.server.replica = "slave", r
	}
	return s
}

func (r *streamReplica) forEngine() engine.Replica {
	return engine.Replica{RunID: r.server.addr, Name: r.server.addr, Addr: netip.MustParseAddrPort(r.server.addr)}
}

// info lets the replica catch up unless it is stalled, and returns its reply to a query.
func (r *streamReplica) info() string {
	if !r.stalled {
		r.applied = r.of.offset
	}
	const text = "# Replication\r\nrole:slave\r\nmaster_link_status:up\r\nslave_repl_offset:%d\r\nmaster_replid:%s\r\n"
	return bulk(fmt.Sprintf(text, max(r.applied, r.acknowledged), r.of.replID))
}

// startReading returns a client whose engine has connected to the only member replica, after prepare.
func startReading(t *testing.T, prepare func(*server)) (*harness, *server, *streamReplica, *client) {
	h := newHarness(t, master)
	s := h.newServer().synchronize().serveReplicas()
	member := s.stream.replicas[0]
	if prepare != nil {
		prepare(member.server)
	}
	h.route(s)
	c := h.connect()
	c.roundTrip(s, "GET a")
	return h, s, member, c
}

// Rule: SY-30.
func TestReadsWaitForAReplicaOncePerWrite(t *testing.T) {
	_, s, member, c := startReading(t, nil)
	c.roundTrip(s, "SET a 1")
	barriers := s.count(barrierWait)
	for range 19 {
		c.roundTrip(s, "GET a")
	}
	require.Equal(t, barriers, s.count(barrierWait))
	require.Equal(t, 1, member.server.count(barrierInfo))
	c.roundTrip(s, "SET a 2")
	require.Equal(t, 1, member.server.count(barrierInfo), "a write needs no query")
	require.Zero(t, s.stream.replicas[1].server.dials.Load(), "it is not a member")
	require.Zero(t, member.server.count("PING"), "the proxy's user may lack +ping")
}

// Rule: SY-30.
func TestReadOfAnUnconfirmedWriteWaits(t *testing.T) {
	h, s, member, c := startReading(t, nil)
	c.roundTrip(s, "GET a")
	c.sendUnconfirmed(s, "GET a", bulk("1")).expectNothing()
	member.stalled = false
	h.advance(barrierPause)
	c.expect(bulk("1"))
}

// Rule: SY-30.
func TestOnlyTheMembersProcessConfirmsReads(t *testing.T) {
	for name, reply := range map[string]string{"another process": bulk("# Server\r\nrun_id:other\r\n"), "denied": noPerm} {
		t.Run(name, func(t *testing.T) {
			h, s, member, c := startReading(t, func(r *server) { r.scripted["INFO server"] = reply })
			for range 5 {
				c.roundTrip(s, "GET a")
			}
			require.Zero(t, member.server.count(barrierInfo))
			require.EqualValues(t, 1, member.server.dials.Load())
			require.NotContains(t, h.logged(), "cannot connect")
			require.Zero(t, h.Stats().ConnectFailures)
		})
	}
}

// The replica still acknowledges, so it has only lost its path from the proxy.
//
// Rule: SY-30.
func TestReadsFallBackToBarriers(t *testing.T) {
	for name, fault := range map[string]func(*server){
		"closed":       (*server).crash,
		"unresponsive": func(r *server) { r.intercept(barrierInfo) },
		"error":        func(r *server) { r.scripted[barrierInfo] = loading },
	} {
		t.Run(name, func(t *testing.T) {
			h, s, member, c := startReading(t, nil)
			fault(member.server)
			s.stream.write()
			s.expectAfter(c, "GET a").reply(bulk("1"))
			h.settle()
			if name == "unresponsive" {
				member.server.expect(barrierInfo)
				c.expectNothing()
				h.advance(barrierPause)
			}
			c.expect(bulk("1"))

			h.beQuiet()
			s.stream.write()
			began := h.now()
			c.roundTrip(s, "GET a")
			require.Less(t, h.now()-began, 5*time.Millisecond, "later reads do not wait for it")
		})
	}
}

// Rule: SY-30.
func TestReplicaConnectionsFollowTheMembers(t *testing.T) {
	h, s, first, c := startReading(t, nil)
	s.changeMembers(0, 1)
	h.route(s)
	c.roundTrip(s, "GET a")
	second := s.stream.replicas[1]
	require.EqualValues(t, 1, first.server.dials.Load())
	require.Len(t, second.server.open(), 1)

	s.changeMembers(1)
	h.route(s)
	h.settle()
	require.Empty(t, first.server.open())

	next := h.newServer().synchronize()
	h.route(next)
	h.settle()
	require.Empty(t, second.server.open())
}

// startReadingFromTwo is startReading with a second member replica, after prepare.
func startReadingFromTwo(t *testing.T, prepare func(near *server)) (s *server, near, far *streamReplica, c *client) {
	h := newHarness(t, master)
	s = h.newServer().synchronize().serveReplicas()
	s.changeMembers(0, 1)
	near, far = s.stream.replicas[0], s.stream.replicas[1]
	if prepare != nil {
		prepare(near.server)
	}
	h.route(s)
	c = h.connect()
	c.roundTrip(s, "GET a")
	far.server.intercept(barrierInfo)
	return s, near, far, c
}

// Rule: SY-30.
func TestADistantReplicaDelaysNoRead(t *testing.T) {
	t.Run("the query overtakes the stream to the nearby one", func(t *testing.T) {
		s, near, far, c := startReadingFromTwo(t, nil)
		near.server.scripted[barrierInfo] = near.info()
		s.stream.write()
		s.expectAfter(c, "GET a").reply(bulk("1"))
		c.settle()
		require.Equal(t, 3, near.server.count(barrierInfo))
		for range 3 {
			far.server.expect(barrierInfo)
		}
		c.expect(bulk("1"))
	})
	t.Run("the proxy cannot use the nearby one", func(t *testing.T) {
		s, _, far, c := startReadingFromTwo(t, func(near *server) { near.scripted["INFO server"] = noPerm })
		c.roundTrip(s, "GET a")
		require.Zero(t, far.server.count(barrierInfo))
	})
}

// Rule: SY-30.
func TestReadsNeedNoConnectionToAReplicaThatTheMasterHasLost(t *testing.T) {
	h := newHarness(t, master)
	s := h.newServer().synchronize().serveReplicas()
	s.changeMembers(0, 1)
	lost := s.stream.replicas[1]
	lost.server.crash()
	lost.unlisted, lost.stalled = true, true
	h.route(s)
	c := h.connect()
	c.roundTrip(s, "GET a")
	barriers := s.count(barrierWait)
	c.roundTrip(s, "GET a")
	require.Equal(t, barriers, s.count(barrierWait))
}
