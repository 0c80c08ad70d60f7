package sentinel

import (
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/pacing"
)

// restartClocks makes the ping clocks those of a link just created; the next
// PING is due at once.
//
// Rule: behaviour.md 3.1.
func (c *Core) restartClocks(l *link) {
	now := c.now.Mono
	l.waits = true
	l.pendingSince, l.lastOK, l.lastReply = now, now, now
	l.pendingStall, l.okStall = c.stalled, c.stalled
	l.lastPing = never
	l.reach.Reset(now)
	l.shutdown = shutdownWait{}
	c.touch(l)
}

// silentBefore says that the master behind l, whose clocks have just begun anew, had
// been silent for d before.
func (c *Core) silentBefore(l *link, d time.Duration) {
	l.waits, l.pendingSince = true, min(l.pendingSince, c.now.Mono-d)
	c.touch(l)
	c.touch(l.users[0])
}

// pingPeriod is P of behaviour.md section 2: the smallest of the sharers.
//
// Rule: R-24, W-2, G-54.
func (l *link) pingPeriod(c *Core) time.Duration {
	after := l.downAfter()
	if l.users[0].kind == kindMaster {
		after = max(100*time.Millisecond, min(after, after/10))
	}
	// The time to the next PING adds to unreachable-after.
	if m := l.watchedMaster(); m != nil {
		after = min(after, m.unreachableAfter/2)
	}
	return min(c.params.PingPeriod, after)
}

// downAfter is the smallest down-after of the sharers, which may be thousands.
func (l *link) downAfter() time.Duration {
	if l.after == 0 {
		l.after = farAway
		for _, i := range l.users {
			l.after = min(l.after, i.of.downAfter)
		}
	}
	return l.after
}

// downAfterChanged says that l has another sharer, or one of them another
// down-after: it may have to be pinged more often from now on.
func (c *Core) downAfterChanged(l *link) {
	l.after = 0
	c.touch(l)
}

// pingDue is when the next PING is due.
//
// Rule: B-301.
func (l *link) pingDue(c *Core) time.Duration {
	if l.cmd.state == connClosed {
		return farAway
	}
	if l.lastPing == never {
		return c.now.Mono
	}
	p := l.pingPeriod(c)
	// A full link is like one that waits: no PING goes out on it, so lastReply alone would have it
	// due again and again.
	if !l.waits && !l.full() {
		return c.turn(l, l.lastReply+p-min(l.early, p), p)
	}
	return max(l.lastReply+p, l.lastPing+p/2)
}

// full reports whether nothing more is asked on l before something is answered.
func (l *link) full() bool { return l.cmd.pending.len() >= maxPending*len(l.users) }

// ping sends one PING.
//
// Rule: B-302.
func (c *Core) ping(l *link) {
	// Nothing is added to what a silent instance owes; the time counts as a try, so
	// that this is not looked at again and again.
	if l.full() {
		l.lastPing = c.now.Mono
		return
	}
	c.retryAuth(l)
	// The PING of a new connection is not one of its rhythm, and does not use up the early turn.
	if l.lastPing != never {
		l.early = 0
	}
	l.lastPing = c.now.Mono
	// Silence counts from the first PING that is unanswered, not from the last (W-2).
	if !l.waits {
		l.waits, l.pendingSince, l.pendingStall = true, c.now.Mono, c.stalled
	}
	l.cmd.pending.push(pending{tag: makeTag(l.cmd.id, pingNumber), is: sendPing, inst: l.users[0], at: c.now.Mono})
	c.emitNow(l.pingSend())
}

// pong takes any reply to a PING.
//
// Rule: B-303, B-304, B-305.
func (c *Core) pong(l *link, v resp.Value) {
	now := c.now.Mono
	l.lastReply = now
	if l.reach.HasEvidence() {
		l.reach.Reset(now)
		c.touch(l)
	}
	if v.Kind != resp.Simple && v.Kind != resp.Error {
		return
	}
	pong := strings.HasPrefix(v.Str, "PONG")
	// It has just become well: what it is may have changed while it could not tell.
	if pong && l.unwell {
		for _, i := range l.users {
			c.askAnew(i)
		}
	}
	l.unwell, l.pingError = !pong, ""
	if denied := strings.HasPrefix(v.Str, "NOAUTH"); denied != l.denied {
		l.denied = denied
		c.touch(l)
	}
	switch {
	case pong || strings.HasPrefix(v.Str, "LOADING") || strings.HasPrefix(v.Str, "MASTERDOWN"):
		c.noteAlive(l, pong)
	case strings.HasPrefix(v.Str, "MISCONF"):
		l.pingError = "MISCONF, because it cannot write to its disk"
	case strings.HasPrefix(v.Str, "BUSY"): // a long script makes a server appear down
		c.killBusyScript(l)
	}
}

// noteAlive handles a valid reply to PING, which ends the silence of the instance behind l.
func (c *Core) noteAlive(l *link, isPong bool) {
	now := c.now.Mono
	c.watchReplicationLinks(l)
	c.noteReconnected(l)
	c.pollShutdown(l)
	l.rtt = pacing.SmoothRTT(l.rtt, now-l.lastPing)
	l.lastOK, l.okStall, l.waits, l.wellAt = now, c.stalled, false, now
	l.failure = connerr.Failure{}
	c.touch(l) // the next PING is due later than a retry of this one was
	// LOADING does not end a reboot, because the server may have no data until it replies PONG (B-313).
	if i := l.users[0]; isPong && i.kind == kindMaster {
		i.of.endReboot()
		// After a reconnect, only INFO shows whether it has restarted as a replica.
		if i.reportedOnThisConnection() && i.info.Role == replication.Master {
			i.of.copies.noteServed(now)
		}
	}
	// Usually no user is SDOWN, and a link can have thousands of users.
	if l.downs == 0 {
		return
	}
	for _, i := range l.users {
		if i.sdown {
			c.touch(i)
		}
	}
}

// silence is how long the instance behind l has owed an answer.
func (l *link) silence(c *Core) time.Duration { return max(0, c.now.Mono-l.silentSince(c)) }

// silentSince is since when the instance behind l owes an answer, farAway if it
// owes none. Clocks count from the end of our own last stall at the earliest.
//
// Rule: B-310, R-18.
func (l *link) silentSince(c *Core) time.Duration {
	isResponsive := !l.waits && l.cmd.state != connClosed
	isLocalFault := l.unseen && l.downs == 0 // a local error neither starts nor ends SDOWN
	if isResponsive || isLocalFault {
		return farAway
	}
	since, stall := l.lastOK, l.okStall
	if l.waits {
		since, stall = l.pendingSince, l.pendingStall
	}
	since += c.stalled - stall
	if l.downs > 0 {
		return since // who was down before a stall of ours is not up by that
	}
	return max(since, c.lateTick)
}
