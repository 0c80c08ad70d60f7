package listener

import (
	"io"
	"math/rand/v2"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
)

// The replies come in order, however requests are mixed and cut into packets.
func TestRepliesComeInOrder(t *testing.T) {
	mixed(t, start(t))
}

// The same while looks at the core come and go.
func TestRepliesAndLooksComeInOrder(t *testing.T) {
	w := start(t)
	w.loop.looks.Store(true)
	w.loop.some.Store(true)
	mixed(t, w)
}

// A system that has no epoll descriptor left for us loses nothing but speed.
func TestWithoutHangups(t *testing.T) {
	mixed(t, startAs(t, withoutHangups))
	endings(t, startAs(t, withoutHangups))
}

func withoutHangups(s *Server) {
	if s.hangups != nil {
		s.hangups.Close()
	}
	s.hangups = nil
}

// mixed has clients send requests of all kinds, and compares the replies.
func mixed(t *testing.T, w *world) {
	w.loop.do(func() { w.s.Show("mymaster", "127.0.0.1", 6379, false) })
	large := strings.Repeat("x", 3*bigRequest)
	kinds := []struct{ request, reply string }{
		{multibulk("PING"), "+PONG\r\n"},
		{"PING\r\n", "+PONG\r\n"},
		{multibulk("PING", "x"), bulkText("x")},
		{multibulk("PING", large), bulkText(large)},
		{multibulk("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n"},
		{multibulk("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "other"), "*-1\r\n"},
		{multibulk("SENTINEL", "masters"), "*0\r\n"},
		{multibulk("SENTINEL", "myid"), bulkText("myid")},
		{multibulk("CLIENT", "GETNAME"), "$-1\r\n"},
		{"\r\n", ""},
	}
	var wg sync.WaitGroup
	for seed := range uint64(16) {
		u, rng := w.dial(), rand.New(rand.NewPCG(seed, 1))
		wg.Go(func() {
			for range 40 {
				var in, want strings.Builder
				for range 1 + rng.IntN(20) {
					k := kinds[rng.IntN(len(kinds))]
					if k.request != "\r\n" && len(k.request) > bigRequest && rng.IntN(4) > 0 {
						k = kinds[0]
					}
					in.WriteString(k.request)
					want.WriteString(k.reply)
				}
				text, cuts := in.String(), rand.New(rand.NewPCG(rng.Uint64(), 2))
				sent := make(chan struct{})
				go func() {
					defer close(sent)
					for len(text) > 0 {
						n := min(len(text), 1+cuts.IntN(1+cuts.IntN(20000)))
						if _, err := io.WriteString(u.conn, text[:n]); err != nil {
							t.Error(err)
							return
						}
						text = text[n:]
					}
				}()
				got := make([]byte, want.Len())
				if _, err := io.ReadFull(u.r, got); err != nil || string(got) != want.String() {
					t.Errorf("seed %d: %v: %.200q instead of %.200q", seed, err, got, want.String())
					return
				}
				<-sent // what has no reply may still be on its way
			}
		})
	}
	wg.Wait()
}

// Who sends and shuts its side at once is answered, and let go.
func TestTheEndIsSeen(t *testing.T) { endings(t, start(t)) }

func endings(t *testing.T, w *world) {
	for range 200 {
		u := w.dial()
		u.send(strings.Repeat("PING\r\n", 3))
		require.NoError(t, u.conn.(*net.TCPConn).CloseWrite())
		u.expect(strings.Repeat("+PONG\r\n", 3))
		u.closed()
	}
	eventually(t, func() bool { return w.s.connected() == 0 }, "clients remain")
}

// A client that sends requests without reading the replies delays no other client.
func TestClientThatDoesNotReadDelaysNoOther(t *testing.T) {
	w := start(t)
	w.loop.do(func() { w.s.Show("large", strings.Repeat("x", 32<<10), 6379, false) })
	u := w.dial()
	u.ask("PING", "+PONG\r\n")
	c := w.s.all()[0]
	stuck := func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.output.pending > roomWanted
	}
	for !stuck() {
		before := w.s.stats.commands.Load()
		u.send(multibulk("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "large"))
		eventually(t, func() bool { return w.s.stats.commands.Load() > before || stuck() }, "not answered")
	}
	for range 10 {
		other := w.dial()
		other.ask("PING", "+PONG\r\n")
		other.conn.Close()
	}
}

// A client that says nothing can be killed.
func TestKillWhileIdle(t *testing.T) {
	w := start(t)
	killer := w.dial()
	for range 100 {
		u := w.dial()
		u.ask("PING", "+PONG\r\n")
		require.Equal(t, resp.Integer, killer.reply("CLIENT KILL ADDR "+u.conn.LocalAddr().String()).Kind)
		u.closed()
	}
	eventually(t, func() bool { return w.s.connected() == 1 }, "clients remain")
}

// The end may come together with the last request, and be told when that has been
// read and answered.
func TestTheEndIsToldLate(t *testing.T) {
	busy, over := make(chan struct{}), make(chan struct{})
	w := startAs(t, busyWith("client|getname", busy, over))
	u := w.dial()
	u.send("CLIENT GETNAME\r\n")
	<-busy
	w.s.mu.Lock() // hangups needs it
	u.send("PING\r\n")
	require.NoError(t, u.conn.(*net.TCPConn).CloseWrite())
	close(over)
	u.expect("+PONG\r\n")
	w.s.mu.Unlock()
	u.closed()
}

// busyWith has the handler of a command say that it is called, and wait.
func busyWith(name string, busy, over chan struct{}) func(*Server) {
	return func(s *Server) {
		s.handlers[s.o.Table.Original(name).ID] = func(*client, *command.Command, [][]byte) {
			close(busy)
			<-over
		}
	}
}

// The far end of a connection that is killed sees it at once, whatever its own
// goroutine is at.
func TestKillWhileBusy(t *testing.T) {
	busy, over := make(chan struct{}), make(chan struct{})
	w := startAs(t, busyWith("client|getname", busy, over))
	u := w.dial()
	u.send("CLIENT GETNAME\r\n")
	<-busy
	w.dial().ask("CLIENT KILL ADDR "+u.conn.LocalAddr().String(), ":1\r\n")
	u.closed()
	close(over)
	eventually(t, func() bool { return w.s.connected() == 1 }, "it remains")
}

// What a long write came to is not taken for that of a short one to a socket that
// has been closed since.
func TestAWriteToAClosedSocketWritesNothing(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	sock, err := net.Dial("tcp", ln.Addr().String())
	require.NoError(t, err)
	c := newClient(start(t).s, sock, sock)
	n, err := c.tryWrite([]byte(strings.Repeat("x", 1000)))
	require.NoError(t, err)
	require.Equal(t, 1000, n)
	sock.Close()
	n, err = c.tryWrite([]byte("short"))
	require.Error(t, err)
	require.Zero(t, n)
}

// Who has its last reply is no client any more for others, though its socket lingers.
func TestWhoIsLeavingIsNotListed(t *testing.T) {
	w := start(t)
	u := w.dial()
	for range 200 {
		other := w.dial()
		other.ask("CLIENT SETNAME other", "+OK\r\n")
		other.ask("SUBSCRIBE a", "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n")
		other.send("*1\r\nx\r\n")
		other.expect("-ERR Protocol error: expected '$', got 'x'\r\n")
		require.NotContains(t, u.bulk("CLIENT LIST"), "name=other")
		require.Contains(t, u.bulk("INFO stats"), "pubsub_channels:0\r\n")
		require.Equal(t, resp.Int(0), u.reply("CLIENT KILL LADDR "+u.conn.RemoteAddr().String()))
	}
}
