package proxy

import (
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/proxy/sockets"
)

// does sends a command that the master accepts, and returns it as the master received it.
func (c *client) does(m *master, command string) order {
	c.t.Helper()
	c.sends(command)
	o := m.is(command)
	o.answer("+OK\r\n")
	c.gets("+OK\r\n")
	return o
}

// closedWithoutRequest expects that the proxy closes the connection of o and has sent nothing after o.
func (m *master) closedWithoutRequest(o order) {
	m.t.Helper()
	for {
		select {
		case number := <-m.ended:
			if number != o.on {
				continue
			}
			for range len(m.asked) {
				next := <-m.asked
				require.NotEqual(m.t, o.on, next.on, "%q was sent after %q", next.text, o.text)
				m.asked <- next
			}
			return
		case <-time.After(patience):
			m.t.Fatalf("the connection is still open after %q", o.text)
		}
	}
}

// Rule: P-43: a request is not sent on a pooled or a new connection whose set-up fails.
func TestFailedSetupSendsNoRequest(t *testing.T) {
	for _, c := range []struct{ setup, refusal string }{
		{"AUTH reader r", "-WRONGPASS invalid username-password pair or user is disabled.\r\n"},
		{"AUTH reader r", "+QUEUED\r\n"},
		{"SELECT 3", "-NOPERM this user has no permissions to run the 'select' command\r\n"},
		{"HELLO 3", "-NOPROTO unsupported protocol version\r\n"},
	} {
		for _, readOnly := range []bool{false, true} {
			b, m := newBench(t, Options{ReadOnly: readOnly}), newMaster(t)
			b.show(m, 1, lease, true)
			client, other := b.client(), b.client()
			client.does(m, c.setup)
			next := newMaster(t)
			b.show(next, 2, lease, true)
			pooled := other.does(next, "GET a")

			client.sends("DEL a")
			for attempt := range 2 {
				o := next.is(c.setup)
				require.Equal(t, attempt == 0, o.on == pooled.on)
				o.answer(c.refusal)
				next.closedWithoutRequest(o)
			}
			client.gets("closed")
		}
	}
}

// Rule: P-43: a user without the permission for SELECT works in database 0, whatever the pooled connection had selected.
func TestUserWithoutSelect(t *testing.T) {
	for _, reply := range []string{"+OK\r\n", "-NOPERM no\r\n"} {
		b, m := newBench(t, Options{}), newMaster(t)
		b.show(m, 1, lease, true)
		app, admin := b.client(), b.client()
		app.does(m, "AUTH app p")
		app.sends("WATCH a") // keeps its connection away from the administrator
		watch := m.is("WATCH a")
		admin.does(m, "AUTH admin a")
		pooled := admin.does(m, "SELECT 3")
		watch.answer("+OK\r\n")
		app.gets("+OK\r\n")
		app.sends("SELECT 1", "UNWATCH") // a refusal keeps that connection out of the pool
		m.is("SELECT 1").answer("-NOPERM no\r\n")
		m.is("UNWATCH").answer("+OK\r\n")
		app.gets("-NOPERM no\r\n", "+OK\r\n")

		app.sends("SET a 1")
		o := m.is("SELECT 0") // still as the administrator
		m.is("AUTH app p")
		o.answer(reply + "+OK\r\n")
		if reply[0] == '-' {
			m.closedWithoutRequest(o)
			m.is("AUTH app p").answer("+OK\r\n")
		}
		set := m.is("SET a 1")
		require.Equal(t, reply[0] == '+', set.on == pooled.on)
		set.answer("+OK\r\n")
		app.gets("+OK\r\n")
	}
}

// Rule: P-43: if the server refuses RESET, a new client gets a new connection.
func TestRefusedResetNeedsNewConnection(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	b.client().does(m, "GET a")
	b.pass(time.Millisecond)
	c := b.client()
	c.sends("DEL a")
	reset := m.is("RESET")
	reset.answer("-ERR unknown command 'RESET'\r\n")
	m.closedWithoutRequest(reset)
	m.is("DEL a").answer(":1\r\n")
	c.gets(":1\r\n")
}

// Rule: P-43, P-44: a subscriber's request waits until the new master has confirmed the subscriptions.
func TestRefusedResubscriptionSendsNoRequest(t *testing.T) {
	b, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	const confirmation = "*3\r\n$9\r\nsubscribe\r\n$1\r\nx\r\n:1\r\n"
	c.sends("SUBSCRIBE x")
	m.is("SUBSCRIBE x").answer(confirmation)
	c.gets(confirmation)
	b.show(next, 2, lease, false)
	o := next.is("subscribe x")
	c.sends("DEL a")
	b.client().does(next, "GET a") // by now the proxy has read DEL
	o.answer("-NOPERM no\r\n")
	next.closedWithoutRequest(o)
	c.gets("closed")
}

// Rule: P-43: a connection on which the proxy's login for CLIENT UNBLOCK failed does not enter the pool.
func TestFailedSetupWithoutClient(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.does(m, "AUTH reader r")
	c.sends("BLPOP a 0")
	m.is("BLPOP a 0")
	b.client().does(m, "AUTH admin a")
	b.show(m, 1, lease, false)
	o := m.is("AUTH reader r")
	m.is("CLIENT UNBLOCK 1")
	o.answer("-WRONGPASS no\r\n:1\r\n")
	m.closedWithoutRequest(o)
}

// Rule: P-43, P-45: a connection that was set up for a write returns to the pool if the lease ends meanwhile.
func TestUnusedSetupReturnsToPool(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, other := b.client(), b.client()
	c.does(m, "SELECT 3")
	next := newMaster(t)
	b.show(next, 2, lease, true)
	c.sends("SET a 1")
	o := next.is("SELECT 3")
	b.show(next, 2, 0, false)
	b.calm()
	o.answer("+OK\r\n")
	b.held()
	other.sends("GET a")
	require.Equal(t, o.on, next.is("SELECT 0").on)
}

// Rule: P-43, P-112: a connection that is open but not yet set up does not go to a new process, which would take it for the client's.
func TestHotRestartBeforeSetup(t *testing.T) {
	dialed := make(chan struct{}, 100)
	b := newBench(t, Options{Dial: func(to netip.AddrPort) (sockets.Socket, error) {
		dialed <- struct{}{}
		return sockets.Dial(to)
	}})
	successor, m, next := newBench(t, Options{}), newMaster(t), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.visitor()
	c.does(m, "AUTH reader r")
	<-dialed
	b.show(next, 2, lease, true)
	successor.show(next, 2, lease, true)

	next.mu.Lock() // delays the reply to ROLE
	c.sends("DEL a")
	<-dialed
	b.handOver(successor)
	next.mu.Unlock()
	next.is("AUTH reader r").answer("+OK\r\n")
	next.is("DEL a").answer("-NOPERM no\r\n")
	c.gets("-NOPERM no\r\n")
}
