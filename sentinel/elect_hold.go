package sentinel

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
)

// This file has the settings that postpone an automatic failover although the master is down: maintenance,
// failover-limit and hold-while-streaming. Except for maintenance, they do not stop this Sentinel from voting for
// others.
//
// Rule: G-47, G-81, G-83.

// switchesKept limits the remembered switch times of a master. It is the largest count that failover-limit accepts.
const switchesKept = conf.MostFailovers

// heldUntil returns when the last hold on an automatic failover of m ends, or never (the distant past) if there is none. The
// time may be in the past, because the Sentinels take turns from then. Besides the settings, a hold can be the wait for a
// cluster's own failover (clusterHold), or for one more attempt to reach the master after a network outage (retryEnd).
func (c *Core) heldUntil(m *master) time.Duration {
	return max(c.maintenanceHold(m), c.limitedUntil(m), c.streamingUntil(m), c.clusterHold(m), c.retryEnd(m))
}

// heldBy returns which hold of heldUntil postpones an automatic failover of m, or nil. It words the reason for operators.
func (c *Core) heldBy(m *master) refusal.Reason {
	now, limit := c.now.Mono, &m.options.FailoverLimit
	switch {
	case c.isHeldByMaintenance(m):
		return c.maintenanceLeft(m)
	case now < c.limitedUntil(m):
		return refusal.FailoverLimit{Master: m.name, Most: limit.Most, Within: limit.Within}
	case now < c.streamingUntil(m):
		return refusal.Streaming{Replicas: c.goodReplicas(m), Left: c.streamingUntil(m) - now}
	case now < c.clusterHold(m):
		return c.whyShardWaits(m)
	case now < c.retryEnd(m):
		return refusal.Retrying{Left: c.retryEnd(m) - now}
	}
	return nil
}

// whyShardWaits returns why the failover of a cluster shard is postponed. A shard without a live replica gets its own
// reason, because the usual one would announce an election that has no candidate.
func (c *Core) whyShardWaits(m *master) refusal.Reason {
	if !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown }) {
		return refusal.ShardWithoutReplica{}
	}
	return refusal.Quote(c.shardDecision(m).Because)
}

// limitedUntil returns when failover-limit allows the next switch of m, or never if too few switches have occurred. The
// setting allows Most switches per Within, so the oldest of the last Most must leave that window first.
//
// Rule: G-83.
func (c *Core) limitedUntil(m *master) time.Duration {
	limit := &m.options.FailoverLimit
	if limit.Most == 0 || len(m.switches) < limit.Most {
		return never
	}
	return m.switches[len(m.switches)-limit.Most] + capDuration(limit.Within)
}

// noteSwitch counts a change of m's address toward failover-limit, unless this Sentinel has led it as a failback. That is a
// planned return to the preferred server, and must not use up the failovers that are allowed for outages.
func (c *Core) noteSwitch(m *master) {
	if m.failback.epoch == m.configEpoch {
		return
	}
	if len(m.switches) == switchesKept {
		m.switches = append(m.switches[:0], m.switches[1:]...)
	}
	m.switches = append(m.switches, c.now.Mono)
}

// mayBeStreaming reports whether r may have received data from its master after the master stopped replying to this
// Sentinel. The replication link counts as up until repl-timeout, so only the time since the last data shows that.
//
// Rule: G-47, G-54.
func (c *Core) mayBeStreaming(r *replica) bool {
	if !r.info.LinkUp {
		return false
	}
	// INFO gives that time in whole seconds, which can hide a stream for two. unreachable-after can declare the master
	// down sooner than that, so a stream is assumed until then.
	silence := r.infoAt - r.of.link.silentSince(c)
	isTooEarly := r.of.isUnreachable() && silence > 0 && silence <= 2*time.Second
	return isTooEarly || r.info.LastIO+time.Second < silence
}

// streamingUntil returns when hold-while-streaming stops postponing a failover, or never if it does not apply. It
// applies while every eligible replica still receives data from m. A crashed or hung master sends nothing, so m is
// then probably only unreachable from the Sentinels.
//
// Rule: G-47.
func (c *Core) streamingUntil(m *master) time.Duration {
	if m.options.HoldWhileStreaming == 0 || !m.odown {
		return never
	}
	d, anyEligible := c.decision(m), false
	for k, r := range m.replicas {
		awaitsInfo := !r.sdown && r.connected() && !c.hasFreshInfo(m, r)
		if awaitsInfo && c.now.Mono < m.odownSince+otherReplicasWait {
			return m.odownSince + otherReplicasWait // a short wait for the INFO that shows whether it streams
		}
		if !d.eligible(k) {
			continue
		}
		if !c.mayBeStreaming(r) {
			return never
		}
		anyEligible = true
	}
	if !anyEligible {
		return never
	}
	return m.odownSince + capDuration(m.options.HoldWhileStreaming)
}

// acknowledge handles SENTINEL ACK. An operator's ACK clears the switches that count toward failover-limit and the
// lost-writes finding, here and on the peers. Peers also use the command to exchange lost writes and host status,
// because their ACL users may already run it.
//
// Rule: G-84.
func (c *Core) acknowledge(in Request) {
	m := c.masterOrRefuse(in)
	if m == nil {
		return
	}
	if len(in.Args) == 5 && equalFold(string(in.Args[3]), lossWord) {
		c.receiveLostWrites(in.ID, m, string(in.Args[4]))
		return
	}
	if len(in.Args) == 6 && equalFold(string(in.Args[3]), hostWord) {
		c.receiveHostStatus(in.ID, m, string(in.Args[4]), in.Args[5])
		return
	}
	if len(in.Args) > 3 && !isLocal(in) { // only the marker of a forwarded request may follow the name
		c.replyError(in.ID, "ERR syntax error")
		return
	}
	m.forgetSwitches()
	c.acknowledgeLostWrites(m)
	c.touch(&m.node)
	w := &ackWaiter{id: in.ID}
	c.forwardToPeers(w, m, in, forwarding.Command{Kind: forwarding.Ack})
	c.awaitAcks(w) // replies once the peers have confirmed, or after a timeout
}

// uncountLastSwitch exempts the last switch from the failover limit, once a peer has reported that it was a failback.
func (m *master) uncountLastSwitch() {
	m.switches = slices.DeleteFunc(m.switches, func(at time.Duration) bool { return at == m.switched.at })
}

// forgetSwitches exempts all past switches from the failover limit: after SENTINEL ACK, or when a Sentinel that joins a
// group first learns its master, which is no failover.
func (m *master) forgetSwitches() { m.switches = nil }
