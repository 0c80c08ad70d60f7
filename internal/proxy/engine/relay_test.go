package engine_test

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/blocked"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// databases is the number of databases that the sessions use.
const databases = 3

// startRealServer returns the address of a server with the users app and admin.
func startRealServer(t *testing.T, programs testbed.Programs) string {
	if programs.Redis == "" {
		t.Skip("redis-server is not installed")
	}
	bed, err := testbed.New(programs)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, bed.Close()) })
	server, err := bed.Redis("redis", testbed.RedisOptions{Lines: []string{"user app on >pw ~* &* +@all", "user admin on nopass ~* &* +@all"}})
	require.NoError(t, err)
	return server.Addr()
}

// realConn is a blocking connection to a real server.
type realConn struct {
	t    *testing.T
	conn *net.TCPConn
	in   []byte
	id   string
	// state is the connection's line of CLIENT LIST, or "" if a command may have changed it.
	state string
	// refusal is the reply to the commands that begin with refused.
	refused, refusal string
	isDedicated      bool
}

func dialReal(t *testing.T, addr string) *realConn {
	conn, err := net.Dial("tcp", addr)
	require.NoError(t, err)
	c := &realConn{t: t, conn: conn.(*net.TCPConn)}
	require.NoError(t, c.conn.SetLinger(0)) // thousands of seeds would use up the ports
	c.id = strconv.FormatInt(decode(c.do("CLIENT ID")).Int, 10)
	return c
}

func (c *realConn) write(raw string) {
	require.NoError(c.t, c.conn.SetDeadline(time.Now().Add(patience)))
	_, err := c.conn.Write([]byte(raw))
	require.NoError(c.t, err)
}

func (c *realConn) read() string {
	for {
		if n, whole, _ := new(resp.Stream).Next(c.in); whole {
			reply := string(c.in[:n])
			c.in = c.in[n:]
			return reply
		}
		buffer := make([]byte, 4<<10)
		n, err := c.conn.Read(buffer)
		require.NoError(c.t, err)
		c.in = append(c.in, buffer[:n]...)
	}
}

func (c *realConn) do(command string) string {
	c.write(encode(command))
	return c.read()
}

// relay lets a real server execute the commands of scripted ones, which thus share their data as
// replicas do. It waits for each reply, so the test still controls the clock and the order of events.
type relay struct {
	t     *testing.T
	addr  string
	admin *realConn
	conns map[*serverConn]*realConn
	// refused and refusal apply to the connections that open from now on.
	refused, refusal string
	// states has the line of CLIENT LIST with which the server received each INCR, by key.
	states map[string]string
}

func newRelay(t *testing.T, addr string) *relay {
	r := &relay{t: t, addr: addr, admin: dialReal(t, addr), conns: map[*serverConn]*realConn{}, states: map[string]string{}}
	t.Cleanup(func() {
		r.admin.conn.Close()
		for _, c := range r.conns {
			c.conn.Close()
		}
	})
	return r
}

func (r *relay) execute(received *call) string {
	c, text := r.conns[received.conn], received.text
	if c == nil {
		c = dialReal(r.t, r.addr)
		c.refused, c.refusal, r.conns[received.conn] = r.refused, r.refusal, c
	}
	isCheck := text == "ROLE" || text == "CLUSTER MYID"
	switch {
	case c.refusal != "" && strings.HasPrefix(text, c.refused) && (c.refused != "" || isCheck):
		return c.refusal
	case isCheck, text == "COMMAND", isBarrierCommand(text):
		return received.conn.execute(received)
	case received.args[0] == "INCR":
		if c.state == "" {
			c.state = r.admin.do("CLIENT LIST ID " + c.id)
		}
		r.states[received.args[1]] = c.state
	default:
		c.state, c.isDedicated = "", c.isDedicated || strings.HasSuffix(text, blocked.ProxyName)
	}
	c.write(received.raw)
	return c.read()
}

// field returns a field of the state with which the server received the INCR of a key.
func (r *relay) field(key, name string) string {
	_, rest, _ := strings.Cut(r.states[key], " "+name+"=")
	value, _, _ := strings.Cut(rest, " ")
	return value
}

// inEachDatabase runs a command in each database.
func (r *relay) inEachDatabase(command string) (replies []resp.Value) {
	for db := range databases {
		r.admin.do("SELECT " + strconv.Itoa(db))
		replies = append(replies, decode(r.admin.do(command)))
	}
	return replies
}

// stored returns the databases in which each key exists.
func (r *relay) stored() map[string][]int {
	found := map[string][]int{}
	for db, keys := range r.inEachDatabase("KEYS *") {
		for _, key := range keys.Elems {
			found[key.Str] = append(found[key.Str], db)
		}
	}
	return found
}
