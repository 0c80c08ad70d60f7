package proxy

import (
	"bytes"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/guard"
	"gosentinel/internal/proxy/sockets"
)

// State is a client on his way to another process, with all that is remembered for him.
// Who has it has his sockets: one, or a second that is his connection to the master.
type State struct {
	fresh         *sockets.Socket // of one who has only just come; else nil
	Files         []int           // sockets that do not block
	ReadOnly      bool            // he came to such an address
	Number        int64           // CLIENT ID
	Name          string
	Login         string // the AUTH command that was accepted last, as it is sent
	DB, Proto     int
	CameAt        time.Duration       // as session has it; processes of one machine have one clock
	Tracking      string              // the CLIENT TRACKING command that is in force, as it is sent
	In, Out       []byte              // what was read and not looked at, and what he has not taken yet
	Subscriptions map[string][]string // by the command that made them

	Multi, Watch, Lost, Bound, Moves bool        // as session has them
	Left                             guard.Route // the same

	// Of his connection to the master:
	Route   guard.Route
	Called  []byte // what CLIENT UNBLOCK calls it
	Proven  bool
	Heard   []byte // what was read of it and not looked at
	Blocked []byte // the command that waits there for somebody else, if there is one
	Forever bool   // that has no timeout
}

// Close ends his connection.
func (c *State) Close() {
	for _, fd := range c.Files {
		unix.Close(fd)
	}
}

// Hands take clients to another process. No function may wait; any goroutine calls them.
type Hands struct {
	Room func() bool // whether they can take one more now
	Take func(*State)
}

// taker is what HandOver says.
type taker struct {
	hands *Hands
	told  func() // is called when that is gone by
}

// HandOver gives away each client when there is room for him and he is owed no answer, but for
// that of a command that waits at the master for somebody else. Who is always owed some is asked
// for nothing more as soon as all others have gone. Who speaks TLS stays, and is
// closed as Drain does it. Whose connection to the master speaks it stays as long as he needs that one.
//
// Nil ends that: who is here still stays. HandOver returns when that is gone by.
//
// Rule: P-112.
func (p *Proxy) HandOver(to *Hands) {
	var told sync.WaitGroup
	for _, r := range p.reactors {
		told.Add(1)
		r.put(func() { r.inbox.taker = &taker{to, told.Done} })
	}
	told.Wait()
}

// HasRoom says that Hands.Room may give another answer than before.
func (p *Proxy) HasRoom() {
	for _, r := range p.reactors {
		r.Wake()
	}
}

// TakeOver goes on with a client of another process, or with one who has been given away in vain.
//
// Rule: P-112.
func (p *Proxy) TakeOver(c *State) {
	p.counts(1)
	p.letIn(c)
}

// Number is that of the newest client.
func (p *Proxy) Number() int64 { return p.clients.Load() }

// NumberFrom has those who come now have higher numbers than another process has given.
func (p *Proxy) NumberFrom(n int64) { p.clients.Store(n) }

// goBy has clients go, or stay, from now on.
func (r *reactor) goBy(t *taker) {
	r.hands, r.stops = t.hands, false
	if r.hands != nil {
		r.handOver()
	}
	r.Each(func(p sockets.Handler) {
		if s, ok := p.(*session); ok {
			s.leaves = false
			r.Reschedule(s)
		}
	})
	t.told()
}

// goes reports whether s is asked for nothing more here.
func (s *session) goes() bool { return s.r.stops && !s.leaves && !s.long && !s.isTied() }

// isTied reports whether s cannot go as long as the master remembers something for him.
func (s *session) isTied() bool { return s.tied && s.b != nil }

// isPortable reports whether all that there is of s can be told to another process.
func (s *session) isPortable() bool {
	b := s.b
	switch {
	case !s.sock.Open() || s.ending || s.long:
		return false
	case b == nil:
		return true
	case b.connecting || b.sock.Ended || b.sock.Unsent() > 0 || b.pushing || b.reply.Within() || b.route != s.r.lease.Route:
		return false
	case b.identity != s.identity: // not set up yet, but rejoin assumes that it is
		return false
	case b.idles():
		return true
	}
	q := b.head()
	return q.class == blocks && q.size > 0 && !q.freed && b.answered == len(b.asked)-1 && len(b.sock.Unused()) == 0
}

// handOver gives away who can go, in turn.
func (r *reactor) handOver() {
	gone := false
	for range r.Places() {
		if !r.hands.Room() {
			return
		}
		r.nextK = (r.nextK + 1) % r.Places()
		s, ok := r.At(r.nextK).(*session)
		if !ok || s.leaves || s.isTied() || !s.isPortable() {
			continue
		}
		s.leaves, s.tied = s.sock.Secure(), s.b != nil && s.b.sock.Secure()
		if s.leaves || s.tied {
			r.Reschedule(s)
			continue
		}
		r.hands.Take(s.pack())
		r.p.counts(-1)
		gone = true
	}
	r.stops = r.stops || !gone
}

// pack takes s out of the reactor.
func (s *session) pack() *State {
	r, b := s.r, s.b
	c := &State{
		Files: []int{s.sock.Descriptor()}, ReadOnly: r.p.options.ReadOnly, Number: s.id, Name: s.name, Login: s.login, DB: s.db, Proto: s.proto, CameAt: s.cameAt, Tracking: s.tracking,
		In: bytes.Clone(s.sock.Unused()), Out: bytes.Clone(s.sock.Untaken()), Subscriptions: map[string][]string{},
		Multi: s.multi, Watch: s.watch, Lost: s.lost, Bound: s.bound, Moves: s.moves, Left: s.left,
	}
	for kind, names := range s.subs {
		for name := range names { // any order: it is that of a map again
			c.Subscriptions[kind] = append(c.Subscriptions[kind], name)
		}
	}
	if b != nil {
		c.Files = append(c.Files, b.sock.Descriptor())
		c.Bound = c.Bound || b.unsure
		c.Route, c.Called, c.Proven, c.Heard = b.route, b.number, b.proven, bytes.Clone(b.sock.Unused())
		if !b.idles() {
			c.Blocked, c.Forever = bytes.Clone(b.copies.rest()[:b.head().size]), b.head().forever
		}
		b.forget()
		r.Release(b.place)
		s.b, b.client = nil, nil
	}
	r.Release(s.place)
	return c
}

// welcome takes a client: a new one, or another process's.
func (r *reactor) welcome(c *State) {
	sock := sockets.New(c.Files[0], false)
	if c.fresh != nil {
		sock, c.CameAt = *c.fresh, r.now
	}
	s := &session{
		r: r, sock: sock, id: c.Number, name: c.Name, cameAt: c.CameAt,
		identity: identity{login: c.Login, db: c.DB, proto: c.Proto, tracking: c.Tracking},
		multi:    c.Multi, watch: c.Watch, lost: c.Lost, bound: c.Bound, moves: c.Moves, left: c.Left,
	}
	s.sock.Put(c.In)
	var err error
	if s.place, err = r.Add(s); err != nil {
		c.Close()
		r.p.counts(-1)
		return
	}
	for kind, names := range c.Subscriptions {
		if s.subs == nil {
			s.subs = subscriptions{}
		}
		s.subs.note(kind, true, names)
	}
	if len(c.Out) > 0 {
		r.Write(&s.sock, c.Out)
	}
	r.Reschedule(s)
	if len(c.Files) > 1 {
		s.rejoin(c)
	}
}

// rejoin gives s back the connection to the master that he had.
func (s *session) rejoin(c *State) {
	r := s.r
	b := &backend{r: r, sock: sockets.New(c.Files[1], false), route: c.Route, client: s, identity: s.identity, newAt: s.cameAt, number: c.Called, proven: c.Proven}
	b.sock.Put(c.Heard)
	s.b = b
	var err error
	if b.place, err = r.Add(b); err != nil {
		unix.Close(c.Files[1])
		s.b = nil
		s.close()
		return
	}
	if c.Blocked != nil {
		q := request{class: blocks, forever: c.Forever}
		q.size = b.copies.add(c.Blocked)
		b.ask(q)
	}
	r.Reschedule(b)
	if r.p.options.ReadOnly && b.route.Addr == r.lease.Route.Addr {
		b.route = r.lease.Route // each process numbers the routes to replicas by itself
	}
	if r.lease.Route.Addr != "" {
		b.moveOn()
	}
}
