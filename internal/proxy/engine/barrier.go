package engine

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/plural"
	"gosentinel/internal/resp"
	"gosentinel/internal/syncrep"
	"gosentinel/replication"
)

// In synchronous mode a reply is released only after a barrier that was sent after the reply had
// arrived. The barrier reads the master's offset, and then waits until enough member replicas have
// acknowledged it. One barrier covers all replies of a worker, which makes it a group commit.
//
// Rule: SY-3.

const (
	// barrierWait is the timeout of each WAIT, and so how often a stalled barrier is looked at.
	barrierWait = 100 * time.Millisecond
	// barrierAge is for how long a barrier's result shows the state of the replicas.
	barrierAge = 500 * time.Millisecond
	// stalledAfter without an acknowledgement, no more commands are sent.
	stalledAfter = time.Second
	// shortageGrace is how long commands wait for replicas before they are refused. It covers the
	// time that replicas need to follow a new master.
	shortageGrace = 2 * time.Second
	// gatherTime bounds the delay of a barrier for replies that are on their way.
	gatherTime = time.Millisecond
	// eagerBarriers may fail in a row before the next ones are spaced out.
	eagerBarriers = 4
)

// Sync puts a node in synchronous mode.
type Sync struct {
	Record syncrep.Record // not On while no Sentinel has granted a lease under one
	Reason string         // why the Sentinels grant no lease, if they have said so
	// User and Password are the proxy's own login to the server.
	User, Password string
}

// barrier is a worker's group commit for one node. Barriers are numbered from 1.
type barrier struct {
	conn            *conn
	sent, confirmed uint64
	inFlight        bool
	wanted          bool            // a reply or a request needs the next one
	targets         []barrierTarget // of those that are not confirmed, oldest first
	held            []*session      // their first reply waits for one

	checkedAt  time.Duration // when the latest one finished; 0 = none has on this connection
	dueAt      time.Duration // since when the next one could have been sent
	notBefore  time.Duration
	fruitless  int
	problem    string        // why commands cannot be confirmed, as an error prefix and text; "" = they can
	permanent  bool          // waiting does not solve it
	shortSince time.Duration // when problem was last empty
	info       replication.Info
}

type barrierTarget struct {
	number uint64
	offset int64
	at     time.Duration
}

// exposesData reports whether the reply to r, sent to u, needs a barrier. A read does too: it
// could show a write that a failover then loses.
func (r *request) exposesData(u *upstream) bool {
	return u.Sync != nil && (r.writes || r.reads) && !r.duringBusy
}

// await returns the number of the barrier that covers the replies which have arrived so far.
func (b *barrier) await() uint64 {
	b.wanted = true
	return b.sent + 1
}

// admitSync reports whether r may be sent. If not, it has parked the session or completed r.
// A command that is known to lack replicas is refused before it is executed.
func (s *session) admitSync(r *request, u *upstream) bool {
	w, b := s.worker, &u.barrier
	if !w.engine.wrote.Load() {
		w.engine.wrote.Store(true) // reads need the lease too
	}
	known := b.checkedAt != 0 && w.now < b.checkedAt+barrierAge
	switch {
	case !u.leased() || !u.Sync.Record.On():
		w.outdated = true
	case known && b.problem == "":
		return true
	case known && (b.permanent || w.now >= b.shortSince+min(shortageGrace, time.Duration(w.engine.hold.Load()))):
		b.wanted = true
		r.complete(errorReply(b.problem + suffixNotExecuted))
		return false
	default:
		if b.wanted = true; !known {
			s.allowBarrier()
		}
	}
	s.wait(r, u)
	return false
}

// allowBarrier starts the hold time, and makes it long enough for a barrier of a healthy group.
func (s *session) allowBarrier() {
	if s.deadline == 0 {
		s.deadline = s.worker.now + max(time.Duration(s.worker.engine.hold.Load()), stalledAfter)
	}
}

// barrierCovers reports whether a reply has passed its barrier, under a lease that is still valid.
func (s *session) barrierCovers(r *request) bool {
	if r.conn == nil || r.local || r.streamed && !r.writes || !r.exposesData(r.conn.upstream) {
		return true
	}
	u := r.conn.upstream
	b := &u.barrier
	if r.barrier == 0 { // a large reply has begun to arrive, or the mode has just been turned on
		r.barrier = b.await()
	}
	s.allowBarrier()
	switch confirmed := r.barrier <= b.confirmed; {
	case confirmed && u.leased():
		s.deadline = 0
		return true
	case u.retired:
		s.repeatUnconfirmed()
	case s.expired():
		return s.giveUpUnconfirmed(r, u)
	case !u.leased():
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
		if s.sock.Open() && r.state == done && r.conn != nil && !r.local && r.conn.upstream.retired && r.exposesData(r.conn.upstream) {
			r.reply = r.reply[:0]
			s.resend(r, true)
		}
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
	switch b := &u.barrier; {
	case !u.leased() && u.Sync.Reason != "":
		return "NOREPLICAS gosentinel: synchronous mode has stopped '" + name + "': " + u.Sync.Reason
	case !u.leased() || u.Writes != WritesAllowed && b.problem == "":
		return "READONLY gosentinel: no write lease for '" + name + "'"
	case b.problem != "":
		return b.problem
	}
	return "LOADING gosentinel: no master available for '" + name + "'"
}

// runBarriers sends the barriers that are due at the end of a round.
func (w *worker) runBarriers() {
	for _, u := range w.views[Main].masters {
		if u.Sync != nil && u.Sync.Record.On() {
			u.runBarrier()
		}
	}
}

var (
	infoReplication = resp.AppendCommand(nil, "INFO", "replication")
	barrierPublish  = resp.AppendCommand(nil, "PUBLISH", syncrep.Channel, "")
)

func (u *upstream) runBarrier() {
	w, b := u.worker, &u.barrier
	if b.conn != nil && !b.conn.sock.Open() {
		u.barrierConnLost()
	}
	if b.inFlight || !b.wanted && len(b.held) == 0 {
		return
	}
	if w.now < b.notBefore || u.gathering() || !u.connectBarrier() {
		w.barrierDue = true
		return
	}
	b.sent++
	b.inFlight, b.wanted, b.dueAt = true, false, 0
	number, failure := b.sent, ""
	note := func(command string) func([]byte) {
		return func(reply []byte) {
			if failure == "" && isError(reply) {
				failure = command + " " + string(bytes.TrimSpace(reply[1:]))
			}
		}
	}
	b.conn.ask(infoReplication, func(reply []byte) {
		if note("INFO")(reply); u.readMaster(reply) != "" {
			b.targets = append(b.targets, barrierTarget{number, b.info.MasterOffset, w.now})
		}
	})
	// WAIT covers only what its own connection has put into the replication stream.
	b.conn.ask(barrierPublish, note("PUBLISH"))
	b.conn.ask(resp.AppendCommand(nil, "WAIT", strconv.Itoa(u.Sync.Record.Replicas), strconv.Itoa(int(barrierWait.Milliseconds()))), note("WAIT"))
	b.conn.ask(infoReplication, func(reply []byte) { u.finishBarrier(reply, failure) })
}

// gathering reports whether the barrier waits for replies that are about to arrive. A barrier costs
// the servers as much as dozens of commands, so covering those replies too is worth a short delay.
func (u *upstream) gathering() bool {
	w, b := u.worker, &u.barrier
	if b.dueAt == 0 {
		b.dueAt = w.now
	}
	if w.now >= b.dueAt+gatherTime {
		return false
	}
	for _, p := range u.pools {
		for _, lane := range p.shared[:barrierLane] {
			if slices.ContainsFunc(lane, func(c *conn) bool { return !c.idle() && !c.stalled }) {
				return true
			}
		}
	}
	return false
}

// connectBarrier reports whether the barrier's connection is ready, and opens it if necessary.
func (u *upstream) connectBarrier() bool {
	b := &u.barrier
	// A login that works is kept after a reload, because the server may not know the new one yet.
	if b.conn != nil && b.permanent && b.conn.pool.identity != u.Sync.identity() {
		b.conn.close()
		b.conn = nil
	}
	if b.conn == nil {
		b.conn = u.poolFor(u.Sync.identity()).open(barrierLane, false)
	}
	return b.conn != nil && b.conn.ready()
}

func (s *Sync) identity() (as identity) {
	if s.User != "" {
		as.login = string(resp.AppendCommand(nil, "AUTH", s.User, s.Password))
	} else if s.Password != "" {
		as.login = string(resp.AppendCommand(nil, "AUTH", s.Password))
	}
	return as
}

func (u *upstream) barrierConnLost() {
	b := &u.barrier
	why := b.conn.rejection
	b.conn, b.inFlight, b.checkedAt, b.wanted = nil, false, 0, b.wanted || b.inFlight
	if why != nil {
		u.noteBarrier(deniedText("the login with "+string(bytes.TrimSpace([]byte(why.reply[1:])))), true)
		b.notBefore = u.worker.now + barrierWait
	}
}

func deniedText(what string) string {
	return "NOPERM gosentinel: synchronous mode cannot confirm commands, because the master refused " + strings.TrimSuffix(what, ".") +
		". The proxy's master-user needs +info +publish +wait &" + syncrep.Channel
}

// readMaster parses a reply to INFO. It returns its text if it comes from the record's master.
func (u *upstream) readMaster(reply []byte) string {
	if u.barrier.info.Role = replication.Unknown; isError(reply) || u.Sync == nil {
		return ""
	}
	text := string(reply)
	if u.barrier.info.Read(text); !u.Sync.Record.Serves(&u.barrier.info) {
		return ""
	}
	return text
}

// finishBarrier takes the last reply of a barrier. WAIT's own result is not used, because it counts
// replicas that are no members.
func (u *upstream) finishBarrier(reply []byte, failure string) {
	w, b := u.worker, &u.barrier
	b.inFlight = false
	if u.Sync == nil {
		return
	}
	record, text := &u.Sync.Record, u.readMaster(reply)
	b.fruitless++
	if text != "" {
		committed, n := record.Committed(text), 0
		for ; n < len(b.targets) && b.targets[n].offset <= committed; n++ {
			b.confirmed, b.fruitless = b.targets[n].number, 0
		}
		b.targets = slices.Delete(b.targets, 0, n)
	}
	if len(b.targets) > 2*eagerBarriers { // the oldest shows the stall, and the newest covers the rest
		b.targets = slices.Delete(b.targets, eagerBarriers, len(b.targets)-1)
	}
	if b.fruitless >= eagerBarriers {
		b.notBefore = w.now + retryTick
	}
	u.noteBarrier(u.diagnose(text != "", failure))
	w.stats.Barriers++
	b.wakeHeld()
}

// diagnose says why commands cannot be confirmed, after a barrier.
func (u *upstream) diagnose(served bool, failure string) (problem string, permanent bool) {
	b, record := &u.barrier, &u.Sync.Record
	command, text, _ := bytes.Cut([]byte(failure), []byte(" "))
	switch online := record.Online(&b.info); {
	case hasPrefix(text, "NOPERM"), hasPrefix(text, "NOAUTH"), hasPrefix(text, "ERR unknown command"):
		return deniedText(fmt.Sprintf("%s with %s", command, text)), true
	case hasPrefix(text, "BUSY"):
		return string(text), true
	case !served:
		u.worker.outdated = true
		return "", false // admitSync holds commands, as it does while there is no master
	case online < record.Replicas:
		return fmt.Sprintf("NOREPLICAS gosentinel: synchronous mode needs %s, and the master has %d", plural.Count(record.Replicas, "member replica"), online), false
	case len(b.targets) > 0 && u.worker.now >= b.targets[0].at+stalledAfter:
		return "NOREPLICAS gosentinel: replication has stalled, and synchronous mode needs " + plural.Count(record.Replicas, "member replica") + " to confirm each command", false
	}
	return "", false
}

func (u *upstream) noteBarrier(problem string, permanent bool) {
	w, b := u.worker, &u.barrier
	if b.problem == "" {
		b.shortSince = w.now
	}
	if problem != b.problem || b.checkedAt == 0 || w.now >= b.checkedAt+barrierAge {
		w.changed = true
	}
	if problem != "" && (permanent || w.now >= b.shortSince+stalledAfter) && w.now-u.loggedAt >= logInterval {
		u.loggedAt = w.now
		w.engine.options.Log.Warn("synchronous mode is refusing commands for master "+u.Name, "error", problem)
	}
	b.problem, b.permanent, b.checkedAt = problem, permanent, w.now
	if problem == "" && !u.Sync.Record.Serves(&b.info) {
		b.checkedAt, b.notBefore = 0, w.now+retryTick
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
