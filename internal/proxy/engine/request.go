package engine

import (
	"bytes"
	"strings"
	"time"

	"gosentinel/internal/proxy/commit"
)

const (
	// requestOverhead is the memory of a request apart from its buffers, rounded up.
	requestOverhead  = 384
	maxSpareRequests = 4096
	maxSpareBuffer   = 2 << 10
)

// request is a command, or a whole transaction, from the time it is read until its reply is
// released. The proxy's own commands are requests without a session.
//
// With pipelines, the requests in flight do not fit in a CPU's first-level cache. The fields that
// the release of every reply reads therefore come first, in two cache lines.
type request struct {
	state  requestState
	blocks blocking

	writes     bool // it needs a lease, and must not be executed twice
	showsData  bool // its reply shows replicated state, or confirms a change of it
	replicates bool // CLIENT PAUSE WRITE blocks it
	pubsub     bool // its result depends on where the subscribers are
	opaque     bool // a script or module chooses its error texts
	costly     bool // its run time can grow with the data
	dedicated  bool // it needs a connection of its own
	shared     bool // it must not use the session's own connection
	taints     bool // it may leave unknown state on its connection
	binds      bool // if it succeeds, its client cannot outlive that connection
	duringBusy bool // it must reach a server that is running a script
	ordered    bool // it must not overtake the session's requests to other nodes
	silent     bool // the client does not get the reply
	message    bool // it is no request, but a Pub/Sub message or an invalidation
	upload     bool // it is too large to keep, and is forwarded as it arrives
	login      bool // it carries a password
	guarded    bool // a PING follows it; see guardLogin
	opensMulti bool // it is a MULTI that stays open on its connection
	fixed      bool // it means nothing to another node than target
	asking     bool

	isPoll      bool // it is in flight inside a MULTI of the proxy; see poll.go
	pollFailed  bool // the server has refused that, so it needs a connection of its own
	paced       bool // it has had its turn in the window of unconfirmed writes
	suspect     bool // the server stopped responding when it was sent
	counted     bool // in worker.inflightWrites
	streamed    bool // the client has part of the reply
	local       bool // the proxy produced the reply
	declined    bool // that reply says that no server could take the request
	sharesRaw   bool // raw belongs to a later request of its group
	endsSession bool // it has no reply, so the client would take a later one for it

	session *session // nil for the proxy's own commands, and once the client has gone
	conn    *conn    // where it was last sent
	group   *group
	reply   []byte
	// replies is the number of replies to read, if that is more than one. lastReply is the offset of
	// the last one in reply.
	replies, received, lastReply int
	// finish runs just before release, in request order. It may replace the reply, or call
	// suspend to postpone the release.
	finish  func(*request)
	charged int // bytes counted in session.buffered
	sentAt  time.Duration

	readAt time.Duration
	stats  *CommandStats // of the client command that it serves, or nil
	raw    []byte
	slot   int
	ticket commit.Ticket // the barrier that its reply waits for in synchronous mode; 0 = none yet
	probe  *commit.Probe // follows it on its connection, or is nil

	prefix    []byte    // a command that applies to this one, such as CLIENT CACHING
	scripts   []string  // SHA-1 digests that the server must know
	identity  *identity // replaces the session's, for a command that changes it
	target    *upstream // replaces the topology's choice
	via       *conn     // the only connection that can execute it
	awaiting  *conn     // the connection whose handshake it waits for
	notBefore time.Duration
	pollAt    time.Duration // when it next polls if it has no connection; 0 if it has never been paced

	wait *replicaWait // set if it is a WAIT or WAITAOF
	// beforePart runs before each part of a large reply is released. Without it, a reply that has a
	// finish function is kept whole.
	beforePart func(*request)
	// detach runs when via is lost or refuses the request. It either completes the request or
	// clears via, so that the request is sent again.
	detach func(*request)
	// onReply receives the reply to one of the proxy's own commands.
	onReply func(reply []byte)
	// confirms is the number of Pub/Sub confirmations that batch still expects.
	confirms int
	batch    *subscriptionBatch

	attempts int
	losses   int    // connections that broke while it was in flight
	refusal  []byte // the error with which a server last refused it
}

func (w *worker) newRequest() *request {
	n := len(w.spare)
	if n == 0 {
		return &request{}
	}
	r := w.spare[n-1]
	w.spare = w.spare[:n-1]
	return r
}

// recycle takes a request to which nothing refers any more.
func (w *worker) recycle(r *request) {
	w.uncount(r)
	if len(w.spare) >= maxSpareRequests {
		return
	}
	raw, reply := r.raw[:0], r.reply[:0]
	if cap(raw) > maxSpareBuffer {
		raw = nil
	}
	if cap(reply) > maxSpareBuffer {
		reply = nil
	}
	*r = request{raw: raw, reply: reply}
	w.spare = append(w.spare, r)
}

func (w *worker) uncount(r *request) {
	if r.counted {
		r.counted = false
		w.inflightWrites--
	}
}

// charge brings the session's buffer size up to date with the request's buffers.
func (r *request) charge() {
	size := requestOverhead + cap(r.reply)
	if !r.sharesRaw {
		size += len(r.raw)
	}
	r.session.buffered += size - r.charged
	r.charged = size
}

// setReply replaces the reply. It copies, because the buffer is used again.
func (r *request) setReply(reply []byte) { r.reply = append(r.reply[:0], reply...) }

// complete gives the request a reply of the proxy's own. For a whole transaction it is the reply
// to EXEC.
func (r *request) complete(reply string) {
	r.reply = r.reply[:0]
	if r.replies > 1 {
		r.reply = append(append(r.reply, replyOK...), bytes.Repeat([]byte(replyQueued), r.replies-2)...)
		if strings.HasPrefix(reply, "-BUSY ") {
			reply = prefixExecAbort + reply[1:]
		}
	}
	r.lastReply = len(r.reply)
	r.reply = append(r.reply, reply...)
	r.markAnswered()
	r.local = true
	r.session.worker.uncount(r)
}

// decline completes a valid request that the proxy could not pass to a server.
func (r *request) decline(reply string) {
	r.complete(reply)
	r.declined = true
}

func (r *request) discardReply() {
	r.reply, r.received, r.lastReply, r.ticket = r.reply[:0], 0, 0, 0
	r.session.worker.uncount(r)
}

func (r *request) failed() bool { return isError(r.reply[r.lastReply:]) }

const (
	replyOK        = "+OK\r\n"
	replyQueued    = "+QUEUED\r\n"
	replyWrongPass = "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
	replyNoAuth    = "-NOAUTH Authentication required.\r\n"
	replyReadOnly  = "-READONLY You can't write against a read only replica.\r\n"
	replyUnblocked = "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n"
	replySyntax    = "-ERR syntax error\r\n"
	replyNotInt    = "-ERR value is not an integer or out of range\r\n"
)

func isError(reply []byte) bool { return len(reply) > 0 && (reply[0] == '-' || reply[0] == '!') }

func isNull(reply []byte) bool {
	return hasPrefix(reply, "_") || hasPrefix(reply, "*-1") || hasPrefix(reply, "$-1")
}

func hasPrefix(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && string(b[:len(prefix)]) == prefix
}
