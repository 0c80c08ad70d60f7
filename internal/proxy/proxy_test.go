package proxy

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/guard"
)

// Rule: P-42: replies pass as they are, in order.
func TestRepliesPassAsTheyAre(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	for _, reply := range []string{
		"+OK\r\n", ":1\r\n", "$-1\r\n", "$0\r\n\r\n", "*-1\r\n", "*2\r\n$1\r\na\r\n*1\r\n:1\r\n", "-WRONGTYPE Operation against a key\r\n", "-ERR \r\n",
		"$100000\r\n" + strings.Repeat("x", 100000) + "\r\n",
	} {
		c.sends("GET a")
		m.is("GET a").answer(reply)
		c.gets(reply)
	}
	c.sends("GET a", "SET b 1", "GET c")
	m.is("GET a").answer(":1\r\n")
	m.is("SET b 1").answer(":2\r\n")
	m.is("GET c").answer(":3\r\n")
	c.gets(":1\r\n", ":2\r\n", ":3\r\n")
}

// Rule: P-36: what may write waits for a lease, what reads does not.
func TestWritesWaitForALease(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, 0, false)
	writer, reader := b.client(), b.client()
	writer.sends("SET a 1")
	for range 3 {
		reader.sends("GET a")
		m.is("GET a").answer("$-1\r\n")
		reader.gets("$-1\r\n")
	}
	b.show(m, 1, lease, true)
	m.is("SET a 1").answer("+OK\r\n")
	writer.gets("+OK\r\n")
}

// Rule: P-35: who has become a replica meanwhile may have executed the write too late.
func TestAReplyToAWriteWaitsForALease(t *testing.T) {
	for _, c := range []struct {
		name     string
		epoch    uint64
		expected string
	}{{"the same configuration again", 1, "+OK\r\n"}, {"another one", 2, "closed"}} {
		t.Run(c.name, func(t *testing.T) {
			b, m := newBench(t, Options{}), newMaster(t)
			b.show(m, 1, lease, true)
			writer, reader := b.client(), b.client()
			writer.sends("SET a 1")
			o := m.is("SET a 1")
			b.pass(lease)
			o.answer("+OK\r\n")
			reader.sends("GET a")
			m.is("GET a").answer("$1\r\n1\r\n")
			reader.gets("$1\r\n1\r\n")
			require.Empty(t, writer.buf)
			b.show(m, c.epoch, lease, true)
			writer.gets(c.expected)
		})
	}
}

// Rule: P-26: leases are given back when all writes have their answers.
func TestTheGuardIsToldWhenAllIsAnswered(t *testing.T) {
	b, m := newBench(t, Options{Reactors: 2}), newMaster(t)
	b.show(m, 1, lease, true)
	first, second := b.client(), b.client() // one at each reactor
	first.sends("SET a 1")
	second.sends("SET b 1")
	orders := []order{<-m.asked, <-m.asked}
	b.show(m, 1, lease, false)
	orders[0].answer("+OK\r\n")
	orders[1].answer("+OK\r\n")
	b.until(func(in guard.Passed) bool { return in.Drained })
	first.gets("+OK\r\n")
	second.gets("+OK\r\n")
}

// Rule: P-39, P-54: what waits for too long is answered: it was not executed.
func TestWhatWaitsForTooLongIsRefused(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	c := b.client()
	c.sends("GET a")
	b.held()
	b.pass(hold)
	c.gets("-LOADING gosentinel: no master available for 'm'; command not executed\r\n")
	b.show(m, 1, 0, false)
	c.sends("SET a 1", "GET a")
	b.held()
	b.pass(hold)
	c.gets("-READONLY gosentinel: no write lease for 'm'; command not executed\r\n")
	m.is("GET a").answer("$-1\r\n")
	c.gets("$-1\r\n")
}

// Rule: P-59: a command may run as long as it likes.
func TestACommandRunsForHours(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("EVAL 'slow' 0")
	o := m.is("EVAL 'slow' 0")
	other := b.client()
	for range 3 { // it is looked for what has taken too long, and others are served
		b.pass(time.Hour)
		b.show(m, 1, lease, true)
		other.sends("GET a")
		m.is("GET a").answer("$-1\r\n")
		other.gets("$-1\r\n")
	}
	o.answer("+OK\r\n")
	c.gets("+OK\r\n")
}

// Rule: P-14, P-57: an instance that is no master is asked for nothing, and not all the time.
func TestWhoIsNoMasterIsAskedForNothing(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	m.becomes(isReplica)
	b.show(m, 1, lease, true)
	c := b.client()
	c.sends("GET a")
	b.held()
	b.held() // by the connection that led to no master
	m.becomes(isMaster)
	b.pass(retryFirst + sweepPeriod)
	m.is("GET a").answer("$-1\r\n")
	c.gets("$-1\r\n")
}

// Rule: P-14, P-43: who answers nobody without a password is asked for its role behind it,
// and who has told none uses no connection of those who have.
func TestPasswords(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	m.needs("secret")
	b.show(m, 1, lease, true)
	c, stranger := b.client(), b.client()
	c.sends("GET a", "AUTH secret", "GET a")
	c.gets("-NOAUTH Authentication required.\r\n", "+OK\r\n")
	m.is("GET a").answer("$-1\r\n")
	c.gets("$-1\r\n")
	stranger.sends("GET a")
	stranger.gets("-NOAUTH Authentication required.\r\n")

	next := newMaster(t)
	next.needs("secret")
	next.becomes(isReplica)
	b.show(next, 2, lease, true)
	c.sends("GET a")
	b.held()
	b.held()
	next.becomes(isMaster)
	b.pass(retryFirst + sweepPeriod)
	next.is("GET a").answer("$-1\r\n")
	c.gets("$-1\r\n")

	next.needs("another")
	b.show(next, 3, lease, true)
	c.sends("GET a")
	c.gets("closed") // as if he had connected anew
}

// Rule: P-43: a master that gets a password lets nobody in any more without it, as little through a connection that
// was made before. Who is logged in there goes on.
func TestAPasswordThatIsNew(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	comes := func() *client { // he finds a connection that is older than he is
		b.pass(time.Millisecond)
		return b.client()
	}
	serves := func(c *client) {
		o := m.is("GET a")
		require.Equal(t, 1, o.on, "the connection is used again")
		o.answer("$-1\r\n")
		c.gets("$-1\r\n")
	}
	former := b.client()
	former.sends("GET a")
	serves(former)
	c := comes()
	c.sends("GET a")
	m.is("RESET").answer("+RESET\r\n")
	serves(c)

	c.sends("HELLO 3", "SELECT 2", "GET a")
	m.is("HELLO 3").answer("%0\r\n")
	m.is("SELECT 2").answer("+OK\r\n")
	c.gets("%0\r\n", "+OK\r\n")
	serves(c)

	m.needs("secret")
	c.sends("GET a")
	serves(c)
	c = comes()
	c.sends("GET a")
	c.gets("-NOAUTH Authentication required.\r\n")
	c.sends("AUTH secret")
	c.gets("+OK\r\n")
	c.sends("GET a")
	serves(c)
}

// Rule: P-42: a line of words is passed on as an array: a server reads it up to a NUL only, and waits for the rest.
func TestInlineRequests(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	c.writes("\x00\x01 \"a b\"\nGET a\r\n")
	o := m.is("\x00\x01 a b")
	require.Equal(t, "*2\r\n$2\r\n\x00\x01\r\n$3\r\na b\r\n", o.raw)
	o.answer("-ERR unknown command\r\n")
	m.is("GET a").answer("$-1\r\n")
	c.gets("-ERR unknown command\r\n", "$-1\r\n")
}

// Rule: P-43: HELLO logs in before it finds fault with the name: nobody else gets that connection, and nothing that was
// refused is remembered.
func TestARefusalThatHasLoggedIn(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c, stranger := b.client(), b.client()
	for _, text := range []string{"HELLO 3 AUTH default secret SETNAME my\tapp", "AUTH default secret"} {
		c.sends(text, "CLIENT GETNAME")
		o := m.is(text)
		o.answer("-ERR no\r\n")
		c.gets("-ERR no\r\n", "$-1\r\n")
		stranger.sends("GET a")
		other := m.is("GET a")
		require.NotEqual(t, o.on, other.on)
		other.answer("$-1\r\n")
		stranger.gets("$-1\r\n")
	}
}

// Rule: P-44: numbers of clients are those of the proxy, and mean others to the server.
func TestNumbersOfClients(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	c := b.client()
	for text, what := range map[string]string{
		"CLIENT KILL ID 1": "CLIENT KILL ID", "client kill type normal id 1": "CLIENT KILL ID", "CLIENT UNBLOCK 1": "CLIENT UNBLOCK",
		"CLIENT TRACKING ON REDIRECT 1": "CLIENT TRACKING REDIRECT",
	} {
		c.sends(text)
		c.gets("-ERR gosentinel: '" + what + "' is not supported through the proxy: the proxy's client IDs differ from the server's\r\n")
	}
	for _, text := range []string{"CLIENT KILL 127.0.0.1:1", "CLIENT KILL USER id", "CLIENT TRACKING ON BCAST PREFIX redirect"} {
		c.sends(text)
		m.is(text).answer("+OK\r\n")
		c.gets("+OK\r\n")
	}
	other := b.client()
	other.sends("MULTI", "CLIENT KILL ID 1")
	m.is("MULTI").answer("+OK\r\n")
	other.gets("+OK\r\n")
	require.Contains(t, other.next(), "not supported through the proxy")
	other.gets("closed") // else EXEC would do the rest
}

// Rule: P-43, P-44: what a newer server remembers for a connection by a sub-command that nobody knows here is for one client only.
func TestUnknownSubcommands(t *testing.T) {
	b, m := newBench(t, Options{}), newMaster(t)
	b.show(m, 1, lease, true)
	for answer, kept := range map[string]bool{"+OK\r\n": true, "-ERR unknown subcommand\r\n": false} {
		c, other := b.client(), b.client()
		c.sends("CLIENT FUTURE ON")
		o := m.is("CLIENT FUTURE ON")
		o.answer(answer)
		c.gets(answer)
		other.sends("GET a")
		next := m.is("GET a")
		require.Equal(t, kept, next.on != o.on)
		next.answer("$-1\r\n")
		other.gets("$-1\r\n")
	}
}
