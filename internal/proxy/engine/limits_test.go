package engine_test

import (
	"crypto/tls"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/engine"
)

func (h *harness) limitClientBuffer(size int64) {
	limits := roomy
	limits.ClientBuffer = size
	h.SetLimits(limits)
}

// Rule: P-92.
func TestLargeTransactionReplyIsStreamed(t *testing.T) {
	results := array(largeValue(6 << 20))
	for name, send := range map[string]func(*client){
		"whole":    func(c *client) { c.send("MULTI", "GET b", "EXEC") },
		"stepwise": func(c *client) { c.send("MULTI").send("GET b").send("EXEC") },
	} {
		t.Run(name, func(t *testing.T) {
			each(t, writable, func(t *testing.T, h *harness, s *server) {
				h.limitClientBuffer(4 << 20)
				c := h.connect()
				send(c)
				// The client reads only between the server's writes, so each part must fit the limit.
				call, rest := s.expect("EXEC GET b"), results
				for ; len(rest) > 1<<20; rest = rest[1<<20:] {
					call.replyPart(rest[:1<<20])
					h.settle()
				}
				call.reply(rest)
				c.expect(ok, queued, results)
				c.roundTrip(s, "GET b")
			})
		})
	}
}

// Rule: P-92.
func TestBufferedReplyMayFillTheLimit(t *testing.T) {
	h, first, second := startCluster(t)
	h.limitClientBuffer(8 << 20)
	c := h.connect().send("GET b", "GET a")
	value := largeValue(7 << 20)
	second.expect("GET a").reply(value)
	h.settle()
	first.expect("GET b").reply(null)
	c.expect(null, value)
}

// Rule: P-92.
func TestBufferedPartOfAReplyCountsOnce(t *testing.T) {
	h, first, second := startCluster(t)
	h.limitClientBuffer(8 << 20)
	c := h.connect().send("GET b", "GET a")
	value := largeValue(7 << 20)
	call := second.expect("GET a").replyPart(value[:6<<20])
	h.await("the part to be buffered", func() bool { return h.Stats().BufferedBytes >= 6<<20 })
	h.settle()
	first.expect("GET b").reply(null)
	c.expect(null)
	call.reply(value[6<<20:])
	c.expect(value)
}

// Rule: P-92.
func TestRequestForAllMastersIsCopiedOnce(t *testing.T) {
	h, first, second := startCluster(t)
	h.limitClientBuffer(6 << 20)
	command := "FUNCTION RESTORE " + strings.Repeat("x", 2<<20)
	c := h.connect().send(command)
	first.expect(command).reply(ok)
	second.expect(command).reply(ok)
	c.expect(ok)
}

// Rule: P-92.
func TestLimitIsCheckedBeforeARequestIsCopied(t *testing.T) {
	for command, limit := range map[string]int64{"SET b": 3 << 20, "SUBSCRIBE": 8 << 20, "HSCAN b 0 MATCH": 8 << 20, "UNKNOWN": 6 << 20} {
		t.Run(command, func(t *testing.T) {
			h, s := start(t, cluster)
			h.limitClientBuffer(limit)
			h.connect().send(command + " " + strings.Repeat("x", 2<<20)).expect(closed)
			require.Zero(t, s.count(command))
			require.EqualValues(t, 1, h.Stats().ClosedOverLimit)
		})
	}
}

// Rule: P-92.
func TestLargeLoginIsRejected(t *testing.T) {
	h, s := start(t, master)
	for _, command := range []string{"AUTH default ", "HELLO 3 AUTH default "} {
		c := h.connect()
		c.roundTrip(s, "GET a")
		c.send(command+strings.Repeat("x", 100_000), "GET a").expectContains("limited to 64 kB")
		c.expect(closed)
	}
}

// Rule: P-95.
func TestIdleTimeout(t *testing.T) {
	h, s := start(t, master)
	idle, active, blocked, subscriber := h.connect(), h.connect(), h.connect().send("BLPOP a 0"), h.connect()
	subscriber.send("SUBSCRIBE news").expectContains("news")
	pop := s.expect("BLPOP a 0")
	h.advance(time.Hour / 2)
	idle.expectNothing()
	active.roundTrip(s, "GET a")

	limits := roomy
	limits.IdleTimeout = 10 * time.Second
	h.SetLimits(limits)
	h.advance(9 * time.Second)
	idle.expect(closed)
	pop.reply(ok)
	blocked.expect(ok)
	active.expectNothing()
	h.advance(2 * time.Second)
	active.expect(closed)
	blocked.expectNothing()
	subscriber.expectNothing()
	require.EqualValues(t, 2, h.Stats().ClosedIdle)
}

// Rule: P-93.
func TestRefusalsAreLoggedAtALimitedRate(t *testing.T) {
	h := newHarness(t, master)
	h.SetLimits(engine.Limits{ClientBuffer: 1 << 20, TotalBuffer: 1 << 20})
	for range 5 {
		h.connect()
	}
	require.Equal(t, 1, strings.Count(h.logged(), "max-clients is reached"))
	h.advance(10 * time.Second)
	h.connect()
	require.Equal(t, 2, strings.Count(h.logged(), "max-clients is reached"))
	require.Contains(t, h.logged(), "suppressed=4")

	h.SetLimits(roomy)
	h.connectTo(engine.Main, &tls.Config{}, &tls.Config{ServerName: "proxy"}).write("PING\r\n").expect(closed)
	h.await("the log line", func() bool { return strings.Contains(h.logged(), "the TLS handshake failed") })
	require.Contains(t, h.logged(), "no certificates configured")
}

// Rule: P-114.
func TestCommandStats(t *testing.T) {
	h, first, second := startCluster(t)
	c := h.connect().send("MULTI", "SET b 1", "EXEC")
	first.expect("EXEC SET b 1").reply(array(ok))
	c.expect(ok, queued, array(ok))
	c.send("MGET a b")
	second.expect("MGET a").reply(array(null))
	first.expect("MGET b").reply(array(null))
	c.expect(array(null, null))
	first.scripted["COMMAND GETKEYS"] = "-ERR Invalid command specified\r\n"
	for i := range 3 {
		c.send("invented" + strconv.Itoa(i)).expectContains("unknown command")
	}

	got := map[string][2]uint64{}
	for name, stats := range h.Stats().Commands {
		got[name] = [2]uint64{stats.Calls, stats.Latency.Buckets[0]}
	}
	want := map[string][2]uint64{"multi": {1, 0}, "set": {1, 0}, "exec": {1, 1}, "mget": {1, 1}, "unknown": {3, 3}}
	require.Equal(t, want, got)
}
