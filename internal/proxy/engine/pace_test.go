package engine_test

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/testkit/testbed"
)

const (
	firstPollDelay = 100 * time.Millisecond
	pollPeriod     = time.Second
	// dedicatedHandshake is a command that only the handshake of a dedicated connection has.
	dedicatedHandshake = "CLIENT ID"
)

// startOverloaded returns an engine whose server has taken so long for a dedicated connection that
// blocking commands get no further one for a while. That connection stays in use.
func startOverloaded(t *testing.T, kind topology) (*harness, *server) {
	n := newNetwork(t)
	n.stepped = true // so that the random delays are the same in each run
	h := n.newEngine(kind)
	s := h.newServer()
	h.route(s)
	h.SetHold(time.Minute)
	other := h.connect()
	other.roundTrip(s, "GET a")
	other.roundTrip(s, "SET a 1")

	s.intercept(dedicatedHandshake)
	h.connect().send("BLPOP first 0")
	handshake := s.expect(dedicatedHandshake)
	h.clock.Add(int64(900 * time.Millisecond))
	handshake.proceed()
	s.expect("BLPOP first 0")
	delete(s.scripted, dedicatedHandshake)
	return h, s
}

// startPaced is startOverloaded with a client whose command has just polled.
func startPaced(t *testing.T, kind topology, command, poll string) (*harness, *server, *client, *call) {
	h, s := startOverloaded(t, kind)
	c := h.connect().send(command)
	s.expectNothing()
	h.advance(firstPollDelay)
	return h, s, c, s.expect("EXEC " + poll)
}

// Rule: P-124.
func TestDedicatedConnectionsFollowTheServersSpeed(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Millisecond: 32, 50 * time.Millisecond: 6, 900 * time.Millisecond: 1} {
		t.Run(took.String(), func(t *testing.T) {
			h, s := start(t, master)
			var subscribers []*client
			for k := range 40 {
				subscribers = append(subscribers, h.connect().send("SUBSCRIBE "+strconv.Itoa(k)))
				subscribers[k].next()
			}
			next := h.newServer()
			next.intercept(dedicatedHandshake)
			h.holdWrites(s)
			s.disconnect()
			h.route(next)
			first := next.expect(dedicatedHandshake)
			require.EqualValues(t, 1, next.dials.Load())

			h.advance(took)
			first.proceed()
			h.settle()
			require.EqualValues(t, 1+want, next.dials.Load())

			delete(next.scripted, dedicatedHandshake)
			for range want {
				next.expect(dedicatedHandshake).proceed()
			}
			for k, c := range subscribers {
				c.expect(next.subscriber("subscribe "+strconv.Itoa(k)).push("message", strconv.Itoa(k), "m"))
			}
		})
	}
}

// Rule: P-124.
func TestPaceStartsAgainAfterAnIdlePeriod(t *testing.T) {
	h, s := start(t, master)
	h.connect().send("SUBSCRIBE a").next()
	h.advance(2 * time.Second)
	s.intercept(dedicatedHandshake)
	h.connect().send("SUBSCRIBE b")
	h.connect().send("SUBSCRIBE c")
	first := s.expect(dedicatedHandshake)
	s.expectNothing()
	first.proceed()
	s.expect(dedicatedHandshake).proceed()
}

// Rule: P-124.
func TestSubscriberGoesBeforeBlockedWorkers(t *testing.T) {
	h, s := start(t, master)
	s.intercept(dedicatedHandshake)
	h.connect().send("BLPOP a 0")
	first := s.expect(dedicatedHandshake)
	h.connect().send("BLPOP b 0")
	subscriber := h.connect().send("SUBSCRIBE c")
	delete(s.scripted, dedicatedHandshake)
	first.proceed()
	s.expect("BLPOP a 0")
	subscriber.expectContains("subscribe")
	s.expectNothing()

	h.advance(2 * sweepTime)
	s.expect("BLPOP b 0")
}

// Rule: P-124.
func TestOverloadDelaysOnlyCommandsThatCanPoll(t *testing.T) {
	h, s := startOverloaded(t, master)
	h.connect().send("SUBSCRIBE a").expectContains("subscribe")
	for _, command := range []string{"XREAD BLOCK 0 STREAMS a $", "BLPOP a soon", "BLPOP a -2", "BLPOP a 1e18", "XREAD BLOCK 1.5 STREAMS a 0"} {
		h.connect().send(command)
		s.expect(command)
	}
}

// Rule: P-125.
func TestPacedCommandGetsItsElement(t *testing.T) {
	for command, poll := range map[string]string{
		"BLPOP a 0":         "BLPOP a 0.010",
		"BLMPOP 5 1 a LEFT": "BLMPOP 0.010 1 a LEFT",
		"XREADGROUP GROUP g c BLOCK 0 STREAMS a >": "XREADGROUP GROUP g c BLOCK 10 STREAMS a >",
	} {
		for _, kind := range writable {
			t.Run(string(kind)+"/"+command, func(t *testing.T) {
				h, s, c, first := startPaced(t, kind, command, poll)
				first.reply(array(nullArray))
				c.expectNothing()
				h.advance(pollPeriod)
				element := array(bulk("a"), bulk("job"))
				s.expect("EXEC " + poll).reply(array(element))
				c.expect(element)
				require.EqualValues(t, 3, s.dials.Load())
			})
		}
	}
}

// Rule: P-125.
func TestPollKeepsALargeElementWhole(t *testing.T) {
	_, _, c, poll := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	element := array(bulk("a"), bulk(string(make([]byte, 1<<20))))
	poll.reply(array(element))
	c.expect(element)
}

// Rule: P-125.
func TestPacedCommandEndsAtItsTimeout(t *testing.T) {
	const poll = "BLMOVE a b LEFT LEFT 0.010"
	h, s, c, first := startPaced(t, master, "BLMOVE a b LEFT LEFT 0.6", poll)
	first.reply(array(null))
	h.advance(400 * time.Millisecond)
	s.expectNothing()
	h.advance(100 * time.Millisecond)
	last := s.expect("EXEC " + poll)
	c.expectNothing() // only the server knows that the list is still empty
	last.reply(array(null))
	c.expect(nullArray)
}

// Rule: P-124, P-125.
func TestPacedCommandBlocksWhenItsTurnComes(t *testing.T) {
	h, s, c, poll := startPaced(t, master, "BLPOP a 60", "BLPOP a 0.010")
	poll.reply(array(nullArray))
	h.advance(10 * time.Second)
	s.expect("BLPOP a 49.900").reply(ok)
	c.expect(ok)
}

// Rule: P-125.
func TestPollReturnsTheServersError(t *testing.T) {
	const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
	_, s, c, poll := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	poll.reply(array(wrongType))
	c.expect(wrongType)
	c.roundTrip(s, "SET a 1")
}

// Rule: P-125.
func TestCommandThatAFullServerRefusesToQueueGetsAConnection(t *testing.T) {
	h, s := startOverloaded(t, master)
	s.scripted["BLPOP a 0.010"] = "-OOM command not allowed when used memory > 'maxmemory'.\r\n"
	c := h.connect().send("BLPOP a 0")
	h.advance(firstPollDelay)
	s.expect("BLPOP a 0").reply(ok)
	c.expect(ok)
}

// Rule: P-125.
func TestCommandGetsAConnectionIfItsTransactionFails(t *testing.T) {
	_, s, c, poll := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	poll.reply("-EXECABORT Transaction discarded because of: " + noPerm[1:])
	s.expect("BLPOP a 0").reply(ok)
	c.expect(ok)
}

// Rule: P-72, P-125.
func TestPollFollowsARedirection(t *testing.T) {
	h, s := startOverloaded(t, cluster)
	next := h.newServer()
	h.update(clusterOf([]engine.Node{h.node(s), h.node(next)}, func(slot int) int { return max(0, 1-slot) }))
	s.scripted["BLPOP a 0.010"] = moved(slotOfA, next)
	c := h.connect().send("BLPOP a 0")
	h.advance(firstPollDelay)
	next.expect("BLPOP a 0").reply(ok)
	c.expect(ok)
}

// Rule: P-125.
func TestUserWithoutMultiNeverPolls(t *testing.T) {
	h, s := startOverloaded(t, master)
	s.scripted["MULTI"] = noPerm
	h.connect().send("BLPOP a 0")
	h.advance(firstPollDelay)
	s.expect("BLPOP a 0")
}

// Rule: P-44, P-124.
func TestWaitForAConnectionCountsTowardsTheTimeout(t *testing.T) {
	h, s := start(t, master)
	s.scripted["MULTI"] = noPerm
	s.intercept(dedicatedHandshake)
	h.connect().send("BLPOP a 0")
	first := s.expect(dedicatedHandshake)
	h.connect().send("BLPOP b 1")
	h.advance(firstPollDelay)
	h.connect().send("BLPOP c 1")
	h.advance(100 * time.Millisecond)
	delete(s.scripted, dedicatedHandshake)
	first.proceed()
	s.expect("BLPOP a 0")
	s.expect("BLPOP b 0.800")
	s.expect("BLPOP c 0.900")
}

// Rule: P-125.
func TestPollWhoseMultiIsDeniedStillDeliversItsElement(t *testing.T) {
	h, s, c, poll := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	poll.reply(array(nullArray))
	s.scripted["MULTI"] = noPerm
	h.advance(pollPeriod)
	s.expect("BLPOP a 0.010").reply(ok)
	c.expect(ok)
}

// Rule: P-45, P-125.
func TestPacedWorkerThatStopsPopsNothing(t *testing.T) {
	h, s, c, poll := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	poll.reply(array(nullArray))
	h.settle()
	c.closeWrite()
	c.expect(closed)
	h.advance(10 * time.Second)
	s.expectNothing()
}

// Rule: P-46, P-125.
func TestLostPollClosesItsClient(t *testing.T) {
	_, s, c, _ := startPaced(t, master, "BLPOP a 0", "BLPOP a 0.010")
	s.disconnect()
	c.expect(closed)
}

// Rule: P-61, P-125.
func TestPacedWorkerCanBeUnblocked(t *testing.T) {
	for option, want := range map[string]string{"": nullArray, " ERROR": "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"} {
		h, s := startOverloaded(t, master)
		s.scripted["CLIENT UNBLOCK"] = integer(0)
		worker := h.connect()
		id := strconv.FormatInt(decode(worker.send("CLIENT ID").next()).Int, 10)
		worker.send("BLPOP a 0")
		h.connect().send("CLIENT UNBLOCK " + id + option).expect(integer(1))
		worker.expect(want)
		h.advance(10 * time.Second)
	}
}

// Rule: P-47, P-124.
func TestNewMasterIsAskedForItsCommandsLater(t *testing.T) {
	h, s := start(t, master)
	s.scripted["COMMAND"] = array(array(bulk("mod.cmd"), integer(1), array(), integer(0), integer(0), integer(0)))
	c := h.connect()
	c.roundTrip(s, "SET a 1")
	h.await("the catalogue", func() bool { return h.Knows("mod.cmd") })

	next := h.newServer()
	next.intercept("ROLE")
	h.route(next)
	c.send("SET a 2")
	handshake := next.expect("ROLE")
	clear(next.scripted)
	h.advance(200 * time.Millisecond)
	handshake.proceed()
	next.expect("SET a 2").reply(ok)
	c.expect(ok)
	require.Zero(t, next.count("COMMAND"))
	require.EqualValues(t, 1, next.dials.Load())

	h.advance(3 * time.Second)
	c.roundTrip(next, "SET a 3")
	require.Equal(t, 1, next.count("COMMAND"))
}

// Rule: P-57.
func TestSlowTLSHandshakeIsNotRepeated(t *testing.T) {
	behindTLS(t, func(t *testing.T, h, _ *harness, s *server) {
		h.SetHold(2 * engine.SlowServerTimeout)
		s.intercept("ROLE")
		s.intercept("CLUSTER MYID")
		c := h.connect().send("SET a 1")
		s.await("the handshake", func() bool { return len(s.calls) > 0 })
		h.advance(engine.SlowServerTimeout - 500*time.Millisecond)
		h.advance(sweepTime)
		require.EqualValues(t, 1, s.dials.Load())

		clear(s.scripted)
		s.calls = nil
		h.advance(500 * time.Millisecond) // this connection may hang although the server does not
		s.expectRetry("SET a 1").reply(ok)
		c.expect(ok)
		require.Empty(t, h.Unreachable(), "a probe would add to the load")
	})
}

// Rule: P-14, P-57.
func TestRoleIsCheckedAgainWithoutATLSHandshake(t *testing.T) {
	h, s := start(t, master)
	var err error
	h.serverTLS, h.clientTLS, err = testbed.TLS(t.TempDir())
	require.NoError(t, err)
	s.role = "slave"
	// check lets the engine finish one attempt, which takes real time with TLS.
	check := func() {
		failures := h.Stats().ConnectFailures
		h.clock.Add(int64(500 * time.Millisecond))
		h.await("a check of the role", func() bool { return h.Stats().ConnectFailures > failures })
	}
	c := h.connect().send("SET a 1")
	h.await("a check of the role", func() bool { return h.Stats().ConnectFailures > 0 })
	for range 4 {
		check()
	}
	c.expectContains("the server's role is slave")
	require.EqualValues(t, 1, s.dials.Load())

	c.send("SET a 2")
	s.role = "master"
	h.advance(500 * time.Millisecond)
	require.Same(t, s.accepted[0], s.expect("SET a 2").reply(ok).conn)
	c.expect(ok)
}

// Rule: O-132.
func TestNodeThatRefusesConnectionsIsNamedOnce(t *testing.T) {
	h, s := start(t, master)
	require.Empty(t, h.Unreachable())
	s.crash()
	h.connect().send("SET a 1")
	h.await("a failed connection", func() bool { return h.Stats().ConnectFailures > 0 })
	require.Equal(t, h.node(s).Name, h.Unreachable())
	require.Empty(t, h.Unreachable())
}
