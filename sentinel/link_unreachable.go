package sentinel

import (
	"time"

	"gosentinel/internal/rules/reach"
	"gosentinel/sentinel/internal/connerr"
	"gosentinel/sentinel/internal/pacing"
)

// This file collects the evidence for unreachable-after, from which package reach decides. That setting marks a master
// SDOWN before down-after if its host acknowledges no TCP data and answers no probe, which is a new TCP connection.
// The verdict (reach.IsLost) is that the host is lost. Any answer from the host, even a refusal, shows that it is not.
//
// Rule: G-54.

type (
	// CheckAcks is the action that reads the kernel's state of an established connection. Acks follows,
	// unless the connection ends first.
	CheckAcks struct{ Link LinkID }
	// Acks is the input with the result of CheckAcks.
	Acks struct {
		Link LinkID
		// Unacknowledged says that data has been sent and not acknowledged. Data that waits for the
		// receive window has not been sent.
		Unacknowledged bool
		// Silence is the time since the last TCP segment from the other host.
		Silence time.Duration
		// Unavailable says that the system does not report the other fields.
		Unavailable bool
	}
)

func (CheckAcks) isAction() {}
func (Acks) isInput()       {}

// watchedMaster returns the master behind l if it has unreachable-after, and otherwise nil.
func (l *link) watchedMaster() *master {
	i := l.users[0]
	if i.kind != kindMaster || i.of.unreachableAfter == 0 {
		return nil
	}
	return i.of
}

// reachTiming returns the timing of m's checks. The minimum gap grows with the number of masters, which bounds the
// total rate if all fail together.
func (c *Core) reachTiming(m *master) reach.Timing {
	return reach.Timing{Limit: m.unreachableAfter, MinGap: pacing.WatchGap(len(c.masters))}
}

// isUnreachable reports whether m is down by unreachable-after.
func (m *master) isUnreachable() bool { return m.unreachableAfter > 0 && m.link.reach.IsLost }

// isUnreachableOnlyHere reports whether m is unreachable but not ODOWN. Only this Sentinel's own path may then have
// failed, perhaps briefly, which must not make a leader end a catch-up or replace a master that it was elected to keep.
func (m *master) isUnreachableOnlyHere() bool { return m.isUnreachable() && !m.odown }

// awaitsVerdict reports whether the command connection of l holds evidence, which closing it would discard.
// Such a connection is not closed as stale.
func (l *link) awaitsVerdict() bool {
	m := l.watchedMaster()
	return m != nil && !m.sdown && l.reach.HasEvidence()
}

// shortestSilence returns the least time for which a master has been unresponsive when a Sentinel with these settings
// marks it SDOWN. Callers subtract it from the start of SDOWN or ODOWN, to bound when the master last served.
func (m *master) shortestSilence() time.Duration {
	if m.unreachableAfter == 0 {
		return m.downAfter
	}
	return min(m.downAfter, m.unreachableAfter)
}

// hostCheckDue is when checkHost has work to do. A master that replies in time costs no check.
func (c *Core) hostCheckDue(l *link) time.Duration {
	m := l.watchedMaster()
	switch {
	case m == nil:
		return farAway
	case l.reach.IsLost && l.reach.Next < l.reach.Since+m.downAfter:
		return l.reach.Next // after that, it is down without this setting too
	case l.cmd.state != connUp:
		return farAway
	case l.acksCheckedOn != l.cmd.id:
		return c.now.Mono // so that a system without the evidence is reported before an outage
	case !l.pings.IsPending || m.sdown:
		return farAway
	}
	return max(l.reach.Next, l.pings.PendingSince+c.reachTiming(m).Grace())
}

// checkHost queries the kernel for unacknowledged data to a master whose PING is overdue. A host acknowledges data even
// if its server is busy, so missing acknowledgements distinguish a lost host from a slow server.
func (c *Core) checkHost(l *link) {
	if c.now.Mono < c.hostCheckDue(l) {
		return
	}
	m := l.watchedMaster()
	l.reach.Next = c.now.Mono + c.reachTiming(m).Gap()
	// After an outage of the whole network, a probe may find the master before the peers agree that it is down.
	if l.reach.IsLost {
		c.probeHost(m)
		return
	}
	l.acksCheckedOn = l.cmd.id
	c.emitNow(CheckAcks{Link: l.cmd.id})
}

// handleAcks adds the kernel's TCP state to the evidence, and acts if the master's host now counts as lost. Without
// unacknowledged data or a pending PING, the evidence is discarded.
func (c *Core) handleAcks(in Acks) {
	c.lacksAcks = in.Unavailable // for the finding that unreachable-after cannot work on this system
	cn := c.conns[in.Link]
	if cn == nil {
		return
	}
	l, m := cn.link, cn.link.watchedMaster()
	c.touch(l)
	l.reach.AnsweredAt = max(l.reach.AnsweredAt, c.now.Mono-in.Silence)
	since := c.unansweredSince(l)
	if m == nil || !in.Unacknowledged || since == farAway {
		l.reach.Reset(c.now.Mono)
		return
	}
	// Confirm the suspicion with a new connection, and refresh the INFO that newMasterCouldServe needs.
	if l.reach.Observe(since, c.now.Mono, c.reachTiming(m)) {
		c.probeHost(m)
		for _, r := range m.replicas {
			c.requestInfoNow(&r.instance)
		}
	}
	if l.reach.IsLost && !m.newMasterCouldServe(since) {
		l.reach.Reset(c.now.Mono)
	}
	if l.reach.IsLost {
		// Without a connection, a failover waits for no reply from this master.
		c.reconnectLink(l)
		c.touch(&m.instance)
	}
}

// newMasterCouldServe reports whether a promoted replica would have the replicas that writes need. The
// former master cannot be one of them, because it needs a full sync. Without them, an early failover
// would turn a brief outage into a long one.
func (m *master) newMasterCouldServe(silentSince time.Duration) bool {
	linked := 0
	for _, r := range m.replicas {
		// A replica that became silent with the master suggests that this Sentinel has lost its own route.
		if r.infoAt > silentSince && r.connected() && r.info.LinkUp && !r.isStray() {
			linked++
		}
	}
	return linked > m.replicasForWrites()
}

// replicasForWrites is how many replicas a master needs to accept writes. INFO shows only whether
// min-replicas-to-write is on, so that counts as one.
func (m *master) replicasForWrites() int {
	if m.info.MinReplicas {
		return max(m.sync.record.Replicas, 1)
	}
	return m.sync.record.Replicas
}

// unansweredSince returns the time of the first PING after the host's last known answer, or farAway.
// Other commands can wait for the disk, so their time does not show when they were sent.
func (c *Core) unansweredSince(l *link) time.Duration {
	// A stalled Sentinel may have sent late or missed an answer, so the evidence starts after its stall.
	answeredAt := max(l.reach.AnsweredAt, c.stalledAt, c.pingClocksResetAt)
	if l.pub.state == connUp {
		answeredAt = max(answeredAt, l.pub.lastMessageAt)
	}
	for _, p := range l.cmd.pending.All() {
		if p.kind == sendPing && p.sentAt > answeredAt {
			return p.sentAt
		}
	}
	return farAway
}

// earliestUnreachable is when m can be found unreachable at the earliest, or farAway if nothing is unanswered.
// A new proxy lease ends by then, so that it does not delay the failover.
func (c *Core) earliestUnreachable(m *master) time.Duration {
	isWatched := m.unreachableAfter > 0 && m.link.cmd.state == connUp
	if !isWatched || m.announcedInstance() != &m.instance {
		return farAway
	}
	return c.unansweredSince(m.link) + m.unreachableAfter
}

// probeHost opens a bare TCP connection to the master. If the host accepts or refuses it, the host is reachable, and
// only the command connection was stuck.
func (c *Core) probeHost(m *master) {
	id := c.nextLinkID()
	c.hostProbes[id] = m.link
	addr := m.addr.WithAlias("")
	addr.IP = m.link.cmd.ip
	c.emitNow(Dial{Link: id, Addr: addr, Timeout: c.reachTiming(m).Grace(), Mute: true, Abortive: true, NoTLS: true})
}

// hostProbeAccepted ends the verdict, because the server may only be busy. In synchronous mode, SDOWN
// still lasts until INFO shows that the master has not restarted.
func (c *Core) hostProbeAccepted(id LinkID) {
	l := c.hostProbes[id]
	delete(c.hostProbes, id)
	c.emitNow(Hangup{Link: id})
	if l.isDropped {
		return
	}
	if l.reach.IsLost {
		c.reconnectLink(l) // TCP repeats a connection attempt only after a second
	}
	l.reach.Reset(c.now.Mono)
	c.touch(l)
	c.touch(l.users[0])
}

// hostProbeFailed handles a probe that did not connect. A timeout leaves the evidence in place. Ours means a local error.
func (c *Core) hostProbeFailed(in LinkDown) {
	l := c.hostProbes[in.Link]
	delete(c.hostProbes, in.Link)
	// A refusal is an answer, and a local error is no evidence. Neither shows that a lost master is back.
	if (in.Refused || in.Ours) && !l.isDropped && !l.reach.IsLost {
		l.reach.Reset(c.now.Mono)
		c.touch(l)
	}
}

// timedOutWithMaster reports whether p may have been on the lost host of its master. Such a peer is unlikely to start an
// election, so this Sentinel does not wait for its turn.
func (p *peer) timedOutWithMaster() bool {
	return p.of.isUnreachable() && !p.opinion.RepliedInOutage && p.link.pings.LastReply < p.of.link.reach.Since
}

// hostEvidence says what the master's host has shown that makes m down before down-after, as a value of
// Report.Evidence and as text. Both are "" if there is no such evidence.
//
// Rule: G-52, G-54.
func (c *Core) hostEvidence(m *master) (code, text string) {
	l := m.link
	switch {
	case m.refusedDownTime() <= c.now.Mono:
		return "refused", connerr.RefusedEvidence(c.now.Mono-l.refusals.Since, m.refusedAfter)
	case m.isUnreachable():
		return "unreachable", connerr.UnreachableEvidence(c.now.Mono-l.reach.Since, m.unreachableAfter)
	}
	return "", ""
}
