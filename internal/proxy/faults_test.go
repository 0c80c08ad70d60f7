package proxy

import (
	"errors"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/proxy/sockets"
)

// Rule: P-7, P-42: who leaves gets all that he is owed first, however slowly he reads.
func TestWhoLeavesGetsTheWholeAnswer(t *testing.T) {
	for name, leave := range map[string]func(*bench, *client){
		"QUIT":        func(_ *bench, c *client) { c.sends("QUIT") },
		"ends a side": func(_ *bench, c *client) { require.NoError(t, c.conn.(interface{ CloseWrite() error }).CloseWrite()) },
		"drain":       func(b *bench, _ *client) { b.p.Drain() },
	} {
		t.Run(name, func(t *testing.T) {
			b, m := newBench(t, Options{}), newMaster(t)
			b.show(m, 1, lease, true)
			c, other := b.client(), b.client()
			c.sends("GET a")
			o := m.is("GET a")
			leave(b, c)
			long := "$250000\r\n" + strings.Repeat("x", 250000) + "\r\n" // more than a socket takes
			o.answer(long)
			if name != "drain" {
				for range 100 { // it fetches all that it wants to before he reads
					other.sends("CLIENT GETNAME")
					other.gets("$-1\r\n")
				}
			}
			require.Equal(t, len(long), len(c.next()))
			if name == "QUIT" {
				c.gets("+OK\r\n")
			}
			c.gets("closed")
		})
	}
}

// Rule: P-44: WAIT does not depend on who uses the connection that had the write.
func TestWaitBehindAWriteOnAnotherConnection(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, other := b.client(), b.client()
	c.sends("SET a 1")
	m.is("SET a 1").answer("+OK\r\n")
	c.gets("+OK\r\n")
	other.sends("SUBSCRIBE x")
	m.is("SUBSCRIBE x").answer("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
	other.gets("*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n")
	c.sends("WAIT 1 0")
	m.is("PING").answer("+PONG\r\n")
	m.is("SPUBLISH __gosentinel__:wait ").answer("-ERR unknown command 'SPUBLISH'\r\n") // of an older server
	m.is("WAIT 1 0").answer(":1\r\n")
	c.gets(":1\r\n")
}

// Rule: P-11, P-44: who waits for an element keeps the lease that its answer needs. Without it he
// would have his null answer long before his timeout.
func TestWhoWaitsForAnElementKeepsTheLease(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	b.client().sends("BLPOP a 60")
	m.is("BLPOP a 60")
	require.True(t, b.p.Writes())
	for range 3 {
		b.pass(sweepPeriod)
		require.Eventually(t, b.p.Writes, patience, time.Millisecond)
	}
}

// Rule: P-45: who is gone gets no element, whatever he had asked for before.
func TestWhoIsGonePopsNothingBehindAnotherRequest(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("GET a", "BLPOP a 0")
	o := m.is("GET a")
	m.is("BLPOP a 0")
	require.NoError(t, c.conn.Close())
	other := b.client()
	other.sends("CLIENT GETNAME") // the proxy has seen that he is gone
	other.gets("$-1\r\n")
	o.answer("$-1\r\n")
	select {
	case number := <-m.ended:
		require.Equal(t, o.on, number)
	case <-time.After(patience):
		t.Fatal("the server still waits for an element for him")
	}
}

// Rule: P-44, P-46: who was not subscribed writes as anybody does.
func TestARefusedSubscriptionIsNone(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("SUBSCRIBE x", "GET a")
	m.is("SUBSCRIBE x").answer("-NOPERM No permissions to access a channel\r\n")
	m.is("GET a").answer("$-1\r\n")
	c.gets("-NOPERM No permissions to access a channel\r\n", "$-1\r\n")
	b.show(m, 1, lease, false)
	b.calm()
	c.sends("INCR a")
	b.held() // for a lease
	m.idles()
}

// Rule: P-44: QUIT and RESET end a transaction that the former master had begun.
func TestQuitAndResetBehindALostTransaction(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	quits, resets := b.client(), b.client()
	for _, c := range []*client{quits, resets} {
		c.sends("MULTI")
		m.is("MULTI").answer("+OK\r\n")
		c.gets("+OK\r\n")
	}
	b.show(m, 1, lease, false)
	m.hangUp()
	b.show(next, 2, lease, true)
	quits.sends("QUIT")
	quits.gets("+OK\r\n", "closed")
	resets.sends("RESET", "SET a 1")
	next.is("RESET").answer("+RESET\r\n")
	next.is("SET a 1").answer("+OK\r\n")
	resets.gets("+RESET\r\n", "+OK\r\n")
}

// Rule: P-92: a client who always asks before he has all answers costs no more for it.
func TestEndlessPipelineIsForgotten(t *testing.T) {
	b := &backend{r: &reactor{}}
	b.ask(request{class: reads, size: noCopy})
	for range 100 * maxAsked {
		b.ask(request{class: reads, size: noCopy})
		b.settle(b.head(), true)
	}
	require.Less(t, cap(b.asked), 4*maxAsked)
}

// Rule: P-42: what an answer is does not depend on what its pieces begin with.
func TestPiecesOfAnAnswer(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("HELLO 3", "GET a")
	o := m.is("HELLO 3")
	o.answer("%1\r\n$2\r\na")
	c.begins("%1\r\n$2\r\na")
	o.answer("-\r\n:1\r\n")
	c.gets("%1\r\n$2\r\na-\r\n:1\r\n")
	m.is("GET a").answer("_\r\n")
	c.gets("_\r\n")
	c.sends("CLIENT GETNAME") // the proxy knows that he speaks RESP3
	c.gets("_\r\n")
}

// Rule: P-45: a long request whose end does not come any more is given up, at the server too.
func TestHalfALongRequest(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("GET a")
	o := m.is("GET a")
	c.writes("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$60000\r\n" + strings.Repeat("x", 40000))
	require.NoError(t, c.conn.Close())
	o.answer("$-1\r\n")
	select {
	case number := <-m.ended:
		require.Equal(t, o.on, number)
	case <-time.After(patience):
		t.Fatal("the server still waits for the rest")
	}
	m.idles()
}

// Rule: P-42: who ends his side has all answered that he has asked for, however slowly he reads.
func TestWhoEndsHisSideAndReadsSlowly(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, time.Hour, true)
	other := b.client()
	for size := 200_000; size < 400_000; size += unreadMost / 8 { // some are more than a socket takes, and less than is fetched for him
		c := b.client()
		c.sends("GET a")
		long := "$" + itoa(size) + "\r\n" + strings.Repeat("x", size) + "\r\n"
		o := m.is("GET a")
		go o.answer(long)
		for range 20 {
			other.sends("CLIENT GETNAME")
			other.gets("$-1\r\n")
		}
		c.sends("CLIENT GETNAME")
		require.NoError(t, c.conn.(interface{ CloseWrite() error }).CloseWrite())
		for range 20 {
			other.sends("CLIENT GETNAME")
			other.gets("$-1\r\n")
		}
		require.Equal(t, len(long), len(c.next()))
		c.gets("$-1\r\n", "closed")
	}
}

// Rule: P-42: who has sent all before he is looked at gets all answers, also when the proxy
// gives them by itself.
func TestManyRequestsAtOnce(t *testing.T) {
	b := newBench(t, Options{})
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	conn, err := net.Dial("tcp", ln.Addr().String())
	require.NoError(t, err)
	defer conn.Close()
	c := &client{t: t, conn: conn}
	const many = 3000
	c.sends(strings.Split(strings.Repeat("CLIENT GETNAME|", many-1)+"CLIENT GETNAME", "|")...)
	there, err := ln.Accept()
	require.NoError(t, err)
	f, err := there.(*net.TCPConn).File()
	require.NoError(t, err)
	fd, err := unix.Dup(int(f.Fd()))
	require.NoError(t, err)
	require.NoError(t, unix.SetNonblock(fd, true))
	require.NoError(t, errors.Join(f.Close(), there.Close()))
	b.p.Accept(sockets.New(fd, false))
	for range many {
		c.gets("$-1\r\n")
	}
}

// Rule: P-54, P-92: who has waited in vain, and has gone, is forgotten.
func TestWhoHasWaitedInVainIsForgotten(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, false)
	const many = 20
	for range many {
		c := b.client()
		c.sends("SET a 1")
		b.held()
		b.pass(2 * hold)
		require.Contains(t, c.next(), "not executed")
		c.sends("QUIT")
		c.gets("+OK\r\n", "closed")
		b.calm()
	}
	b.p.Close()
	require.Less(t, len(b.p.reactors[0].held), many/2)
}

// Rule: P-57: a connection that comes to nothing makes room for the next, whatever ended it.
func TestManyWhosePasswordHasChanged(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	m.needs("old")
	next.needs("new")
	b.show(m, 1, lease, true)
	var all []*client
	for range openingMost + 8 {
		c := b.client()
		c.sends("AUTH old")
		c.gets("+OK\r\n")
		all = append(all, c)
	}
	b.show(next, 2, lease, false)
	for _, c := range all {
		c.sends("GET a")
	}
	for _, c := range all {
		c.gets("closed")
	}
}
