package router

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/resp"
)

// Rule: P-79: a line of words is passed on as an array: a server reads it up to a NUL only, and all who share the connection
// would wait for the rest.
func TestInlineRequests(t *testing.T) {
	b, first, _ := two(t, Options{})
	c := b.client()
	c.writes("\x00\x01 \"a b\"\nMULTI\nSET b \"\x00\"\nEXEC\r\n")
	o := first.is("\x00\x01 a b")
	require.Equal(t, "*2\r\n$2\r\n\x00\x01\r\n$3\r\na b\r\n", o.raw)
	o.answer("-ERR unknown command\r\n")
	first.is("MULTI").answer("+OK\r\n")
	o = first.is("SET b \x00")
	require.Equal(t, "*3\r\n$3\r\nSET\r\n$1\r\nb\r\n$1\r\n\x00\r\n", o.raw)
	o.answer("+QUEUED\r\n")
	first.is("EXEC").answer("*1\r\n+OK\r\n")
	c.gets("-ERR unknown command\r\n", "+OK\r\n", "+QUEUED\r\n", "*1\r\n+OK\r\n")
}

// Rule: P-43: HELLO logs in before it finds fault with the name: nobody else gets that connection.
func TestARefusalThatHasLoggedIn(t *testing.T) {
	b, first, _ := two(t, Options{})
	c, stranger := b.client(), b.client()
	const text = "HELLO 3 AUTH default secret SETNAME my\tapp"
	c.sends(text)
	o := first.is(text)
	o.answer("-ERR no\r\n")
	c.gets("-ERR no\r\n")
	stranger.sends("WATCH b") // he needs a connection of his own
	other := first.is("WATCH b")
	require.NotEqual(t, o.on, other.on)
	other.answer("+OK\r\n")
	stranger.gets("+OK\r\n")
}

// Rule: P-79: what waits at the server has a connection for itself, whatever the group is called.
func TestAGroupThatIsCalledStreams(t *testing.T) {
	b, first, _ := two(t, Options{})
	reader, c := b.client(), b.client()
	const text = "XREADGROUP GROUP streams w1 BLOCK 0 STREAMS b >"
	reader.sends(text)
	o := first.is(text)
	c.sends("GET b")
	other := first.is("GET b")
	require.NotEqual(t, o.on, other.on)
	other.answer("$-1\r\n")
	c.gets("$-1\r\n")
}

// Rule: P-46, P-72: a script may have errors of its own choice, after whatever it has done: it is not sent again for them. What
// servers say before they begin with it is proof.
func TestWhatScriptsAnswer(t *testing.T) {
	b, first, second := two(t, Options{})
	c := b.client()
	const text = "EVAL script 1 b"
	for _, answer := range []string{"-TRYAGAIN later\r\n", "-READONLY x\r\n", "-CLUSTERDOWN x\r\n", "-MOVED 1 127.0.0.1:1\r\n", "-ASK 1 x\r\n",
		"-READONLY You can't write against a read only replica. script: aa, on @user_script:2.\r\n"} {
		c.sends(text)
		first.is(text).answer(answer)
		c.gets(answer)
	}
	for _, answer := range []string{"-TRYAGAIN Multiple keys request during rehashing of slot\r\n", "-CLUSTERDOWN The cluster is down\r\n"} {
		c.sends(text)
		first.is(text).answer(answer)
		first.is(text).answer("+OK\r\n")
		c.gets("+OK\r\n")
	}
	c.sends(text)
	first.is(text).answer("-MOVED " + slotOfB + " " + second.addr + "\r\n")
	second.is(text).answer("+OK\r\n")
	c.gets("+OK\r\n")
}

// Rule: P-73: SCAN goes through all masters once, wherever slots move meanwhile, and begins anew when another node has taken the
// place of one.
func TestScan(t *testing.T) {
	b, first, second := two(t, Options{})
	if second.addr < first.addr { // they are gone through by id
		first, second = second, first
		b.show(nil, first, second)
	}
	c := b.client()
	at := "0"
	scans := func(n *fake, own, next, key string) {
		t.Helper()
		c.sends("SCAN " + at + " COUNT 5")
		n.is("SCAN " + own + " COUNT 5").answer("*2\r\n" + string(resp.AppendBulk(nil, next)) + "*1\r\n$1\r\n" + key + "\r\n")
		v, _, err := resp.Decode([]byte(c.next()), resp.ReplyLimits())
		require.NoError(t, err)
		require.Equal(t, key, v.Elems[1].Elems[0].Str)
		at = v.Elems[0].Str
	}
	scans(first, "0", "77", "b")
	scans(first, "77", "0", "c")
	b.show(func(v *View) { // the first slots go to the other node
		for slot := range 100 {
			v.Owners[slot] = 1
		}
		v.Nodes[0].Lowest, v.Nodes[1].Lowest = 100, 0
	}, first, second)
	scans(second, "0", "9", "a")
	b.show(nil, first, second)
	scans(second, "9", "0", "d")
	require.Equal(t, "0", at)

	scans(first, "0", "0", "b")
	next := newFake(t)
	b.show(nil, first, next) // it may have keys that nobody has asked for
	order := []*fake{first, next}
	if next.addr < first.addr {
		order = []*fake{next, first}
	}
	scans(order[0], "0", "0", "b")
	scans(order[1], "0", "0", "a")
	require.Equal(t, "0", at)
}

// Rule: P-73: what a successor answers to the cursor of the master before is not gone on from.
func TestScanAtASuccessor(t *testing.T) {
	b, first, second := two(t, Options{})
	c := b.client()
	c.sends("SCAN 0")
	asked := first
	if second.addr < first.addr {
		asked = second
	}
	asked.is("SCAN 0")
	next := newFake(t)
	nodes := []*fake{next, second}
	if asked == second {
		nodes = []*fake{first, next}
	}
	asked.dies()
	b.show(nil, nodes...)
	next.is("SCAN 0").answer("*2\r\n$1\r\n0\r\n*0\r\n")
	require.NotEqual(t, "*2\r\n$1\r\n0\r\n*0\r\n", c.next())
}

// Rule: P-92: who sends too long a request is told so when he has sent it, and goes on; who never ends is told it some time.
func TestTooLongARequest(t *testing.T) {
	b, first, _ := two(t, Options{})
	c := b.client()
	const tooLong = "-ERR gosentinel: request exceeds the proxy's 64 MB limit in cluster mode\r\n"
	value := strings.Repeat("x", wholeMost+100_000)
	c.sends("MULTI", "SET b "+value, "EXEC", "GET b")
	first.is("GET b").answer("$-1\r\n")
	c.gets("+OK\r\n", tooLong, "-EXECABORT Transaction discarded because of previous errors.\r\n", "$-1\r\n")

	c.writes("*1000\r\n")
	part := []byte("$" + strconv.Itoa(len(value)) + "\r\n" + value + "\r\n")
	for range excessMost/len(part) + 2 {
		_, _ = c.conn.Write(part) // who is closed meanwhile reads the answer all the same
	}
	c.gets(tooLong, "closed")
}

// Rule: P-73, P-79: what is not in the table may wait at the server, and has a connection for itself; a sub-command that a newer
// server might take for all who share one is asked of nobody.
func TestUnknownCommands(t *testing.T) {
	b, first, _ := two(t, Options{})
	c, module := b.client(), b.client()
	c.sends("GET b")
	shared := first.is("GET b")
	shared.answer("$-1\r\n")
	c.gets("$-1\r\n")
	module.sends("GET b", "MODULE.WAIT b")
	first.is("GET b").answer("$-1\r\n")
	o := first.is("MODULE.WAIT b")
	require.NotEqual(t, shared.on, o.on)
	o.answer(":1\r\n")
	module.gets("$-1\r\n", ":1\r\n")
	module.sends("MODULE.GET b", "MODULE.GET c") // he need not wait for each answer
	o = first.is("MODULE.GET b")
	require.NotEqual(t, shared.on, o.on)
	first.is("MODULE.GET c")
	o.answer(":1\r\n:2\r\n")
	module.gets(":1\r\n", ":2\r\n")

	c.sends("CLIENT NO-TOUCH ON", "CLIENT CAPA redirect", "CLIENT SETINFO LIB-NAME x", "CLIENT", "CLIENT a\r\nb")
	c.gets("-ERR unknown subcommand 'NO-TOUCH'. Try CLIENT HELP.\r\n", "-ERR unknown subcommand 'CAPA'. Try CLIENT HELP.\r\n", "+OK\r\n",
		"-ERR wrong number of arguments for 'client' command\r\n", "-ERR unknown subcommand 'a  b'. Try CLIENT HELP.\r\n")
	first.idles()
}

// Rule: P-73.
func TestKeysOfAllNodes(t *testing.T) {
	b, first, second := two(t, Options{})
	c := b.client()
	c.sends("INFO keyspace", "INFO")
	first.is("INFO keyspace").answer("$44\r\n# Keyspace\r\ndb0:keys=2,expires=0,avg_ttl=0\r\n\r\n")
	second.is("INFO keyspace").answer("$44\r\n# Keyspace\r\ndb0:keys=3,expires=0,avg_ttl=0\r\n\r\n")
	first.is("INFO").answer("$0\r\n\r\n")
	c.gets("$44\r\n# Keyspace\r\ndb0:keys=5,expires=0,avg_ttl=0\r\n\r\n", "$0\r\n\r\n")
}
