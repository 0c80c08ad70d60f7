package router

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// intercept makes the test, not the fake node, reply to a set-up command.
func (n *fake) intercept(command string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.manual = command
}

// newcomer returns a client that is younger than all connections to the nodes.
func (b *bench) newcomer() *client {
	probe := b.client() // the reactor reads its clock once per round
	probe.sends("CLIENT GETNAME")
	probe.gets("$-1\r\n")
	return b.client()
}

// Rule: P-43: a new client's request waits for the reply to RESET, however short hold is.
func TestRequestWaitsForReset(t *testing.T) {
	b, first, _ := two(t, Options{})
	b.warm("b", first)
	first.intercept("RESET")
	b.p.SetHold(time.Nanosecond)
	c := b.newcomer()
	c.sends("DEL b", "GET b")
	reset := first.is("RESET")
	b.newcomer()
	first.idles()
	reset.answer("+RESET\r\n")
	del := first.is("DEL b")
	require.Equal(t, reset.on, del.on)
	first.is("GET b")
	del.answer(":1\r\n$-1\r\n")
	c.gets(":1\r\n", "$-1\r\n")
}

// Rule: P-43: if a node refuses RESET, a new client cannot bypass a new password on an old connection.
func TestRefusedResetNeedsNewConnection(t *testing.T) {
	b, first, _ := two(t, Options{})
	old := b.client()
	old.sends("GET b")
	first.is("GET b").answer("$-1\r\n")
	old.gets("$-1\r\n")
	first.intercept("RESET")
	first.needs("secret")

	c := b.newcomer()
	c.sends("DEL b")
	first.is("RESET").answer("-ERR unknown command 'RESET'\r\n")
	c.gets("-NOAUTH Authentication required.\r\n")
	c = b.newcomer()
	c.sends("DEL b")
	c.gets("-NOAUTH Authentication required.\r\n")

	old.sends("GET b")
	first.is("GET b").answer("$-1\r\n")
	old.gets("$-1\r\n")
}

// Rule: P-43: a RESP3 client is not served by a connection that refused HELLO.
func TestRefusedHelloClosesClient(t *testing.T) {
	b, _, second := two(t, Options{})
	second.needs("secret")
	c := b.client()
	c.sends("HELLO 3", "DEL a")
	require.Equal(t, byte('%'), c.next()[0])
	c.gets("closed")
	second.idles()
}

// Rule: P-43: if the node that watches a client's keys refuses its new login, EXEC does not run as the previous user.
func TestRefusedLoginOnWatchingConnection(t *testing.T) {
	b, first, second := two(t, Options{})
	first.intercept("AUTH reader r")
	c := b.client()
	c.sends("WATCH a", "AUTH reader r", "MULTI", "DEL a", "EXEC")
	second.is("WATCH a").answer("+OK\r\n")
	first.is("AUTH reader r").answer("+OK\r\n")
	c.gets("+OK\r\n", "+OK\r\n", "closed")
	second.idles()
}

// Rule: P-43: a connection that was opened for a request that timed out is not used after the client has logged out.
func TestLateConnectionKeepsItsUser(t *testing.T) {
	for _, request := range []string{"BLPOP a 0", "SUBSCRIBE x"} {
		b, n := newBench(t, Options{}), newFake(t)
		b.show(nil, n)
		n.needs("secret")
		c := b.client()
		c.sends("AUTH secret", "WATCH a") // occupies the connection that has logged in
		n.is("WATCH a").answer("+OK\r\n")
		c.gets("+OK\r\n", "+OK\r\n")
		other := b.client()
		other.sends("AUTH secret", "GET a") // makes its connection the shared one
		n.is("GET a").answer("$-1\r\n")
		other.gets("+OK\r\n", "$-1\r\n")

		n.intercept("PING")
		b.p.SetHold(time.Millisecond)
		other.sends(request)
		greeting := n.is("PING")
		require.Contains(t, other.next(), "not executed")
		n.intercept("")
		b.p.SetHold(patience)
		greeting.answer("+PONG\r\n")
		other.sends("RESET", request)
		other.gets("+RESET\r\n", "-NOAUTH Authentication required.\r\n")
		n.idles()
	}
}
