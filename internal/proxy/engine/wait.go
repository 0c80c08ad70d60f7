package engine

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// A server's WAIT covers the writes of the connection on which it is sent, and no others. So a
// session remembers the connections that have carried its writes, and its WAIT goes to each of them.
// After its first WAIT, a session keeps its own connections.

const (
	// waitSlice is the longest WAIT that the proxy sends at a time, since a shared connection has
	// to serve other clients too.
	waitSlice = 100 * time.Millisecond
	// reserveTime is how long a pooled connection is kept for the client that last wrote on it.
	reserveTime = time.Second
	// countSlices bounds the wait for replicas before such a connection is given to another client.
	countSlices = 10
	allReplicas = "1024" // more than a master has, so that WAIT counts them all

	replyUnconfirmable = "-ERR gosentinel: cannot confirm this client's earlier writes, because the server connection that carried them was closed or the master changed\r\n"
)

// writeMark is a connection that has carried writes of the session.
type writeMark struct {
	conn *conn // nil for writes through a previous process
	// request and reply are those of a WAIT that has succeeded since the last write.
	request, reply string
	wroteAt        uint64 // worker.sequence
}

// acknowledged returns how many replicas are known to have the mark's writes; see countReplicas.
func (m *writeMark) acknowledged() int64 {
	if c := m.conn; c != nil && !c.upstream.retired && c.countedAt > m.wroteAt {
		return c.replicas
	}
	return 0
}

// countReplicas records how many replicas have the writes of a pooled connection, before another
// client takes it or it is closed. That answers a later WAIT of the clients that wrote on it.
// Replicas report only once a second unless a WAIT blocks, so it blocks for up to a number of
// slices until one has. With 0 it does not block.
func (c *conn) countReplicas(slices int) {
	if c.marks == 0 || !c.uncounted {
		return
	}
	c.uncounted, c.counting = false, true
	sentAt, wait := c.worker.tick(), resp.AppendCommand(nil, "WAIT", "0", "0")
	if slices > 0 {
		wait = resp.AppendCommand(nil, "WAIT", allReplicas, strconv.Itoa(int(waitSlice.Milliseconds())))
	}
	// The next client waits for the reply, because not every command can be followed by a nudge.
	c.expect(wait, func(reply []byte) {
		v := parse(reply)
		if c.counting = false; v.Kind != resp.Integer {
			return
		}
		// A count of 0 says nothing about the writes that an earlier count has covered.
		if v.Int > 0 {
			c.countedAt, c.replicas = sentAt, v.Int
			return
		}
		if slices <= 1 {
			return
		}
		// If its writer has taken the connection back, the count starts again once it is pooled.
		c.uncounted = true
		if c.owner == nil {
			c.countReplicas(slices - 1)
		}
	})
}

// dropMark accounts for unconfirmed writes whose connection the session can no longer use.
func (s *session) dropMark(m writeMark) {
	n := m.acknowledged()
	if s.lostWrites = s.lostWrites || n == 0; s.acknowledged == 0 || n < s.acknowledged {
		s.acknowledged = n
	}
}

func (s *session) markWrite(c *conn) {
	if s.wasReset {
		// Pools send RESET between borrowers, and the next one must not get errors for earlier writes.
		s.wasReset = false
		s.clearWriteMarks()
	}
	if c.lane == dedicated {
		c.writer, c.wroteAt, c.uncounted = s, s.worker.now, true
	}
	for i := range s.writeMarks {
		if m := &s.writeMarks[i]; m.conn == c {
			m.request, m.wroteAt = "", s.worker.tick()
			return
		}
	}
	// The new write stands in for confirmed ones whose connection has gone.
	s.writeMarks = slices.DeleteFunc(s.writeMarks, func(m writeMark) bool {
		gone := m.conn == nil || !m.conn.sock.Open()
		if gone && m.request == "" && m.conn != nil {
			s.dropMark(m)
		}
		return gone
	})
	s.writeMarks = append(s.writeMarks, writeMark{conn: c, wroteAt: s.worker.tick()})
	c.marks++
}

func (s *session) clearWriteMarks() {
	for _, m := range s.writeMarks {
		if c := m.conn; c != nil {
			if c.marks--; c.writer == s {
				c.writer = nil
			}
		}
	}
	s.writeMarks, s.lostWrites, s.acknowledged = nil, false, 0
}

// reserved reports whether a pooled connection is kept for its last writer. Once that has had its
// time, it starts the count that frees the connection.
func (c *conn) reserved() bool {
	if c.writer != nil && c.worker.now < c.wroteAt+reserveTime {
		return true
	}
	c.countReplicas(countSlices)
	return c.counting
}

// replicaWait is a WAIT or WAITAOF in progress.
type replicaWait struct {
	session *session
	args    [][]byte
	wanted  []int64 // the counts that satisfy it, in the order of the reply
	request string  // its words without the timeout
	until   time.Duration
	next    int     // index of the mark to query
	counts  []int64 // the minimum so far

	unblockedWithError bool
}

// waitForReplicas serves WAIT and WAITAOF.
//
// Rule: P-52.
func (s *session) waitForReplicas(c *command) {
	w := &replicaWait{session: s, until: Forever}
	for i, arg := range c.args {
		n, ok := resp.ParseInt(arg)
		if i > 0 && (!ok || n < 0 && i == len(c.args)-1) {
			s.ask(c.raw, nil).shared = true // for the server's own error
			return
		}
		w.args = append(w.args, bytes.Clone(arg))
		if i > 0 && i < len(c.args)-1 {
			w.wanted = append(w.wanted, n)
			w.request += " " + string(arg)
		} else if i > 0 && n > 0 && n < int64(Forever/time.Millisecond/2) {
			w.until = s.worker.now + time.Duration(n)*time.Millisecond
		}
	}
	// Confirmations are remembered, but a repeated WAIT must notice that a replica has gone since.
	if len(s.writeMarks) > 0 {
		latest := slices.MaxFunc(s.writeMarks, func(a, b writeMark) int { return cmp.Compare(a.wroteAt, b.wroteAt) })
		s.writeMarks[slices.Index(s.writeMarks, latest)].request = ""
	}
	if s.authenticated || len(s.writeMarks) == 0 {
		w.start(s.ask(nil, nil))
	} else {
		s.permitted(c, w.start, "WAIT", "0", "0") // after RESET, the marked connections have the former login
	}
}

func (w *replicaWait) start(r *request) {
	w.session.usesWait, r.shared, r.wait = true, false, w
	w.query(r)
}

// unblock ends the WAIT after its current slice, as CLIENT UNBLOCK does.
func (w *replicaWait) unblock(withError bool) {
	w.until, w.unblockedWithError = w.session.worker.now, withError
}

// query sends r to the next connection that has not confirmed, or completes it.
func (w *replicaWait) query(r *request) {
	s := w.session
	for w.next < len(s.writeMarks) && !s.lostWrites {
		m := s.writeMarks[w.next]
		open := m.conn != nil && m.conn.sock.Open()
		if m.request == w.request && open {
			w.lower(parse([]byte(m.reply)))
			w.next++
			continue
		}
		if open && !w.leavesToLaterWriter(m) && s.claim(m.conn) {
			break
		}
		s.dropMark(m)
		s.writeMarks = slices.Delete(s.writeMarks, w.next, w.next+1)
		if m.conn != nil {
			m.conn.marks--
		}
	}
	if n := s.acknowledged; n > 0 && !s.lostWrites {
		// The count says nothing about AOF files, and cannot grow any more.
		if s.lostWrites, s.acknowledged = len(w.wanted) > 1 || n < w.wanted[0], 0; !s.lostWrites {
			w.lower(resp.Int(n))
		}
	}
	switch {
	case s.lostWrites:
		w.giveUp(r)
		return
	case w.next < len(s.writeMarks):
		r.via, r.detach = s.writeMarks[w.next].conn, w.giveUp
		r.via.stalled = r.via.lane != dedicated
	case w.counts != nil:
		w.complete(r)
		return
	}
	slice := max(time.Millisecond, min(waitSlice, w.until-s.worker.now+time.Millisecond-1))
	w.args[len(w.args)-1] = strconv.AppendInt(nil, slice.Milliseconds(), 10)
	r.raw, r.finish, r.blocks = encode(w.args...), w.replied, blocksOpaquely
	r.discardReply()
	if r.state == done {
		r.markForRetry()
		s.retrying = true
	}
}

// leavesToLaterWriter reports whether an earlier count satisfies the WAIT, while another client has
// written on the pooled connection since. A claim would keep that client's WAIT from using it.
func (w *replicaWait) leavesToLaterWriter(m writeMark) bool {
	if m.conn.writer == nil || m.conn.writer == w.session {
		return false
	}
	needsOnlyReplicas := len(w.wanted) == 1
	return needsOnlyReplicas && m.acknowledged() >= max(w.wanted[0], 1)
}

// claim reports whether the session's WAIT can be sent on c, which it takes out of the pool if necessary.
func (s *session) claim(c *conn) bool {
	if c.lane != dedicated || c.owner == s {
		return true
	}
	loggedOut := s.login == "" && c.pool.identity.login != "" // no AUTH command reverses a login
	if c.owner != nil || !c.idle() && !c.counting || loggedOut {
		return false
	}
	c.pool.idle = without(c.pool.idle, c)
	s.adopt(c)
	return true
}

func (w *replicaWait) replied(r *request) {
	s, v := w.session, parse(r.reply)
	if c := r.conn; c != nil && c.lane != dedicated {
		c.partlyAnswered = true
		c.nudge() // other clients' requests are behind the WAIT, so the sweep would be too late
	}
	if r.failed() {
		if s.endpoint == Main && strings.Contains(v.Str, "replica instances") { // the node has been demoted
			w.giveUp(r)
		}
		return
	}
	if w.unblockedWithError {
		r.complete(replyUnblocked)
		return
	}
	satisfied := true
	for i, n := range countsOf(v) {
		satisfied = satisfied && (i >= len(w.wanted) || n >= w.wanted[i])
	}
	if !satisfied && s.sock.HungUp() {
		s.endBlocked(r)
		return
	}
	if satisfied || s.worker.now >= w.until {
		if w.lower(v); satisfied && w.next < len(s.writeMarks) {
			s.writeMarks[w.next].request, s.writeMarks[w.next].reply = w.request, string(r.reply)
		}
		w.next++
	}
	w.query(r)
}

func countsOf(v resp.Value) (counts []int64) {
	if v.Kind == resp.Integer {
		return []int64{v.Int}
	}
	for _, e := range v.Elems {
		counts = append(counts, e.Int)
	}
	return counts
}

func (w *replicaWait) lower(v resp.Value) {
	for i, n := range countsOf(v) {
		if i == len(w.counts) {
			w.counts = append(w.counts, n)
		}
		w.counts[i] = min(w.counts[i], n)
	}
}

func (w *replicaWait) complete(r *request) {
	v := resp.Int(w.counts[0])
	if len(w.counts) > 1 {
		v = resp.List(v, resp.Int(w.counts[1]))
	}
	r.finish = nil
	r.complete(string(resp.Append(nil, 2, v)))
}

// giveUp reports the loss once. The next WAIT covers the writes that follow.
func (w *replicaWait) giveUp(r *request) {
	w.session.clearWriteMarks()
	r.finish = nil
	r.complete(replyUnconfirmable)
}
