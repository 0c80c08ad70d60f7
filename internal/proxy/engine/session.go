package engine

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/wire/resp"
)

// A session starts with a small window of requests in flight, which grows while replies are
// small. Replies on a shared connection cannot be held back, so the window bounds what the
// proxy must buffer for a client that asks for large values and does not read them.
const (
	initialWindow = 32
	maxWindow     = 512
)

// identity is the state of a connection that selects its pool.
type identity struct {
	login string // the accepted AUTH command; empty for the default user without AUTH
	db    int
	resp3 bool
}

// library is what a client has said about itself with CLIENT SETINFO.
type library struct{ name, version string }

// session is one client. State that few clients need is behind pointers, to keep idle ones small.
type session struct {
	sock     sockets.Socket
	worker   *worker
	place    uint32
	endpoint Endpoint
	id       int64

	identity
	name                    string
	library                 *library
	connectedAt, lastActive time.Duration
	lastCommand             *catalog.Command
	lastStats               *CommandStats // of lastCommand
	// arrival is the worker's sequence number when the client connected or sent RESET.
	arrival uint64

	queue      []*request // queue[head:] have not been released; queue[next:] have not been sent
	head, next int
	inflight   int
	window     int
	generation uint64  // of the view, when the requests in flight were sent
	busy       []*conn // the connections that have carried them
	pool       *pool   // the one used last, to save a lookup
	own        []*conn // dedicated connections, at most one per node
	// deadline is when waiting requests fail; 0 while none has waited.
	deadline time.Duration
	// isolatedUntil keeps a client that gets large replies off the shared connections.
	isolatedUntil time.Duration

	barrier  bool // no request is read until the queue is empty
	retrying bool // the queue has refused requests
	ending   bool // no request is read, and the client is closed after its replies
	draining bool // the same once it has no state on a server
	// waitedFor is the node that its latest held or refused request needed, or nil.
	waitedFor *upstream

	waiting  bool // it is in worker.waiting
	runnable bool // it is in worker.runnable
	heldBack bool // it is in barrier.held

	// authenticated says that a server has accepted the identity, which lifts the request limits.
	authenticated bool
	lostWrites    bool // a connection that carried unconfirmed writes has closed
	usesWait      bool
	// wasReset says that the client has not written since RESET; see markWrite.
	wasReset bool
	// moved says that the layout has changed since the client connected.
	moved bool
	// isRemote says that a server's protected mode applies to the client.
	isRemote bool

	replyOff, skipNext bool // CLIENT REPLY
	silent             bool // the client wants no reply to the command being served

	partial *resp.Framer // holds the position in a request that is larger than the read buffer
	upload  *upload
	share   *commit.Share // in synchronous mode

	transaction  *transaction
	watch        *watch
	state        *serverState
	prefix       []byte // for the next request
	writeMarks   []writeMark
	acknowledged int64 // if not 0, the replicas known to have the writes whose marks were dropped

	buffered int // bytes of requests, replies, transactions and subscriptions
	ledgered int // the part of the session's memory that the engine's ledger has
}

func (w *worker) addClient(at Endpoint, sock sockets.Socket, id int64) *session {
	s := &session{worker: w, sock: sock, endpoint: at, id: id, connectedAt: w.now, lastActive: w.now, arrival: w.tick(), window: initialWindow}
	var err error
	if s.place, err = w.loop.Add(s); err != nil {
		w.engine.options.Log.Warn("cannot serve a new client", "error", err)
		sock.Close()
		w.engine.clients[at].Add(-1)
		return nil
	}
	isRemote := w.engine.options.IsRemote
	s.isRemote = isRemote != nil && isRemote(&s.sock)
	w.loop.Reschedule(s)
	return s
}

func (s *session) Socket() *sockets.Socket { return &s.sock }

func (s *session) view() *view { return &s.worker.views[s.endpoint] }

func (s *session) sharded() bool { return s.view().sharded }

func (s *session) protocol() int {
	if s.resp3 {
		return 3
	}
	return 2
}

// idle reports whether all requests have been released.
func (s *session) idle() bool { return s.head == len(s.queue) }

// Work advances the session as far as possible.
func (s *session) Work() {
	starved := false
	for s.sock.Open() && !starved {
		if s.state != nil {
			s.restore()
		}
		s.dispatch()
		if s.release() {
			continue // a finish function has added work
		}
		if !s.sock.Open() || !s.mayRead() {
			break
		}
		starved = !s.read()
	}
	if s.sock.Open() {
		s.rest(starved)
	}
}

// rest ends a turn. starved says that the input has no complete request.
func (s *session) rest(starved bool) {
	if s.idle() {
		s.releaseConns()
		if starved && !s.sock.More && !s.restoring() { // hold also covers the part of a pipeline that is still unread
			s.deadline = 0
		}
	}
	if s.finished(starved) {
		s.logFailedHandshake()
		s.closeAfterFlush()
		return
	}
	if s.sock.HungUp() {
		s.forwardHangUp()
		s.forwardEndOfInput()
	}
	s.prepareInput(starved)
	s.checkMemory()
}

func (s *session) finished(starved bool) bool {
	switch {
	case s.abandoned():
		s.countUnserved("clients time out while no server can take their requests")
		return true
	case !s.idle():
		return s.sock.Ended && s.upload != nil && starved
	}
	inputEnded := s.sock.Ended && (starved || len(s.sock.Unused()) == 0)
	drained := s.draining && !s.stateful() && s.partial == nil
	return s.ending || inputEnded || drained
}

// stateful reports whether closing the client would lose state that it has built up.
func (s *session) stateful() bool {
	return s.transaction != nil || s.watch != nil || s.subscribed()
}

// newRequest returns a read request that is not in the queue yet.
func (s *session) newRequest(raw []byte) *request {
	r := s.worker.newRequest()
	r.session, r.slot, r.silent, r.readAt = s, slots.NoKeys, s.silent, s.worker.now
	r.stats = s.lastStats
	r.raw = append(r.raw, raw...)
	return r
}

func (s *session) enqueue(r *request) {
	if s.head > 0 && len(s.queue) == cap(s.queue) {
		n := copy(s.queue, s.queue[s.head:])
		clear(s.queue[n:])
		s.queue, s.next, s.head = s.queue[:n], s.next-s.head, 0
	}
	s.queue = append(s.queue, r)
	r.charge()
}

// ask sends a read command, and reads no further request until finish has run.
func (s *session) ask(raw []byte, finish func(*request)) *request {
	r := s.newRequest(raw)
	r.finish, s.barrier = finish, true
	s.enqueue(r)
	return r
}

// reply queues a reply of the proxy's own.
func (s *session) reply(text string) *request {
	r := s.newRequest(nil)
	r.complete(text)
	s.enqueue(r)
	return r
}

// errorReply encodes an error whose text may contain the client's bytes.
func errorReply(text string) string { return string(resp.Append(nil, 2, resp.Err(text))) }

func (s *session) nullArray() string {
	return string(resp.Append(nil, s.protocol(), resp.Value{Kind: resp.NullArray}))
}

func (s *session) closeAfterFlush() {
	s.ending = true
	s.abandonRequests()
	if s.worker.loop.Send(&s.sock); s.sock.Unsent() > 0 {
		s.worker.loop.Stall(s, &s.sock, 0)
		return
	}
	s.close()
}

// abort closes a client to which the proxy can give no correct reply.
//
// Rule: P-46.
func (s *session) abort() {
	if s.sock.Open() {
		s.worker.stats.ClosedUnknown++
		s.close()
	}
}

func (s *session) close() {
	if !s.sock.Open() {
		return
	}
	s.abandonRequests()
	s.worker.loop.Drop(s.place)
	s.forget()
}

// abandonRequests gives up the session's requests and its state on the servers.
func (s *session) abandonRequests() {
	for _, r := range s.queue[s.head:] {
		if r.session = nil; r.state != inFlight {
			s.worker.uncount(r)
		}
	}
	s.queue, s.head, s.next, s.inflight, s.buffered, s.retrying = nil, 0, 0, 0, 0, false
	s.clearWriteMarks()
	s.dropServerState()
	s.upload, s.partial = nil, nil
}

// dropServerState closes the connections that hold state for the client, and pools the others.
func (s *session) dropServerState() {
	s.usesWait = false
	for _, c := range slices.Clone(s.own) {
		clean := c.idle() && !s.pins(c)
		if s.disown(c); clean {
			c.recycle()
		} else {
			c.close()
		}
	}
	s.setRestoring(false)
	s.transaction, s.watch, s.state, s.prefix = nil, nil, nil, nil
}

// forget removes a session whose socket has left the loop from the engine's counts.
func (s *session) forget() {
	s.worker.engine.memory.set(s, 0)
	s.worker.engine.clients[s.endpoint].Add(-1)
}
