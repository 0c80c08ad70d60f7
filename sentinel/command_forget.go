package sentinel

import (
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
)

// A Sentinel remembers unreachable replicas and peers indefinitely, because they may return. SENTINEL FORGET
// removes a single one that is permanently gone, whereas SENTINEL RESET drops all those of a master.
//
// Rule: G-60, G-61, K-2.21.

// forgetCommand handles SENTINEL FORGET. LOCAL marks a forwarded command, which is not forwarded again.
func (c *Core) forgetCommand(in Request) {
	words := in.Args[3:]
	if isLocal(in) { // a peer has forwarded the command and appended LOCAL
		words = words[:len(words)-1]
	}
	args, ok := cmdargs.ParseForget(words)
	switch {
	case !ok:
		c.replyError(in.ID, "ERR syntax error")
	case args.IsReplica:
		c.forgetReplica(in, args.Host, args.Port, args.Force)
	default:
		c.forgetSentinel(in, args.RunID, args.Force)
	}
}

// forgetReplica removes a replica and forwards the command to the peers. It refuses during a failover, which may need
// the replica, and while a working master lists the replica, which would be discovered again. In synchronous mode, it also
// refuses to remove a member while the master is down, or if too few would remain to acknowledge writes.
//
// Rule: G-60.
func (c *Core) forgetReplica(in Request, host, port string, force bool) {
	m := c.masterOrRefuse(in)
	if m == nil {
		return
	}
	var r *replica
	if n, ok := resp.ParseInt(port); ok {
		// Clamping keeps an invalid port invalid where int has 32 bits.
		if at, ok := c.cachedAddress(host, int(min(max(n, -1), 1<<16))); ok {
			r = m.findReplica(at)
		}
	}
	switch {
	case r == nil:
		c.replyError(in.ID, forwarding.NoSuchReplica)
	case m.failover.state != stateNone:
		c.replyError(in.ID, refusal.InProgress.String())
	case !m.sdown && m.infoEntryOf(r) != nil:
		c.replyError(in.ID, refusal.StillReplica{Replica: r.name}.String())
	case m.forgetMemberRefusal(r) != nil:
		c.replyError(in.ID, m.forgetMemberRefusal(r).String())
	default:
		m.forgetMember(r.addr) // a member in synchronous mode is also dropped from the next record of members
		c.logLine(event.LevelNotice, "Replica "+r.name+" of '"+m.name+"' removed by SENTINEL FORGET")
		c.removeReplica(m, r)
		w := &ackWaiter{id: in.ID, saved: true, force: force}
		c.forwardToPeers(w, m, in, forwarding.Command{Kind: forwarding.ForgetReplica, Replica: r.addr})
		c.awaitAcks(w) // replies once the peers have, or after 1.5 s; force accepts unreachable peers
	}
}

// forgetSentinel removes a peer from one master, or from all for the name "*", and forwards the command to the other
// peers. Each Sentinel has its own list, in which the removed peer would otherwise still count toward the majority.
//
// Rule: G-61.
func (c *Core) forgetSentinel(in Request, id string, force bool) {
	masters := c.masters
	if string(in.Args[2]) != "*" {
		m := c.masterOrRefuse(in)
		if m == nil {
			return
		}
		masters = []*master{m}
	}
	// Check every master first, so that a refusal changes nothing.
	var targets []*peer
	for _, m := range masters {
		p := m.findPeer(id)
		if p == nil {
			continue
		}
		if why := c.whyKeepPeer(p, force); why != nil {
			c.replyError(in.ID, why.String())
			return
		}
		targets = append(targets, p)
	}
	if len(targets) == 0 {
		c.replyError(in.ID, forwarding.NoSuchSentinel)
		return
	}
	w := &ackWaiter{id: in.ID, saved: true, force: force}
	for _, p := range targets {
		c.logLine(event.LevelNotice, "Sentinel "+p.runID+" of '"+p.of.name+"' removed by SENTINEL FORGET")
		c.removePeer(p)
		c.forwardToPeers(w, p.of, in, forwarding.Command{Kind: forwarding.ForgetSentinel, RunID: id})
	}
	c.awaitAcks(w) // replies once the peers have, or after 1.5 s
}

// whyKeepPeer returns why p must not be removed, or nil. Removal lowers the majority, so p must be SDOWN and have sent no
// hello for 30 s, and no failover may be in progress. A majority, or expected-sentinels, must also be usable unless force is
// set, because otherwise each side of a network partition could remove the other and elect its own leader.
func (c *Core) whyKeepPeer(p *peer, force bool) refusal.Reason {
	m := p.of
	return forwarding.PeerRemoval{
		RunID: p.runID, IsDown: p.sdown, SilentFor: c.now.Mono - p.helloReceivedAt,
		IsForced: force, IsFailingOver: m.failover.state != stateNone,
		Usable: c.usableSentinels(m), Voters: m.voters(), Expected: m.expectedSentinels(),
	}.Refusal()
}

// restoreResetReplicas restores the replicas that SENTINEL RESET has dropped, if the master goes down before its INFO has
// listed them again. Only the master reports its replicas, so otherwise there would never be one to promote.
//
// Rule: G-62.
func (c *Core) restoreResetReplicas(m *master) {
	forgotten := m.forgotten
	m.clearForgotten()
	known := len(m.replicas)
	for _, at := range forgotten {
		if m.findReplica(at) == nil && !at.Same(m.addr) && len(m.replicas) < maxReplicas {
			c.event(event.Slave, &c.newReplica(m, at).instance, "")
		}
	}
	if len(m.replicas) > known {
		c.markMasterChanged(m)
		c.logLine(event.LevelWarning, "RESET of '"+m.name+"': the master is not responding, so its known replicas were kept")
	}
}

// replicaAddresses returns the addresses of m's replicas, except those that an unrelated server may have taken over. The list
// is saved in the file and kept across a RESET, and such a server must not come back from it as a replica.
func (m *master) replicaAddresses() (all []replication.Addr) {
	for _, r := range m.replicas {
		if !r.identity.IsReused {
			all = append(all, r.addr)
		}
	}
	return all
}
