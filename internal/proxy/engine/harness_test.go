package engine_test

import (
	"bytes"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/proxy/guard"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/sys/platform"
	"gosentinel/internal/wire/resp"
)

// The clients and servers of a test are non-blocking socket pairs that the test's own goroutine
// serves, and the clock moves only when the test says so. A test can therefore wait until the engine
// has nothing left to do, and then assert that something has not happened.

const (
	holdTime  = time.Second
	leaseTime = time.Hour
	sweepTime = 100 * time.Millisecond
	// patience is real time, for what must happen however busy the machine is.
	patience = 30 * time.Second
)

const (
	ok        = "+OK\r\n"
	queued    = "+QUEUED\r\n"
	null      = "$-1\r\n"
	nullArray = "*-1\r\n"
	closed    = "(closed)"
	noAuth    = "-NOAUTH Authentication required.\r\n"
	noPerm    = "-NOPERM this user has no permissions\r\n"
	wrongPass = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	readOnly  = "-READONLY You can't write against a read only replica.\r\n"
	crossSlot = "-CROSSSLOT Keys in request don't hash to the same slot\r\n"
	aborted   = "-EXECABORT Transaction discarded because of previous errors.\r\n"
	unblocked = "-UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)\r\n"
)

func bulk(s string) string { return string(resp.AppendBulk(nil, s)) }

func array(elements ...string) string {
	return string(resp.AppendHeader(nil, '*', int64(len(elements)))) + strings.Join(elements, "")
}

func integer(n int) string { return string(resp.AppendHeader(nil, ':', int64(n))) }

func encode(commands ...string) string {
	var raw []byte
	for _, command := range commands {
		raw = resp.AppendCommand(raw, strings.Split(command, " ")...)
	}
	return string(raw)
}

func decode(reply string) resp.Value {
	v, _, _ := resp.Decode([]byte(reply), resp.ReplyLimits())
	return v
}

func shorten(s string) string { return s[:min(len(s), 200)] }

// peer is the test's end of a socket pair.
type peer struct {
	fd      int
	in, out []byte
	paused  bool // it does not read
	ended   bool // the engine has closed its side
}

func (p *peer) pump(scratch []byte) (progress bool) {
	for p.fd >= 0 && len(p.out) > 0 {
		n, err := unix.Write(p.fd, p.out)
		if err == unix.EAGAIN || err == unix.EINTR {
			break
		} else if err != nil {
			n = len(p.out)
		}
		p.out, progress = p.out[n:], true
	}
	for p.fd >= 0 && !p.paused && !p.ended {
		n, err := unix.Read(p.fd, scratch)
		if err == unix.EAGAIN || err == unix.EINTR {
			break
		}
		p.in, p.ended, progress = append(p.in, scratch[:max(0, n)]...), n <= 0, true
	}
	return progress
}

func (p *peer) close() {
	if p.fd >= 0 {
		p.pump(make([]byte, 1024))
		unix.Close(p.fd)
		p.fd = -1
	}
}

func socketPair() [2]int {
	pair, err := platform.NonblockingSocketpair()
	if err != nil {
		panic(err)
	}
	return pair
}

// throughTLS returns a descriptor for the plain text of the TLS connection on fd.
func throughTLS(fd int, side func(net.Conn, *tls.Config) *tls.Conn, config *tls.Config) int {
	open := func(fd int) net.Conn {
		f := os.NewFile(uintptr(fd), "socket")
		defer f.Close()
		conn, err := net.FileConn(f)
		if err != nil {
			panic(err)
		}
		return conn
	}
	pair := socketPair()
	secure, plain := side(open(fd), config), open(pair[0])
	relay := func(to, from net.Conn) {
		_, _ = io.Copy(to, from) // the other side sees any failure as a closed connection
		to.Close()
	}
	go relay(secure, plain)
	go relay(plain, secure)
	return pair[1]
}

// network has the clock, the clients, the servers and the engines of a test.
type network struct {
	t       *testing.T
	clock   atomic.Int64
	engines []*engine.Engine
	clients []*client
	conns   []*serverConn
	scratch []byte
	stepped bool // the engines run only during step; see engine.NewStepped

	mu                   sync.Mutex
	servers              []*server
	dialed               []*serverConn
	serverTLS, clientTLS *tls.Config // for connections to servers
	log                  bytes.Buffer
}

func (n *network) now() time.Duration { return time.Duration(n.clock.Load()) }

func (n *network) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *network) logged() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

func (n *network) dial(to netip.AddrPort) (sockets.Socket, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	s := n.servers[to.Port()-firstPort]
	if s.dials.Add(1); s.down.Load() {
		return sockets.Socket{}, unix.ECONNREFUSED
	}
	pair := socketPair()
	sock := sockets.New(pair[0], false)
	if n.serverTLS != nil {
		sock, pair[1] = sock.Encrypt(tls.Client, n.clientTLS), throughTLS(pair[1], tls.Server, n.serverTLS)
	}
	n.dialed = append(n.dialed, &serverConn{peer: peer{fd: pair[1]}, server: s})
	return sock, nil
}

// step lets each worker start a round, and then serves the test's sockets.
func (n *network) step() (progress bool) {
	for _, e := range n.engines {
		e.Stats()
	}
	n.mu.Lock()
	dialed := n.dialed
	n.dialed = nil
	n.mu.Unlock()
	for _, c := range dialed {
		c.server.accept(c)
		n.conns, progress = append(n.conns, c), true
	}
	for _, c := range n.clients {
		progress = c.pump(n.scratch) || progress
	}
	for _, c := range n.conns {
		progress = c.serve(n.scratch) || progress
	}
	n.conns = slices.DeleteFunc(n.conns, func(c *serverConn) bool { return c.fd < 0 })
	return progress
}

// settle returns when no bytes have moved for several rounds.
func (n *network) settle() {
	n.t.Helper()
	for quiet, end := 0, time.Now().Add(patience); quiet < 5; {
		if quiet++; n.step() {
			quiet = 0
		}
		if time.Now().After(end) {
			n.t.Fatalf("the engine keeps sending while the clock stands still\n%s", n.transcript())
		}
	}
}

func (n *network) await(what string, condition func() bool) {
	n.t.Helper()
	for end := time.Now().Add(patience); !condition(); n.step() {
		if time.Now().After(end) {
			n.t.Fatalf("timed out waiting for %s\n%s", shorten(what), n.transcript())
		}
	}
}

func (n *network) advance(d time.Duration) {
	n.t.Helper()
	n.settle()
	n.clock.Add(int64(d))
	n.settle()
}

func (n *network) transcript() string {
	var text strings.Builder
	for _, s := range n.servers {
		text.WriteString(s.addr + ":\n\t" + strings.Join(s.history[max(0, len(s.history)-25):], "\n\t") + "\n")
	}
	return text.String()
}

// finish checks that the servers received nothing unexpected and that the engines keep nothing.
func (n *network) finish() {
	defer func() {
		for _, e := range n.engines {
			e.Start()
			e.Close()
		}
		for _, c := range append(n.conns, n.dialed...) {
			c.close()
		}
		for _, c := range n.clients {
			c.close()
		}
	}()
	if n.t.Failed() {
		return
	}
	for _, s := range n.servers {
		s.expectNothing()
	}
	for _, c := range n.clients {
		c.close()
	}
	for _, s := range n.servers {
		s.crash()
	}
	n.advance(time.Minute)
	n.advance(time.Minute)
	for _, e := range n.engines {
		n.await("the clients to be forgotten", func() bool { return e.Clients(engine.Main)+e.Clients(engine.ReadOnly) == 0 })
		n.await("the server connections to be closed", func() bool { return e.Stats().ServerConnections == 0 })
		n.advance(time.Second)
		require.Zero(n.t, e.Stats().BufferedBytes)
		for name, count := range e.Counters() {
			require.Zero(n.t, count, name)
		}
	}
}

type topology string

const (
	master  topology = "master"
	cluster topology = "cluster"
	replica topology = "replica" // the read-only endpoint
)

var (
	writable      = []topology{master, cluster}
	allTopologies = []topology{master, cluster, replica}
	roomy         = engine.Limits{MaxClients: 1000, ClientBuffer: 256 << 20, TotalBuffer: 1 << 30}
)

// harness is an engine in a network.
type harness struct {
	*network
	*engine.Engine
	topology  topology
	round     uint64
	applied   atomic.Pointer[guard.Applied]
	refreshes atomic.Int64
}

func newNetwork(t *testing.T) *network {
	n := &network{t: t, scratch: make([]byte, 256<<10)}
	n.clock.Store(int64(time.Hour))
	t.Cleanup(n.finish)
	return n
}

func newHarness(t *testing.T, kind topology, changes ...func(*engine.Options)) *harness {
	return newNetwork(t).newEngine(kind, changes...)
}

func twoWorkers(o *engine.Options) { o.Workers = 2 }

func (n *network) newEngine(kind topology, changes ...func(*engine.Options)) *harness {
	h := &harness{network: n, topology: kind}
	h.applied.Store(&guard.Applied{})
	o := engine.Options{Name: "m", Sharded: kind == cluster, Log: slog.New(slog.NewTextHandler(n, nil)), Dial: n.dial,
		Applied: func(p guard.Applied) { h.applied.Store(&p) }, Refresh: func() { h.refreshes.Add(1) },
		Confirm: func(done func()) { done() }}
	o.Now = n.now
	for _, change := range changes {
		change(&o)
	}
	create := engine.New
	if n.stepped {
		create = engine.NewStepped
	}
	var err error
	h.Engine, err = create(o, roomy, holdTime)
	require.NoError(n.t, err)
	n.engines = append(n.engines, h.Engine)
	return h
}

// start returns an engine that routes everything to one server.
func start(t *testing.T, kind topology, changes ...func(*engine.Options)) (*harness, *server) {
	h := newHarness(t, kind, changes...)
	s := h.newServer()
	h.route(s)
	return h, s
}

// startCluster returns a cluster in which first owns the keys b and c, and second owns a and d.
func startCluster(t *testing.T, changes ...func(*engine.Options)) (h *harness, first, second *server) {
	h = newHarness(t, cluster, changes...)
	first, second = h.newServer(), h.newServer()
	h.route(first, second)
	return h, first, second
}

func each(t *testing.T, kinds []topology, test func(t *testing.T, h *harness, s *server)) {
	for _, kind := range kinds {
		t.Run(string(kind), func(t *testing.T) {
			h, s := start(t, kind)
			test(t, h, s)
		})
	}
}

func (h *harness) node(s *server) engine.Node {
	addr := netip.MustParseAddrPort(s.addr)
	if h.topology == master {
		n := engine.MasterNode(guard.Lease{Route: guard.Route{Addr: s.addr, Epoch: s.epoch}, Until: h.now() + leaseTime, CanSend: true}, addr)
		if s.stream != nil {
			n.Sync = s.syncMode()
		}
		return n
	}
	n := engine.Node{ID: s.addr, Name: s.addr, Addr: addr, Writes: engine.WritesAllowed, LeaseEnd: engine.Forever}
	if h.topology == cluster {
		n.ClusterID = s.addr
	}
	return n
}

// route makes the servers the topology. A cluster's masters own equal ranges of slots, in order.
func (h *harness) route(servers ...*server) {
	h.t.Helper()
	h.routeWith(func(*engine.Node) {}, servers...)
}

// holdWrites is route with writes to the first server held, as before a switchover.
func (h *harness) holdWrites(servers ...*server) {
	h.t.Helper()
	h.routeWith(func(n *engine.Node) { n.Writes = engine.WritesHeld }, servers...)
}

// routeWith is route with a change to the first node.
func (h *harness) routeWith(change func(*engine.Node), servers ...*server) {
	h.t.Helper()
	var nodes []engine.Node
	for _, s := range servers {
		nodes = append(nodes, h.node(s))
	}
	change(&nodes[0])
	switch h.topology {
	case master:
		h.update(engine.Single(nodes[0]))
	case replica:
		h.update(engine.Replicas(nodes, nil))
	default:
		h.update(clusterOf(nodes, func(slot int) int { return slot * len(nodes) / slots.Count }))
	}
}

func clusterOf(nodes []engine.Node, ownerOf func(slot int) int) engine.Topology {
	var owners [slots.Count]int16
	for slot := slots.Count - 1; slot >= 0; slot-- {
		if owners[slot] = int16(ownerOf(slot)); owners[slot] >= 0 {
			nodes[owners[slot]].FirstSlot = slot
		}
	}
	return engine.Cluster(nodes, &owners)
}

func (h *harness) update(t engine.Topology) {
	h.t.Helper()
	h.settle()
	if h.topology == replica {
		h.UpdateReadOnly(t)
	} else {
		h.round++
		h.Update(t, h.round)
		h.await("the topology to be applied", func() bool { return h.applied.Load().Round == h.round })
	}
	h.settle()
}

func (h *harness) drained() bool {
	h.t.Helper()
	h.settle()
	return h.applied.Load().Drained
}

// permitted replaces a write, which the read-only endpoint refuses, by a command that uses the same kind of connection.
func (h *harness) permitted(command string) string {
	switch {
	case h.topology != replica:
	case command == "SET a 1" || command == "DEL a":
		return "PUBLISH a 1"
	case command == "BLPOP a 0":
		return "XREAD BLOCK 0 STREAMS a 0"
	}
	return command
}

// switchOver is a planned change from one server to a new one, which it returns.
func (h *harness) switchOver(from *server) *server {
	h.t.Helper()
	to := h.newServer()
	if h.topology == master {
		h.holdWrites(from)
		require.True(h.t, h.drained())
		from.disconnect()
	}
	h.route(to)
	return to
}

type client struct {
	peer
	*network
	stream  resp.Stream
	scanned int
}

func (h *harness) connect() *client {
	if h.topology == replica {
		return h.connectTo(engine.ReadOnly, nil, nil)
	}
	return h.connectTo(engine.Main, nil, nil)
}

func (h *harness) connectTo(at engine.Endpoint, serverTLS, clientTLS *tls.Config) *client {
	pair := socketPair()
	sock := sockets.New(pair[0], false)
	if serverTLS != nil {
		sock, pair[1] = sock.Encrypt(tls.Server, serverTLS), throughTLS(pair[1], tls.Client, clientTLS)
	}
	c := &client{peer: peer{fd: pair[1]}, network: h.network}
	h.clients = append(h.clients, c)
	h.Accept(at, sock)
	h.settle()
	return c
}

// send writes a pipeline of commands whose words are separated by single spaces.
func (c *client) send(commands ...string) *client {
	c.t.Helper()
	return c.write(encode(commands...))
}

func (c *client) write(raw string) *client {
	c.t.Helper()
	c.out = append(c.out, raw...)
	c.settle()
	return c
}

func (c *client) closeWrite() { require.NoError(c.t, unix.Shutdown(c.fd, unix.SHUT_WR)) }

// poll returns the next reply if it has arrived, or closed.
func (c *client) poll() (reply string, found bool) {
	if c.scanned < len(c.in) {
		n, whole, err := c.stream.Next(c.in[c.scanned:])
		if err != nil {
			c.t.Fatalf("the engine sent %q to a client: %v", shorten(string(c.in)), err)
		}
		if c.scanned += n; whole {
			reply, c.in, c.scanned = string(c.in[:c.scanned]), c.in[c.scanned:], 0
			return reply, true
		}
	}
	return closed, c.ended
}

func (c *client) next() (reply string) {
	c.t.Helper()
	c.await("a reply", func() (found bool) {
		reply, found = c.poll()
		return found
	})
	return reply
}

func (c *client) expect(replies ...string) {
	c.t.Helper()
	for _, want := range replies {
		if got := c.next(); got != want {
			c.t.Fatalf("got %q, want %q\n%s", shorten(got), shorten(want), c.transcript())
		}
	}
}

func (c *client) expectContains(text string) {
	c.t.Helper()
	require.Contains(c.t, c.next(), text)
}

func (c *client) expectNothing() {
	c.t.Helper()
	c.settle()
	require.Empty(c.t, shorten(string(c.in)))
	require.False(c.t, c.ended, "the client was closed")
}

// roundTrip sends a command that s must receive, and returns it as s received it.
func (c *client) roundTrip(s *server, command string) *call {
	c.t.Helper()
	c.send(command)
	received := s.expect(command).reply(ok)
	c.expect(ok)
	return received
}

func (c *client) useRESP3() *client {
	c.t.Helper()
	require.Equal(c.t, resp.Map, decode(c.send("HELLO 3").next()).Kind)
	return c
}
