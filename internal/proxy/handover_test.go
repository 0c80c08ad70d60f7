package proxy

import (
	"bytes"
	"crypto/tls"
	"encoding/gob"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/testkit/testbed"
)

// visitor is a client from outside of this process, as far as a proxy can tell.
func (b *bench) visitor() *client {
	b.t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(b.t, err)
	defer ln.Close()
	conn, err := net.Dial("tcp", ln.Addr().String())
	require.NoError(b.t, err)
	b.t.Cleanup(func() { conn.Close() })
	there, err := ln.Accept()
	require.NoError(b.t, err)
	defer there.Close()
	f, err := there.(*net.TCPConn).File()
	require.NoError(b.t, err)
	defer f.Close()
	fd, err := unix.Dup(int(f.Fd()))
	require.NoError(b.t, err)
	require.NoError(b.t, unix.SetNonblock(fd, true))
	b.p.Accept(sockets.New(fd, false))
	return &client{t: b.t, conn: conn}
}

// handOver has all go from b to next, as they would between processes.
func (b *bench) handOver(next *bench) {
	b.t.Helper()
	next.p.NumberFrom(b.p.Number())
	b.p.HandOver(&Hands{Room: func() bool { return true }, Take: func(c *State) {
		var wire bytes.Buffer
		got := &State{}
		if err := gob.NewEncoder(&wire).Encode(c); err != nil {
			panic(err)
		}
		if err := gob.NewDecoder(&wire).Decode(got); err != nil {
			panic(err)
		}
		next.p.TakeOver(got)
	}})
}

// Rule: P-112: who he is goes along, and what he sends is asked for once.
func TestAClientIsHandedOverAsWhoHeIs(t *testing.T) {
	b, next, m := newBench(t, Options{}), newBench(t, Options{Reactors: 2}), newMaster(t)
	b.show(m, 1, lease, true)
	next.show(m, 1, lease, true)
	c := b.visitor()
	c.sends("HELLO 3", "SELECT 3", "CLIENT SETNAME app", "CLIENT ID")
	m.is("HELLO 3").answer("%0\r\n")
	m.is("SELECT 3").answer("+OK\r\n")
	c.gets("%0\r\n", "+OK\r\n", "+OK\r\n", ":1\r\n")

	c.sends("INCR a", "INCR b")
	first, second := m.is("INCR a"), m.is("INCR b")
	b.handOver(next)
	c.sends("INCR c", "CLIENT ID", "CLIENT GETNAME", "CLIENT NOBODY")
	first.answer(":1\r\n")
	c.gets(":1\r\n")
	require.Equal(t, 1, b.p.Clients(), "he is owed an answer")
	second.answer(":2\r\n")
	m.is("HELLO 3").answer("%0\r\n")
	m.is("SELECT 3").answer("+OK\r\n")
	m.is("INCR c").answer(":3\r\n")
	m.is("CLIENT NOBODY").answer("-ERR\r\n")
	c.gets(":2\r\n", ":3\r\n", ":1\r\n", "$3\r\napp\r\n", "-ERR\r\n")
	require.Eventually(t, func() bool { return b.p.Clients() == 0 }, patience, time.Millisecond)
	require.Equal(t, 1, next.p.Clients())
	other := next.visitor()
	other.sends("CLIENT ID")
	other.gets(":2\r\n")
	m.idles()
}

// Rule: P-43, P-112: passwords go along as they are.
func TestAPasswordIsHandedOver(t *testing.T) {
	b, next, m := newBench(t, Options{}), newBench(t, Options{}), newMaster(t)
	m.needs("s\xffcret") // no text
	b.show(m, 1, lease, true)
	next.show(m, 1, lease, true)
	c := b.visitor()
	c.sends("AUTH " + m.pass)
	c.gets("+OK\r\n")
	b.handOver(next)
	c.sends("GET a")
	m.is("GET a").answer("$1\r\n1\r\n")
	c.gets("$1\r\n1\r\n")
}

// Rule: P-112: for whom the master remembers something he keeps his connection there.
func TestWhatTheMasterRemembersIsHandedOver(t *testing.T) {
	b, next, m := newBench(t, Options{}), newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	next.show(m, 1, lease, true)
	const subscribed, message = "*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n", "*3\r\n$7\r\nmessage\r\n$1\r\nx\r\n$1\r\n1\r\n"
	multi, watch, listens, blocked := b.visitor(), b.visitor(), b.visitor(), b.visitor()
	multi.sends("MULTI", "INCR a")
	begin := m.is("MULTI")
	begin.answer("+OK\r\n")
	m.is("INCR a").answer("+QUEUED\r\n")
	multi.gets("+OK\r\n", "+QUEUED\r\n")
	watch.sends("WATCH a")
	watched := m.is("WATCH a")
	watched.answer("+OK\r\n")
	watch.gets("+OK\r\n")
	listens.sends("SUBSCRIBE x")
	channel := m.is("SUBSCRIBE x")
	channel.answer(subscribed)
	listens.gets(subscribed)
	blocked.sends("BLPOP a 0", "INCR b")
	pop := m.is("BLPOP a 0")
	incr := m.is("INCR b") // he asks for more before he has his element: it is on its way too
	b.handOver(next)
	channel.answer(message)
	listens.gets(message)
	require.Equal(t, 1, b.p.Clients(), "who is owed more than one answer")

	multi.sends("INCR b")
	m.is("INCR b").answer("+QUEUED\r\n")
	multi.gets("+QUEUED\r\n")
	watch.sends("GET a")
	m.is("GET a").answer("$-1\r\n")
	watch.gets("$-1\r\n")
	other := next.visitor()
	other.sends("GET b")
	own := m.is("GET b")
	own.answer("$-1\r\n")
	require.NotContains(t, []int{begin.on, watched.on, channel.on}, own.on, "it is somebody else's")
	multi.sends("EXEC")
	end := m.is("EXEC")
	require.Equal(t, begin.on, end.on)
	end.answer("*1\r\n:1\r\n")
	multi.gets("*1\r\n:1\r\n")
	watch.sends("UNWATCH")
	end = m.is("UNWATCH")
	require.Equal(t, watched.on, end.on)
	end.answer("+OK\r\n")
	watch.gets("+OK\r\n")
	listens.sends("UNSUBSCRIBE")
	m.is("UNSUBSCRIBE").answer(strings.Replace(subscribed, "$9\r\n", "$11\r\nun", 1))
	require.Contains(t, listens.next(), "unsubscribe")
	pop.answer("*-1\r\n")
	incr.answer(":1\r\n")
	blocked.gets("*-1\r\n", ":1\r\n")
	m.idles()
}

// Rule: P-35, P-44, P-112: who waits for an element waits on, and is moved to the next master
// as he would have been before.
func TestBlockedClientsAreHandedOver(t *testing.T) {
	b, next, m, other := newBench(t, Options{}), newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	next.show(m, 1, lease, true)
	c, lucky := b.visitor(), b.visitor()
	c.sends("BLPOP a 0")
	pop := m.is("BLPOP a 0")
	lucky.sends("BLPOP b 0")
	second := m.is("BLPOP b 0")
	b.handOver(next)
	require.Zero(t, b.p.Clients())
	next.show(m, 1, lease, false)
	m.serves(map[string]string{"CLIENT UNBLOCK " + itoa(pop.on): ":1\r\n", "CLIENT UNBLOCK " + itoa(second.on): ":1\r\n"})
	pop.answer("*-1\r\n")
	second.answer("*2\r\n$1\r\nb\r\n$1\r\n1\r\n") // it came just before
	lucky.gets("*2\r\n$1\r\nb\r\n$1\r\n1\r\n")
	next.show(other, 2, lease, true)
	other.is("BLPOP a 0").answer("*-1\r\n")
	c.gets("*-1\r\n")
}

// Rule: P-112: who waits for a master waits on in the other process.
func TestWhoWaitsForAMasterIsHandedOver(t *testing.T) {
	b, next, m := newBench(t, Options{}), newBench(t, Options{}), newMaster(t)
	c := b.visitor()
	c.sends("SET a 1")
	b.held()
	b.handOver(next)
	next.held()
	next.show(m, 1, lease, true)
	m.is("SET a 1").answer("+OK\r\n")
	c.gets("+OK\r\n")
}

// Rule: P-44, P-112: who is on the way to another master arrives there.
func TestWhoIsMovedIsHandedOver(t *testing.T) {
	b, next, m, replica, other := newBench(t, Options{}), newBench(t, Options{}), newMaster(t), newMaster(t), newMaster(t)
	const subscribed = "*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n"
	replica.becomes(isReplica)
	b.show(m, 1, lease, true)
	c := b.visitor()
	c.sends("SUBSCRIBE x")
	m.is("SUBSCRIBE x").answer(subscribed)
	c.gets(subscribed)
	b.show(m, 1, lease, false)
	b.calm()
	b.show(replica, 2, lease, true)
	b.held()
	next.show(other, 3, lease, true)
	b.handOver(next)
	other.is("subscribe x").answer(subscribed)
}

// keys are what TLS needs on both sides.
func keys(t *testing.T) (server, client *tls.Config) {
	t.Helper()
	server, client, err := testbed.TLS(t.TempDir())
	require.NoError(t, err)
	return server, client
}

// Rule: P-112: whoever speaks TLS can be served here only, and is closed when he is owed nothing.
func TestWhoIsServedByThisProcessStays(t *testing.T) {
	b, next, m := newBench(t, Options{}), newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	server, client := keys(t)
	idle, busy := b.secure(server, client), b.secure(server, client)
	idle.sends("PING")
	m.is("PING").answer("+PONG\r\n")
	idle.gets("+PONG\r\n")
	busy.sends("GET a")
	o := m.is("GET a")
	b.handOver(next)
	idle.gets("closed")
	o.answer("$1\r\n1\r\n")
	busy.gets("$1\r\n1\r\n", "closed")
	require.Zero(t, next.p.Clients())
}

// Rule: P-100, P-112: whose connection to the master speaks TLS goes without it.
func TestWhoIsTiedGoesLater(t *testing.T) {
	server, client := keys(t)
	dial := func(to netip.AddrPort) (sockets.Socket, error) {
		s, err := sockets.Dial(to)
		return s.Encrypt(tls.Client, client), err
	}
	b, next, m := newBench(t, Options{Dial: dial}), newBench(t, Options{Dial: dial}), newSecureMaster(t, server)
	b.show(m, 1, lease, true)
	next.show(m, 1, lease, true)
	c := b.visitor()
	c.sends("MULTI")
	m.is("MULTI").answer("+OK\r\n")
	c.gets("+OK\r\n")
	b.handOver(next)
	c.sends("INCR a")
	m.is("INCR a").answer("+QUEUED\r\n")
	c.gets("+QUEUED\r\n")
	require.Equal(t, 1, b.p.Clients())
	c.sends("EXEC", "GET a")
	m.is("EXEC").answer("*1\r\n:1\r\n")
	m.is("GET a").answer("$1\r\n1\r\n")
	c.gets("*1\r\n:1\r\n", "$1\r\n1\r\n")
	c.sends("CLIENT GETNAME")
	c.gets("$-1\r\n")
	require.Eventually(t, func() bool { return b.p.Clients() == 0 }, patience, time.Millisecond)
	require.Equal(t, 1, next.p.Clients())
}

// Rule: P-112: who has been given away in vain goes on, and so do those who had not gone.
func TestAHandOverInVain(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	idle, busy := b.visitor(), b.visitor()
	busy.sends("GET a")
	o := m.is("GET a")
	gone := make(chan *State, 2)
	b.p.HandOver(&Hands{Room: func() bool { return true }, Take: func(c *State) { gone <- c }})
	busy.sends("GET b")
	idle.sends("GET c")
	b.p.HandOver(nil)
	require.Len(t, gone, 1)
	b.p.TakeOver(<-gone)
	m.serves(map[string]string{"GET c": "$1\r\n3\r\n", "GET b": ""}) // that one is behind another
	idle.gets("$1\r\n3\r\n")
	o.answer("$1\r\n1\r\n$1\r\n2\r\n")
	busy.gets("$1\r\n1\r\n", "$1\r\n2\r\n")
}
