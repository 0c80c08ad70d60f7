package engine

import (
	"math"
	"slices"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

// denialTime is how long a server's demand for a password is remembered.
const denialTime = time.Second

const maxLoginSize = 64 << 10

type admission uint8

const (
	granted admission = iota
	denied
	undecided
)

// admitted decides whether a client without a login may use c. A server lets existing connections
// continue when it is given a password, so a newer client must not get in through an older
// connection. AUTH with an empty password succeeds exactly if none is needed, and changes nothing.
//
// Rule: P-43.
func (s *session) admitted(c *conn) admission {
	u := c.upstream
	switch {
	case s.authenticated || c.pool.identity.login != "" || c.openedAt > s.arrival || u.openAt > s.arrival:
		return granted
	case s.lockedOut(u):
		return denied
	case c.checkedAt > s.arrival:
		return undecided
	}
	sentAt := s.worker.tick()
	c.checkedAt = sentAt
	r := c.ask(resp.AppendCommand(nil, "AUTH", "default", ""), func(reply []byte) {
		// Where AUTH is disabled, no password can be required.
		if hasPrefix(reply, replyOK) || hasPrefix(reply, "-ERR unknown command") {
			u.openAt = max(u.openAt, sentAt)
		} else {
			u.closedAt, u.closedTime, c.checkedAt = sentAt, c.worker.now, 0
		}
		c.worker.changed = true
	})
	c.guardLogin(r)
	return undecided
}

// guardLogin protects the order of replies on c, whose latest request r carries a password. Redis 8
// omits the error for a wrong password if earlier replies are still unsent, and each later request
// would then get the reply to the next one. A PING after r reveals the omission.
func (c *conn) guardLogin(r *request) {
	if r.guarded = c.pending[c.head] != r; r.guarded {
		c.ask(resp.AppendCommand(nil, "PING"), nil)
	}
}

// answersPing reports whether a reply is one that PING can get and a login cannot.
func answersPing(reply []byte) bool {
	return slices.ContainsFunc([]string{"+PONG", "-NOPERM ", "-NOAUTH ", "-BUSY ", "-LOADING ", "-MASTERDOWN ", "-ERR unknown command 'PING'"},
		func(prefix string) bool { return hasPrefix(reply, prefix) })
}

// lockedOut reports whether the server has demanded a password since the client connected.
func (s *session) lockedOut(u *upstream) bool {
	return !s.authenticated && u.closedAt > s.arrival && s.worker.now < u.closedTime+denialTime
}

// becomes sends a command that changes the session's identity. It goes to a shared connection that
// already has the new identity, where it changes nothing but the server still checks it.
func (s *session) becomes(to identity, f fallback, raw []byte, then func(*request)) *request {
	r := s.changeState(f, raw, func(r *request) {
		s.identity, s.authenticated = to, true
		s.worker.noteLogin(to.login)
		if s.state != nil {
			s.markStale(nil) // its own connections follow before its next command
		}
		if then != nil {
			then(r)
		}
	})
	r.identity = &to
	return r
}

// refusesLogin rejects a login that is too large to keep. Each server connection of the client repeats it.
//
// Rule: P-92.
func (s *session) refusesLogin(c *command) bool {
	if len(c.raw) <= maxLoginSize {
		return false
	}
	s.turnDown(c, "-ERR gosentinel: AUTH and HELLO are limited to 64 kB\r\n")
	return true
}

func (s *session) auth(c *command) {
	if s.refusesLogin(c) {
		return
	}
	to := s.identity
	to.login = string(encode(append([][]byte{[]byte("AUTH")}, c.args[1:]...)...))
	s.becomes(to, fallbackOf(c), c.raw, nil).login = true
}

func (s *session) selectDB(c *command) {
	to := s.identity
	db, ok := resp.ParseInt(c.args[1])
	switch {
	case s.sharded() && ok && db != 0:
		s.turnDown(c, replyNoSuchDB)
	case ok && db >= 0 && db <= math.MaxInt32:
		to.db = int(db)
		s.becomes(to, fallbackOf(c), c.raw, nil)
	default:
		s.becomes(to, onlyFails, c.raw, nil) // for the server's own error
	}
}

// hello checks the options here, because a server logs the client in before it rejects a later one.
func (s *session) hello(c *command) {
	if s.refusesLogin(c) {
		return
	}
	to, name, sent := s.identity, s.name, c.args[:min(2, len(c.args)):min(2, len(c.args))]
	if len(c.args) > 1 {
		version, _ := resp.ParseInt(c.args[1])
		if version != 2 && version != 3 {
			s.ask(encode(sent...), nil).shared = true // for the server's own error
			return
		}
		to.resp3 = version == 3
	}
	for i := 2; i < len(c.args); i++ {
		switch option := c.args[i]; {
		case is(option, "auth") && i+2 < len(c.args):
			to.login = string(encode([]byte("AUTH"), c.args[i+1], c.args[i+2]))
			sent = append(sent[:2:2], c.args[i:i+3]...) // an earlier AUTH would change the shared connection's user
			i += 2
		case is(option, "setname") && i+1 < len(c.args):
			if i++; !validName(c.args[i]) {
				s.reply(replyBadName)
				s.ending = len(c.args[i]) > maxNameSize // a server would have accepted the other options
				return
			}
			name = string(c.args[i])
		default:
			s.reply(errorReply("ERR Syntax error in HELLO option '" + excerpt(option) + "'"))
			return
		}
	}
	f := fallbackOf(c)
	if to == s.identity && name == s.name {
		f = onlyFails // the connection already has this state
	}
	s.becomes(to, f, encode(sent...), func(r *request) {
		s.name = name
		r.setReply(s.helloReply(r.reply))
	}).login = len(sent) > 2
}

// helloReply replaces what the reply says about the shared connection and the cluster.
func (s *session) helloReply(reply []byte) []byte {
	v := parse(reply)
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == "id" {
			v.Elems[i+1] = resp.Int(s.id)
		}
		if v.Elems[i].Str == "role" && s.endpoint == Main { // a master that is being replaced may have replied
			v.Elems[i+1] = resp.Str("master")
		}
	}
	if len(v.Elems) > 0 {
		reply = resp.Append(nil, s.protocol(), v)
	}
	if s.sharded() {
		return slots.Standalone(reply)
	}
	return reply
}

// user returns the name under which the client has logged in.
func (id identity) user() string {
	if words := resp.FirstWords([]byte(id.login), 3); len(words) == 3 {
		return string(words[1])
	}
	return "default"
}

func (s *session) reset(*command) {
	s.dropServerState()
	s.wasReset = true
	s.identity, s.name, s.arrival, s.authenticated = identity{}, "", s.worker.tick(), false
	s.replyOff, s.skipNext, s.silent, s.buffered = false, false, false, 0
	s.reply("+RESET\r\n")
}

func (s *session) quit(*command) {
	s.reply(replyOK)
	s.ending = true
}
