package sentinel

import (
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
)

// What an operator has set that holds an automatic failover back, though the master
// counts as down: maintenance, too many switches of late, and replicas that still
// receive from it. Others get our vote all the same, but for maintenance.
//
// Rule: G-47, G-81, G-83.

// switchesKept bounds the switches of a master whose times are remembered.
const switchesKept = conf.MostFailovers

// heldUntil is till when our own attempt is held back, as things stand; never = by
// nothing.
func (c *Core) heldUntil(m *master) time.Duration {
	return max(c.maintenanceHold(m), c.limitedUntil(m), c.streamingUntil(m), c.clusterHold(m), c.retryEnd(m))
}

// heldBy returns what postpones an automatic failover of m, or nil.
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

// whyShardWaits does not promise an election that has no candidate.
func (c *Core) whyShardWaits(m *master) refusal.Reason {
	if !slices.ContainsFunc(m.replicas, func(r *replica) bool { return !r.sdown }) {
		return refusal.ShardWithoutReplica{}
	}
	return refusal.Quote(c.decide(m).Because)
}

// limitedUntil is till when m has had as many switches as failover-limit allows.
//
// Rule: G-83.
func (c *Core) limitedUntil(m *master) time.Duration {
	limit := &m.options.FailoverLimit
	if limit.Most == 0 || len(m.switches) < limit.Most {
		return never
	}
	return m.switches[len(m.switches)-limit.Most] + span(limit.Within)
}

// noteSwitch counts a change of m's address toward failover-limit, unless this Sentinel has led it as a failback.
func (c *Core) noteSwitch(m *master) {
	if m.failback.epoch == m.configEpoch {
		return
	}
	if len(m.switches) == switchesKept {
		m.switches = append(m.switches[:0], m.switches[1:]...)
	}
	m.switches = append(m.switches, c.now.Mono)
}

// mayBeStreaming reports whether r has received from its master since that stopped replying to this Sentinel.
// Its link counts as up until repl-timeout, so only the time since its last data shows that.
//
// Rule: G-47, G-54.
func (c *Core) mayBeStreaming(r *replica) bool {
	if !r.info.LinkUp {
		return false
	}
	// That time is in whole seconds, so a stream can be hidden for two. unreachable-after decides sooner.
	silence := r.infoAt - r.of.link.silentSince(c)
	isTooEarly := r.of.isUnreachable() && silence > 0 && silence <= 2*time.Second
	return isTooEarly || r.info.LastIO+time.Second < silence
}

// streamingUntil is till when hold-while-streaming holds a failover back: every replica
// that could be promoted says that it has received something from m since that has
// stopped answering us. A master that has crashed or hangs sends nothing.
//
// Rule: G-47.
func (c *Core) streamingUntil(m *master) time.Duration {
	if m.options.HoldWhileStreaming == 0 || !m.odown {
		return never
	}
	d, anyEligible := c.decision(m), false
	for k, r := range m.replicas {
		awaitsInfo := !r.sdown && r.connected() && !c.fresh(m, r)
		if awaitsInfo && c.now.Mono < m.odownSince+selectSome {
			return m.odownSince + selectSome // it has just been asked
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
	return m.odownSince + span(m.options.HoldWhileStreaming)
}

// acknowledge is SENTINEL ACK: what has been is no reason to hold back any more.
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
	if len(in.Args) > 3 && !isLocal(in) {
		c.refuse(in.ID, "ERR syntax error")
		return
	}
	m.forgetSwitches()
	c.acknowledgeLostWrites(m)
	c.touch(&m.node)
	w := &ackWaiter{id: in.ID}
	c.forward(w, m, in, forwarding.Command{Kind: forwarding.Ack})
	c.awaitAcks(w)
}

// uncountLastSwitch exempts the last switch from the failover limit.
func (m *master) uncountLastSwitch() {
	m.switches = slices.DeleteFunc(m.switches, func(at time.Duration) bool { return at == m.switched.at })
}

// forgetSwitches exempts all past switches from the failover limit.
func (m *master) forgetSwitches() { m.switches = nil }
