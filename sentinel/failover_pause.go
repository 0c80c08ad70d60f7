package sentinel

import (
	"fmt"
	"slices"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/promotion"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/switchover"
)

// FAILOVER releases the writers that it held as soon as the master is a replica,
// and they get -READONLY. A coordinated failover therefore also pauses them with
// CLIENT PAUSE, and ends that pause only after CLIENT KILL has disconnected them.
// No write depends on this pause for its safety: if it expires early, writers get
// the error or the failover is aborted.
//
// Rule: G-24.

// pauseWriters starts or renews the pause on m. The pause lasts 2 s, so that it soon expires if the leader crashes.
func (c *Core) pauseWriters(m *master, p pending) {
	m.failover.switchover.RecordPause(c.now.Mono)
	c.sendNow(&m.link.cmd, p, []string{m.commandName("CLIENT"), "PAUSE", itoa(int(ms(switchover.PauseLength))), "WRITE"})
}

// unpause ends any CLIENT PAUSE on i.
func (c *Core) unpause(i *instance) {
	if i.link.cmd.state != connClosed {
		c.sendNow(&i.link.cmd, pending{}, []string{i.of.commandName("CLIENT"), "UNPAUSE"})
	}
}

// awaitsUnpause reports whether i is a former master that stays paused until it has replied to its demotion. It is sent no
// hellos meanwhile, because the pause would block PUBLISH and every command behind it.
func (i *instance) awaitsUnpause() bool {
	if i.kind == kindMaster && i.of.failover.switchover.IsPaused {
		return true
	}
	return slices.ContainsFunc(i.link.cmd.pending.All(), func(p pending) bool { return p.order != nil && p.order.unpause })
}

// On Redis 6.2 the end of FAILOVER also ends CLIENT PAUSE. There the leader takes
// FAILOVER's steps itself, in the same order: wait for the replica, demote the
// master, promote the replica. The master's offset is compared again after its
// demotion, when it can no longer change, so no acknowledged write is lost.
// It does the same on any server while DNS fails (M-7).
//
// Rule: G-36.

// failoverEndsPause reports whether m is a server whose FAILOVER ends CLIENT PAUSE.
func (m *master) failoverEndsPause() bool {
	return m.info.Version.Major == 6
}

// switchRoles takes the next step of a switchover without FAILOVER: it demotes the master, and on a later call promotes
// the replica. Each step waits until the replica has reached the master's offset, so that no write is lost.
//
// Rule: G-36.
func (c *Core) switchRoles(m *master) {
	f := &m.failover
	h, r := &f.switchover, f.promoted
	if h.Target.Missing(&r.info) > 0 || !m.connected() || !r.connected() || !c.confirmLeadOrAbort(m) {
		return
	}
	if h.Step == switchover.Pausing {
		as := m.infoEntryOf(r)
		if as == nil {
			c.abortSwitchover(m, textNotListed, false)
			return
		}
		h.DemotedID = m.info.ReplID
		c.sendRoleChange(m, switchover.Demoting, m.commandName("SLAVEOF"), c.switchoverHost(r, as.Host), itoa(as.Port))
		return
	}
	h.Step, f.promotionWasSent, f.sentAt = switchover.Promoting, true, c.now.Mono
	// In a transaction, CONFIG REWRITE on a slow disk would delay the confirmation beyond TIMEOUT.
	c.sendAlone(&r.instance, replication.Addr{})
}

// undoOwnDemotion restores m after this Sentinel's aborted switchover. A target that restarted as an empty master may
// have overwritten m meanwhile. A synchronous group must then stop instead of serving without its data.
//
// Rule: G-36, SY-10.
func (c *Core) undoOwnDemotion(m *master) {
	if m.synchronous() && bestcopy.OffsetIn(m.failover.switchover.DemotedID, &m.info) < 0 {
		c.logLine(event.LevelWarning, fmt.Sprintf("Not restoring %s as the master: it has lost its replication ID in a full sync or a restart", m.describe(c)))
		return
	}
	c.undoDemotion(m)
}

// undoDemotion makes m a master again after an incomplete switchover without FAILOVER. Its configuration file was not
// rewritten, so it needs no follow-up commands. It needs the leadership, like any promotion. The caller is the leader that
// demoted m, or a later one that has found m stranded.
//
// Rule: G-36.
func (c *Core) undoDemotion(m *master) {
	if m.link.cmd.state == connClosed || c.checkLeadership(m) != promotion.Held {
		return // the next leader finds the master stranded and restores it
	}
	c.assertLeadership(&m.instance)
	c.logLine(event.LevelWarning, fmt.Sprintf("Restoring %s as the master after an incomplete coordinated failover", m.describe(c)))
	m.reinstated = true
	c.sendNow(&m.link.cmd, pending{kind: sendFollowUp, inst: &m.instance}, []string{m.commandName("SLAVEOF"), "NO", "ONE"})
	c.requestInfoAfterCommand(&m.instance)
}

// isStranded reports whether a leader demoted m and did not promote its replica, so that the two replicate from each
// other. Only a switchover without FAILOVER can cause that.
//
// Rule: G-36.
func (c *Core) isStranded(m *master) bool {
	mayAvoidFailover := m.failoverEndsPause() || m.boundName != nil && m.mayFollowIPs() // Redis 6.2, or DNS may have failed
	if m.role != replication.Replica || !m.ballot.Unfinished(m.configEpoch) || !mayAvoidFailover {
		return false
	}
	return c.automaticDecision(m).InCycle
}
