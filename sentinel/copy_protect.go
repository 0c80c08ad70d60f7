package sentinel

import (
	"fmt"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
)

// A replica synchronizes with whatever starts at its master's address. While a decision is
// pending, the Sentinels therefore detach the servers that bestcopy names: they point them to
// port 0, on which nothing can listen. A detached server keeps its data and replication offset.
//
// The change is not written to the server's file, so a restart undoes it. Every Sentinel,
// Redis Sentinel included, sees a misconfigured replica and points it back to a healthy master.
//
// Rule: D-14, D-15.

// protectAfter is how long after ODOWN a failover that could proceed counts as pending.
const protectAfter = 2 * time.Second

// shutdownState tracks the commands that must complete before the process exits.
type shutdownState struct {
	stopping    bool // the process is about to exit
	reattaching int  // replies that the shutdown waits for (D-15)
}

// protectBestCopy detaches the servers through which the best copy could be overwritten. Unless that is urgent, it does so
// only if the master is unfit or the failover has stalled, so an ordinary failover detaches nothing. The best copy is the
// most complete data in the group, and an unfit master responds but counts as down, as after a restart that lost data.
func (c *Core) protectBestCopy(m *master, d *decision) {
	stalled := m.odown && (d.Action == bestcopy.Wait || c.now.Mono >= m.odownSince+protectAfter)
	servers := d.Urgent
	if d.Unfit || stalled {
		servers = append(servers, d.Protect...)
	}
	if len(servers) == 0 || c.stopping || c.inMaintenance(m) || c.mayBePromoting(m) {
		return
	}
	for _, k := range servers {
		if c.mayDetach(d.server(k)) {
			c.detach(d.server(k), event.LevelWarning, "a full sync cannot replace the best copy")
		}
	}
}

// detach points i to port 0. Synchronous mode also uses it, so that no replica gets ahead of the one that is to be promoted.
// purpose completes the log message.
func (c *Core) detach(i *instance, level event.Level, purpose string) {
	c.logLine(level, fmt.Sprintf("Detaching %s from replication until the failover is decided, so that %s", i.describe(c), purpose))
	c.sendNow(&i.link.cmd, pending{kind: sendFollowUp, inst: i}, replication.Detach(i.of.commandName))
	i.detachedAt = max(c.now.Mono, 1)
	c.requestInfoAfterCommand(i)
}

// mayBePromoting reports whether this Sentinel, or a leader that has its vote, may be promoting a server. Detaching or
// reattaching could then undo the promotion. reinstated means that the master itself is being promoted again.
func (c *Core) mayBePromoting(m *master) bool {
	f := &m.failover
	return f.state > stateSelectSlave || f.promotionWasSent || f.kind.IsManual() || m.reinstated || c.awaitsLeader(m)
}

// awaitsLeader reports whether another Sentinel has this one's vote and is still acting on it. That is assumed until its
// configuration arrives or the vote's lock ends. Callers then postpone what could conflict with that leader's failover.
func (c *Core) awaitsLeader(m *master) bool {
	b := &m.ballot
	return b.Unfinished(m.configEpoch) && b.Vote != c.self() && c.now.Mono < b.LockEnd(c.voteStanding(m))
}

// mayDetach reports whether detaching i cannot undo a promotion that this Sentinel has missed. A
// promotion closes the server's client connections, so none has happened since the INFO that was
// received on the connection which carries the command.
func (c *Core) mayDetach(i *instance) bool {
	repeated := i.detachedAt != 0 && (i.infoSentAt < i.detachedAt || c.now.Mono < i.detachedAt+repointInterval)
	if i.info.Detached() || repeated {
		return false // it is detached, or the previous command may still take effect
	}
	if !i.reportedOnThisConnection() || i.link.isFull() || i.isClusterNode() {
		return false
	}
	if i.replica != nil && (i.replica.unconfirmedPromotion || c.mustNotReconfigure(i.replica)) {
		return false
	}
	if i.role != replication.Master {
		return true
	}
	if !c.mayDemote(i) { // it may be the master that the peers have just promoted
		return false
	}
	if c.now.Mono >= i.link.cmd.upAt+2*c.params.PublishPeriod {
		return true // a hello that announces it as the new master would have arrived by now
	}
	// A master whose connection has just been closed may be the new one, with its hello on the way.
	if i.link.cmd.upAt > i.process.SeenAt {
		return false
	}
	// This Sentinel may have been briefly partitioned during the promotion. Peers that know of it do not agree on ODOWN.
	return i.of.odown
}

// reattachesNow reports whether r was detached during an outage that ended with the same master, so that it is pointed
// back without the usual wait. For failover-timeout after a failover, parallel-syncs paces it like any other replica,
// unless it has already followed the new master (joinedAt).
func (c *Core) reattachesNow(m *master, r *replica) bool {
	return r.info.Detached() && (r.joinedAt != never || c.now.Mono > m.switched.at+m.failoverTimeout)
}

// reattachForShutdown points detached replicas back to their master's address, because no Sentinel may be left
// to do so. Peers that still wait detach them again. Where the master is known to have less data,
// reattaching them would erase the best copy.
//
// Rule: D-15.
func (c *Core) reattachForShutdown() {
	c.stopping = true
	for _, m := range c.masters {
		if m.copies.unfit || c.mayBePromoting(m) {
			continue
		}
		for _, r := range m.replicas {
			sent := c.reattach(r, sendReattach, "shutting down")
			if sent {
				c.reattaching++
			}
		}
	}
}

// reattachBeforeForgetting undoes the detaching of m's replicas. A master does not list a detached
// replica, so no Sentinel would discover it again.
//
// Rule: D-15.
func (c *Core) reattachBeforeForgetting(m *master) {
	for _, r := range m.replicas {
		c.reattach(r, sendPlain, "forgetting it")
	}
}

// reattach points r to the master's address if it is detached, and reports whether it has sent the command. A replica whose
// INFO predates the detaching counts as detached too.
func (c *Core) reattach(r *replica, reply sendKind, occasion string) bool {
	justDetached := r.detachedAt != 0 && r.infoSentAt <= r.detachedAt
	switch {
	case !r.info.Detached() && !justDetached:
		return false
	case !r.reportedOnThisConnection(), r.promoted, r.unconfirmedPromotion:
		return false // it may have been promoted since that INFO
	case r.link.isFull():
		return false
	}
	c.logLine(event.LevelNotice, "Reattaching "+r.describe(c)+" before "+occasion)
	slaveof := replication.Alone(c.roleChangeCommands(&r.instance, &order{to: r.of.announcedAddr()}))[0]
	send := c.sendNow
	if c.promotionUnpublished(r.of) {
		send = c.sendGated // the address must not be revealed before it is saved
	}
	send(&r.link.cmd, pending{kind: reply, inst: &r.instance}, slaveof)
	return true
}

// Reattaching reports whether a replica has yet to reply to the SLAVEOF that reattachForShutdown has sent it after the
// Stopping input. The daemon delays its exit briefly while this is true, because closing the connections could
// discard those commands and leave the replicas detached.
func (c *Core) Reattaching() bool { return c.reattaching > 0 }

// reattachReply counts a reply that the shutdown waits for.
func (c *Core) reattachReply() { c.reattaching-- }
