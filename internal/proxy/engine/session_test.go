package engine_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

func largeValue(size int) string { return bulk(strings.Repeat("x", size)) }

// Rule: P-42.
func TestRepliesPassUnchanged(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c := h.connect().useRESP3()
		for _, reply := range []string{ok, integer(1), null, bulk(""), nullArray, array(bulk("a"), array(integer(1))), "-WRONGTYPE x\r\n", "-ERR \r\n",
			"_\r\n", "%1\r\n$2\r\na-\r\n,1.5\r\n", "|1\r\n+a\r\n+b\r\n#t\r\n", bulk(">" + readOnly), largeValue(100000), largeValue(3 << 20)} {
			c.send("GET a")
			received, sent := s.expect("GET a"), 0
			for ; sent < min(len(reply)-1, 20); sent++ {
				received.replyPart(reply[sent : sent+1])
				h.settle()
			}
			received.reply(reply[sent:])
			c.expect(reply)
		}
	})
}

// Rule: P-42, P-79.
func TestRequestsAreMadeCanonical(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		for raw, text := range map[string]string{
			"SET b \"\x00\"\n":               "SET b \x00",
			"\r\n*0\r\nGET b\r\n":            "GET b",
			"*2\r\n$3\r\nGET\r\n$1\r\nbXX":   "GET b",
			"*2\r\n$3\r\nGET\r\n$1\r\nb\r\n": "GET b",
		} {
			for i := range len(raw) {
				c.write(raw[i : i+1])
			}
			require.Equal(t, encode(text), s.expect(text).reply(ok).raw)
			c.expect(ok)
		}
		c.write("MULTI\nSET b 1\nEXEC\r\n")
		s.expect("EXEC SET b 1").reply(array(ok))
		c.expect(ok, queued, array(ok))
	})
}

// Rule: P-90.
func TestProtocolErrors(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		for raw, want := range map[string]string{
			"*1\r\nGET\r\n":            "expected '$', got 'G'",
			"*x\r\n":                   "invalid multibulk length",
			"*1\r\n$-5\r\n":            "invalid bulk length",
			"*1\r\n$600000000\r\n":     "invalid bulk length",
			"SET \"a\r\n":              "unbalanced quotes in request",
			strings.Repeat("a", 70000): "too big inline request",
		} {
			c := h.connect().send("GET a").write(raw)
			s.expect("GET a").reply(null)
			c.expect(null, "-ERR Protocol error: "+want+"\r\n", closed)
		}
		h.connect().write("POST / HTTP/1.1\r\nHost: redis\r\n\r\nSET a 1\r\n").expect(closed)
	})
}

// Rule: P-44.
func TestUnsupportedCommands(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, _ *server) {
		c := h.connect()
		for _, command := range []string{"SYNC", "PSYNC ? -1", "MONITOR", "REPLICAOF a 1", "FAILOVER"} {
			c.send(command).expectContains("is not supported through the proxy")
		}
	})
}

// Rule: P-7, P-42.
func TestLeavingClientGetsAllReplies(t *testing.T) {
	for name, leave := range map[string]func(*harness, *client){
		"QUIT":       func(_ *harness, c *client) { c.send("QUIT", "SET a 1") },
		"half-close": func(_ *harness, c *client) { c.send("PING").closeWrite() },
		"drain":      func(h *harness, _ *client) { h.Drain() },
	} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				for _, size := range []int{1, 250_000, 2 << 20} {
					c := h.connect().send("GET a")
					c.paused = true
					leave(h, c)
					h.settle()
					s.expect("GET a").reply(largeValue(size))
					h.advance(holdTime)
					c.paused = false
					c.expect(largeValue(size))
					if last, sent := map[string]string{"QUIT": ok, "half-close": "+PONG\r\n"}[name]; sent {
						c.expect(last)
					}
					c.expect(closed)
				}
			})
		})
	}
}

// Rule: P-42.
func TestHalfCloseBeforeTheServerIsConnected(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		c := h.connect()
		c.out = []byte(encode("SELECT 0", "GET b") + strings.Repeat(encode("CLIENT SETINFO lib-name x"), 3000))
		h.await("the pipeline to be written", func() bool { return c.pump(h.scratch) && len(c.out) == 0 })
		c.closeWrite()
		s.expect("GET b").reply(null)
		c.expect(ok, null)
		for range 3000 {
			c.expect(ok)
		}
		c.expect(closed)
	})
}

// Rule: P-7.
func TestDrain(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		idle, busy, multi := h.connect(), h.connect().send("SET a 1"), h.connect().send("MULTI")
		h.Drain()
		idle.expect(closed)
		s.expect("SET a 1").reply(ok)
		busy.expect(ok, closed)
		multi.send("SET a 2", "EXEC")
		s.expect("EXEC SET a 2").reply(array(ok))
		multi.expect(ok, queued, array(ok), closed)
	})
}

// Rule: P-7.
func TestFinishWrites(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		idle, lucky, late := h.connect().send("BLPOP a 0"), h.connect().send("BLPOP b 0"), h.connect().send("MULTI")
		pops := []*call{s.expect("BLPOP a 0"), s.expect("BLPOP b 0")}
		h.Drain()
		require.Equal(t, 2, h.FinishWrites())
		for k, reply := range []string{nullArray, ok} {
			s.expect("CLIENT UNBLOCK " + strconv.Itoa(pops[k].conn.id)).reply(integer(1))
			pops[k].reply(reply)
		}
		lucky.expect(ok, closed)
		late.send("SET a 1", "EXEC")
		h.advance(sweepTime)
		s.expectNothing()
		idle.expectNothing()
		require.Zero(t, h.FinishWrites())
	})
}

// Rule: P-7.
func TestFinishWritesCountsAPartlySentReply(t *testing.T) {
	h, s := start(t, master)
	slow := h.connect()
	slow.paused = true
	slow.send("LPOP a")
	s.expect("LPOP a").reply(largeValue(1 << 20))
	h.settle()
	// While the end of the reply is still on its way from the server, the write counts too.
	h.await("the end of the reply", func() bool { return h.FinishWrites() < 2 })
	require.Equal(t, 1, h.FinishWrites())
	slow.paused = false
	slow.expect(largeValue(1 << 20))
	require.Zero(t, h.FinishWrites())
}

// Rule: P-93.
func TestMaxClientsCoversBothEndpoints(t *testing.T) {
	h := newHarness(t, master)
	limits := roomy
	limits.MaxClients = 2
	h.SetLimits(limits)
	first, _ := h.connect(), h.connectTo(engine.ReadOnly, nil, nil)
	for _, at := range []engine.Endpoint{engine.Main, engine.ReadOnly} {
		h.connectTo(at, nil, nil).expect("-ERR max number of clients reached\r\n", closed)
		require.Equal(t, 1, h.Clients(at))
	}
	require.EqualValues(t, 2, h.Stats().ClientsRejected)
	first.send("QUIT").expect(ok, closed)
	h.connect().expectNothing()
	h.SetLimits(roomy)
	h.connect().expectNothing()
}

// Rule: P-79.
func TestConnectionSharing(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		one, other := h.connect(), h.connect()
		reads, writes := one.roundTrip(s, "GET b").conn, one.roundTrip(s, "SET b 1").conn
		require.NotSame(t, reads, writes, "CLIENT PAUSE WRITE must not block reads")
		require.Same(t, reads, other.roundTrip(s, "XREAD STREAMS b 0").conn)
		require.Same(t, writes, other.roundTrip(s, "SET c 1").conn)
		for _, command := range []string{"BLPOP b 0", "XREADGROUP GROUP streams w BLOCK 0 STREAMS b >", "SET b " + strings.Repeat("x", 70000), "SCRIPT KILL"} {
			conn := one.roundTrip(s, command).conn
			require.True(t, conn != reads && conn != writes, shorten(command))
		}
		require.Same(t, reads, one.roundTrip(s, "GET b").conn)
		require.Len(t, s.accepted, 3, "the dedicated connection is reused")
	})
}

// Rule: P-42, P-79.
func TestPipelineKeepsItsOrderAcrossLanes(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c := h.connect().send("GET b", "SET b 1", "GET c", "BLPOP b 0", "GET b")
		read := s.expect("GET b")
		s.expectNothing()
		read.reply(integer(1))
		write := s.expect("SET b 1")
		require.Same(t, write.conn, s.expect("GET c").reply(integer(3)).conn)
		s.expectNothing()
		write.reply(integer(2))
		pop := s.expect("BLPOP b 0")
		s.expectNothing()
		pop.reply(integer(4))
		s.expect("GET b").reply(integer(5))
		c.expect(integer(1), integer(2), integer(3), integer(4), integer(5))
	})
}

// Rule: P-79.
func TestStalledConnectionIsAvoided(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		slow, other := h.connect().send("GET slow"), h.connect()
		stalled := s.expect("GET slow")
		h.advance(3 * sweepTime)
		require.NotSame(t, stalled.conn, other.roundTrip(s, "GET a").conn)
		slow.send("GET b")
		require.Same(t, stalled.conn, s.expect("GET b").reply(null).conn, "its own client keeps the order")
		stalled.reply(ok)
		slow.expect(ok, null)
	})
}

// Rule: P-79.
func TestScriptKillReachesABusyServer(t *testing.T) {
	const busy = "-BUSY Redis is busy running a script.\r\n"
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		c, killer := h.connect().send("EVAL loop 0"), h.connect()
		script := s.expect("EVAL loop 0")
		s.scripted["ROLE"], s.scripted["CLUSTER"], s.scripted["CLIENT"] = busy, busy, busy
		h.connect().send("BLPOP a 0").expect(busy) // another client's failure must not stop SCRIPT KILL
		require.NotSame(t, script.conn, killer.roundTrip(s, "SCRIPT KILL").conn)
		script.reply("-ERR killed\r\n")
		c.expect("-ERR killed\r\n")
	})
}

// Rule: P-45.
func TestSurplusConnectionsAreClosed(t *testing.T) {
	h, s := start(t, master)
	for range 12 {
		h.connect().send("BLPOP a 0")
	}
	for range 12 {
		s.expect("BLPOP a 0").reply(ok)
	}
	h.advance(time.Second)
	require.Len(t, s.open(), 12+1) // and the one that asked for the catalogue
	h.advance(20 * time.Second)    // the proxy records how many replicas have each connection's writes
	h.advance(time.Minute)
	require.Len(t, s.open(), 8+1)
}

// Rule: P-79, P-92, I-47.
func TestNothingIsFetchedForAClientThatDoesNotRead(t *testing.T) {
	each(t, allTopologies, func(t *testing.T, h *harness, s *server) {
		slow, other := h.connect().send("GET a"), h.connect()
		slow.paused = true
		shared := s.expect("GET a").reply(largeValue(2 << 20)).conn
		require.Same(t, shared, other.roundTrip(s, "GET b").conn)
		slow.paused = false
		slow.expect(largeValue(2 << 20))

		slow.paused = true
		slow.send("GET a")
		own := s.expect("GET a").reply(largeValue(8 << 20)).conn
		require.Same(t, shared, other.roundTrip(s, "GET b").conn)
		require.Greater(t, len(own.out), 6<<20)
		h.advance(time.Minute)
		require.Greater(t, len(own.out), 6<<20, "the limit does not expire")
		slow.paused = false
		slow.expect(largeValue(8 << 20))
	})
}

// Rule: P-92.
func TestPipelineThatIsWrittenBeforeItIsRead(t *testing.T) {
	const count = 20000
	h, s := start(t, master)
	h.SetLimits(engine.Limits{MaxClients: 10, ClientBuffer: 4 << 20, TotalBuffer: 1 << 30})
	s.scripted["GET"] = largeValue(200)
	c := h.connect()
	c.paused = true
	c.write(strings.Repeat(encode("GET some-long-name-of-a-key"), count))
	h.await("the engine to take the whole pipeline", func() bool { return len(c.out) == 0 })
	require.Less(t, s.count("GET"), count/2)
	c.paused = false
	for range count {
		c.expect(largeValue(200))
	}
}

// Rule: P-71, P-92.
func TestEndlessPipelineUsesBoundedMemory(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().write(strings.Repeat(encode("GET a"), 10000))
	for range 10000 {
		require.LessOrEqual(t, len(s.calls), 1024)
		s.expect("GET a").reply(null)
		if len(s.calls) == 1 {
			h.step() // the queues never run empty
			require.Less(t, h.QueueCapacity(), 4096)
		}
	}
	for range 10000 {
		c.expect(null)
	}
}

// Rule: P-92.
func TestClientOverItsLimitIsClosed(t *testing.T) {
	value := strings.Repeat("x", 60000)
	for name, fill := range map[string]func(*client, *server){
		"replies": func(c *client, s *server) {
			c.send("GET a")
			s.expect("GET a").reply(largeValue(3 << 20))
		},
		"transaction": func(c *client, _ *server) {
			c.write(encode("MULTI") + strings.Repeat(encode("SET a "+value), 40))
		},
		"subscriptions": func(c *client, _ *server) {
			c.paused = false
			for i := range 20 {
				c.send("SUBSCRIBE " + value + strconv.Itoa(i))
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				h.SetLimits(engine.Limits{MaxClients: 10, ClientBuffer: 1 << 20, TotalBuffer: 1 << 30})
				c := h.connect()
				c.paused = true
				fill(c, s)
				h.await("the client to be closed", func() bool { return h.Stats().ClosedOverLimit == 1 })
				require.Contains(t, h.logged(), "client-buffer-limit")
				h.connect().roundTrip(s, "GET b")
			})
		})
	}
}

// Rule: P-92.
func TestLargestClientIsClosedAtTheTotalLimit(t *testing.T) {
	h, s := start(t, master, twoWorkers)
	h.SetLimits(engine.Limits{MaxClients: 10, ClientBuffer: 1 << 30, TotalBuffer: 5 << 20})
	large, small := h.connect().send("GET a"), h.connect().send("GET b")
	large.paused, small.paused = true, true
	s.expect("GET a").reply(largeValue(4 << 20))
	h.await("the reply to be buffered", func() bool { return h.Stats().BufferedBytes > 3<<20 })
	s.expect("GET b").reply(largeValue(2 << 20))
	h.await("a client to be closed", func() bool { return h.Stats().ClosedOverLimit == 1 })
	large.paused, small.paused = false, false
	large.expect(closed)
	small.expect(largeValue(2 << 20))
	require.Contains(t, h.logged(), "total-buffer-limit")
}

// Rule: P-92.
func TestUnauthenticatedClientCannotSendALargeRequest(t *testing.T) {
	each(t, writable, func(t *testing.T, h *harness, s *server) {
		s.passwords["default"] = "secret"
		c := h.connect().write("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$50000000\r\n" + strings.Repeat("x", 20000))
		c.expect("-ERR Protocol error: unauthenticated bulk length\r\n", closed)
	})
}

// Rule: P-92.
func TestUploadIsForwardedAsItArrives(t *testing.T) {
	h, s := start(t, master)
	h.SetLimits(engine.Limits{MaxClients: 10, ClientBuffer: 1 << 20, TotalBuffer: 1 << 30})
	command := "SET a " + strings.Repeat("x", 3<<20)
	c := h.connect().send("GET a", command, "GET b")
	s.expect("GET a").reply(null)
	s.expect(command).reply(ok)
	s.expect("GET b").reply(null)
	c.expect(null, ok, null)

	c.send(command)
	s.expect(command).reply(readOnly)
	c.expect(readOnly) // it was not kept, so it cannot be sent again

	h.holdWrites(s)
	c.send(command, "GET b")
	h.advance(holdTime)
	s.expect("GET b").reply(null)
	c.expect(noLease, null)
}

// Rule: P-49, P-92.
func TestLargeScanIsSentOnce(t *testing.T) {
	h, s := start(t, master)
	h.connect().roundTrip(s, "HSCAN a 0 MATCH "+strings.Repeat("x", 2<<20))
}

// Rule: P-45.
func TestUnfinishedUploadIsAbandoned(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().write("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$3000000\r\n" + strings.Repeat("x", 40000))
	upload := s.accepted[len(s.accepted)-1]
	require.NotEmpty(t, upload.in)
	c.close()
	upload.awaitClose()
	h.holdWrites(s)
	require.True(t, h.drained())
}

// Rule: P-92.
func TestOversizedRequestIsRejected(t *testing.T) {
	h, s := start(t, cluster)
	c := h.connect().send("MULTI", "SET b "+strings.Repeat("x", 65<<20), "EXEC", "GET b")
	s.expect("GET b").reply(null)
	c.expect(ok, "-ERR gosentinel: request exceeds the proxy's 64 MB limit\r\n", aborted, null)
}

// Rule: P-114.
func TestStats(t *testing.T) {
	h, s := start(t, master)
	c := h.connect().send("GET a", "GET b", "MONITOR")
	h.advance(20 * time.Millisecond)
	s.expect("GET a").reply(null)
	s.expect("GET b").reply("-WRONGTYPE x\r\n")
	c.expect(null, "-WRONGTYPE x\r\n")
	c.expectContains("not supported")
	want := engine.Stats{Requests: 3, ServerErrors: 1, ProxyErrors: 1, ServerConnections: 1}
	want.Latency.Buckets[7], want.Latency.Sum = 2, 40*time.Millisecond
	want.Commands = map[string]engine.CommandStats{"get": {Calls: 2, Latency: want.Latency}, "monitor": {Calls: 1}}
	require.Equal(t, want, h.Stats())
}

// Rule: P-43, P-79.
func TestConnectionOpenedForScriptKillCarriesNothingElse(t *testing.T) {
	h, s := start(t, master)
	c := h.connect()
	c.send("SELECT 3").expect(ok)
	s.scripted["SELECT"] = "-BUSY Redis is busy running a script.\r\n"
	c.send("SCRIPT KILL", "SET a 1")
	kill := s.expect("SCRIPT KILL")
	delete(s.scripted, "SELECT")
	kill.reply(ok)
	require.Equal(t, 3, s.expect("SET a 1").reply(ok).db)
	c.expect(ok, ok)
}

// Rule: P-92.
func TestUploadBehindUnreadRepliesIsBuffered(t *testing.T) {
	h, s := start(t, master)
	c, value := h.connect(), largeValue(1<<20)
	c.send("GET a")
	s.expect("GET a").reply(value)
	c.expect(value)
	c.paused = true
	const window = 33 // the initial one, and one for the reply
	upload := "SET a " + strings.Repeat("x", 3<<20)
	c.write(strings.Repeat(encode("GET a"), window))
	s.expect("GET a").reply(value)
	c.send(upload)
	h.await("the engine to take the whole pipeline", func() bool { return len(c.out) == 0 })
	c.paused = false
	for range window - 1 {
		s.expect("GET a").reply(null)
	}
	s.expect(upload).reply(ok)
	c.expect(value)
	for range window - 1 {
		c.expect(null)
	}
	c.expect(ok)
}

// The proxy checks its other connections whenever the server closes one, as it does after `timeout`.
//
// Rule: P-45.
func TestHealthChecksDoNotKeepSurplusConnections(t *testing.T) {
	h, s := start(t, master)
	for range 12 {
		h.connect().send("BLPOP a 0")
	}
	var last *call
	for range 12 {
		last = s.expect("BLPOP a 0").reply(nullArray)
	}
	h.advance(25 * time.Second)
	checks := s.count("ROLE")
	last.conn.close()
	require.Greater(t, s.count("ROLE"), checks)
	h.advance(6 * time.Second)
	require.Len(t, s.open(), 8+1) // and the one that asked for the catalogue
}
