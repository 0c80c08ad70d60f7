package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/health"
	"gosentinel/replication"
)

// When a network outage ends, each connection attempt succeeds only at its next SYN retransmission. A
// replica or a peer can therefore become reachable seconds before a master that has served throughout.
// This file gives that master a fresh attempt before it is replaced.
//
// Rule: E-49.

// masterRetry records the latest signs that an unresponsive master may be reachable again.
type masterRetry struct {
	until time.Duration // the end of the latest fresh attempt
	// replicaBackAt is when a replica last ended its SDOWN while the master was SDOWN.
	replicaBackAt time.Duration
}

// noteReconnected retries the masters of a replica or peer whose valid reply to PING ends an outage.
// It must run before that reply resets the clocks of l.
func (c *Core) noteReconnected(l *link) {
	// A connection that was merely reset, as by CLIENT KILL, shows no outage.
	if l.sdownUsers == 0 && l.silence(c) < health.LinkSilence {
		return
	}
	isNewConnection := l.pings.LastValidReply < l.cmd.upAt
	for _, i := range l.users {
		// A slow member must not postpone a failover repeatedly. An old connection therefore counts
		// only if a leader may be waiting for this reply (E-48).
		mayBeAwaited := i.kind == kindReplica && i.of.sdown && c.hasActiveLeader(i.of)
		if !isNewConnection && !mayBeAwaited {
			continue
		}
		if i.kind == kindMaster {
			continue
		}
		postponed := c.retryMaster(i.of)
		if postponed && i.kind == kindReplica && i.sdown && i.of.sdown {
			i.of.retry.replicaBackAt = c.now.Mono
		}
	}
}

// hasActiveLeader reports whether this Sentinel, or the peer that has its vote, is failing m over. That leader may be
// waiting for a replica's reply, and would promote it as soon as it arrives.
func (c *Core) hasActiveLeader(m *master) bool {
	return m.failover.state >= stateSelectSlave || c.awaitsLeader(m)
}

// retryMaster postpones the failover of an unresponsive master, and reports whether it did. If the master is
// disconnected, it also connects immediately.
func (c *Core) retryMaster(m *master) bool {
	isReplying := m.connected() && c.now.Mono-m.link.pings.LastReply < health.LinkSilence
	// After the selection, the master's connection may hold its demotion, which a reconnect could discard (G-51). An automatic
	// failover sends the demotion only once the promotion is confirmed.
	f := &m.failover
	mayHoldDemotion := f.state > stateWaitPromotion || f.state > stateSelectSlave && !m.abortsOnRecovery()
	if isReplying || mayHoldDemotion {
		return false
	}
	// The attempt lasts as long as a selection waits for INFO, which covers TCP, TLS and PING at a round trip of 120 ms.
	m.retry.until = c.now.Mono + replyWait
	if !m.connected() {
		c.reconnectLink(m.link)
	}
	c.touch(&m.node)
	return true
}

// retryEnd is the time before which no automatic failover replaces m.
func (c *Core) retryEnd(m *master) time.Duration {
	if m.retry.replicaBackAt == 0 || !slices.ContainsFunc(m.replicas, c.showsMasterRunning) {
		return m.retry.until
	}
	// Routes can return one by one. While the master is evidently running, it gets a whole down-after.
	return max(m.retry.until, m.retry.replicaBackAt+m.downAfter)
}

// showsMasterRunning reports whether r still receives from a master that does not reply to this Sentinel. An idle master
// pings its replicas every 10 s by default, so older data is no evidence.
func (c *Core) showsMasterRunning(r *replica) bool {
	isRecent := r.info.LastIO <= replication.MasterPingPeriod+time.Second // INFO rounds to seconds
	return r.reportedOnThisConnection() && !r.isStray() && isRecent && c.mayBeStreaming(r)
}
