package engine

import (
	"bytes"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/proxy/slots"
	"gosentinel/internal/wire/resp"
)

const (
	maxModesSize = 1 << 20
	// invalidateAll tells a client that caches replies to drop all of them, as FLUSHALL does.
	invalidateAll = ">2\r\n$10\r\ninvalidate\r\n_\r\n"
)

// serverState is what a client has set up on its connection, and the proxy sets up again on
// whichever nodes serve the client.
type serverState struct {
	// modes are accepted commands such as CLIENT TRACKING ON, in order.
	modes    []string
	tracking bool
	caching  string // the argument that CLIENT CACHING accepts: "yes", "no" or ""
	subs     map[subscription]struct{}
	counts   [subscriptionKinds]int

	stale       bool           // the nodes may not match this state
	dirty       []subscription // that may have to be added to or removed from nodes
	unconfirmed int            // Pub/Sub commands in flight
	notBefore   time.Duration  // after a node has refused a subscription for now
	change      *subscriptionChange
	// heldReply is the reply to CLIENT TRACKING with BCAST, until every master has the mode.
	heldReply *request

	home           *upstream // see homeNode
	homeGeneration uint64
	// formerHome is the connection to a demoted cluster master; see leaveFormerHome.
	formerHome *conn
	// interrupted is a node that dropped the subscriptions while it seemed to be leaving.
	interrupted *upstream
	// invalidate says that invalidations may have been missed.
	invalidate bool
}

func (s *session) ensureState() *serverState {
	if s.state == nil {
		s.state = &serverState{}
	}
	return s.state
}

func (s *session) restoring() bool { return s.state != nil && s.state.stale }

func (s *session) setRestoring(stale bool) {
	if s.state == nil || s.state.stale == stale {
		return
	}
	if s.state.stale = stale; stale {
		s.worker.restoring++
	} else {
		s.worker.restoring--
	}
}

// markStale makes the session compare its state with the nodes before it reads another request.
func (s *session) markStale(dirty []subscription) {
	s.state.dirty = append(s.state.dirty, dirty...)
	s.setRestoring(true)
	s.worker.wake(s)
}

func (s *session) markAllStale() {
	st := s.state
	st.dirty = slices.DeleteFunc(st.dirty, func(sub subscription) bool {
		_, wanted := st.subs[sub]
		return wanted
	})
	s.markStale(sortedSubscriptions(s.state.subs))
}

// layoutChanged is called when slots or the master have moved.
func (s *session) layoutChanged() {
	s.moved = s.authenticated
	for _, c := range slices.Clone(s.own) {
		if s.endpoint == ReadOnly {
			break // its standby nodes serve clients too
		}
		if st := s.state; c.upstream.Standby && len(c.subs) > 0 && (c.upstream == st.home || c == st.formerHome) {
			st.formerHome, st.notBefore = c, s.worker.now+busDelay
		} else if c.upstream.Standby && c.idle() && (s.watch == nil || s.watch.conn != c) {
			if c.bound {
				s.abort()
				return
			}
			s.disown(c)
			c.close()
		}
	}
	if st := s.state; st != nil {
		st.invalidate = st.tracking
		s.markAllStale()
	}
}

// stateLost is called when one of the session's own connections has closed.
//
// Rule: P-44.
func (s *session) stateLost(c *conn, planned bool) {
	st := s.state
	switch {
	case c.rejection != nil && st.change != nil && (st.change.changed != nil || len(st.subs)+len(st.modes) == 0):
		// If the server also rejects the state that remains, the next case ends the attempts.
		st.change.fail(s, c.rejection.reply, !c.rejection.answers(st.change.request))
	case c.rejection != nil && st.stale, len(c.subs) > 0 && !planned:
		s.abort() // a subscriber must know that it may have missed messages
		return
	case len(c.subs) > 0:
		if st.interrupted = c.upstream; c.upstream.ClusterID != "" && !s.sharded() {
			st.notBefore = s.worker.now + busDelay // the shard's new master may yet receive what the client has got
		}
	}
	if st.unconfirmed -= c.unconfirmed; st.tracking && c.modes > 0 && !c.connecting && !st.invalidate {
		st.invalidate = true
		s.pushInvalidateAll()
	}
	if s.sock.Open() {
		s.markAllStale()
	}
}

func (s *session) pushInvalidateAll() {
	if s.resp3 {
		s.pushMessage([]byte(invalidateAll))
	}
}

// restore brings the nodes in line with the session's state.
func (s *session) restore() {
	st := s.state
	if !st.stale {
		return
	}
	tracked := s.restoreTracking()
	if !s.sock.Open() {
		return
	}
	if subscribed := s.restoreSubscriptions(); !s.sock.Open() {
		return
	} else if !tracked || !subscribed {
		s.restoreLater()
		return
	}
	s.setRestoring(false)
	st.interrupted = nil
	// Each failed connection attempt leads here, and must not restart the hold time of a request that waits.
	if s.next == len(s.queue) && !s.retrying {
		s.deadline = 0
	}
	if st.change != nil {
		st.change.confirm(s)
	}
	if r := st.heldReply; r != nil {
		r.resume()
		st.heldReply = nil
	}
	if st.invalidate {
		st.invalidate = false
		s.pushInvalidateAll()
	}
	if len(st.modes) == 0 && len(st.subs) == 0 && s.sock.Open() {
		s.state = nil
	}
}

func (s *session) restoreLater() {
	st := s.state
	inProgress := st.unconfirmed > 0 || slices.ContainsFunc(s.own, func(c *conn) bool { return !c.idle() && c.blocked() == nil })
	if !inProgress {
		s.worker.outdated = true
	}
	switch {
	case inProgress || !s.expired():
		s.park()
	case st.change != nil && st.change.request.state != done:
		st.change.fail(s, s.unavailable(st.change.request, nil), true)
		s.worker.wake(s)
	default:
		s.abort()
	}
}

// stateConn returns the session's connection to a node once it has the session's identity and modes.
func (s *session) stateConn(u *upstream) *conn {
	if u == nil {
		return nil
	}
	c := s.ownConn(u, false)
	if c == nil && u.rejection != "" && s.state.change != nil && s.state.change.changed != nil {
		s.state.change.fail(s, u.rejection, true)
	}
	if c == nil || !c.configure(false) {
		return nil
	}
	switch s.protection(c) {
	case ProtectionUnknown:
		return nil
	case Protected:
		c.reject(&rejection{reply: replyProtected})
		return nil
	}
	switch s.admitted(c) {
	case denied:
		c.reject(&rejection{reply: replyNoAuth})
	case granted:
		return c
	}
	return nil
}

// restoreTracking connects a tracking client to every master, because in broadcast mode each
// of them sends invalidations unasked.
func (s *session) restoreTracking() bool {
	restored := true
	for _, c := range slices.Clone(s.own) {
		if c.owner == s && s.awaitsModesOn(c.upstream) {
			restored = c.configure(false) && restored
		}
	}
	if !s.state.tracking {
		return restored
	}
	nodes := []*upstream{s.route(slots.NoKeys)}
	if s.sharded() && len(s.view().masters) > 0 {
		nodes = s.view().masters
	}
	for _, u := range nodes {
		if s.sock.Open() && s.awaitsModesOn(u) {
			restored = s.stateConn(u) != nil && restored
		}
	}
	return restored
}

// awaitsModesOn reports whether a node must have the session's identity and modes before the session
// continues. An unresponsive node gets them with the next request for it, which is early enough
// unless it pushes messages to the client.
//
// Rule: P-71.
func (s *session) awaitsModesOn(u *upstream) bool {
	if u == nil || u.Liveness == Responding {
		return true
	}
	c := s.ownConnTo(u)
	if c != nil && c.pool.identity != s.identity {
		return true // it would keep pushing with the previous user and protocol
	}
	return flagsOfModes(s.state.modes).broadcast
}

// trackingMode is what the options of CLIENT TRACKING select.
type trackingMode struct {
	broadcast, redirect bool
	caching             string // as in serverState
}

func trackingOptions(words [][]byte) (mode trackingMode) {
	for i := 0; i < len(words); i++ {
		switch option := words[i]; {
		case is(option, "prefix"):
			i++
		case is(option, "bcast"):
			mode.broadcast = true
		case is(option, "optin"):
			mode.caching = "yes"
		case is(option, "optout"):
			mode.caching = "no"
		case is(option, "redirect"):
			mode.redirect = true
		}
	}
	return mode
}

// setMode serves a command that changes the connection until it is reversed.
func (s *session) setMode(c *command) {
	raw, tracking := string(c.raw), c.Name == "client|tracking"
	on := tracking && is(c.args[2], "on")
	var options trackingMode
	if tracking {
		options = trackingOptions(c.args[3:])
	}
	if options.redirect {
		s.turnDown(c, "-ERR gosentinel: 'CLIENT TRACKING REDIRECT' is not supported through the proxy; use RESP3\r\n")
		return
	}
	if s.state != nil && s.state.modesSize()+len(raw) > maxModesSize {
		s.turnDown(c, "-ERR gosentinel: the connection's modes exceed the proxy's 1 MB limit\r\n")
		return
	}
	s.changeState(fallbackOf(c), c.raw, func(r *request) {
		st := s.ensureState()
		if tracking {
			st.tracking, st.caching = on, options.caching
		}
		if n := len(st.modes); n == 0 || st.modes[n-1] != raw {
			st.modes = append(st.modes, raw)
		}
		if s.markStale(nil); r.local {
			return
		}
		r.conn.modes = len(st.modes)
		if r.conn.owner != s {
			st.invalidate = st.tracking
		}
		if on && options.broadcast && s.sharded() {
			r.suspend()
			st.heldReply = r
		}
	}).dedicated = true
}

func (st *serverState) modesSize() (size int) {
	for _, mode := range st.modes {
		size += len(mode)
	}
	return size
}

// caching serves CLIENT CACHING, which applies to the next command and so must precede it on
// whichever connection that takes.
func (s *session) caching(c *command) {
	if st := s.state; st != nil && st.tracking && st.caching != "" && strings.EqualFold(string(c.args[2]), st.caching) {
		s.prefix = bytes.Clone(c.raw)
		s.reply(replyOK)
		return
	}
	s.ask(c.raw, nil).dedicated = true // for the server's own error
}

// readFrame takes a piece of something that the server sends outside the order of replies.
func (c *conn) readFrame(piece []byte, whole bool) {
	s := c.owner
	if !whole || len(c.frame) > 0 {
		if s != nil && len(c.frame) > largeReply && !s.reserveMemory(2*len(c.frame)) {
			return
		}
		c.frame = append(c.frame, piece...)
		piece = c.frame
	}
	if !whole {
		return
	}
	if c.frame = nil; s == nil {
		return // a late message for a client that has gone
	}
	words := resp.FirstWords(piece, 3)
	if len(words) > 0 && bytes.HasSuffix(words[0], []byte("subscribe")) {
		c.confirmed(words)
	} else if len(words) == 0 || s.wantsMessage(c, words) {
		s.pushMessage(piece)
	}
}
