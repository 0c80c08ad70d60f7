package engine

import (
	"errors"
	"slices"

	"gosentinel/internal/proxy/sockets"
	"gosentinel/internal/wire/resp"
)

const (
	// pauseBacklog is the unread output at which a client's requests are buffered instead of executed.
	pauseBacklog = 16 << 20
	// uploadSize is the size above which a request is forwarded as it arrives, where possible.
	uploadSize = 1 << 20
	// maxRequestSize limits a request that must be kept whole.
	maxRequestSize = 64 << 20
	// uploadHeadWords are enough to classify a command whose options precede its keys.
	uploadHeadWords = 12
)

// upload is a request that is too large to buffer.
type upload struct {
	stream resp.Stream
	conn   *conn // nil until the request is sent
	// discard says that the request has failed. The rest is still read, because a client that is
	// disconnected while it sends does not see the error.
	discard bool
}

func (s *session) mayRead() bool {
	if s.upload != nil {
		return s.upload.discard || s.upload.conn != nil && !s.uploadStalled()
	}
	if s.idle() {
		s.barrier = false
	}
	if s.ending || s.barrier || s.retrying || s.next < len(s.queue) || len(s.queue)-s.head >= 2*maxWindow || s.restoring() || s.leaving() {
		return false
	}
	limit := sockets.BufferSize
	if s.sock.Unsent() > limit && s.authenticated {
		limit = int(min(pauseBacklog, s.worker.engine.limits.Load().ClientBuffer/4))
	}
	if s.sock.Unsent() > limit {
		s.worker.loop.Stall(s, &s.sock, limit/2)
		return false
	}
	return true
}

func (s *session) uploadStalled() bool {
	c := s.upload.conn
	if c.sock.Open() && c.sock.Unsent() > maxUnsent {
		s.worker.loop.Stall(s, &c.sock, maxUnsent/2)
		return true
	}
	return false
}

// read serves the next request. It returns false if more input is needed.
func (s *session) read() bool {
	in := s.sock.Unused()
	if len(in) == 0 {
		return false
	}
	s.lastActive = s.worker.now
	if s.upload != nil {
		s.forwardUpload(in)
		return true
	}
	framer := s.partial
	if framer == nil {
		framer = &s.worker.framer
	}
	args, n, err := framer.Next(in)
	if errors.Is(err, resp.ErrShort) {
		return s.readIncomplete(in)
	}
	s.partial = nil
	switch {
	case err != nil:
		framer.Restart()
		s.protocolError(err.Error())
	case len(args) == 0:
		s.sock.Use(n)
	case is(args[0], "post") || is(args[0], "host:"):
		s.worker.engine.LogRefusal("refused a client: it sent an HTTP request, possibly a cross-site attack", "address", s.sock.PeerAddress())
		s.close()
	case !s.reserveCopies(in[:n], 1):
	case s.serve(args, canonical(args, in[:n])):
		s.sock.Use(n)
	default:
		s.barrier = true // the command is served when the earlier ones have finished
	}
	return true
}

// Rule: P-90.
func (s *session) protocolError(text string) {
	s.silent = false
	s.reply(errorReply("ERR " + text))
	s.ending, s.partial = true, nil
}

// readIncomplete applies the limits to a request before it is buffered.
//
// Rule: P-92.
func (s *session) readIncomplete(in []byte) bool {
	if s.partial == nil {
		s.worker.framer.Restart()
		if len(in) < sockets.BufferSize {
			return false
		}
		s.partial = &resp.Framer{Authenticated: true}
		return true
	}
	size := max(s.partial.Needs(), s.partial.Cost(in))
	switch {
	case !s.authenticated && size > resp.MaxInline:
		s.requireAuthentication(in)
	case size > uploadSize && s.startUpload(in):
	case size > maxRequestSize:
		s.partial, s.upload, s.silent = nil, &upload{discard: true}, s.replyOff
		s.turnDown(s.lookUpHead(in), "-ERR gosentinel: request exceeds the proxy's 64 MB limit\r\n")
	default:
		return false
	}
	return true
}

// lookUpHead looks up a request of which only the start has arrived.
func (s *session) lookUpHead(in []byte) *command {
	return s.lookUp(resp.FirstWords(in, uploadHeadWords), nil)
}

// requireAuthentication finds out whether a client may send a large request as its first.
func (s *session) requireAuthentication(in []byte) {
	reason := "Protocol error: unauthenticated multibulk length"
	if _, _, err := new(resp.Framer).Next(in); err != nil && !errors.Is(err, resp.ErrShort) {
		reason = err.Error()
	}
	setsState := s.lookUpHead(in).setsState()
	s.ask(resp.AppendCommand(nil, "PING"), func(r *request) {
		switch {
		case s.authenticated:
			r.silent = true
		case hasPrefix(r.reply, "-NOAUTH"):
			s.worker.engine.LogRefusal("refused a client: it sent a large request before it authenticated", "address", s.sock.PeerAddress())
			r.complete(errorReply("ERR " + reason))
			s.ending = true
		default: // no server is available, and the request is too large to wait for one
			s.partial, s.upload, s.ending = nil, &upload{discard: true}, s.ending || setsState
		}
	})
}

// startUpload forwards the request at the start of in as it arrives, if its first words are
// enough to route it and it will not have to follow a redirection.
func (s *session) startUpload(in []byte) bool {
	c := s.lookUpHead(in)
	if len(c.args) == 0 || s.sharded() || s.transaction != nil || s.subscribed() {
		return false
	}
	if handlerOf(c) != nil || c.blocking() != notBlocking || cursorPosition(c) > 0 || s.refusesWrite(c) || s.changesManagedConfig(c) {
		return false
	}
	s.beginCommand(c)
	r := s.forward(c)
	r.upload, r.dedicated = true, true
	s.partial, s.upload, s.barrier = nil, &upload{}, true
	return true
}

func (s *session) forwardUpload(in []byte) {
	u := s.upload
	n, whole, err := u.stream.Next(in)
	if err != nil {
		s.abort()
		return
	}
	if !u.discard && u.conn.sock.Open() {
		s.worker.loop.Write(&u.conn.sock, in[:n])
	}
	if s.sock.Use(n); whole {
		s.upload = nil
	}
}

// prepareInput decides whether to read more from the socket. Input normally stays in the kernel
// while the session waits, which slows the client down. But a client that is not reading may be
// blocked in a write of its pipeline, and would then never read.
func (s *session) prepareInput(starved bool) {
	loop := &s.worker.loop
	stalled := s.sock.Waits || slices.ContainsFunc(s.own, func(c *conn) bool { return c.sock.Waits })
	unread := stalled && s.authenticated && !s.ending && (s.upload == nil || s.upload.conn == nil && !s.upload.discard)
	if !s.sock.More || s.leaving() || !starved && !unread && !s.readsAhead() {
		loop.Keep(&s.sock)
		return
	}
	if !s.sock.HasRoom() {
		grown := s.nextInputSize()
		if !s.reserveMemory(grown - s.sock.InputSize()) {
			return
		}
		loop.Grow(&s.sock, grown)
	}
	loop.Reschedule(s)
}

// nextInputSize returns the size of the next read buffer. It fits the argument that is arriving, but
// grows by at least half, so that the copies for a request with many arguments stay linear.
//
// Rule: P-92.
func (s *session) nextInputSize() int {
	size := len(s.sock.Unused())
	if s.partial == nil {
		return max(2*size, sockets.BufferSize)
	}
	fitting := min(2*size, s.partial.Needs()+sockets.BufferSize)
	grown := min(max(fitting, size+size/2), maxRequestSize+sockets.BufferSize)
	return max(grown, size+sockets.BufferSize)
}

// canonical returns a request in a form that every server accepts. Servers differ in how they
// treat inline requests and wrong line ends, and a protocol error would close a shared connection.
//
// Rule: P-42.
func canonical(args [][]byte, raw []byte) []byte {
	at := headerSize(len(args))
	valid := raw[0] == '*' && raw[at-1] == '\n'
	for i := 0; valid && i < len(args); i++ {
		start := at + headerSize(len(args[i]))
		at = start + len(args[i]) + 2
		valid = at <= len(raw) && raw[start-1] == '\n' && raw[at-2] == '\r' && raw[at-1] == '\n'
	}
	if valid {
		return raw
	}
	return encode(args...)
}

// headerSize is the length of a line such as "$12\r\n".
func headerSize(n int) int {
	size := 4
	for ; n >= 10; n /= 10 {
		size++
	}
	return size
}

func encode(args ...[]byte) []byte {
	raw := resp.AppendHeader(nil, '*', int64(len(args)))
	for _, arg := range args {
		raw = resp.AppendBulk(raw, arg)
	}
	return raw
}
