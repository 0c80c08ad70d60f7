package listener

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/command"
)

// Defaults of Options.
const (
	defaultMaxClients = 10000
	defaultQueryLimit = 1 << 30 // bytes
	defaultMaxUnread  = 256 << 20
)

// Server is the front door. Serve may be called once per listening socket;
// Respond, Wanted, Publish, Show, Reserve, Silence and Beat belong to the loop's
// goroutine and never block; everything else may be called from anywhere.
type Server struct {
	o        Options
	log      *slog.Logger
	handlers [command.MaxCommands]handler
	fastPath [command.MaxCommands]bool
	cmds     known
	entries  encodings // of COMMAND INFO
	docs     encodings // of COMMAND DOCS
	born     time.Time
	bornUnix time.Time

	calls   calls
	hub     hub
	view    view
	stats   stats
	pause   pause
	reserve reserve

	hangups hangupWatcher // nil if there is none

	attacks everyMinute // the warning of K-1.2 step 1

	beat atomic.Int64 // uptime at the last Beat, see Server.uptime

	// usersMu guards o.Users and aclLog; the three below mirror what every
	// request needs of it.
	usersMu    sync.RWMutex
	aclLog     *acl.Log
	aclVersion atomic.Uint64
	nopass     atomic.Bool // user default needs no password
	open       atomic.Bool // ... and is enabled, so clients need not authenticate

	mu        sync.Mutex
	clients   map[uint64]*client
	admitted  map[*client]struct{} // see Admit
	lastID    uint64
	listeners []net.Listener
	shutdown  sync.Once
	closing   atomic.Bool
	stopped   chan struct{} // closed when no further request is read
	closed    chan struct{} // closed when all connections are to go
	wg        sync.WaitGroup
}

// New makes a Server that listens nowhere yet. An error says which option is
// missing. Close ends it.
func New(o Options) (*Server, error) {
	switch {
	case o.Backend == nil:
		return nil, errors.New("listener: Backend is missing")
	case o.Table == nil:
		return nil, errors.New("listener: Table is missing")
	case o.Users == nil:
		return nil, errors.New("listener: Users is missing")
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.MaxClients == 0 {
		o.MaxClients = defaultMaxClients
	}
	if o.QueryBufferLimit == 0 {
		o.QueryBufferLimit = defaultQueryLimit
	}
	if o.MaxUnread == 0 {
		o.MaxUnread = defaultMaxUnread
	}
	if o.Shutdown == nil {
		o.Shutdown = func() {}
	}
	now := time.Now()
	s := &Server{
		o: o, log: o.Log, born: now, bornUnix: now.Round(0),
		aclLog:  acl.NewLog(o.ACLLogMaxLen),
		clients: make(map[uint64]*client), admitted: make(map[*client]struct{}), closed: make(chan struct{}), stopped: make(chan struct{}),
	}
	s.handlers, s.cmds = handlers(o.Table), knownOf(o.Table)
	s.fastPath = s.fastPathCommands()
	s.hub.init(s)
	s.calls.init()
	s.view.init()
	s.usersChanged()
	s.wg.Add(2)
	go s.hub.run()
	go s.housekeep()
	s.watchHangups()
	return s, nil
}

// uptime is the time of everything here: monotonic, since New.
func (s *Server) uptime() time.Duration { return time.Since(s.born) }

// Serve accepts clients from ln until Close. ln may be a TLS listener
// (crypto/tls), or of a Unix socket. Serve returns nil after Close.
func (s *Server) Serve(ln net.Listener) error { return s.accept(ln, false) }

func (s *Server) accept(ln net.Listener, external bool) error {
	s.mu.Lock()
	if s.closing.Load() {
		s.mu.Unlock()
		return ln.Close()
	}
	s.listeners = append(s.listeners, ln)
	s.mu.Unlock()
	for {
		conn, err := ln.Accept()
		switch {
		case err == nil:
			if c := s.admit(conn, external); c != nil {
				go c.run()
			}
		case s.closing.Load() || errors.Is(err, net.ErrClosed):
			return nil
		default:
			s.log.Warn("Accepting client connection: " + acceptReason(err))
			select {
			case <-time.After(acceptRetry):
			case <-s.closed:
			}
		}
	}
}

// Beat says that the loop turned: it is called once per turn, at the end. When
// it was not called for a second, PING and GET-MASTER-ADDR-BY-NAME go through
// the loop too.
func (s *Server) Beat() {
	s.beat.Store(int64(s.uptime()))
	s.calls.wakeTouched()
}

// Reserve says how many descriptors the Sentinel's own connections take at
// most: those are kept from clients, and some more for the configuration,
// scripts and names. Clients that are too many then are closed, the youngest.
//
// Rule: C-76.
func (s *Server) Reserve(n int) {
	if grown := s.reserve.links.Swap(int64(n)) < int64(n); !grown {
		return
	}
	most, bound := s.reserve.room(s)
	if bound == 0 {
		return
	}
	for i, c := range s.all() { // the oldest first
		if i >= most || c.fd >= bound {
			c.kill()
		}
	}
}

// Silence makes every request wait, including PING and GET-MASTER-ADDR-BY-NAME, until it is called
// with false. Events are still published.
//
// Rule: R-8.
func (s *Server) Silence(on bool) { s.pause.silence(on) }

// UserLines are the users of this moment as `role` and `user` lines of the config file; nil
// when they live in an ACL file.
//
// Rule: C-95.
func (s *Server) UserLines() []string {
	if s.o.ACLFile != "" {
		return nil
	}
	s.usersMu.RLock()
	defer s.usersMu.RUnlock()
	return s.o.Users.ConfLines()
}

// Close stops accepting, lets what was received be answered and what is queued
// be sent until ctx is done, and closes all connections. The error is that of
// ctx if it was done first.
func (s *Server) Close(ctx context.Context) error {
	s.mu.Lock()
	if s.closing.Swap(true) {
		s.mu.Unlock()
		return nil
	}
	for _, ln := range s.listeners {
		ln.Close()
	}
	for _, c := range s.clients {
		c.stopReading()
	}
	s.mu.Unlock()
	close(s.stopped)

	var err error
	for tick := time.NewTicker(closePoll); s.connected() > 0 && err == nil; {
		select {
		case <-tick.C:
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	close(s.closed)
	for _, c := range s.all() {
		c.kill()
	}
	if s.hangups != nil {
		s.hangups.Close()
	}
	s.wg.Wait()
	return err
}

// closePoll is how often Close looks whether all clients are gone.
const closePoll = 2 * time.Millisecond

// all lists the clients, oldest first.
func (s *Server) all() []*client {
	s.mu.Lock()
	list := make([]*client, 0, len(s.clients))
	for _, c := range s.clients {
		list = append(list, c)
	}
	s.mu.Unlock()
	slices.SortFunc(list, func(a, b *client) int {
		if a.id < b.id {
			return -1
		}
		return 1
	})
	return list
}

func (s *Server) connected() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.clients)
}

// LoginRequired reports whether a new client must authenticate. It is safe for concurrent use.
func (s *Server) LoginRequired() bool { return !s.open.Load() }

// usersChanged brings what mirrors the users up to date. The caller holds
// usersMu, or is alone.
func (s *Server) usersChanged() {
	u := s.o.Users.User(acl.DefaultUser)
	s.nopass.Store(u.NoPass())
	s.open.Store(u.NoPass() && u.Enabled())
	s.aclVersion.Add(1)
}
