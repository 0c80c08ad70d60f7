package proxy

import (
	"strconv"

	"gosentinel/internal/resp"
)

// forgetAll tells a client that caches replies to drop all of them, as FLUSHALL does.
const forgetAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n"

// bring starts to set up the borrowed connection with the user, database, protocol and tracking mode of s. Nothing
// of the client may be sent while b.preparing: the server executes a pipelined command even if the set-up before it
// failed, and would do so as the connection's previous user.
//
// Rule: P-43.
func (s *session) bring() {
	b := s.b
	if b.newAt < s.cameAt {
		// The server may have been given a password since the connection was made.
		b.setUp("RESET")
		b.identity, b.newAt = identity{}, s.r.now
	}
	if b.identity != s.identity {
		s.introduce()
	}
	if !b.proven && s.login != "" {
		b.prove() // the server refused ROLE before the login
	}
}

// introduce sends the commands that change the connection's identity to that of s.
func (s *session) introduce() {
	b := s.b
	if b.db != 0 && s.db == 0 {
		// The previous user selected a database, whereas the next one may lack the permission for SELECT.
		b.setUp("SELECT", "0")
	}
	if b.login != s.login {
		b.await(request{class: reads, first: setup}, []byte(s.login))
	}
	if b.proto != s.proto {
		b.setUp("HELLO", strconv.Itoa(max(2, s.proto)))
	}
	if b.db != s.db && s.db != 0 {
		b.setUp("SELECT", strconv.Itoa(s.db))
	}
	switch {
	case b.tracking == s.tracking:
	case s.tracking == "":
		b.setUp("CLIENT", "TRACKING", "OFF")
	default:
		s.r.Write(&s.sock, []byte(forgetAll)) // the former master sends no more invalidations
		b.await(request{class: subscribes, first: setup}, []byte(s.tracking))
	}
	b.identity = s.identity
}

// setUp sends a command that must succeed before a client uses b.
func (b *backend) setUp(args ...string) {
	b.await(request{class: reads, first: setup}, resp.AppendCommand(nil, args...))
}

// await sends a command of the proxy's own. No client uses b until its reply has arrived.
func (b *backend) await(q request, command []byte) {
	q.size, q.own, q.awaited = noCopy, true, true
	b.awaited++
	b.ask(q)
	b.r.Write(&b.sock, command)
}

// preparing reports whether b is still connecting or being set up.
func (b *backend) preparing() bool { return b.awaited > 0 }

// setupFailed closes b, whose state is now unknown. On a pooled connection the cause may be what the previous client
// left behind, so the client retries on a new one. A failure there is the client's own, for example a changed
// password, and disconnects it.
//
// Rule: P-43.
func (b *backend) setupFailed() {
	s := b.client
	if s == nil || !b.pooled {
		b.abort()
		return
	}
	b.close()
	s.b, s.held, s.needsNew = nil, false, true
	b.r.Reschedule(s)
}

// ready resumes the client that waits for b. The connection stays reserved for it: otherwise two clients could take
// it from each other after every set-up, and neither would make progress.
func (b *backend) ready() {
	if b.connecting {
		b.connecting = false
		b.r.opening--
		b.r.retryGap, b.r.changed = 0, true
	}
	if s := b.client; s != nil {
		s.held = false
		b.r.Reschedule(s)
	}
}

// releaseUnused returns a connection to the pool that was set up for s, if s could not send its request after all.
func (s *session) releaseUnused() {
	if b := s.b; b != nil && b.idles() && !s.pins() {
		s.b = nil
		b.rest()
	}
}
