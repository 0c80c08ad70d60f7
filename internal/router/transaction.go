package router

import (
	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/resp"
)

// transaction is what a client has asked for since MULTI. It is sent at EXEC, all at once, so that it can be sent again if
// the slot has moved.
//
// Rule: P-73.
type transaction struct {
	text    []byte
	count   int
	slot    int // slots.NoKeys until there is one
	reads   bool
	spoiled bool
}

// endsTransaction are the commands that are not queued.
var endsTransaction = map[string]bool{"exec": true, "discard": true, "reset": true, "quit": true, "multi": true, "watch": true}

const (
	multiText = "*1\r\n$5\r\nMULTI\r\n"
	execText  = "*1\r\n$4\r\nEXEC\r\n"
)

func multi(s *session, _ *request) {
	if s.transaction != nil {
		s.answer("-ERR MULTI calls can not be nested\r\n")
		return
	}
	s.transaction = &transaction{text: []byte(multiText), slot: slots.NoKeys, reads: true}
	if s.watch != nil {
		s.transaction.slot = s.watched
	}
	s.answer("+OK\r\n")
}

// enqueue keeps a request for EXEC.
func (s *session) enqueue(q *request) {
	t := s.transaction
	slot := q.Slot(q.args)
	wrong := ""
	switch {
	case q.Command != &someCommand && !q.Fits(q.args):
		wrong = "-ERR " + wrongArity(q) + "\r\n"
	case q.IsGroup() && len(q.args) > 1:
		wrong = errorOf(unknownIn(q))
	case q.Flags&slots.NoMulti != 0:
		wrong = "-ERR Command not allowed inside a transaction\r\n"
	case handlers[q.Name] != nil && !allowedInMulti[q.Name] || q.Way == slots.AllMasters || q.Way == slots.Refused:
		wrong = "-ERR gosentinel: '" + q.Name + "' is not supported inside MULTI through the proxy\r\n"
	case slot == slots.Several || slot >= 0 && t.slot >= 0 && slot != t.slot:
		wrong = crossSlot
	case len(t.text)+len(q.raw) > wholeMost:
		wrong = "-ERR gosentinel: transaction exceeds the proxy's 64 MB limit in cluster mode\r\n"
	}
	if wrong != "" {
		t.spoiled, t.text = true, nil
		s.answer(wrong)
		return
	}
	if !t.spoiled {
		t.text = append(t.text, q.raw...)
	}
	t.count++
	t.slot = max(t.slot, slot)
	t.reads = t.reads && q.Flags&slots.Reads != 0
	s.answer("+QUEUED\r\n")
}

// allowedInMulti are commands with a handler that a node answers as it is to be in a transaction.
var allowedInMulti = map[string]bool{"ping": true, "unwatch": true, "copy": true}

func exec(s *session, _ *request) {
	t, void := s.transaction, s.void
	if t == nil {
		s.answer("-ERR EXEC without MULTI\r\n")
		return
	}
	s.transaction, s.void = nil, false
	switch {
	case t.spoiled:
		s.forget("-EXECABORT Transaction discarded because of previous errors.\r\n")
		return
	case void:
		s.forget(s.nullArray())
		return
	}
	c := s.newCall(append(t.text, execText...))
	c.front, c.slot, c.reads, c.via = t.count+1, max(0, t.slot), t.reads, s.watch
	c.then = func(b *backend, _ bool) { s.unpin(b) }
	s.start(c)
}

// errorOf is an error whose text, behind -ERR, may have words of the client.
func errorOf(text string) string { return string(resp.Append(nil, 2, resp.Err("ERR "+text))) }

// reject answers a request that no server would carry out as s is. The text is that of the error, behind -ERR.
func (s *session) reject(q *request, text string) {
	if q.Name == "exec" { // it ends the transaction all the same, if there is one
		s.transaction = nil
		s.forget("-EXECABORT Transaction discarded because of: " + text + "\r\n")
		return
	}
	if t := s.transaction; t != nil {
		t.spoiled, t.text = true, nil
	}
	s.answer(errorOf(text))
}

func discard(s *session, _ *request) {
	if s.transaction == nil {
		s.answer("-ERR DISCARD without MULTI\r\n")
		return
	}
	s.transaction = nil
	s.forget("+OK\r\n")
}

// forget has nothing be watched any more, and gives s an answer.
func (s *session) forget(text string) {
	s.void = false
	if s.watch == nil {
		s.answer(text)
		return
	}
	c := s.newCall([]byte("*1\r\n$7\r\nUNWATCH\r\n"))
	c.reads, c.via = true, s.watch
	c.then = func(b *backend, _ bool) { s.unpin(b) }
	c.edit = func([]byte, *node) []byte { return []byte(text) }
	s.start(c)
}

func unwatch(s *session, _ *request) { s.forget("+OK\r\n") }

// watch has the server remember keys: the connection stays with s until he forgets them.
func watch(s *session, q *request) {
	slot := q.Slot(q.args)
	switch {
	case s.transaction != nil:
		s.answer("-ERR WATCH inside MULTI is not allowed\r\n")
		return
	case slot == slots.Several || s.watch != nil && slot != s.watched:
		s.answer(crossSlot)
		return
	}
	c := s.newCall(q.raw)
	c.slot, c.reads, c.alone, c.via = slot, true, true, s.watch
	c.then = func(b *backend, accepted bool) {
		if accepted {
			s.watch, s.watched = b, slot
		}
	}
	s.barred = true // what follows goes the same way
	s.start(c)
}

// unpin has a connection that knew of watched keys be as any other.
func (s *session) unpin(b *backend) {
	if s.watch == b {
		s.watch = nil
	}
}

// voided answers a call that was for the connection that knew of the watched keys, and that was not executed: it has
// lost the slot, or has ended.
func (s *session) voided(c *call) {
	if s.watch != nil {
		s.unpin(s.watch)
	}
	switch {
	case c.front > 0: // EXEC
		s.void, c.edit = false, nil
		c.answer = []byte(s.nullArray())
	case c.edit != nil: // UNWATCH, or what stands for it
		s.void = false
		c.answer = c.edit(nil, nil)
	default: // WATCH of one key more
		s.void = true
		c.answer = []byte("+OK\r\n")
	}
	s.r.answered(c)
}

// nullArray says that a transaction has come to nothing.
func (s *session) nullArray() string {
	if s.proto == 3 {
		return "_\r\n"
	}
	return "*-1\r\n"
}
