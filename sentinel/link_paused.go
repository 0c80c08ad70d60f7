package sentinel

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
)

// CLIENT PAUSE WRITE blocks PUBLISH, and with it every later command on that connection: PING, INFO
// and role changes. The server then appears to hang although it responds to other clients. When a
// PUBLISH is overdue, the Sentinel therefore probes the server on the Pub/Sub connection. If only the
// probe gets a reply, it replaces the command connection and suspends its hellos to that server.
// Peers still receive them directly. The new connection's INFO shows whether the pause is that of a
// shutdown, which link_shutdown.go handles.
//
// Rule: B-412.

const (
	// publishTimeout is when a PUBLISH is overdue. With the grace time after the probe, it leaves more than half of
	// preparationTime for a new connection.
	publishTimeout = 150 * time.Millisecond
	// unprobedTimeout replaces it without a Pub/Sub connection, where the new command connection is the probe.
	unprobedTimeout = 2 * time.Second
	// helloSuspension is how long a paused server gets no hello. Not every server reports a pause, so the
	// next hello is the only test for its end, and each failed test costs a connection.
	helloSuspension = 10 * time.Second
)

// pauseCheck follows one overdue PUBLISH. The zero value is none.
type pauseCheck struct {
	publish     Tag           // the PUBLISH for which a probe was sent
	probedOn    LinkID        // the connection on which its reply is outstanding; 0 = none
	respondedAt time.Duration // when the server replied to the probe; 0 = it has not
	postponedAt time.Duration // when a probe last had to wait for the disk
}

func (k sendKind) blockedByPause() bool { return k == sendHello || k == sendBarrierTest }

// watchesPause reports whether l is checked for CLIENT PAUSE. That includes a cluster's masters, although most of them
// have no Pub/Sub connection (CL-8).
func (l *link) watchesPause() bool {
	return l.hasPubSub || len(l.users) > 0 && l.users[0].kind == kindMaster
}

// pendingPublish returns the PUBLISH that the server must reply to next, or nil.
func (l *link) pendingPublish() *pending {
	queue := l.cmd.pending.all()
	if len(queue) == 0 || !queue[0].kind.blockedByPause() || !l.watchesPause() {
		return nil
	}
	return &queue[0]
}

// watchPublish schedules the check. It must follow each change to the head of the pending commands.
func (c *Core) watchPublish(l *link) {
	if l.pendingPublish() != nil {
		c.touch(l)
	}
}

// hasProbed reports whether a probe for publish has had a reply, or can still get one.
func (l *link) hasProbed(publish *pending) bool {
	lost := l.pause.respondedAt == 0 && l.pause.probedOn != l.pub.id
	return l.pause.publish == publish.tag && !lost
}

// pauseCheckDue is when checkPause has work to do.
func (l *link) pauseCheckDue() time.Duration {
	publish := l.pendingPublish()
	if publish != nil && !l.hasPubSub {
		return max(publish.sentAt, l.pause.postponedAt) + min(unprobedTimeout, l.downAfter()/4) + l.rtt
	}
	if publish == nil || l.pub.state != connUp {
		return farAway
	}
	// The whole check takes at most a third of down-after, so a pause causes no SDOWN.
	timeout := min(publishTimeout, l.downAfter()/4)
	if !l.hasProbed(publish) {
		return max(publish.sentAt, l.pause.postponedAt) + timeout + l.rtt
	}
	if l.pause.respondedAt == 0 {
		return farAway
	}
	// A server that has stalled replies on both connections, in either order.
	grace := timeout / 3
	return l.pause.respondedAt + grace
}

// checkPause handles an overdue PUBLISH. It first probes on the Pub/Sub connection, and replaces the command connection
// once only the probe has had a reply. A link without Pub/Sub skips the probe.
func (c *Core) checkPause(l *link) {
	if c.now.Mono < l.pauseCheckDue() {
		return
	}
	publish := l.pendingPublish()
	if l.hasPubSub && l.hasProbed(publish) {
		c.replacePausedConnection(l)
		return
	}
	// A hello waits for this Sentinel's disk, so the server may not have received it yet.
	if c.seq > c.durableSeq {
		l.pause = pauseCheck{postponedAt: c.now.Mono}
		return
	}
	if !l.hasPubSub {
		c.replacePausedConnection(l)
		return
	}
	l.pause = pauseCheck{publish: publish.tag, probedOn: l.pub.id}
	// A repeated SUBSCRIBE changes nothing.
	c.emitNow(&Send{Link: l.pub.id, Cmds: [][]string{{l.commandName("SUBSCRIBE"), helloChannel}}})
}

// pauseProbeReply handles the reply to the probe. An error, such as BUSY, leaves the subscription intact.
func (c *Core) pauseProbeReply(l *link) {
	l.pause.probedOn = 0
	l.pause.respondedAt = c.now.Mono
	c.touch(l)
}

// replacePausedConnection closes the command connection, which makes the server discard the commands
// behind the PUBLISH, and repeats those that an operator is waiting for.
func (c *Core) replacePausedConnection(l *link) {
	i := l.users[0]
	symptom := "responds but blocks PUBLISH"
	if !l.hasPubSub {
		symptom = "has not replied to PUBLISH"
	}
	c.logLine(event.LevelNotice, fmt.Sprintf("%s %s, as during CLIENT PAUSE WRITE: reconnecting, and suspending hellos to it for %d s",
		i.describe(c), symptom, helloSuspension/time.Second))
	discarded := slices.Clone(l.cmd.pending.all())
	if !c.isPauseCurrent(l) {
		l.pausedSince = c.now.Mono
	}
	l.hellosResumeAt = c.now.Mono + helloSuspension
	c.replaceCommandConn(l)
	c.touch(&i.of.node)
	if l.cmd.state == connClosed {
		return
	}
	f := &i.of.failover
	for _, p := range discarded {
		switch {
		case p.kind == sendProbe:
			c.sendSwitchoverProbe(i)
		case p.kind == sendFailover && f.awaitsSwitchover() && f.switchoverProgress.step == stepPausing:
			c.pauseWriters(i.of, pending{kind: sendFailover, inst: i})
		}
	}
}

// isPauseCurrent reports whether a PUBLISH was found blocked so recently that the pause may still last. Only hellos
// reveal a pause, and they are suspended after each detection, so the evidence counts for twice that suspension.
func (c *Core) isPauseCurrent(l *link) bool {
	return l.pausedSince != 0 && c.now.Mono < l.hellosResumeAt+helloSuspension
}

// hasPausedWrites reports a lasting CLIENT PAUSE on the master, whether or not any client is waiting.
//
// Rule: O-151.
func (c *Core) hasPausedWrites(m *master) bool {
	l := m.link
	lastBlockedAt := l.hellosResumeAt - helloSuspension
	return !m.sdown && c.isPauseCurrent(l) && lastBlockedAt-l.pausedSince >= diagnose.ForgottenPause
}
