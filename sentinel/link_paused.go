package sentinel

import (
	"slices"
	"time"

	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/clientpause"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/switchover"
)

// CLIENT PAUSE WRITE blocks PUBLISH, and with it every later command on that connection: PING, INFO
// and role changes. The server then appears to hang although it responds to other clients. When a
// PUBLISH is overdue, the Sentinel therefore probes the server on the Pub/Sub connection. If only the
// probe gets a reply, it replaces the command connection and suspends its hellos to that server.
// Peers still receive them directly. The new connection's INFO shows whether the pause is that of a
// shutdown, which link_shutdown.go handles.
//
// Rule: B-412.

// blockedByPause reports whether CLIENT PAUSE WRITE can block the command: a hello, or the test of a proxy's WAIT or PUBLISH.
func (k sendKind) blockedByPause() bool { return k == sendHello || k == sendBarrierTest }

// watchesPause reports whether l is checked for CLIENT PAUSE. That includes a cluster's masters, although most of them
// have no Pub/Sub connection (CL-8).
func (l *link) watchesPause() bool {
	return l.hasPubSub || len(l.users) > 0 && l.users[0].kind == kindMaster
}

// pendingPublish returns the PUBLISH that the server must reply to next, or nil.
func (l *link) pendingPublish() *pending {
	queue := l.cmd.pending.All()
	if len(queue) == 0 || !queue[0].kind.blockedByPause() || !l.watchesPause() {
		return nil
	}
	return &queue[0]
}

// watchPublish schedules checkPause if a PUBLISH is the oldest pending command. It must follow each change to that command.
func (c *Core) watchPublish(l *link) {
	if l.pendingPublish() != nil {
		c.touch(l)
	}
}

// describePublish returns the facts that package clientpause needs about a pending PUBLISH on l.
func (l *link) describePublish(publish *pending) clientpause.Publish {
	return clientpause.Publish{
		Tag: uint64(publish.tag), SentAt: publish.sentAt, DownAfter: l.downAfter(), RTT: l.rtt,
		HasPubSub: l.hasPubSub, PubSub: clientpause.Conn(l.pub.id), IsPubSubUp: l.pub.state == connUp,
	}
}

// pauseCheckDue is when checkPause has work to do.
func (l *link) pauseCheckDue() time.Duration {
	publish := l.pendingPublish()
	if publish == nil {
		return farAway
	}
	return l.pause.Due(l.describePublish(publish))
}

// checkPause handles an overdue PUBLISH. It first probes on the Pub/Sub connection, and replaces the command connection
// once only the probe has had a reply. A link without Pub/Sub skips the probe.
func (c *Core) checkPause(l *link) {
	if c.now.Mono < l.pauseCheckDue() {
		return
	}
	publish := l.describePublish(l.pendingPublish())
	if l.pause.HasProbed(publish) {
		c.replacePausedConnection(l)
		return
	}
	// A hello waits for this Sentinel's disk, so the server may not have received it yet.
	if c.seq > c.durableSeq {
		l.pause.Postpone(c.now.Mono)
		return
	}
	if !l.hasPubSub {
		c.replacePausedConnection(l)
		return
	}
	l.pause.RecordProbe(publish)
	// A repeated SUBSCRIBE changes nothing.
	c.emitNow(&Send{Link: l.pub.id, Cmds: [][]string{{l.commandName("SUBSCRIBE"), helloChannel}}})
}

// pauseProbeReply handles the reply to the probe. An error, such as BUSY, leaves the subscription intact.
func (c *Core) pauseProbeReply(l *link) {
	l.pause.RecordProbeReply(c.now.Mono)
	c.touch(l)
}

// replacePausedConnection closes the command connection, which makes the server discard the commands
// behind the PUBLISH, and repeats those that an operator is waiting for.
func (c *Core) replacePausedConnection(l *link) {
	i := l.users[0]
	c.logLine(event.LevelNotice, clientpause.LogLine(i.describe(c), l.hasPubSub))
	discarded := slices.Clone(l.cmd.pending.All())
	l.pause.RecordBlocked(c.now.Mono)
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
		case p.kind == sendFailover && f.awaitsSwitchover() && f.switchover.Step == switchover.Pausing:
			c.pauseWriters(i.of, pending{kind: sendFailover, inst: i})
		}
	}
}

// hasPausedWrites reports a CLIENT PAUSE on the master that has lasted for 15 s, and so may have been forgotten,
// whether or not any client is waiting.
//
// Rule: O-151.
func (c *Core) hasPausedWrites(m *master) bool {
	return !m.sdown && m.link.pause.HasLasted(c.now.Mono, diagnose.ForgottenPause)
}
