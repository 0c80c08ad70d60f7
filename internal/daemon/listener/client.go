package listener

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"gosentinel/internal/wire/command"
)

// client is one connection and all that is known of it, in parts that say whose
// they are. What stands here itself is the connection's goroutine's, but for s and
// id, which do not change, and what mu guards.
type client struct {
	s  *Server
	id uint64 // never used again

	// revoke is set only for a request of Server.Admit, which has no socket, goroutine or id.
	revoke func()

	connection
	session
	pipeline
	usage

	in       input
	recent   recent
	now      time.Duration // Server.uptime of the batch
	count    uint64        // commands that are not yet in Server.stats
	reply    []byte        // replies that are not yet in the output
	leaving  bool          // close once what is queued is sent
	dropping bool          // close at once

	mu     sync.Mutex // guards output, and what session names
	output output
}

// newClient makes a client of a connection whose socket, below TLS, is sock.
func newClient(s *Server, conn, sock net.Conn) *client {
	c := &client{
		s:          s,
		connection: connection{conn: conn, sock: sock, plain: conn == sock, born: s.uptime(), gone: make(chan struct{})},
		session:    session{info: identity{proto: 2}},
		pipeline:   pipeline{answered: make(chan struct{}, 1)},
	}
	c.addr, c.laddr, c.unix = endpoints(sock)
	c.raw, _ = sock.(syscall.Conn).SyscallConn() // fails for no socket that was accepted
	_ = c.raw.Control(func(fd uintptr) { c.fd = int(fd) })
	c.in.framer.MaxBulk = s.o.ProtoMaxBulkLen
	c.in.limit = s.o.QueryBufferLimit
	c.active.Store(int64(c.born))
	c.output.init()
	return c
}

// usage is what CLIENT LIST, INFO and the housekeeping see of what a client
// does. The connection's goroutine alone writes it.
type usage struct {
	active   atomic.Int64 // Server.uptime of the last request
	last     atomic.Pointer[command.Command]
	inLen    atomic.Int64 // bytes of input, and of the room that there is for it
	inCap    atomic.Int64
	argBytes atomic.Int64 // of the last request that was not answered on the spot
	parked   atomic.Bool  // by CLIENT PAUSE
}
