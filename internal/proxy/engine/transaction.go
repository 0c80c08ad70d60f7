package engine

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/proxy/catalog"
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/rules/blocked"
	"gosentinel/internal/wire/resp"
)

const (
	multiCommand = "*1\r\n$5\r\nMULTI\r\n"
	execCommand  = "*1\r\n$4\r\nEXEC\r\n"
	replyAborted = "-EXECABORT Transaction discarded because of previous errors.\r\n"

	prefixExecAbort = "-EXECABORT Transaction discarded because of: "
)

// transaction is a MULTI that the client sends command by command. The proxy keeps the commands,
// so that EXEC can send them all to whichever node serves their keys by then. With a single
// master it also queues them there, so that the client gets the server's own errors.
type transaction struct {
	exec    request // the properties of the queued commands together
	text    []byte
	count   int
	closing []byte // the client's EXEC, if it has conditions
	conn    *conn  // on which the server has queued all commands so far, or nil
	aborted bool
	// refused says that the server has refused a command, so that it will refuse EXEC on conn too.
	refused bool
	selects bool // it contains SELECT or changes a fieldset
	// abortedByProxy says that a server would have executed it.
	abortedByProxy bool
	edits          map[int]func(*request) // finish functions for single results, by position
}

// watch is a WATCH in force.
type watch struct {
	conn *conn // nil if it was lost, so that EXEC must fail
	slot int
	// failure is the reply to EXEC if a retry of the transaction would be refused again. Otherwise it is null.
	failure string
}

func endsTransaction(c *command) bool {
	switch c.Name {
	case "exec", "discard", "reset", "quit", "multi", "watch":
		return true
	}
	return false
}

func (s *session) newTransaction() *transaction {
	t := &transaction{}
	t.exec.slot, t.exec.prefix = slots.NoKeys, s.prefix
	if s.watch != nil {
		t.exec.slot = s.watch.slot
	}
	return t
}

// inTransactionOn reports whether the server may have received the client's MULTI on c, and no EXEC yet.
func (s *session) inTransactionOn(c *conn) bool {
	if t := s.transaction; t != nil {
		return t.conn == c
	}
	return slices.ContainsFunc(s.queue[s.head:], func(r *request) bool { return r.conn == c && r.opensMulti })
}

// add records a command, or returns the error for it.
func (t *transaction) add(s *session, c *command) (problem string) {
	slot := s.slotOf(c)
	edit, supported := s.resultEditor(c)
	switch {
	case s.sharded() && !c.Fits(c.args):
		return errorReply("ERR wrong number of arguments for '" + c.Name + "' command")
	case s.sharded() && c.Flags&catalog.NoMulti != 0:
		return "-ERR Command not allowed inside a transaction\r\n"
	case s.refusesWrite(c) && c.Fits(c.args):
		return replyReadOnly
	case s.changesManagedConfig(c):
		return errorReply(s.worker.engine.options.ManagedBy.Refusal(c.Name))
	case !supported:
		return errorReply("ERR gosentinel: '" + c.displayName() + "' is not supported inside MULTI through the proxy")
	case slot == slots.Unknown:
		return errorReply("ERR gosentinel: unknown command '" + c.displayName() + "', or its keys cannot be determined inside MULTI")
	case slot == slots.Several || slot >= 0 && t.exec.slot >= 0 && slot != t.exec.slot:
		return replyCrossSlot
	}
	c.classify(&t.exec)
	t.exec.duringBusy = false
	if slot >= 0 {
		t.exec.slot = slot
	}
	if c.Flags&catalog.Script != 0 || strings.HasPrefix(c.Name, "script") {
		t.exec.scripts = append(t.exec.scripts, s.worker.engine.scripts.note(c, s.authenticated)...)
	}
	if edit != nil {
		if t.edits == nil {
			t.edits = map[int]func(*request){}
		}
		t.edits[t.count] = edit
		t.exec.dedicated, t.exec.taints = true, true
	}
	t.selects = t.selects || (c.Name == "select" || changesFieldsets(c)) && edit != nil
	t.text = append(t.text, c.raw...)
	t.count++
	return ""
}

// resultEditor returns what must happen to a command's result in the reply to EXEC, and whether
// the proxy can serve the command in a transaction at all. It may rewrite c.raw.
func (s *session) resultEditor(c *command) (edit func(*request), supported bool) {
	switch {
	case c.hasUnknownOptions():
		return nil, false
	case !c.Fits(c.args) || c.Name == "unwatch":
		return nil, true
	case c.Name == "select" && s.sharded():
		return nil, string(c.args[1]) == "0"
	case c.Name == "select":
		db, _ := strconv.Atoi(string(c.args[1]))
		return func(r *request) { s.db = db }, true
	case c.Name == "client|setname":
		edit = s.clientEditor(c)
		c.raw = resp.AppendCommand(nil, "CLIENT", "SETNAME", blocked.ProxyName) // the server connection keeps its name (G-38)
		return edit, true
	case c.Name == "client|getname", c.Name == "client|id":
		return s.clientEditor(c), true
	case changesFieldsets(c):
		return s.fieldsetEditor(c), true
	case c.Name == "wait" || c.Name == "waitaof":
		return nil, false
	case cursorPosition(c) > 0 && (!scansKeyspace(c) || !s.sharded()):
		var r request
		s.scan(&r, c, cursorPosition(c))
		if r.raw != nil {
			c.raw = r.raw
		}
		return r.finish, true
	case s.sharded() && (c.Name == "copy" || c.Name == "info"):
		return standalone, !copiesToOtherDB(c)
	}
	return nil, handlerOf(c) == nil && (!s.sharded() || shardedHandler(c) == nil)
}

// serveWholeTransaction serves a transaction that is completely in the read buffer as one request,
// which leaves no state and can use a shared connection. It consumes all of it except for the
// length of the MULTI command c, and leaves anything unusual to the other path.
func (s *session) serveWholeTransaction(c *command) bool {
	if s.transaction != nil || s.replyOff || s.skipNext || len(c.args) != 1 || s.watch != nil && (s.watch.conn == nil || !s.idle()) {
		return false
	}
	w, t, in := s.worker, s.newTransaction(), s.sock.Unused()
	if !bytes.HasPrefix(in, c.raw) {
		return false
	}
	in = in[:min(len(in), uploadSize)] // the other path checks the memory limits command by command
	w.queued = w.queued[:0]
	for at := len(c.raw); ; {
		args, n, err := w.lookahead.Next(in[at:])
		if err != nil || len(args) == 0 {
			w.lookahead.Restart()
			return false
		}
		next := w.engine.commands.find(args, canonical(args, in[at:at+n]))
		if at += n; next.Name == "exec" && (len(args) == 1 || !s.sharded()) {
			t.keepConditions(&next)
			s.sock.Use(at - len(c.raw))
			s.beginCommand(&next)
			break
		}
		// If the server refused MULTI, it would execute a command such as SELECT without its edit.
		if endsTransaction(&next) || t.add(s, &next) != "" || t.edits != nil {
			return false
		}
		w.queued = append(w.queued, next.Command)
	}
	w.countCommand(c.Command)
	for _, queued := range w.queued {
		w.countCommand(queued)
	}
	s.prefix = nil
	s.sendTransaction(t, false)
	return true
}

func (s *session) multi(c *command) {
	if s.transaction != nil {
		s.nested("-ERR MULTI calls can not be nested\r\n", c)
		return
	}
	t := s.newTransaction()
	s.prefix = nil
	if s.sharded() || s.watch != nil && s.watch.conn == nil {
		// The node is not known yet. An empty transaction shows whether the client may begin one.
		r := s.changeState(fallbackOf(c), []byte(multiCommand+execCommand), func(*request) { s.transaction = t })
		begin := r.finish
		r.replies, r.shared, r.finish = 2, true, func(r *request) {
			if !r.local {
				r.reply = r.reply[:r.lastReply]
			} else {
				r.setReply(r.reply[r.lastReply:])
			}
			r.lastReply = 0
			begin(r)
		}
		return
	}
	r := s.changeState(fallbackOf(c), c.raw, func(r *request) {
		if s.transaction = t; !r.local && r.conn.owner == s {
			t.conn = r.conn
		}
	})
	r.dedicated, r.prefix, r.opensMulti = true, t.exec.prefix, true
	if s.watch != nil {
		r.via, r.detach = s.watch.conn, func(r *request) { r.complete(replyOK) }
	}
}

// nested answers MULTI or WATCH inside a transaction. Servers differ in the text and in whether
// EXEC then fails, so the server answers if it has the transaction.
func (s *session) nested(reply string, c *command) {
	t := s.transaction
	t.aborted = t.aborted || c.Flags&catalog.NoMulti != 0
	if t.conn == nil {
		s.reply(reply)
		return
	}
	r := s.ask(c.raw, nil)
	r.via, r.detach = t.conn, func(r *request) { r.complete(reply) }
}

func (s *session) queueCommand(c *command) {
	t := s.transaction
	if !s.reserveCopies(c.raw, 2) {
		return
	}
	before := len(t.text)
	if problem := t.add(s, c); problem != "" {
		if problem == replyCrossSlot {
			s.logCrossSlot(c.displayName())
		}
		if c.Fits(c.args) {
			s.turnDown(c, problem)
		} else {
			s.reject(problem) // as a server does
		}
		return
	}
	s.buffered += len(t.text) - before
	if t.conn == nil {
		s.reply(replyQueued)
		return
	}
	r := s.newRequest(c.raw)
	r.via, r.detach = t.conn, func(r *request) { r.complete(replyQueued) }
	r.finish = func(r *request) {
		t.aborted = t.aborted || r.failed()
		t.refused = t.refused || r.failed() && !r.local
		if !r.failed() && !hasPrefix(r.reply, replyQueued) {
			s.abort() // the server has executed it
		}
	}
	s.enqueue(r)
}

// mayHaveConditions reports whether c is an EXEC with enough words for a condition. Those exist since
// Valkey 9.2, and the catalogue may still have the arity of an older server, which refuses them and
// discards the transaction.
func (s *session) mayHaveConditions(c *command) bool {
	return c.Name == "exec" && len(c.args) > 2 && s.transaction != nil && !s.transaction.aborted
}

// Rule: P-122.
func (t *transaction) keepConditions(exec *command) {
	if len(exec.args) > 1 {
		t.closing = bytes.Clone(exec.raw)
	}
}

func (t *transaction) appendExec(raw []byte) []byte {
	if t.closing == nil {
		return append(raw, execCommand...)
	}
	return append(raw, t.closing...)
}

// Servers do not report where the keys of the conditions are, so the proxy cannot check their slot.
const replyNoConditions = prefixExecAbort + "gosentinel: 'EXEC' with conditions is not supported in cluster mode; use WATCH\r\n"

func (s *session) exec(c *command) {
	t := s.transaction
	if t != nil && t.selects && (t.abortedByProxy || s.watch != nil && s.watch.failure != "") {
		s.ending = true // the next commands would run in the former database
	}
	switch {
	case t == nil:
		s.ask(c.raw, nil).shared = true // for the server's own error
	case t.refused && t.conn != nil:
		s.execRefused(t, c)
	case t.aborted:
		s.endTransaction()
		s.reply(replyAborted)
	case len(c.args) > 1 && s.sharded():
		s.endTransaction()
		s.reply(replyNoConditions)
	case s.watch != nil && s.watch.conn == nil:
		s.reply(cmp.Or(s.watch.failure, s.nullArray()))
		s.endTransaction()
	default:
		t.keepConditions(c)
		s.sendTransaction(t, true)
	}
}

// execRefused lets the server reject EXEC, because it may give a reason such as a busy script.
func (s *session) execRefused(t *transaction, c *command) {
	r := s.ask(c.raw, func(r *request) {
		if !r.failed() {
			s.abort() // the server has executed it after all
			return
		}
		if !r.local && hasPrefix(r.reply, "-EXECABORT ") { // EXEC has cleared the server's state
			t.conn, s.watch = nil, nil
		}
		s.endTransaction()
	})
	r.via, r.detach = t.conn, func(r *request) { r.complete(replyAborted) }
}

// sendTransaction queues the request that executes t. answered says that the client already has
// the replies to MULTI and the commands.
//
// Rule: P-44, P-73.
func (s *session) sendTransaction(t *transaction, answered bool) {
	if t.conn == nil && !s.reserveCopies(t.text, 1) {
		return
	}
	whole := func(r *request) {
		r.raw = slices.Grow(r.raw[:0], len(multiCommand)+len(t.text)+max(len(execCommand), len(t.closing)))
		r.raw = t.appendExec(append(append(r.raw, multiCommand...), t.text...))
		r.replies, r.via, r.prefix = t.count+2, nil, t.exec.prefix
		r.dedicated = r.dedicated || len(r.raw) > maxSharedRequest
	}
	r := s.newRequest(nil)
	r.slot, r.scripts, r.ordered = t.exec.slot, t.exec.scripts, t.exec.slot < 0
	r.writes, r.showsData, r.replicates, r.opaque = t.exec.writes, true, t.exec.replicates, t.exec.opaque
	r.dedicated, r.taints, r.pubsub, r.costly = t.exec.dedicated, t.exec.taints, t.exec.pubsub, t.exec.costly
	r.binds = t.exec.binds
	if t.conn != nil {
		r.raw, r.via = t.appendExec(r.raw), t.conn
		s.preloadScripts(t.conn.upstream, r.scripts)
	} else if whole(r); s.watch != nil {
		r.via = s.watch.conn
		s.preloadScripts(r.via.upstream, r.scripts)
	}
	r.detach = func(r *request) {
		if s.watch != nil {
			r.complete(s.nullArray())
			return
		}
		whole(r)
	}
	stateful := answered || s.watch != nil
	if s.barrier = s.barrier || stateful; stateful || len(r.scripts) > 0 || r.opaque {
		r.finish = func(r *request) { s.finishTransaction(t, r, answered) }
		if t.edits == nil {
			r.beforePart = func(r *request) { s.prepareResults(r, answered) }
		}
	}
	s.enqueue(r)
}

func (s *session) finishTransaction(t *transaction, r *request, answered bool) {
	if answered && r.replies > 1 && !r.streamed && !hasPrefix(r.reply, replyOK) {
		s.abort() // the server refused MULTI and then executed the commands one by one
		return
	}
	if r.declined && t.selects {
		s.ending = true // the next commands would run in the former database
	}
	if t.edits != nil && !r.local {
		if !s.reserveCopies(r.reply, 2) {
			return
		}
		r.reply = append(r.reply[:r.lastReply], t.editResults(r, r.reply[r.lastReply:])...)
	}
	s.prepareResults(r, answered)
	if !r.local && r.via != nil { // EXEC has cleared the server's state
		t.conn, s.watch = nil, nil
	}
	if answered || r.via != nil {
		s.endTransaction()
	}
	if c := r.conn; c != nil && c.owner == s && c.pool.identity.db != s.db {
		// The connection has executed SELECT. It stays open, because a WAIT may need it.
		to := c.pool.identity
		to.db = s.db
		c.pool.remove(c)
		c.upstream.poolFor(to).add(c)
	}
}

// prepareResults handles the reply to EXEC, or a part of it, before it is released.
func (s *session) prepareResults(r *request, answered bool) {
	queued, results := r.reply[:r.lastReply], r.reply[r.lastReply:]
	// Libraries assume that a script stays loaded while the connection lives, and cannot repeat
	// a part of a transaction. After a reconnect they load it again.
	s.ending = s.ending || s.moved && r.opaque && bytes.Contains(results, []byte("\n-NOSCRIPT "))
	if !answered || len(queued) == 0 {
		return
	}
	// The client was told QUEUED, so the reason belongs in the reply to EXEC.
	_, reason, refused := bytes.Cut(queued, []byte("\n-"))
	if refused && string(results) == replyAborted {
		reason, _, _ = bytes.Cut(reason, []byte("\r"))
		results = []byte(prefixExecAbort + string(reason) + "\r\n")
	}
	r.reply, r.lastReply = append(r.reply[:0], results...), 0
}

// editResults applies the edits to the successful results in the reply to EXEC.
func (t *transaction) editResults(r *request, results []byte) []byte {
	if !hasPrefix(results, "*"+strconv.Itoa(t.count)+"\r\n") {
		return results
	}
	at := headerSize(t.count)
	edited := bytes.Clone(results[:at])
	for i := range t.count {
		n, _, _ := new(resp.Stream).Next(results[at:])
		one := request{session: r.session, conn: r.conn, reply: bytes.Clone(results[at : at+n])}
		if edit := t.edits[i]; edit != nil && !one.failed() {
			edit(&one)
		}
		edited, at = append(edited, one.reply...), at+n
	}
	return edited
}

// endTransaction forgets the transaction and the watched keys, here and on the server.
func (s *session) endTransaction() {
	var c *conn
	clear := "UNWATCH"
	if s.watch != nil {
		c = s.watch.conn
	}
	if t := s.transaction; t != nil {
		if s.buffered -= len(t.text); t.conn != nil {
			c, clear = t.conn, "DISCARD"
		}
	}
	s.transaction, s.watch = nil, nil
	if c == nil {
		return
	}
	c.expect(resp.AppendCommand(nil, clear), func(reply []byte) {
		if !hasPrefix(reply, replyOK) {
			c.lose()
		}
	})
}

func (s *session) discard(c *command) {
	if s.transaction == nil {
		s.ask(c.raw, nil).shared = true // for the server's own error
		return
	}
	s.endTransaction()
	s.reply(replyOK)
}

func (s *session) unwatch(c *command) {
	if s.watch == nil {
		s.changeState(fallbackOf(c), c.raw, nil)
		return
	}
	s.endTransaction()
	s.reply(replyOK)
}

// Rule: P-44, P-73.
func (s *session) watchKeys(c *command) {
	slot := s.slotOf(c)
	switch {
	case s.transaction != nil:
		s.nested("-ERR WATCH inside MULTI is not allowed\r\n", c)
		return
	case slot == slots.Several || s.watch != nil && s.watch.slot >= 0 && slot != s.watch.slot:
		s.logCrossSlot(c.displayName())
		s.failWatch([]byte(replyCrossSlot))
		s.reply(replyCrossSlot)
		return
	case s.watch != nil && s.watch.conn == nil:
		s.reply(replyOK) // EXEC will fail anyway
		return
	}
	r := s.changeState(fallbackOf(c), c.raw, func(r *request) {
		if r.local {
			return
		}
		if s.watch = (&watch{slot: slot}); r.conn.owner == s {
			s.watch.conn = r.conn
		}
	})
	r.slot, r.dedicated = slot, true
	if s.watch != nil {
		r.via, r.detach = s.watch.conn, func(r *request) { r.complete(replyOK) }
	}
}

// failWatch makes the next EXEC fail, because the proxy could not place a WATCH.
//
// Rule: P-121.
func (s *session) failWatch(refusal []byte) {
	s.endTransaction() // the server forgets the keys that it already watches
	s.watch = &watch{slot: slots.NoKeys}
	// Libraries repeat a transaction after null, without a limit. That helps only if an outage has ended,
	// which a master shows by taking the MULTI. In a cluster, any node takes it.
	if !s.temporary(refusal) || s.sharded() {
		s.watch.failWith(refusal)
	}
}

// failWith makes EXEC return the cause. After LOADING instead of EXECABORT, redis-py would retry as after null.
func (w *watch) failWith(refusal []byte) { w.failure = prefixExecAbort + string(refusal[1:]) }
