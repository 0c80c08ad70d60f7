package proxy

import (
	"bytes"
	"slices"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/resp"
)

// sendsAgain takes back a request that the master has not executed, to send it to its
// successor.
//
// Rule: P-53.
func (b *backend) sendsAgain(q *request, in []byte) bool {
	s := b.client
	if s == nil || q.own || q.size < 0 || in[0] != '-' && !b.unblocks {
		return false
	}
	refused := false
	for _, text := range notExecuted {
		refused = refused || bytes.HasPrefix(in, text)
	}
	if b.r.p.options.ReadOnly && bytes.HasPrefix(in, notExecuted[0]) {
		return false // it is what he is to hear
	}
	if refused && !slots.IsProof(b.copies.rest()[:q.size], in, slots.NoKeys) {
		if refused = false; bytes.HasPrefix(in, []byte(readOnly)) { // it is for him, but nobody else is to meet that replica
			b.unsure = true
			b.r.closeIdle()
		}
	}
	if refused && s.transacts() && b.left() && b.canRepeat() {
		b.takeBack() // it has to begin anew, there
		b.close()
		return true
	}
	refused = refused && (s.heldUntil == 0 || b.r.now < s.heldUntil)
	if b.answered != len(b.asked)-1 || !refused && !(b.unblocks && q.forever && isNull(in)) || s.remembered() {
		return false
	}
	b.takeBack()
	b.close()
	if !refused {
		b.r.changed = true // the master may be well: he need not wait
		return true
	}
	b.r.closeIdle()
	b.r.backOff()
	return true
}

// takeBack has the client of b wait with all that has no answer, as what he was before he
// asked for it. A transaction that he was in is lost.
func (b *backend) takeBack() {
	s := b.client
	for _, q := range b.asked[b.answered:] {
		if !q.own {
			s.multi, s.watch, s.lost = q.multi, q.watch, q.multi || q.watch
			break
		}
	}
	s.barred = false // by what is asked again
	s.moves, s.left = s.tracking != "", b.route
	rest := s.sock.Unused()
	s.sock.Put(slices.Concat(b.copies.rest(), rest))
	s.b, b.client = nil, nil
	s.hold()
	b.r.changed = b.r.changed || b.route != b.r.lease.Route // he need not wait
}

// broken is a connection that the master, or the way to it, has ended.
//
// Rule: P-44, P-51.
func (b *backend) broken() {
	s := b.client
	if !b.connecting && !b.left() {
		b.r.closeIdle() // a process that dies ends one after the other
	}
	switch {
	case b.preparing():
		b.fail()
	case s == nil:
		b.close()
	case b.idles() && (b.left() || !s.remembered()):
		b.leave()
	case b.idles() || !b.canRepeat():
		s.close()
	default:
		b.takeBack()
		b.close()
		b.r.p.options.Wanted()
	}
}

// closeIdle has nobody use a connection that may have ended.
func (r *reactor) closeIdle() {
	for len(r.idle) > 0 {
		r.idle[0].close()
	}
}

// left reports whether the master has a successor, or is about to have one: then it has
// ended the connection, and nothing was lost with it.
func (b *backend) left() bool { return b.route != b.r.lease.Route || !b.r.lease.Sends }

// canRepeat reports whether all that has no answer may be sent to another master. What
// belongs to a transaction may if the master was left: it fails there as it should.
func (b *backend) canRepeat() bool {
	s, left := b.client, b.left()
	if b.reply.Within() || s.bound || s.long || s.subs.any() || s.transacts() && !left {
		return false
	}
	for _, q := range b.asked[b.answered:] {
		ofTransaction := q.class == transaction || q.class == queued
		if !q.own && (q.size < 0 || q.class != reads && !(ofTransaction && left)) {
			return false
		}
	}
	return true
}

// leave has the client of b, to whom nothing is owed, go on at another master.
//
// Rule: P-44, P-55.
func (b *backend) leave() {
	s := b.client
	if s.bound || s.long {
		s.close()
		return
	}
	s.b, b.client = nil, nil
	b.close()
	s.lost = s.multi || s.watch
	if s.subs.any() || s.tracking != "" {
		s.moves, s.left = true, b.route
		s.hold()
	}
}

// leave ends the connections to the master of before.
//
// Rule: P-50, P-55.
func (r *reactor) leave() {
	for _, b := range append([]*backend(nil), r.idle...) {
		b.close()
	}
	r.eachBackend((*backend).moveOn)
}

// moveOn ends b if it leads to the master of before.
func (b *backend) moveOn() {
	switch {
	case b.route == b.r.lease.Route:
	case b.preparing():
		b.fail()
	case b.client == nil:
		b.close()
	case b.idles():
		b.leave()
	case b.unpaid > 0 && !b.freed():
		b.abort() // nobody knows whether it was executed in time
	case b.canRepeat():
		b.takeBack()
		b.close()
	default: // a long answer may go on
		b.former, b.keptAt = true, b.r.now
		b.r.former++
	}
}

// freed reports whether b waits for the end of one command that was told to end.
func (b *backend) freed() bool {
	q := b.head()
	return q != nil && q.freed && b.answered == len(b.asked)-1
}

// unblock ends the commands that wait at the server, before it has a successor: what
// they took there would be lost.
//
// Rule: P-44.
func (r *reactor) unblock() {
	var waiting []*backend
	r.eachBackend(func(b *backend) {
		if q := b.head(); q != nil && q.class == blocks && b.number != nil {
			q.freed = true
			waiting = append(waiting, b)
		}
	})
	if len(waiting) == 0 {
		return
	}
	as := &session{r: r, identity: waiting[0].identity}
	as.tracking = "" // it has no client to send invalidations to
	if as.b = r.pick(as); as.b == nil {
		if as.b = r.open(); as.b == nil {
			return
		}
	}
	as.bring()
	by := as.b
	for _, b := range waiting {
		by.free(b)
	}
}

// free tells the server to end the command that waits on another connection.
func (b *backend) free(other *backend) {
	other.unblocks = true
	b.ask(request{class: reads, size: noCopy, own: true, frees: other})
	b.r.Write(&b.sock, resp.AppendCommand(nil, "CLIENT", "UNBLOCK", string(other.number)))
}

// waitedTooLong reports whether what s wants is to be refused. A connection that is being
// made is waited for: it fails by itself.
//
// Rule: P-54.
func (s *session) waitedTooLong() bool {
	return s.held && s.r.now >= s.heldUntil && (s.b == nil || !s.b.preparing())
}

// refuse answers the request that has waited for too long: it was not executed. It
// reports whether the next one may be looked at.
//
// Rule: P-39.
func (s *session) refuse() bool {
	r := s.r
	_, n, err := r.framer.Next(s.sock.Unused())
	r.framer.Restart()
	if s.multi || s.moves || s.sock.Ended || err != nil {
		s.close() // there is more to it than one answer could tell
		return false
	}
	text := "-LOADING gosentinel: no master available for '" + r.p.options.Master + "'; command not executed\r\n"
	if r.lease.Route.Addr != "" && !r.mayWrite() {
		text = "-READONLY gosentinel: no write lease for '" + r.p.options.Master + "'; command not executed\r\n"
	}
	s.sock.Use(n)
	s.held = false
	s.answer(text)
	return true
}
