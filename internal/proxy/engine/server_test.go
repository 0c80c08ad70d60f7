package engine_test

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/blocked"
	"gosentinel/internal/wire/resp"
)

// firstPort begins the servers' addresses. They are only names: nothing listens on them.
const firstPort = 7000

// server is a scripted Redis. It serves the commands that set up or change a connection, and
// keeps all others as calls, which the test must expect.
type server struct {
	*network
	addr      string
	epoch     uint64
	role      string
	passwords map[string]string // by user; the default user needs none if it has no entry
	// scripted maps the start of a command to its reply. An empty reply makes the command a call.
	scripted map[string]string
	// keepHalfClosed keeps a connection open after the engine has shut down its side.
	keepHalfClosed bool
	// stream is nil unless the server is a master in synchronous mode.
	stream *stream
	// replica is nil unless the server is a replica of such a master.
	replica *streamReplica
	// relay is nil unless a real server executes the commands.
	relay *relay

	down     atomic.Bool
	dials    atomic.Int64
	accepted []*serverConn
	calls    []*call
	history  []string
}

// connState is what a server keeps for a connection.
type connState struct {
	user     string // empty until it may send commands
	db       int
	protocol int
	modes    []string
	watching bool
}

type serverConn struct {
	peer
	connState
	server  *server
	id      int
	framer  resp.Framer
	pending []*call // replies go out in the order of the commands
	multi   bool
	dirty   bool // a command was refused in MULTI
	queue   []string
	subs    []string // such as "psubscribe a*"
}

// call is a command that a server has received, with the state of its connection at that time.
// The text of EXEC includes the queued commands, as in "EXEC SET a 1; GET a".
type call struct {
	connState
	conn     *serverConn
	args     []string
	text     string
	raw      string
	output   string
	finished bool
	isProbe  bool // the server executes it when the earlier commands have their replies
}

func (n *network) newServer() *server {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := &server{network: n, addr: "127.0.0.1:" + strconv.Itoa(firstPort+len(n.servers)), epoch: uint64(len(n.servers) + 1), role: "master",
		passwords: map[string]string{"app": "pw", "admin": "pw"}, scripted: map[string]string{}}
	n.servers = append(n.servers, s)
	return s
}

func (s *server) accept(c *serverConn) {
	s.accepted = append(s.accepted, c)
	if c.id, c.protocol, c.framer.Authenticated = len(s.accepted), 2, true; s.passwords["default"] == "" {
		c.user = "default"
	}
}

// intercept makes the test reply to commands that the server would serve.
func (s *server) intercept(prefix string) { s.scripted[prefix] = "" }

func (s *server) open() []*serverConn {
	return slices.DeleteFunc(slices.Clone(s.accepted), func(c *serverConn) bool { return c.fd < 0 })
}

func (s *server) disconnect() {
	for _, c := range s.accepted {
		c.close()
	}
	s.settle()
}

func (s *server) crash() {
	s.down.Store(true)
	s.step()
	s.disconnect()
}

// count returns how many commands with a prefix the server has received.
func (s *server) count(prefix string) (n int) {
	s.settle()
	for _, line := range s.history {
		if _, text, _ := strings.Cut(line, " "); strings.HasPrefix(text, prefix) {
			n++
		}
	}
	return n
}

// expect takes a call, which must be the next one on its connection.
func (s *server) expect(text string) *call {
	s.t.Helper()
	k := -1
	s.await(text+" at "+s.addr, func() bool {
		k = slices.IndexFunc(s.calls, func(c *call) bool { return c.text == text })
		return k >= 0
	})
	c := s.calls[k]
	for _, earlier := range s.calls[:k] {
		require.False(s.t, earlier.conn == c.conn, "%q arrived before %q", shorten(earlier.text), shorten(text))
	}
	s.calls = slices.Delete(s.calls, k, k+1)
	return c
}

// expectRetry is expect for a command that the engine sends after a pause.
func (s *server) expectRetry(text string) *call {
	s.t.Helper()
	s.settle()
	for end := s.now() + holdTime; len(s.calls) == 0 && s.now() < end; {
		s.advance(sweepTime / 10)
	}
	return s.expect(text)
}

func (s *server) expectNothing() {
	s.t.Helper()
	if s.settle(); len(s.calls) > 0 {
		s.t.Fatalf("%s received %q\n%s", s.addr, shorten(s.calls[0].text), s.transcript())
	}
}

// subscriber returns the connection that has a subscription, or nil.
func (s *server) subscriber(subscription string) *serverConn {
	s.settle()
	for _, c := range s.open() {
		if slices.Contains(c.subs, subscription) {
			return c
		}
	}
	return nil
}

func (c *call) reply(text string) *call {
	c.finished = true
	return c.replyPart(text)
}

func (c *call) replyPart(text string) *call {
	c.output += text
	for conn := c.conn; len(conn.pending) > 0; conn.pending = conn.pending[1:] {
		first := conn.pending[0]
		if first.isProbe {
			first.output, first.finished = conn.server.stream.execute(barrierInfo), true
		}
		if conn.out, first.output = append(conn.out, first.output...), ""; !first.finished {
			break
		}
	}
	return c
}

// proceed gives an intercepted command its usual reply.
func (c *call) proceed() { c.reply(c.conn.execute(c)) }

func (c *serverConn) awaitClose() {
	c.server.t.Helper()
	c.server.await("a server connection to close", func() bool { return c.ended })
}

// push sends something outside the order of replies.
func (c *serverConn) push(words ...string) string {
	frame := c.frame(words, "")
	c.out = append(c.out, frame...)
	return frame
}

func (c *serverConn) frame(words []string, last string) string {
	var elements []string
	for _, word := range words {
		elements = append(elements, bulk(word))
	}
	if last != "" {
		elements = append(elements, last)
	}
	if c.protocol == 3 {
		return ">" + array(elements...)[1:]
	}
	return array(elements...)
}

func (c *serverConn) serve(scratch []byte) (progress bool) {
	progress = c.pump(scratch)
	for len(c.in) > 0 && c.fd >= 0 {
		words, n, err := c.framer.Next(c.in)
		if errors.Is(err, resp.ErrShort) {
			break
		} else if err != nil {
			c.server.t.Fatalf("the engine sent %q to a server: %v", shorten(string(c.in)), err)
		}
		received := &call{connState: c.connState, conn: c, raw: string(c.in[:n])}
		for _, word := range words {
			received.args = append(received.args, string(word))
		}
		c.in = c.in[n:]
		c.receive(received)
	}
	if c.ended && !c.server.keepHalfClosed {
		c.close()
	}
	return progress
}

func (c *serverConn) receive(received *call) {
	s := c.server
	received.text = strings.Join(received.args, " ")
	s.history = append(s.history, fmt.Sprint("#", c.id, " ", shorten(received.text)))
	c.pending = append(c.pending, received)
	if s.stream != nil && received.text == barrierInfo && !isBarrierCommand(c.pending[0].text) {
		received.isProbe = true
		return
	}
	reply, scripted := "", false
	for prefix, text := range s.scripted {
		if strings.HasPrefix(received.text, prefix) && !strings.HasSuffix(received.text, blocked.ProxyName) {
			reply, scripted = text, true
			c.dirty = c.dirty || c.multi && strings.HasPrefix(text, "-")
		}
	}
	switch {
	case scripted:
	case s.relay != nil:
		reply = s.relay.execute(received)
	default:
		reply = c.execute(received)
	}
	if reply == "" {
		s.calls = append(s.calls, received)
	} else {
		received.reply(reply)
	}
}

// execute returns the reply to a command that the server serves, or "".
func (c *serverConn) execute(received *call) string {
	args, name := received.args, strings.ToLower(received.args[0])
	switch {
	case c.multi:
		return c.inTransaction(name, received)
	case len(c.subs) > 0 && c.protocol == 2 && !strings.HasSuffix(name, "subscribe"):
		return "-ERR Can't execute '" + name + "' in this context\r\n"
	case name == "auth":
		return c.login(args[1:])
	case name == "hello":
		return c.hello(args)
	case c.user == "":
		return noAuth
	case strings.HasSuffix(name, "subscribe"):
		return c.subscribe(name, args[1:])
	case c.server.stream != nil && isBarrierCommand(received.text):
		return c.server.stream.receive(received)
	case c.server.replica != nil && received.text == barrierInfo && !c.server.replica.of.waitBlocks:
		return c.server.replica.info()
	case received.text == "WAIT 0 0":
		return integer(0)
	case received.text == "WAIT 1024 100": // only a WAIT that blocks makes the replica report
		return integer(1)
	case name == "blpop" && args[len(args)-1] == "-1":
		return "-ERR timeout is negative\r\n"
	}
	switch name {
	case "select":
		db, err := strconv.Atoi(args[1])
		if err != nil || db < 0 || db > 15 {
			return "-ERR DB index is out of range\r\n"
		}
		c.db = db
	case "multi":
		c.multi = true
	case "watch", "unwatch":
		c.watching = name == "watch"
	case "exec", "discard":
		return "-ERR " + strings.ToUpper(name) + " without MULTI\r\n"
	case "client":
		return c.clientCommand(received)
	case "himport":
		if args[1] == "SET" {
			return ""
		}
		c.modes = append(slices.Clone(c.modes), received.text)
	default:
		return map[string]string{"ROLE": array(bulk(c.server.role)), "PING": "+PONG\r\n", "COMMAND": noPerm, "ASKING": ok,
			"CLUSTER MYID": bulk(c.server.addr), "INFO server": bulk("# Server\r\nrun_id:" + c.server.addr + "\r\n")}[shorten(received.text)]
	}
	return ok
}

func (c *serverConn) inTransaction(name string, received *call) string {
	switch name {
	case "multi", "watch":
		return "-ERR " + strings.ToUpper(name) + " inside MULTI is not allowed\r\n"
	case "exec", "discard":
	default:
		c.queue = append(c.queue, received.text)
		return queued
	}
	received.text = strings.TrimSpace("EXEC " + strings.Join(c.queue, "; "))
	dirty := c.dirty
	c.multi, c.dirty, c.watching, c.queue = false, false, false, nil
	switch {
	case name == "discard":
		return ok
	case dirty:
		return aborted
	case received.text == "EXEC":
		return array()
	}
	return ""
}

func (c *serverConn) login(words []string) string {
	user := "default"
	if len(words) == 2 {
		user = words[0]
	}
	want := c.server.passwords[user]
	if want == "" && user != "default" || want != "" && want != words[len(words)-1] {
		return wrongPass
	}
	c.user = user
	return ok
}

// hello applies its options one after the other, as Redis 7.0 does.
func (c *serverConn) hello(args []string) string {
	if len(args) > 1 && args[1] != "2" && args[1] != "3" {
		return "-NOPROTO unsupported protocol version\r\n"
	}
	for i := 2; i+2 < len(args); i += 3 {
		if reply := c.login(args[i+1 : i+3]); reply != ok {
			return reply
		}
	}
	if c.user == "" {
		return "-NOAUTH HELLO must be called with the client already authenticated\r\n"
	}
	if len(args) > 1 {
		c.protocol, _ = strconv.Atoi(args[1])
	}
	fields := []resp.Value{resp.Str("id"), resp.Int(int64(1000 + c.id)), resp.Str("mode"), resp.Str("cluster")}
	return string(resp.Append(nil, c.protocol, resp.Value{Kind: resp.Map, Elems: fields}))
}

func (c *serverConn) subscribe(command string, names []string) (reply string) {
	for _, name := range names {
		subscription := strings.Replace(command, "unsub", "sub", 1) + " " + name
		c.subs = slices.DeleteFunc(c.subs, func(s string) bool { return s == subscription })
		if !strings.Contains(command, "unsub") {
			c.subs = append(c.subs, subscription)
		}
		reply += c.frame([]string{command, name}, integer(len(c.subs)))
	}
	return reply
}

func (c *serverConn) clientCommand(received *call) string {
	const noClient = " 9223372036854775807"
	switch text := strings.ToUpper(received.text); text {
	case "CLIENT ID":
		return integer(c.id)
	case "CLIENT GETNAME", "CLIENT INFO", "CLIENT LIST ID" + noClient:
		return bulk("")
	case "CLIENT KILL ID" + noClient, "CLIENT UNBLOCK" + noClient:
		return integer(0)
	case "CLIENT SETNAME ", "CLIENT REPLY ON":
		return ok
	default:
		if !strings.HasPrefix(text, "CLIENT TRACKING ") && !strings.HasPrefix(text, "CLIENT NO-") {
			return ""
		}
	}
	c.modes = append(slices.Clone(c.modes), received.text)
	return ok
}

func (c *call) identity() string { return cmp.Or(c.user, "none") + "/" + strconv.Itoa(c.db) }
