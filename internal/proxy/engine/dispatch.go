package engine

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

// dispatch sends queued requests in order, until one has to wait.
func (s *session) dispatch() {
	if s.retrying && s.leaving() && s.quiet() {
		return // the other process repeats the requests
	}
	if s.retrying && !s.retry() {
		return
	}
	for s.next < len(s.queue) {
		if r := s.queue[s.next]; r.state == unsent && !s.send(r) || !s.sock.Open() {
			return
		}
		s.next++
	}
}

// send sends a request or completes it with an error. If it returns false, the session is woken
// by the reply to an earlier request or through wait.
//
// Rule: P-36, P-71.
func (s *session) send(r *request) bool {
	w := s.worker
	switch {
	case s.inflight > 0 && (s.inflight >= s.window || s.generation != s.view().generation):
		// After a layout change, r could overtake a request that the former owner will redirect.
		return false
	case r.group != nil && r.group.overflow:
		r.complete(replyOK)
		return true
	case r.pollAt != 0 && s.sock.HungUp():
		s.endBlocked(r) // the server would pop an element for a worker that has stopped
		return true
	case r.awaiting != nil && r.awaiting.rejection != nil:
		return s.rejected(r, r.awaiting.rejection)
	case r.via != nil && !r.via.sock.Open():
		if r.detach(r); r.state == done {
			return true
		}
	}
	awaited := r.awaiting
	if r.awaiting = nil; w.now < r.notBefore {
		return s.wait(r, nil)
	}
	u := s.destination(r)
	switch {
	case u != nil && r.writes && u.Writes == WritesRejected:
		r.complete(replyReadOnly)
		return true
	case u == nil || r.writes && !u.writable() || r.showsData && !u.readable():
		w.outdated = true
		return s.wait(r, u)
	case s.boundElsewhere(u):
		s.abort()
		return false
	case r.writes && w.finishing:
		return s.wait(r, u)
	case r.exposesData(u) && !s.admitSync(r, u):
		return r.state == done
	case r.writes && w.engine.unsettled.Load() > 0, r.pubsub && w.movingSubscriptions():
		s.park()
		return false
	case r.ordered && slices.ContainsFunc(s.busy, func(c *conn) bool { return c.upstream != u }):
		return false
	case r.identity == nil && s.login == "" && s.lockedOut(u):
		r.complete(replyNoAuth)
		return true
	}
	return s.sendTo(u, r, awaited)
}

func (s *session) destination(r *request) *upstream {
	switch {
	case r.via != nil:
		return r.via.upstream
	case r.fixed && r.target.retired:
		return nil
	case r.fixed, r.target != nil && !r.target.retired && (s.worker.now >= r.target.retryAt || r.target.conns > 0):
		return r.target
	}
	r.target, r.asking = nil, false
	return s.route(r.slot)
}

func (s *session) route(slot int) *upstream { return s.view().route(slot, s.id) }

func (v *view) route(slot int, client int64) *upstream {
	if v.topology == nil {
		return nil
	}
	if k := v.topology.Route(slot, client, v.reachable); k >= 0 {
		return v.upstreams[k]
	}
	return nil
}

// sendTo picks the connection. Requests in flight to the same node fix the choice.
//
// Rule: P-43, P-79.
func (s *session) sendTo(u *upstream, r *request, awaited *conn) bool {
	c := r.via
	for _, busy := range s.busy {
		if busy.upstream != u || !busy.sock.Open() || busy == r.via {
			continue
		}
		if r.via != nil || !busy.accepts(r) {
			return false
		}
		c = busy
	}
	if c == nil && r.identity != nil && awaited != nil && awaited.upstream == u && awaited.sock.Open() {
		c = awaited // it may have been opened for this request alone, during a script
	}
	isPoll := c == nil && s.isPaced(u, r)
	if isPoll && !s.pollIsDue(u, r) {
		s.park()
		return false
	}
	if c == nil {
		if c = s.choose(u, r, isPoll); c == nil {
			return s.unconnected(u, r)
		}
	}
	if c.owner == s && !c.configure(r.duringBusy) || !c.ready() {
		r.awaiting = c
		if c.recheckRole(); c.overdue() || c.awaitsPromotion {
			return s.wait(r, u)
		}
		s.park()
		return false
	}
	switch s.protection(c) {
	case ProtectionUnknown:
		return s.wait(r, u)
	case Protected:
		r.decline(replyProtected)
		return true
	}
	switch s.admitted(c) {
	case undecided:
		s.park()
		return false
	case denied:
		r.complete(replyNoAuth)
		return true
	}
	if isPoll && !c.takesPolls() {
		s.park()
		return false
	}
	s.transmit(c, r, isPoll)
	return true
}

func (s *session) choose(u *upstream, r *request, isPoll bool) *conn {
	as := s.identity
	if r.identity != nil {
		as = *r.identity
	} else if !r.shared && !isPoll && (r.dedicated || s.private()) {
		return s.ownConn(u, r.duringBusy)
	}
	if p := s.pool; p == nil || p.upstream != u || p.identity != as || p.conns == 0 {
		s.pool = u.poolFor(as)
	}
	if r.replicates {
		return s.pool.sharedConn(writeLane, false)
	}
	// A client must be able to log in before it can send SCRIPT KILL.
	return s.pool.sharedConn(readLane, r.identity != nil)
}

// private reports whether all of the session's requests use its own connections.
func (s *session) private() bool {
	return s.usesWait || s.worker.now < s.isolatedUntil || s.state != nil && len(s.state.modes) > 0 || s.boundConn() != nil
}

func (s *session) transmit(c *conn, r *request, isPoll bool) {
	w := s.worker
	c.forgetUnblock()
	if len(r.scripts) > 0 && r.via == nil {
		c.loadScripts(r.scripts)
	}
	if r.prefix != nil {
		c.ask(r.prefix, nil)
	}
	if r.asking {
		c.ask(resp.AppendCommand(nil, "ASKING"), nil)
		if st := s.state; r.prefix != nil && st != nil && st.caching == "yes" {
			// ASKING cancels CLIENT CACHING, so the node will not report changes to this reply.
			st.invalidate = true
			s.markStale(nil)
		}
	}
	if r.upload {
		s.upload.conn = c
	}
	if r.writes && s.endpoint == Main {
		r.counted = true
		if w.inflightWrites++; !w.engine.wrote.Load() {
			w.engine.wrote.Store(true)
		}
	}
	if !slices.Contains(s.busy, c) {
		s.busy = append(s.busy, c)
	}
	r.markSent()
	r.raw = r.remaining(w.now)
	r.conn, r.sentAt, r.asking = c, w.now, false
	r.probe = nil
	if r.exposesData(c.upstream) && c.takesProbes() {
		c.expectProbe(r)
	}
	if !r.fixed {
		r.target = nil
	}
	s.inflight++
	s.generation = s.view().generation
	raw := r.raw
	if isPoll {
		raw = r.beginPoll(w.now)
	}
	if c.push(r, raw); r.login {
		c.guardLogin(r)
	}
	if !c.upstream.catalogued {
		c.pool.fetchCatalog()
	}
}

// unconnected handles a request for which no connection could be opened.
//
// Rule: P-57.
func (s *session) unconnected(u *upstream, r *request) bool {
	switch {
	case s.worker.now < u.retryAt && u.rejection != "":
		s.waitedFor = u
		s.declineUnserved(r, u.rejection)
		return true
	case s.worker.now < u.retryAt || !u.Addr.IsValid():
		return s.wait(r, u)
	case u.hasOverdueHandshake():
		return s.wait(r, u)
	}
	r.startTimeout(s.worker.now)
	s.park() // other connections are being opened, and each has a timeout
	return false
}

// rejected handles a request whose connection the server has turned down.
func (s *session) rejected(r *request, why *rejection) bool {
	r.awaiting = nil
	if why.answers(r) {
		r.complete(why.reply)
		return true
	}
	r.decline(why.reply)
	if why.fatal {
		// The server no longer accepts the client's user, database or modes.
		s.ending = true
	}
	return true
}

// park runs the session again when a connection or the topology changes, and after each retryDelay.
func (s *session) park() {
	if !s.waiting {
		s.waiting = true
		s.worker.waiting = append(s.worker.waiting, s)
	}
}

// expired starts the hold time if it is not running, and reports whether it is over. It covers
// a whole pipeline, so that each of its requests does not wait again.
//
// Rule: P-54.
func (s *session) expired() bool {
	if s.deadline == 0 {
		s.deadline = s.worker.now + time.Duration(s.worker.engine.hold.Load())
	}
	return s.worker.now >= s.deadline
}

// wait parks the session, or completes r with an error if the hold time is over.
func (s *session) wait(r *request, u *upstream) bool {
	s.waitedFor = u
	if s.expired() && !s.followsKeptReply(r) {
		s.declineUnserved(r, s.unavailable(r, u))
		return true
	}
	s.park()
	return false
}

// unavailable returns the error for a request that was not executed in time. Client libraries
// retry after these prefixes.
//
// Rule: P-39, P-78.
func (s *session) unavailable(r *request, u *upstream) string {
	if u == nil {
		u = s.destination(r)
	}
	name := s.worker.engine.options.Name
	var text string
	switch held := u != nil && r.writes && !u.writable(); {
	case r.refusal != nil && !held && !isRedirection(r.refusal) && !hasPrefix(r.refusal, "-UNBLOCKED "):
		return string(r.refusal)
	case u != nil && r.exposesData(u):
		text = u.syncRefusal(name)
	case held && s.sharded():
		text = "READONLY gosentinel: writes to the slot's owner are paused because it may have been replaced"
	case held:
		text = "READONLY gosentinel: no write lease for '" + name + "'"
	case u != nil && r.showsData && !u.readable():
		text = "LOADING gosentinel: too few Sentinels respond to show that '" + name + "' still allows reads without a lease"
	case !s.sharded():
		text = "LOADING gosentinel: no master available for '" + name + "'"
	case s.view().topology == nil:
		text = "LOADING gosentinel: no cluster node is responding"
	case u == nil && r.slot != slots.NoKeys:
		return "-CLUSTERDOWN Hash slot not served\r\n"
	default:
		text = "LOADING gosentinel: the slot's owner is not responding"
	}
	if u != nil && u.lastError != "" {
		text += " (" + u.lastError + ")"
	}
	return errorReply(text + suffixNotExecuted)
}
