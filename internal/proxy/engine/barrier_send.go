package engine

import (
	"bytes"
	"slices"
	"time"

	"gosentinel/internal/proxy/commit"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
)

// This file sends the barriers, probes and polls of synchronous mode.
//
// Rule: SY-3, SY-26, SY-27.

const (
	// gatherTime bounds the delay of a barrier for replies that are on their way.
	gatherTime = time.Millisecond
	// wakePeriod is the shortest timer that the event loop supports on every platform.
	wakePeriod = time.Millisecond
	// growPause follows a further line that the master has not accepted, as at maxclients.
	growPause = 10 * time.Second
)

var infoCommand = resp.AppendCommand(nil, commit.InfoCommand...)

// barrierLine is one of the proxy's own connections. Only the first is required; the others let barriers overlap.
type barrierLine struct {
	conn   *conn
	flight commit.Flight
}

func (l *barrierLine) isFree() bool { return l.conn != nil && l.conn.ready() && !l.flight.Active() }

// runBarriers sends what is due at the end of a round.
func (w *worker) runBarriers() {
	w.barrierDelay = idlePeriod
	for _, u := range w.views[Main].masters {
		if u.Sync == nil {
			continue
		}
		if w.staysReady {
			w.runWithin(sweepPeriod) // for the lease and the polls
		}
		if u.Sync.Record.On() {
			u.dropClosedLines()
			u.pollHealth()
			u.eachSharedConn((*conn).probeReads)
			u.queryMembers()
			u.runBarrier()
			u.wakeMaster()
		}
	}
}

func (w *worker) runWithin(delay time.Duration) {
	w.barrierDelay = min(w.barrierDelay, max(delay, wakePeriod))
}

func (u *upstream) pollHealth() {
	w, b := u.worker, &u.barrier
	c := b.lines[0].conn
	isBusy := c != nil && !c.idle()
	if !w.staysReady || isBusy || !b.Poll(w.now) || c == nil {
		return
	}
	c.ask(infoCommand, func(reply []byte) {
		before := b.Health(w.now)
		b.Polled(w.now, string(reply), isError(reply))
		u.afterBarrier(before)
	})
}

func (u *upstream) runBarrier() {
	w, b := u.worker, &u.barrier
	if !b.Pending(u.holdsForBarrier()) {
		return
	}
	if w.now < b.NotBefore() || u.gathering() {
		w.runWithin(b.NotBefore() - w.now)
		return
	}
	line := u.freeLine()
	if line == nil {
		w.runWithin(w.retryDelay())
		return
	}
	// The loop writes to the connections in this order, so the commands usually reach the master first.
	u.eachSharedConn((*conn).probe)
	b.dueAt, b.sentAt = 0, w.now
	onReply := func(reply []byte) { u.barrierReply(line, reply) }
	for _, command := range b.Begin(&line.flight, w.now) {
		b.raw = resp.AppendCommand(b.raw[:0], command...)
		line.conn.ask(b.raw, onReply)
	}
}

func (u *upstream) eachSharedConn(visit func(*conn)) {
	for _, p := range u.pools {
		for _, lane := range p.shared[:barrierLane] {
			for _, c := range lane {
				visit(c)
			}
		}
	}
}

// takesProbes excludes a dedicated connection, on which a probe could become part of a transaction or
// wait behind a blocking command.
func (c *conn) takesProbes() bool {
	return c.lane < barrierLane && !c.pool.probeDenied && c.upstream.barrier.LeavesEarly()
}

// expectProbe arranges the confirmation of a command that is about to be sent on c.
func (c *conn) expectProbe(r *request) {
	c.needsProbe = true
	if !r.writes && c.upstream.readsAlone() {
		c.hasLoneRead = true
		return
	}
	c.upstream.barrier.Request()
}

// probeReads does not wait for a barrier to leave, because the reads may need none.
func (c *conn) probeReads() {
	if c.hasLoneRead {
		c.probe()
	}
}

// probe follows the commands in flight that have no probe yet.
func (c *conn) probe() {
	if !c.needsProbe {
		return
	}
	isAlone := c.hasLoneRead
	c.needsProbe, c.hasLoneRead = false, false
	if c.idle() || c.closeBy > 0 {
		return
	}
	b := &c.upstream.barrier
	p := b.NewProbe(c.worker.now, isAlone)
	for k := len(c.pending) - 1; k >= c.head && c.pending[k].probe == nil; k-- {
		c.pending[k].probe = p
	}
	c.ask(infoCommand, func(reply []byte) {
		if isError(reply) && syncrep.IsDenial(errorText(reply)) {
			c.pool.probeDenied = true
		}
		b.Measure(p, c.worker.now, string(reply), isError(reply))
		if b.Covers(p) {
			b.wakeHeld()
		}
	})
}

// wakeMaster sends an empty line, which a server reads and ignores.
func (u *upstream) wakeMaster() {
	w, b := u.worker, &u.barrier
	if !b.MayOversleep() {
		return
	}
	c := b.lines[slices.IndexFunc(b.lines[:], func(l barrierLine) bool { return l.flight.Active() })].conn
	if w.now >= c.progressAt+stallTime {
		return // the master's own timer would have woken it
	}
	w.runWithin(wakePeriod)
	if w.now >= b.sentAt+wakePeriod/2 {
		b.sentAt = w.now
		w.loop.Write(&c.sock, []byte("\r\n"))
	}
}

// gathering reports whether the barrier waits for replies that are about to arrive and that no probe can
// cover. A barrier costs the servers as much as dozens of commands, so that is worth a short delay.
func (u *upstream) gathering() (awaitsReply bool) {
	w, b := u.worker, &u.barrier
	if b.dueAt == 0 {
		b.dueAt = w.now
	}
	if w.now >= b.dueAt+gatherTime {
		return false
	}
	u.eachSharedConn(func(c *conn) {
		isPrompt := !c.idle() && !c.stalled
		awaitsReply = awaitsReply || (isPrompt && !c.takesProbes())
	})
	return awaitsReply
}

// freeLine returns a line that is ready for a barrier. If there is none, it begins to open one.
func (u *upstream) freeLine() *barrierLine {
	w, b := u.worker, &u.barrier
	first := &b.lines[0]
	// A login that works is kept after a reload, because the server may not know the new one yet.
	denied := b.Health(w.now).Problem.Permanent
	if first.conn != nil && denied && first.conn.pool.identity != u.Sync.identity() {
		b.closeLines()
	}
	if first.conn == nil {
		first.conn = u.poolFor(u.Sync.identity()).open(barrierLane, false)
	}
	if first.conn == nil || !first.conn.ready() {
		return nil
	}
	for k := range b.lines {
		if b.lines[k].isFree() {
			return &b.lines[k]
		}
	}
	unused := slices.IndexFunc(b.lines[:], func(l barrierLine) bool { return l.conn == nil })
	if unused >= 0 && w.now >= b.growAt && u.pace.admitsExtras(w.now) {
		b.growAt = w.now + retryTick
		b.lines[unused].conn = u.poolFor(u.Sync.identity()).open(barrierLane, false)
	}
	return nil
}

// isOptional reports whether the node is available without c.
func (c *conn) isOptional() bool {
	if c.isSpare {
		return c.connecting
	}
	return c.lane == barrierLane && c != c.upstream.barrier.lines[0].conn
}

func (b *barrier) closeLines() {
	for k := range b.lines {
		line := &b.lines[k]
		if line.conn != nil {
			line.conn.close()
		}
		line.conn = nil
		b.Abandon(&line.flight)
	}
}

func (s *Sync) identity() (as identity) {
	if s.User != "" {
		as.login = string(resp.AppendCommand(nil, "AUTH", s.User, s.Password))
	} else if s.Password != "" {
		as.login = string(resp.AppendCommand(nil, "AUTH", s.Password))
	}
	return as
}

func (u *upstream) dropClosedLines() {
	w, b := u.worker, &u.barrier
	for k := range b.lines {
		line := &b.lines[k]
		switch {
		case line.conn == nil || line.conn.sock.Open():
		case k == 0:
			u.firstLineLost()
		default:
			if line.conn.setup > 0 {
				b.growAt = w.now + growPause
			}
			line.conn = nil
			b.Abandon(&line.flight)
		}
	}
}

// firstLineLost closes the others too, because the same fault may have left them hanging.
func (u *upstream) firstLineLost() {
	w, b := u.worker, &u.barrier
	why := b.lines[0].conn.rejection
	b.Disconnected(&b.lines[0].flight)
	b.closeLines()
	if why != nil {
		before := b.Health(w.now)
		b.LoginRefused(w.now, errorText([]byte(why.reply)))
		u.noteHealth(before)
	}
}

// errorText returns the message of an error reply.
func errorText(reply []byte) string { return string(bytes.TrimSpace(reply[1:])) }

func (u *upstream) barrierReply(line *barrierLine, reply []byte) {
	w, b := u.worker, &u.barrier
	before, text := b.Health(w.now), string(reply)
	if isError(reply) {
		text = errorText(reply)
	}
	if b.Reply(&line.flight, w.now, text, isError(reply)) {
		w.stats.Barriers++
		u.afterBarrier(before)
	}
}

func (u *upstream) afterBarrier(before commit.Health) {
	w, b := u.worker, &u.barrier
	if u.Sync == nil {
		return
	}
	u.noteHealth(before)
	u.reopenLanes()
	w.changed = w.changed || b.paced
	b.paced = false
	b.wakeHeld()
}
