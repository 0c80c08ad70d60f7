package proxy

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/resp"
)

// hold is how long requests wait, and lease how long most leases last.
const hold, lease = time.Second, 200 * time.Millisecond

// patience is for what has to happen, however busy the machine is.
const patience = 30 * time.Second

// bench is a proxy, its clock, and what would be told to a Guard.
type bench struct {
	t     *testing.T
	p     *Proxy
	clock atomic.Int64
	round uint64
	seen  chan guard.Passed
	told  guard.Passed // last
	wants chan struct{}
}

func newBench(t *testing.T, o Options) *bench {
	b := &bench{t: t, seen: make(chan guard.Passed, 1000), wants: make(chan struct{}, 1000)}
	b.clock.Store(int64(time.Hour))
	o.Master, o.Reactors = "m", max(1, o.Reactors)
	if o.MaxClients == 0 {
		o.MaxClients = 1000
	}
	o.Now = func() time.Duration { return time.Duration(b.clock.Load()) }
	o.Passed = func(in guard.Passed) { b.seen <- in }
	o.Hold = hold
	o.Wanted = func() { b.wants <- struct{}{} }
	var err error
	b.p, err = New(o)
	require.NoError(t, err)
	t.Cleanup(b.p.Close)
	return b
}

// pass has time go by.
func (b *bench) pass(d time.Duration) { b.clock.Add(int64(d)) }

// show has the proxy go by another lease, and waits until it does.
func (b *bench) show(m *master, epoch uint64, lease time.Duration, sends bool) {
	b.t.Helper()
	b.showLease(m, epoch, lease, sends, true)
}

func (b *bench) showLease(m *master, epoch uint64, lease time.Duration, sends, ends bool) {
	b.t.Helper()
	b.round++
	l := guard.Lease{Route: guard.Route{Addr: m.addr, Epoch: epoch}, Until: time.Duration(b.clock.Load()) + lease, Sends: sends, Ends: ends, Round: b.round}
	b.p.Show(l, netip.MustParseAddrPort(m.addr))
	b.until(func(in guard.Passed) bool { return in.Round == b.round })
}

// calm forgets who has had to wait.
func (b *bench) calm() {
	for len(b.wants) > 0 {
		<-b.wants
	}
}

// held waits until somebody has to wait for a master.
func (b *bench) held() {
	b.t.Helper()
	select {
	case <-b.wants:
	case <-time.After(patience):
		b.t.Fatal("nobody waits")
	}
}

// until waits for something that the Guard is told.
func (b *bench) until(ok func(guard.Passed) bool) {
	b.t.Helper()
	for end := time.After(patience); !ok(b.told); {
		select {
		case b.told = <-b.seen:
		case <-end:
			b.t.Fatal("the guard is not told")
		}
	}
}

// client is one of the proxy's.
type client struct {
	t    *testing.T
	conn net.Conn
	buf  []byte
}

func (b *bench) client() *client {
	b.t.Helper()
	return b.accepts(func(s sockets.Socket) sockets.Socket { return s })
}

// secure is a client that speaks TLS.
func (b *bench) secure(server, own *tls.Config) *client {
	b.t.Helper()
	c := b.accepts(func(s sockets.Socket) sockets.Socket { return s.Encrypt(tls.Server, server) })
	c.conn = tls.Client(c.conn, own)
	return c
}

func (b *bench) accepts(as func(sockets.Socket) sockets.Socket) *client {
	b.t.Helper()
	pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	require.NoError(b.t, err)
	f := os.NewFile(uintptr(pair[1]), "client")
	defer f.Close()
	conn, err := net.FileConn(f)
	require.NoError(b.t, err)
	b.t.Cleanup(func() { conn.Close() })
	b.p.Accept(as(sockets.New(pair[0], false)))
	return &client{t: b.t, conn: conn}
}

// sends writes requests, each of words that are separated by blanks.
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
		if _, n, err := resp.Decode(c.buf, resp.Limits{}); err == nil {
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

// begins expects the first bytes of a reply.
func (c *client) begins(want string) {
	c.t.Helper()
	require.NoError(c.t, c.conn.SetDeadline(time.Now().Add(patience)))
	got := make([]byte, len(want))
	_, err := io.ReadFull(c.conn, got)
	require.NoError(c.t, err)
	require.Equal(c.t, want, string(got))
	c.buf = append(c.buf, got...)
}

// gets expects replies.
func (c *client) gets(replies ...string) {
	c.t.Helper()
	for _, want := range replies {
		require.Equal(c.t, want, c.next())
	}
}

// order is what a master is asked, which the test answers.
type order struct {
	m    *master
	conn net.Conn
	on   int // the number of the connection
	text string
	raw  string // as it came
}

func (o order) answer(text string) {
	o.m.t.Helper()
	_, err := o.conn.Write([]byte(text))
	require.NoError(o.m.t, err)
}

// master is a server that answers by itself only what every connection begins with.
type master struct {
	t     *testing.T
	addr  string
	asked chan order
	ended chan int // numbers of connections that the proxy has ended

	mu    sync.Mutex
	role  string // what ROLE answers
	pass  string
	conns []net.Conn
}

const isMaster, isReplica = "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n", "*5\r\n$5\r\nslave\r\n$1\r\nh\r\n:1\r\n$9\r\nconnected\r\n:0\r\n"

func newMaster(t *testing.T) *master { return newSecureMaster(t, nil) }

// newSecureMaster is a master that speaks TLS, if it is given what that needs.
func newSecureMaster(t *testing.T, config *tls.Config) *master {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	if config != nil {
		ln = tls.NewListener(ln, config)
	}
	m := &master{t: t, addr: ln.Addr().String(), asked: make(chan order, 10000), ended: make(chan int, 10000), role: isMaster}
	t.Cleanup(func() {
		ln.Close()
		m.hangUp()
	})
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			m.mu.Lock()
			m.conns = append(m.conns, conn)
			number := len(m.conns)
			m.mu.Unlock()
			go m.serve(conn, number)
		}
	}()
	return m
}

// hangUp ends all connections.
func (m *master) hangUp() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.conns {
		c.Close()
	}
}

// becomes changes what ROLE answers.
func (m *master) becomes(role string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.role = role
}

// needs has who comes from now on be asked for a password.
func (m *master) needs(pass string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.pass = pass
}

func (m *master) serve(conn net.Conn, number int) {
	var f resp.Framer
	f.Authenticated = true
	var buf []byte
	m.mu.Lock()
	authed := m.pass == ""
	m.mu.Unlock()
	for part := make([]byte, 64<<10); ; {
		args, n, err := f.Next(buf)
		if err == nil {
			words := make([]string, len(args))
			for i, a := range args {
				words[i] = string(a)
			}
			o := order{m: m, conn: conn, on: number, text: strings.Join(words, " "), raw: string(buf[:n])}
			buf = buf[n:]
			if text := m.greeting(o, &authed); text != "" {
				_, _ = conn.Write([]byte(text)) // who is gone does not read
			} else {
				m.asked <- o
			}
			continue
		}
		k, err := conn.Read(part)
		if err != nil {
			m.ended <- number
			return
		}
		buf = append(buf, part[:k]...)
	}
}

// greeting is the answer to what a proxy asks of its own, or "".
func (m *master) greeting(o order, authed *bool) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.pass != "" && o.text == "AUTH "+m.pass:
		*authed = true
		return "+OK\r\n"
	case m.pass != "" && o.text == "RESET":
		*authed = false
		return "+RESET\r\n"
	case !*authed:
		return "-NOAUTH Authentication required.\r\n"
	case o.text == "ROLE":
		return m.role
	case o.text == "CLIENT ID":
		return ":" + strconv.Itoa(o.on) + "\r\n"
	}
	return ""
}

// is expects to be asked something.
func (m *master) is(asked string) order {
	m.t.Helper()
	select {
	case o := <-m.asked:
		require.Equal(m.t, asked, o.text)
		return o
	case <-time.After(patience):
		m.t.Fatalf("%q was not asked", asked)
	}
	return order{}
}

// serves answers what it is asked, in any order.
func (m *master) serves(answers map[string]string) {
	m.t.Helper()
	for range answers {
		select {
		case o := <-m.asked:
			require.Contains(m.t, answers, o.text)
			o.answer(answers[o.text])
		case <-time.After(patience):
			m.t.Fatalf("not all of %v was asked", answers)
		}
	}
}

// idles expects that it was asked nothing more.
func (m *master) idles() {
	m.t.Helper()
	select {
	case o := <-m.asked:
		m.t.Fatalf("%q was asked", o.text)
	default:
	}
}
