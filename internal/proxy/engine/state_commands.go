package engine

import (
	"strings"

	"gosentinel/internal/proxy/catalog"
)

// A server accepts MULTI, WATCH or SELECT even while it is full or loading, so libraries send the
// next command without reading the reply. If the proxy only returned an error, that command would run
// outside its transaction, unguarded, or in another database.

// fallback is what a command does when no server can take it.
type fallback uint8

const (
	// onlyFails returns the error. It is for a command on which no later command depends.
	onlyFails fallback = iota
	// appliesLater accepts the command. The session keeps the state, and a server connection carries
	// none of the client's commands until it has that state (P-43).
	appliesLater
	// failsExec accepts a WATCH. A key can change before a server watches it, so EXEC must fail.
	failsExec
	// closesClient returns the error and closes the connection before the next command.
	closesClient
)

// stateCommands are the commands that set the state of a connection. RESET and DISCARD are absent
// because the proxy never needs a server to apply them.
//
// Rule: P-121.
var stateCommands = map[string]fallback{
	"multi":                appliesLater,
	"select":               appliesLater,
	"unwatch":              appliesLater,
	"asking":               appliesLater,
	"readonly":             appliesLater,
	"readwrite":            appliesLater,
	"client|setname":       appliesLater,
	"client|reply":         appliesLater,
	"client|no-evict":      appliesLater,
	"client|no-touch":      appliesLater,
	"client|import-source": appliesLater,
	"himport|prepare":      appliesLater,

	"watch": failsExec,

	// Only a server can check a password.
	"auth":  closesClient,
	"hello": closesClient,

	// The client would miss messages or invalidations without knowing it.
	"subscribe":       closesClient,
	"psubscribe":      closesClient,
	"ssubscribe":      closesClient,
	"unsubscribe":     closesClient,
	"punsubscribe":    closesClient,
	"sunsubscribe":    closesClient,
	"client|tracking": closesClient,

	// Only a server can count what it discards, and HIMPORT SET must fail afterwards.
	"himport|discard":    closesClient,
	"himport|discardall": closesClient,

	// The debugger would have undone the writes of the next script.
	"script|debug": closesClient,
}

func fallbackOf(c *command) fallback {
	if f, isListed := stateCommands[c.Name]; isListed {
		return f
	}
	// The proxy cannot tell what a newer server's mode needs. A subcommand that no server has reported
	// only fails: libraries probe for such features when they connect, and read the reply.
	if c.Flags&(catalog.Newer|catalog.ConnectionState) != 0 && strings.HasPrefix(c.Name, "client|") {
		return closesClient
	}
	return onlyFails
}

// changeState sends a command that sets state, and calls apply if the client is to have that state.
// apply may be nil. r.local tells it that no server connection has the state yet.
//
// Rule: P-121.
func (s *session) changeState(f fallback, raw []byte, apply func(r *request)) *request {
	return s.ask(raw, func(r *request) {
		if r.declined {
			s.fallBack(f, r)
		}
		if apply != nil && !r.failed() {
			apply(r)
		}
	})
}

// fallBack handles a state command that the proxy has declined.
func (s *session) fallBack(f fallback, r *request) {
	switch {
	case f == onlyFails:
	case f == closesClient:
		s.ending = true
	case !s.authenticated, s.ending:
		// The proxy confirms nothing to a client that no server has admitted, or that a server now rejects.
		s.ending = true
	case f == failsExec:
		s.failWatch(r.reply)
		r.setReply([]byte(replyOK))
	default:
		if w := s.watch; w != nil && w.conn == nil && w.failure == "" && s.temporary(r.reply) {
			w.failWith(r.reply) // the outage continues, and after null a library would retry until it ends
		}
		r.setReply([]byte(replyOK))
	}
}

// turnDown returns the proxy's own error for a command that it would never pass on. It cannot apply
// such a command later, so it closes a client whose next commands depend on it.
//
// Rule: P-121.
func (s *session) turnDown(c *command, reply string) {
	if s.reject(reply); s.transaction != nil {
		s.transaction.abortedByProxy = true
	}
	if !c.setsState() {
		return
	}
	s.ending = true
	// The library may ignore the reply, and report only a closed connection.
	s.worker.engine.LogRefusal("closed a client whose next commands depend on a refused command",
		"command", c.displayName(), "reply", strings.TrimSpace(reply[1:]), "address", s.sock.PeerAddress())
}

// setsState reports whether the client's next commands depend on c.
func (c *command) setsState() bool { return fallbackOf(c) != onlyFails || endsTransaction(c) }

// rebuiltWords limits the words of the commands that the proxy rebuilds or answers from a fixed
// number of them. A newer server may accept further options, which the proxy would drop. The other
// handlers pass on all words, or refuse an option that they do not know.
//
// Rule: P-122.
var rebuiltWords = map[string]int{
	"multi": 1, "discard": 1, "unwatch": 1, "reset": 1, "select": 2, "wait": 3, "waitaof": 4,
	"client|id": 2, "client|getname": 2, "client|info": 2, "client|setname": 3, "client|setinfo": 4, "client|reply": 3,
}

// hasUnknownOptions reports whether a server accepts words of c that the proxy would drop.
func (c *command) hasUnknownOptions() bool {
	limit, isRebuilt := rebuiltWords[c.Name]
	return isRebuilt && len(c.args) > limit && c.Fits(c.args)
}

func (s *session) unsupportedOptions(c *command) {
	s.turnDown(c, errorReply("ERR gosentinel: these options of '"+c.displayName()+"' are not supported through the proxy"))
}
