package router

import (
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// patience is for what has to happen, however busy the machine is.
const patience = 30 * time.Second

// bench is a router with what it is told of its cluster.
type bench struct {
	t     *testing.T
	p     *Router
	wants chan struct{}
}

func newBench(t *testing.T, o Options) *bench {
	b := &bench{t: t, wants: make(chan struct{}, 100000)}
	o.Reactors = max(1, o.Reactors)
	if o.MaxClients == 0 {
		o.MaxClients = 1000
	}
	if o.Hold == 0 {
		o.Hold = patience
	}
	o.Wanted = func() {
		select {
		case b.wants <- struct{}{}:
		default:
		}
	}
	var err error
	b.p, err = New(o)
	require.NoError(t, err)
	t.Cleanup(b.p.Close)
	return b
}

// show spreads the slots over nodes, in their order and evenly; change, if not nil, changes the View before it is shown.
func (b *bench) show(change func(*View), nodes ...*fake) {
	v := &View{}
	for i, n := range nodes {
		v.Nodes = append(v.Nodes, Node{ID: n.addr, Name: n.addr, Addr: netip.MustParseAddrPort(n.addr), Lowest: (i*slots.Count + len(nodes) - 1) / len(nodes)})
	}
	for slot := range v.Owners {
		v.Owners[slot] = int16(slot * len(nodes) / slots.Count)
	}
	if change != nil {
		change(v)
	}
	b.p.Show(v)
	after := b.client() // he is let in when the View is gone by
	after.sends("CLIENT GETNAME")
	after.gets("$-1\r\n")
	require.NoError(b.t, after.conn.Close())
}

// client is one of the router's.
type client struct {
	t    *testing.T
	conn net.Conn
	buf  []byte
}

func (b *bench) client() *client {
	b.t.Helper()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	require.NoError(b.t, err)
	f := os.NewFile(uintptr(pair[1]), "client")
	defer f.Close()
	conn, err := net.FileConn(f)
	require.NoError(b.t, err)
	b.t.Cleanup(func() { conn.Close() })
	b.p.Accept(sockets.New(pair[0], false))
	return &client{t: b.t, conn: conn}
}

// sends writes requests at once, each of words that are separated by blanks.
func (c *client) sends(requests ...string) {
	c.t.Helper()
	var out []byte
	for _, r := range requests {
		out = resp.AppendCommand(out, strings.Split(r, " ")...)
	}
	c.writes(string(out))
}

func (c *client) writes(text string) {
	c.t.Helper()
	require.NoError(c.t, c.conn.SetDeadline(time.Now().Add(patience)))
	_, err := c.conn.Write([]byte(text))
	require.NoError(c.t, err)
}

// next is the next reply as it came, or "closed".
func (c *client) next() string {
	c.t.Helper()
	require.NoError(c.t, c.conn.SetDeadline(time.Now().Add(patience)))
	for part := make([]byte, 64<<10); ; {
		if _, n, err := resp.Decode(c.buf, resp.ReplyLimits()); err == nil {
			reply := string(c.buf[:n])
			c.buf = c.buf[n:]
			return reply
		}
		n, err := c.conn.Read(part)
		if err != nil {
			require.NotErrorIs(c.t, err, os.ErrDeadlineExceeded)
			return "closed"
		}
		c.buf = append(c.buf, part[:n]...)
	}
}

// gets expects replies.
func (c *client) gets(replies ...string) {
	c.t.Helper()
	for _, want := range replies {
		require.Equal(c.t, want, c.next())
	}
}

// order is what a node is asked, which the test answers.
type order struct {
	n    *fake
	conn net.Conn
	on   int // the number of the connection
	text string
	raw  string // as it came
}

func (o order) answer(text string) {
	o.n.t.Helper()
	_, err := o.conn.Write([]byte(text))
	require.NoError(o.n.t, err)
}

// fake is a node that answers by itself only what every connection begins with.
type fake struct {
	t     *testing.T
	addr  string
	ln    net.Listener
	asked chan order
	ended chan int // numbers of connections that the router has ended

	mu     sync.Mutex
	pass   string
	manual string // the test replies to this command, even if it belongs to the set-up of a connection
	conns  []net.Conn
}

func newFake(t *testing.T) *fake {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	n := &fake{t: t, addr: ln.Addr().String(), ln: ln, asked: make(chan order, 100000), ended: make(chan int, 100000)}
	t.Cleanup(n.dies)
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			n.mu.Lock()
			n.conns = append(n.conns, conn)
			number := len(n.conns)
			n.mu.Unlock()
			go n.serve(conn, number)
		}
	}()
	return n
}

// dies ends all, and answers nobody any more.
func (n *fake) dies() {
	n.ln.Close()
	n.hangUp()
}

// hangUp ends all connections.
func (n *fake) hangUp() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.conns {
		c.Close()
	}
}

// needs has who comes from now on be asked for a password.
func (n *fake) needs(pass string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.pass = pass
}

func (n *fake) serve(conn net.Conn, number int) {
	f := resp.Framer{Authenticated: true}
	var buf []byte
	n.mu.Lock()
	greeted, authed := false, n.pass == ""
	n.mu.Unlock()
	for part := make([]byte, 64<<10); ; {
		args, k, err := f.Next(buf)
		if err == nil {
			words := make([]string, len(args))
			for i, a := range args {
				words[i] = string(a)
			}
			raw := string(buf[:k])
			buf = buf[k:]
			text := strings.Join(words, " ")
			n.mu.Lock()
			pass, manual := n.pass, n.manual
			n.mu.Unlock()
			answer := ""
			switch {
			case text == manual:
			case text == "AUTH "+pass:
				answer, authed = "+OK\r\n", true
			case words[0] == "AUTH":
				answer = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
			case text == "RESET":
				answer, authed = "+RESET\r\n", pass == ""
			case !authed:
				answer = "-NOAUTH Authentication required.\r\n"
			case text == "HELLO 3":
				answer = "%1\r\n$4\r\nmode\r\n$7\r\ncluster\r\n"
			case text == "PING" && !greeted:
				answer, greeted = "+PONG\r\n", true
			}
			if answer == "" {
				n.asked <- order{n: n, conn: conn, on: number, text: text, raw: raw}
			} else {
				_, _ = conn.Write([]byte(answer)) // who is gone does not read
			}
			continue
		}
		k, err = conn.Read(part)
		if err != nil {
			n.ended <- number
			return
		}
		buf = append(buf, part[:k]...)
	}
}

// is expects to be asked something.
func (n *fake) is(asked string) order {
	n.t.Helper()
	select {
	case o := <-n.asked:
		require.Equal(n.t, asked, o.text)
		return o
	case <-time.After(patience):
		n.t.Fatalf("%q was not asked", asked)
	}
	return order{}
}

// ends expects that the router ends a connection.
func (n *fake) ends(number int) {
	n.t.Helper()
	for {
		select {
		case k := <-n.ended:
			if k == number {
				return
			}
		case <-time.After(patience):
			n.t.Fatal("the connection is still there")
		}
	}
}

// idles expects that it was asked nothing more.
func (n *fake) idles() {
	n.t.Helper()
	select {
	case o := <-n.asked:
		n.t.Fatalf("%q was asked", o.text)
	default:
	}
}

func (b *bench) addrOf(n *fake) netip.AddrPort { return netip.MustParseAddrPort(n.addr) }
