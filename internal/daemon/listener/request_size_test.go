package listener

import (
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// dialExternal opens an external port, which closes with the Server, and connects to it.
func (w *world) dialExternal() *user {
	ln, err := Listen("127.0.0.1", 0, 511, 0)
	require.NoError(w.t, err)
	go func() { _ = w.s.ServeExternal(ln) }()
	return (&world{t: w.t, addr: ln.Addr().String()}).dial()
}

// sendInBackground is for input that the Server may stop reading.
func (u *user) sendInBackground(text string) {
	go func() { _, _ = io.WriteString(u.conn, text) }()
}

// Rule: K-2.29, K-8.3.
func TestExternalRequestLimit(t *testing.T) {
	w := start(t)
	text := strings.Repeat("x", maxExternalRequest-100) // the headers and the first argument count too
	u := w.dialExternal()
	for range 2 {
		u.send(multibulk("PING", text))
		u.expect(bulkText(text))
	}

	// The header is enough, and earlier requests still get their replies.
	u.send("SENTINEL MASTERS\r\n*2\r\n$4\r\nPING\r\n$" + strconv.Itoa(maxExternalRequest) + "\r\n")
	u.expect("*0\r\n")
	u.closed()
	require.Equal(t, 1, strings.Count(w.logs.String(), "Closing client that reached max query buffer length"))

	// These take only 600 KB on the wire, but several megabytes once they are parsed.
	u = w.dialExternal()
	u.sendInBackground(multibulk(append([]string{"PING"}, make([]string, 100_000)...)...))
	u.closed()

	u = w.dial()
	u.send(multibulk("PING", text+text))
	u.expect(bulkText(text + text))
}

// Rule: K-2.29, K-8.3.
func TestSmallRequestsCannotAddUp(t *testing.T) {
	t.Run("subscriptions", func(t *testing.T) {
		u := start(t).dialExternal()
		name := strings.Repeat("x", maxExternalRequest/2-subscriptionCost-1)
		for _, last := range []string{"a", "b"} {
			u.send(multibulk("SUBSCRIBE", name+last))
			require.Equal(t, name+last, u.read().Elems[1].Str)
		}
		u.send("SUBSCRIBE c\r\n")
		u.closed()
	})
	t.Run("tracking prefixes", func(t *testing.T) {
		u := start(t).dialExternal()
		u.ask("CLIENT TRACKING ON BCAST PREFIX "+strings.Repeat("a", maxPrefixBytes), "+OK\r\n")
		u.ask("CLIENT TRACKING ON BCAST PREFIX "+strings.Repeat("b", maxPrefixBytes+1), "-ERR A tracking prefix cannot be longer than 1024 bytes.\r\n")
	})
	t.Run("unread replies", func(t *testing.T) {
		// Without backpressure, the replies would pass this limit and the subscriber would be dropped.
		w := start(t, func(o *Options) { o.OutputPubSub.Hard = 2 * roomWanted })
		u := w.dialExternal()
		u.reply("SUBSCRIBE a")
		const pings = 300
		text := strings.Repeat("x", 100_000)
		u.sendInBackground(strings.Repeat(multibulk("PING", text), pings))
		c := w.s.all()[0]
		eventually(t, func() bool {
			c.mu.Lock()
			defer c.mu.Unlock()
			return c.output.wait != nil || c.dead.Load()
		}, "the connection never waited for the client")
		for range pings {
			u.expect("*2\r\n" + bulkText("pong") + bulkText(text))
		}
	})
}

// Rule: K-8.3.
func TestLongArgumentIsNotCopied(t *testing.T) {
	const size = 32 << 20
	u := start(t).dial()
	text := strings.Repeat("x", size)
	for _, words := range [][]string{{"PING", text}, {"SENTINEL", "MASTER", text}} {
		request := resp.AppendCommand(nil, words...)
		request = append(request, "PING\r\n"...)
		u.send("CLIENT REPLY SKIP\r\n") // the buffers of a long reply would count too
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err := u.conn.Write(request)
		require.NoError(t, err)
		u.expect("+PONG\r\n")
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(size+size/4), words[0])

		runtime.GC()
		runtime.ReadMemStats(&after)
		require.Less(t, after.HeapAlloc, before.HeapAlloc+size/2, "the idle connection still holds the request")
		runtime.KeepAlive(request)
	}
}

// Rule: K-8.3.
func TestAnnouncedLengthReservesNothing(t *testing.T) {
	w := start(t)
	const sent = 100_000
	w.dial().send("*2\r\n$4\r\nPING\r\n$500000000\r\n" + strings.Repeat("x", sent))
	eventually(t, func() bool {
		all := w.s.all()
		return len(all) == 1 && all[0].inLen.Load() > sent
	}, "not read")
	require.Less(t, w.s.all()[0].inCap.Load(), int64(2*sent))
}
