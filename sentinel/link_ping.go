package sentinel

import (
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/liveness"
	"gosentinel/sentinel/internal/pacing"
)

// A link holds the connections to one server or peer, and its users are the instances that share it. Only a link to a peer
// has several, one per master. touch makes a link or instance act in this step, which also recomputes its deadline.

// restartClocks resets the ping clocks to those of a new link, and discards the other evidence that its instance is down.
// After a master switch, a peer's move or a RESET, the instance then has a full down-after to reply.
func (c *Core) restartClocks(l *link) {
	l.pings.Restart(c.now.Mono, c.totalStallTime)
	l.reach.Reset(c.now.Mono)
	l.shutdown = health.ShutdownWait{}
	c.touch(l)
}

// backdateSilence backdates the silence of the master behind l to at least d. A switch restarts the ping clocks, so a new
// master that is already down would otherwise delay the next failover by another down-after.
func (c *Core) backdateSilence(l *link, d time.Duration) {
	l.pings.IsPending, l.pings.PendingSince = true, min(l.pings.PendingSince, c.now.Mono-d)
	c.touch(l)
	c.touch(l.users[0])
}

// pingPeriod returns the interval between PINGs (P in behaviour.md, section 2). A master is pinged more often if
// down-after or unreachable-after is short, because the time to the next PING delays the detection of its failure.
//
// Rule: R-24, W-2, G-54.
func (l *link) pingPeriod(c *Core) time.Duration {
	if i := l.users[0]; i.kind == kindMaster {
		return pacing.MasterPingPeriod(c.params.PingPeriod, l.downAfter(), i.of.unreachableAfter)
	}
	return min(c.params.PingPeriod, l.downAfter())
}

// downAfter returns the smallest down-after of l's users. It is cached, because there can be thousands.
func (l *link) downAfter() time.Duration {
	if l.cachedDownAfter == 0 {
		l.cachedDownAfter = farAway
		for _, i := range l.users {
			l.cachedDownAfter = min(l.cachedDownAfter, i.of.downAfter)
		}
	}
	return l.cachedDownAfter
}

// downAfterChanged must be called when l gains a user or a user's down-after changes, because the ping period may have
// become shorter.
func (c *Core) downAfterChanged(l *link) {
	l.cachedDownAfter = 0
	c.touch(l)
}

// pingDue returns when the next PING is due: a period after the last reply. While a PING is pending, it is repeated at
// most twice per period.
//
// Rule: B-301.
func (l *link) pingDue(c *Core) time.Duration {
	if l.cmd.state == connClosed {
		return farAway
	}
	if l.pings.LastSent == never {
		return c.now.Mono
	}
	p := l.pingPeriod(c)
	// A full link is treated like one with a pending PING. It sends none, so a deadline derived from the last reply alone
	// would stay in the past.
	if !l.pings.IsPending && !l.isFull() {
		return c.alignDue(l, l.pings.LastReply+p-min(l.pings.Offset, p), p)
	}
	return max(l.pings.LastReply+p, l.pings.LastSent+p/2)
}

// isFull reports whether l has 100 pending commands per user. Periodic ones then wait, which bounds the backlog.
func (l *link) isFull() bool { return l.cmd.pending.Len() >= maxPending*len(l.users) }

// ping sends a PING, unless the link is full.
//
// Rule: B-302.
func (c *Core) ping(l *link) {
	// Do not add to the backlog of an unresponsive instance. Record the attempt anyway, so that pingDue advances.
	if l.isFull() {
		l.pings.LastSent = c.now.Mono
		return
	}
	c.retryAuth(l) // during a password rotation, the other side may accept a rejected password by now
	l.pings.RecordSent(c.now.Mono, c.totalStallTime)
	l.cmd.pending.Push(pending{tag: makeTag(l.cmd.id, pingNumber), kind: sendPing, inst: l.users[0], sentAt: c.now.Mono})
	c.emitNow(l.pingSend())
}

// handlePingReply handles any reply to PING. Every reply shows that the host is reachable, but only PONG, LOADING and MASTERDOWN
// show that the instance is up.
//
// Rule: B-303, B-304, B-305.
func (c *Core) handlePingReply(l *link, v resp.Value) {
	now := c.now.Mono
	l.pings.LastReply = now
	if l.reach.HasEvidence() {
		l.reach.Reset(now)
		c.touch(l)
	}
	if v.Kind != resp.Simple && v.Kind != resp.Error {
		return
	}
	reply := connerr.ClassifyPing(v.Str)
	pong := reply == connerr.PingPong
	// The instance has just recovered. Its role may have changed while it replied with errors.
	if pong && l.lacksPong {
		for _, i := range l.users {
			c.requestInfoNow(i)
		}
	}
	l.lacksPong, l.isMisconf = !pong, reply == connerr.PingMisconf
	if denied := reply == connerr.PingNoAuth; denied != l.needsAuth {
		l.needsAuth = denied
		c.touch(l)
	}
	switch reply {
	case connerr.PingPong, connerr.PingNotReady:
		c.noteAlive(l, pong)
	case connerr.PingBusy: // a long script makes a server appear down
		c.killBusyScript(l)
	}
}

// noteAlive handles a valid reply to PING, which ends the silence of the instance behind l and so lets its SDOWN end.
// isPong is false for LOADING and MASTERDOWN, which show that the process runs but not that it serves.
//
// Rule: B-303, B-313.
func (c *Core) noteAlive(l *link, isPong bool) {
	now := c.now.Mono
	// These two act only if the reply ends an outage. They measure it by the ping clocks, so they precede the reset.
	c.watchReplicationLinks(l) // a replication link may have stalled in the same outage
	c.noteReconnected(l)       // a failover that lacked this replica or peer may succeed now
	c.pollShutdown(l)          // a master that is shutting down still replies to PING, so only INFO shows its progress

	l.rtt = pacing.SmoothRTT(l.rtt, now-l.pings.LastSent)
	l.pings.RecordValidReply(now, c.totalStallTime)
	l.failure = connerr.Failure{}
	c.touch(l) // the next PING is due later than a retry of this one was

	if i := l.users[0]; isPong && i.kind == kindMaster {
		// A restarted master becomes SDOWN unless it serves within master-reboot-down-after-period. Only PONG stops that
		// timer, because the server may have no data while it replies LOADING.
		i.of.endReboot()
		// Record that it could accept writes until now, for a later decision on which replicas are current. After a
		// reconnect, only a new INFO shows that it has not restarted as a replica.
		if i.reportedOnThisConnection() && i.info.Role == replication.Master {
			i.of.copies.noteServed(now)
		}
	}
	// Each user ends its own SDOWN when it acts. Usually none is SDOWN, and a link can have thousands of users.
	if l.sdownUsers == 0 {
		return
	}
	for _, i := range l.users {
		if i.sdown {
			c.touch(i)
		}
	}
}

// silence returns for how long the instance behind l has been unresponsive, or 0.
func (l *link) silence(c *Core) time.Duration { return max(0, c.now.Mono-l.silentSince(c)) }

// silentSince returns when the instance behind l became unresponsive, or farAway if it has not. SDOWN counts from then.
// This Sentinel's own stalls and local dial errors, which say nothing about the instance, do not start an SDOWN.
func (l *link) silentSince(c *Core) time.Duration {
	state := liveness.Link{IsClosed: l.cmd.state == connClosed, HasLocalError: l.hasLocalDialError, IsDown: l.sdownUsers > 0}
	return l.pings.SilentSince(state, c.totalStallTime, c.pingClocksResetAt)
}
