package engine

import (
	"slices"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/rules/syncrep"
)

// This file carries out the decisions of package commit for synchronous mode. One barrier covers
// all replies of a worker, which makes it a group commit.
//
// Rule: SY-3.

// Sync puts a node in synchronous mode.
type Sync struct {
	Record  syncrep.Record // not On while no Sentinel has granted a lease under one
	Lineage commit.Lineage
	Reason  string // why the Sentinels grant no lease, if they have said so
	// Replicas are the members whose addresses are known, except the master.
	Replicas []Replica
	// User and Password are the proxy's own login to the server.
	User, Password string
}

// barrier is a worker's group commit for one node.
type barrier struct {
	commit.Barrier
	lines   [commit.MaxFlights]barrierLine
	members []*member
	// growAt is the earliest time to open a line after the first.
	growAt time.Duration
	held   []*session    // their first reply waits for a barrier
	dueAt  time.Duration // since when the next one could have been sent
	sentAt time.Duration // when the one in flight was sent, or last followed by wakeMaster
	paced  bool          // a session waits for the end of one before it sends
	raw    []byte        // a buffer for its commands
}

// exposesData reports whether the reply to r, sent to u, needs a barrier. A read does too: it
// could show a write that a failover then loses.
func (r *request) exposesData(u *upstream) bool {
	return u.Sync != nil && r.showsData && !r.duringBusy
}

// admitSync reports whether r may be sent. If not, it has parked the session or completed r.
func (s *session) admitSync(r *request, u *upstream) bool {
	w, b := s.worker, &u.barrier
	w.staysReady = true
	if !w.engine.wrote.Load() {
		w.engine.wrote.Store(true) // reads need the lease too
	}
	switch b.Admit(w.now, u.leased()) {
	case commit.Send:
		// A pipeline that has begun is already a batch.
		if s.inflight == 0 && b.Collects(w.now) {
			// The hold time keeps running, because r may be waiting for a connection too.
			b.paced = true
			s.park()
			return false
		}
		return s.pace(r, b)
	case commit.Refuse:
		s.declineUnserved(r, errorReply(b.Health(w.now).Problem.Text+suffixNotExecuted))
		return false
	case commit.NeedsLease:
		w.outdated = true
	case commit.NeedsCheck:
		s.allowBarrier()
	}
	s.wait(r, u)
	return false
}

// pace reports whether r fits the window of unconfirmed writes. If not, it parks the session, and the
// hold time does not run, because the replicas are acknowledging.
//
// Rule: SY-23.
func (s *session) pace(r *request, b *barrier) bool {
	if !r.writes || r.paced {
		return true
	}
	if s.share == nil {
		s.share = &commit.Share{}
	}
	size := len(r.raw)
	if r.upload {
		size = commit.WindowBytes
	}
	r.paced = b.Pace(s.share, size)
	if !r.paced {
		s.deadline, b.paced = 0, true
		s.park()
	}
	return r.paced
}

// keepsReply reports whether a reply from u waits for its confirmation beyond the hold time. The
// command has been executed, so dropping the reply could lose a popped job.
//
// Rule: SY-3.
func (s *session) keepsReply(u *upstream) bool {
	switch {
	case u.Sync == nil, s.sock.HungUp():
		return false
	case u.lastError != "":
		return false // the master is unreachable or has lost its role
	}
	return !u.barrier.Health(s.worker.now).Problem.IsDenial()
}

// followsKeptReply reports whether r is behind such a reply. An error would not reach the client
// any earlier, and would leave a gap in its pipeline.
func (s *session) followsKeptReply(r *request) bool {
	if s.idle() {
		return false
	}
	first := s.queue[s.head]
	return first != r && first.ticket != 0 && !first.local && s.keepsReply(first.conn.upstream)
}

// allowBarrier starts the hold time, and makes it long enough for a barrier of a healthy group.
func (s *session) allowBarrier() {
	if s.deadline == 0 {
		s.deadline = s.worker.now + max(time.Duration(s.worker.engine.hold.Load()), commit.StalledAfter)
	}
}

// barrierCovers reports whether a reply has passed its barrier, under a lease that is still valid.
func (s *session) barrierCovers(r *request) bool {
	if r.conn == nil || r.local || r.streamed && !r.writes || !r.exposesData(r.conn.upstream) {
		return true
	}
	u := r.conn.upstream
	b := &u.barrier
	if r.ticket == 0 { // a large reply has begun to arrive, or the mode has just been turned on
		r.ticket = b.Await(nil)
	}
	s.allowBarrier()
	verdict := b.Release(r.ticket, r.probe, u.leased())
	switch {
	case verdict == commit.Pass:
		s.deadline = 0
		return true
	case u.retired:
		s.repeatUnconfirmed()
	case s.expired() && !s.keepsReply(u):
		return s.giveUpUnconfirmed(r, u)
	case verdict == commit.AwaitLease:
		s.worker.outdated = true
		s.park()
	case !s.heldBack:
		s.heldBack, b.held = true, append(b.held, s)
	}
	return false
}

// repeatUnconfirmed sends reads again whose master was replaced before they were confirmed. A write
// has an unknown outcome instead, and an earlier read must not see it.
func (s *session) repeatUnconfirmed() {
	pending := s.queue[s.head:s.next]
	if slices.ContainsFunc(pending, func(r *request) bool { return r.counted }) {
		s.abort()
		return
	}
	for _, r := range slices.Clone(pending) {
		isUnconfirmed := r.state == done && r.conn != nil && !r.local && r.conn.upstream.retired && r.exposesData(r.conn.upstream)
		if !s.sock.Open() || !isUnconfirmed {
			continue
		}
		if r.writes && !r.poppedNothing() {
			s.abort()
			return
		}
		s.resend(r, true)
	}
}

// giveUpUnconfirmed ends the wait for a barrier when the hold time is over. It reports whether r
// now has an error reply.
func (s *session) giveUpUnconfirmed(r *request, u *upstream) bool {
	if r.counted || r.state != done {
		s.abort() // neither OK nor an error would be true
		return false
	}
	r.complete(errorReply(u.syncRefusal(s.worker.engine.options.Name) + "; the result of the read was not confirmed"))
	return true
}

// syncRefusal is the error for a command that synchronous mode has held for too long.
func (u *upstream) syncRefusal(name string) string {
	problem := u.barrier.Health(u.worker.now).Problem.Text
	switch {
	case !u.leased() && u.Sync.Reason != "":
		return "NOREPLICAS gosentinel: synchronous mode has stopped '" + name + "': " + u.Sync.Reason
	case !u.leased() || u.Writes != WritesAllowed && problem == "":
		return "READONLY gosentinel: no write lease for '" + name + "'"
	case problem != "":
		return problem
	}
	return "LOADING gosentinel: no master available for '" + name + "'"
}

// noteHealth lets waiting commands act on the result of a barrier, and logs a lasting problem.
func (u *upstream) noteHealth(before commit.Health) {
	w := u.worker
	health := u.barrier.Health(w.now)
	w.changed = w.changed || health != before
	w.outdated = w.outdated || !health.Known // the server is no longer the record's master
	if health.Lasting && w.now-u.loggedAt >= logInterval {
		u.loggedAt = w.now
		w.engine.options.Log.Warn("synchronous mode is refusing commands for master "+u.Name, "error", health.Problem.Text)
	}
}

// wakeHeld lets the sessions release what has been confirmed, or notice that their time is up.
func (b *barrier) wakeHeld() {
	held := b.held
	b.held = held[len(held):]
	for _, s := range held {
		if s.heldBack = false; s.sock.Open() {
			s.afterReply()
		}
	}
	if clear(held); len(b.held) == 0 {
		b.held = held[:0]
	}
}
