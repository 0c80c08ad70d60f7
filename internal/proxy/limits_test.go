package proxy

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
)

func itoa(n int) string { return strconv.Itoa(n) }

// Rule: P-93.
func TestMaxClients(t *testing.T) {
	b := newBench(t, Options{MaxClients: 2})
	first, _ := b.client(), b.client()
	b.client().gets("-ERR max number of clients reached\r\n", "closed")
	first.sends("QUIT")
	first.gets("+OK\r\n", "closed")
	require.NoError(t, testbed.Until(patience, func() error { // it is closed first, and counted then
		if n := b.p.Clients(); n > 1 {
			return fmt.Errorf("%d clients", n)
		}
		return nil
	}))
	last := b.client()
	last.sends("QUIT")
	last.gets("+OK\r\n", "closed")
}

// Rule: P-93: clients of the read-only address count, as they need descriptors too.
func TestMaxClientsOfTwoAddresses(t *testing.T) {
	b := newBench(t, Options{MaxClients: 2})
	beside := newBench(t, Options{Beside: b.p})
	first, _ := b.client(), beside.client()
	for _, full := range []*bench{b, beside} {
		full.client().gets("-ERR max number of clients reached\r\n", "closed")
		require.Equal(t, 1, full.p.Clients())
	}
	first.sends("QUIT")
	first.gets("+OK\r\n", "closed")
	require.NoError(t, testbed.Until(patience, func() error {
		if n := b.p.Clients(); n > 0 {
			return fmt.Errorf("%d clients", n)
		}
		return nil
	}))
	_ = beside.client()
	beside.client().gets("-ERR max number of clients reached\r\n", "closed")
	b.p.SetMaxClients(3)
	last := beside.client()
	last.sends("QUIT")
	last.gets("+OK\r\n", "closed")
}

// Rule: P-90: what is no request is told as the server tells it, behind all that was asked
// before, and ends the connection.
func TestWhatIsNoRequest(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	for sent, want := range map[string]string{
		"*1\r\nGET\r\n":            "-ERR Protocol error: expected '$', got 'G'\r\n",
		"*x\r\n":                   "-ERR Protocol error: invalid multibulk length\r\n",
		"*1\r\n$-5\r\n":            "-ERR Protocol error: invalid bulk length\r\n",
		"SET \"a\r\n":              "-ERR Protocol error: unbalanced quotes in request\r\n",
		strings.Repeat("a", 70000): "-ERR Protocol error: too big inline request\r\n",
	} {
		c := b.client()
		c.sends("GET a")
		o := m.is("GET a")
		c.writes(sent)
		o.answer("$-1\r\n")
		c.gets("$-1\r\n", want, "closed")
	}
	browser := b.client()
	browser.writes("POST / HTTP/1.1\r\nHost: redis\r\n\r\nSET a 1\r\n")
	browser.gets("closed")
	m.idles()
}

// Rule: P-92: a long request, and a long reply, pass in pieces.
func TestLongRequestsAndReplies(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	long := strings.Repeat("x", 3<<20)
	go func() {
		o := <-m.asked
		if o.text == "SET a "+long {
			o.answer("+OK\r\n")
		}
		o = <-m.asked
		o.answer("$" + itoa(len(long)) + "\r\n" + long + "\r\n")
	}()
	c.sends("SET a "+long, "GET a")
	c.gets("+OK\r\n", "$"+itoa(len(long))+"\r\n"+long+"\r\n")
}

// Rule: P-92, I-47: for who does not read nothing is fetched.
func TestNothingIsFetchedForWhoDoesNotRead(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, other := b.client(), b.client()
	c.sends("GET a")
	o := m.is("GET a")
	text := strings.Repeat("x", 1<<20)
	require.NoError(t, o.conn.SetWriteDeadline(time.Now().Add(time.Second)))
	_, err := o.conn.Write([]byte("$" + itoa(64*len(text)) + "\r\n"))
	sent := 0
	for ; err == nil && sent < 64; sent++ {
		_, err = o.conn.Write([]byte(text))
	}
	require.ErrorIs(t, err, os.ErrDeadlineExceeded, "it takes all")
	other.sends("GET a")
	m.is("GET a").answer(":1\r\n")
	other.gets(":1\r\n")
}

// Rule: P-44: what would make a connection of the server's own of a client is refused.
func TestWhatIsNotPassedOn(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	for _, name := range []string{"SYNC", "MONITOR", "REPLICAOF a 1", "FAILOVER"} {
		c.sends(name)
		require.Contains(t, c.next(), "is not supported through the proxy")
	}
	m.idles()
}

// Rule: P-43, P-44: what is remembered for a client, the proxy remembers.
func TestWhatIsRemembered(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, other := b.client(), b.client()
	c.sends("CLIENT SETNAME me", "CLIENT GETNAME", "CLIENT ID", "CLIENT SETINFO lib-name x", "HELLO 3", "SELECT 2", "GET a")
	m.is("HELLO 3").answer("%1\r\n+proto\r\n:3\r\n")
	m.is("SELECT 2").answer("+OK\r\n")
	m.is("GET a").answer("_\r\n")
	c.gets("+OK\r\n", "$2\r\nme\r\n", ":1\r\n", "+OK\r\n", "%1\r\n+proto\r\n:3\r\n", "+OK\r\n", "_\r\n")
	other.sends("GET a")
	for range 2 { // by the same connection, which is brought back
		o := <-m.asked
		require.Contains(t, []string{"HELLO 2", "SELECT 0"}, o.text)
		o.answer("+OK\r\n")
	}
	m.is("GET a").answer("$-1\r\n")
	other.gets("$-1\r\n")
	c.sends("RESET", "CLIENT GETNAME", "GET a")
	for range 2 {
		(<-m.asked).answer("+OK\r\n")
	}
	m.is("RESET").answer("+RESET\r\n")
	m.is("GET a").answer("$-1\r\n")
	c.gets("+RESET\r\n", "$-1\r\n", "$-1\r\n")
}

// Rule: P-45: who is gone gets no element.
func TestWhoIsGonePopsNothing(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("BLPOP a 0")
	o := m.is("BLPOP a 0")
	require.NoError(t, c.conn.Close())
	select {
	case number := <-m.ended:
		require.Equal(t, o.on, number)
	case <-time.After(patience):
		t.Fatal("the server still waits for an element for him")
	}
}

// Rule: P-7.
func TestDrain(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	idle, busy := b.client(), b.client()
	busy.sends("SET a 1")
	o := m.is("SET a 1")
	b.p.Drain()
	idle.gets("closed")
	o.answer("+OK\r\n")
	busy.gets("+OK\r\n", "closed")
}
