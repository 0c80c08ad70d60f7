package engine

import (
	"slices"
	"strings"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/proxy/slots"
)

// command is a request that has been framed and looked up. It is valid until the next one is read.
type command struct {
	*catalog.Command
	args [][]byte
	raw  []byte
}

// unknownCommand stands for a name that the catalogue lacks.
var unknownCommand = catalog.Command{Arity: -1, Flags: catalog.UnknownKeys}

// handler serves a command that depends on the state of the client's connection. It runs when all
// earlier requests have been released.
type handler func(*session, *command)

func handlerOf(c *command) handler {
	switch c.Name {
	case "auth":
		return (*session).auth
	case "hello":
		return (*session).hello
	case "select":
		return (*session).selectDB
	case "reset":
		return (*session).reset
	case "quit":
		return (*session).quit
	case "multi":
		return (*session).multi
	case "exec":
		return (*session).exec
	case "discard":
		return (*session).discard
	case "watch":
		return (*session).watchKeys
	case "unwatch":
		return (*session).unwatch
	case "subscribe", "psubscribe", "ssubscribe", "unsubscribe", "punsubscribe", "sunsubscribe":
		return (*session).subscribe
	case "wait", "waitaof":
		return (*session).waitForReplicas
	case "readonly", "readwrite", "asking":
		return (*session).clusterMode
	case "script|flush":
		return (*session).flushScripts
	case "script|debug":
		return (*session).scriptDebug
	case "sync", "psync", "replconf", "replicaof", "slaveof", "failover", "monitor":
		return (*session).unsupported
	}
	if changesFieldsets(c) {
		return (*session).changeFieldsets
	}
	if c.Flags&catalog.Keyless != 0 && strings.HasPrefix(c.Name, "client") {
		return clientHandler(c)
	}
	return nil
}

func (s *session) lookUp(args [][]byte, raw []byte) *command {
	c := &s.worker.command
	*c = s.worker.engine.commands.find(args, raw)
	return c
}

// serve handles a command. It returns false if the command has to wait for the earlier ones.
func (s *session) serve(args [][]byte, raw []byte) bool {
	c := s.lookUp(args, raw)
	handle := handlerOf(c)
	switch {
	case handle == nil:
	case !c.Fits(args) && !s.mayHaveConditions(c):
		handle = (*session).wrongArity
	case c.hasUnknownOptions():
		handle = (*session).unsupportedOptions
	}
	if s.changesManagedConfig(c) {
		handle = (*session).guardConfig
	}
	if (handle != nil || cursorPosition(c) > 0) && !s.reserveCopies(raw, handlerCopies) {
		return true
	}
	switch {
	case s.subscribed() && !s.resp3 && !allowedWhileSubscribed(c):
		handle = (*session).whileSubscribed
	case s.transaction != nil && !endsTransaction(c):
		s.beginCommand(c)
		s.queueCommand(c)
		return true
	case c.Name == "multi" && s.serveWholeTransaction(c):
		return true
	case handle == nil && s.refusesWrite(c) && c.Fits(args):
		s.beginCommand(c)
		s.reply(replyReadOnly)
		return true
	case handle == nil && s.sharded():
		handle = shardedHandler(c)
	}
	if handle != nil && !s.idle() {
		return false
	}
	s.beginCommand(c)
	switch {
	case handle != nil:
		handle(s, c)
	case s.sharded():
		s.forwardByKeys(c)
	default:
		s.forward(c)
	}
	return true
}

// refusesWrite reports whether c writes at the read-only endpoint. The proxy does not leave that to
// the replica, which may just have been promoted and would then execute it without a lease.
//
// Rule: P-65.
func (s *session) refusesWrite(c *command) bool {
	return s.endpoint == ReadOnly && c.Flags&catalog.Write != 0
}

func (s *session) beginCommand(c *command) {
	s.lastStats = s.worker.countCommand(c.Command)
	s.lastCommand, s.lastActive = c.Command, s.worker.now
	s.silent, s.skipNext = s.replyOff || s.skipNext, false
}

// forward queues a command that the server executes as it is.
func (s *session) forward(c *command) *request {
	r := s.newRequest(c.raw)
	c.classify(r)
	r.prefix, s.prefix = s.prefix, nil
	r.dedicated = r.dedicated || len(c.raw) > maxSharedRequest
	if r.blocks = c.blocking(); r.blocks != notBlocking {
		r.dedicated, s.barrier = true, true
	}
	if c.Flags&catalog.Script != 0 || c.Flags&catalog.Keyless != 0 && strings.HasPrefix(c.Name, "script") {
		r.scripts = s.worker.engine.scripts.note(c, s.authenticated)
	}
	if at := cursorPosition(c); at > 0 {
		s.scan(r, c, at)
	}
	s.enqueue(r)
	return r
}

// classify adds what the catalogue says about a command to r, which may be a whole transaction.
//
// Rule: P-44.
func (c *command) classify(r *request) {
	unknown := c.Command == &unknownCommand || c.Flags&catalog.Container != 0 && len(c.args) > 1
	writes := c.Flags&catalog.ReadOnly == 0
	r.writes = r.writes || writes
	r.showsData = r.showsData || c.Flags&catalog.NoData == 0 || c.requestsKeyCounts()
	r.replicates = r.replicates || writes || c.Flags&(catalog.MayReplicate|catalog.Script) != 0
	r.costly = r.costly || c.Flags&(catalog.Fast|catalog.NoData) == 0
	r.pubsub = r.pubsub || c.Name == "publish" || c.Name == "spublish" || strings.HasPrefix(c.Name, "pubsub|")
	r.opaque = r.opaque || unknown || c.Flags&(catalog.Script|catalog.Module) != 0
	r.binds = r.binds || c.Flags&catalog.Newer != 0 || unknown && !c.belongsToModule()
	r.taints = r.taints || r.binds || unknown || c.Flags&catalog.ConnectionState != 0
	r.duringBusy = c.Name == "script|kill" || c.Name == "function|kill" || c.Name == "function|stats" || c.Name == "shutdown"
	// These may take long, or have to get past a connection that is paused or running a script.
	r.dedicated = r.dedicated || r.taints || r.duringBusy || c.Flags&(catalog.Admin|catalog.Module|catalog.Blocking) != 0 && c.Name != "xread" && c.Name != "xreadgroup"
}

// belongsToModule also works without the reply to COMMAND, because only modules use names such as JSON.GET.
func (c *command) belongsToModule() bool {
	return c.Flags&catalog.Module != 0 || slices.Contains(c.args[0], '.')
}

// requestsKeyCounts reports whether c is INFO keyspace. Other forms of INFO are diagnostics, which
// must work while synchronous mode holds all data.
func (c *command) requestsKeyCounts() bool {
	return c.Name == "info" && slices.ContainsFunc(c.args[1:], func(section []byte) bool { return is(section, "keyspace") })
}

// reject answers a command with an error. In a transaction, that makes EXEC fail.
func (s *session) reject(reply string) {
	if t := s.transaction; t != nil {
		t.aborted = true
	}
	s.reply(reply)
}

func (s *session) wrongArity(c *command) {
	text := "wrong number of arguments for '" + c.Name + "' command"
	if c.Name == "exec" {
		s.endTransaction()
		s.reply(errorReply("EXECABORT Transaction discarded because of: " + text))
		return
	}
	s.reject(errorReply("ERR " + text))
}

func (s *session) unsupported(c *command) {
	s.turnDown(c, errorReply("ERR gosentinel: '"+c.displayName()+"' is not supported through the proxy"))
}

// scriptDebug rejects the debugger, which switches the connection to another protocol.
func (s *session) scriptDebug(c *command) {
	if is(c.args[2], "no") {
		s.forward(c)
		return
	}
	s.unsupported(c)
}

func (c *command) displayName() string {
	if strings.Contains(c.Name, "|") {
		return strings.ToUpper(strings.Replace(c.Name, "|", " ", 1))
	}
	return excerpt(c.args[0])
}

// is compares a word with a lowercase one, ignoring case.
func is(word []byte, lowercase string) bool {
	return len(word) == len(lowercase) && strings.EqualFold(string(word), lowercase)
}

// excerpt shortens a client's word for an error message, as servers do.
func excerpt(word []byte) string { return string(word[:min(len(word), 128)]) }

// slotOf returns a command's slot in a cluster, and slots.NoKeys elsewhere.
func (s *session) slotOf(c *command) int {
	if !s.sharded() {
		return slots.NoKeys
	}
	return c.Slot(c.args)
}
