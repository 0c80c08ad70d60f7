package sentinel

import (
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/forwarding"
	"gosentinel/sentinel/internal/refusal"
)

// Replicas and Sentinels that are gone for good are remembered: one that is only out
// of reach must not be lost. RESET forgets all that is known of a master, this the one
// that is meant.
//
// Rule: G-60, G-61, K-2.21.

// forgetQuiet is how long a Sentinel must have been silent to be forgotten: it
// announces itself every two seconds.
const forgetQuiet = 30 * time.Second

// forgetCommand is SENTINEL FORGET.
func (c *Core) forgetCommand(in Request) {
	words := in.Args[3:]
	if isLocal(in) {
		words = words[:len(words)-1]
	}
	args, ok := cmdargs.ParseForget(words)
	switch {
	case !ok:
		c.refuse(in.ID, "ERR syntax error")
	case args.IsReplica:
		c.forgetReplica(in, args.Host, args.Port, args.Force)
	default:
		c.forgetSentinel(in, args.RunID, args.Force)
	}
}

// forgetReplica forgets a replica that its master does not list.
//
// Rule: G-60.
func (c *Core) forgetReplica(in Request, host, port string, force bool) {
	m := c.masterOrRefuse(in)
	if m == nil {
		return
	}
	var r *replica
	if n, ok := resp.ParseInt(port); ok {
		if at, ok := c.addressAsKnown(host, int(min(max(n, -1), 1<<16))); ok {
			r = m.findReplica(at)
		}
	}
	switch {
	case r == nil:
		c.refuse(in.ID, forwarding.NoSuchReplica)
	case m.failover.state != stateNone:
		c.refuse(in.ID, refusal.InProgress.String())
	case !m.sdown && m.listed(r) != nil:
		c.refuse(in.ID, refusal.StillReplica{Replica: r.name}.String())
	case m.refuseForgetMember(r) != nil:
		c.refuse(in.ID, m.refuseForgetMember(r).String())
	default:
		m.forgetMember(r.addr)
		c.logLine(event.LevelNotice, "Replica "+r.name+" of '"+m.name+"' removed by SENTINEL FORGET")
		c.removeReplica(m, r)
		w := &ackWaiter{id: in.ID, saved: true, force: force}
		c.forward(w, m, in, forwarding.Command{Kind: forwarding.ForgetReplica, Replica: r.addr})
		c.awaitAcks(w)
	}
}

// forgetSentinel forgets a Sentinel under one master, or with * under all.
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
	// All are looked at before any is forgotten.
	var targets []*peer
	for _, m := range masters {
		p := m.findPeer(id)
		if p == nil {
			continue
		}
		if why := c.refuseForget(p, force); why != nil {
			c.refuse(in.ID, why.String())
			return
		}
		targets = append(targets, p)
	}
	if len(targets) == 0 {
		c.refuse(in.ID, forwarding.NoSuchSentinel)
		return
	}
	w := &ackWaiter{id: in.ID, saved: true, force: force}
	for _, p := range targets {
		c.logLine(event.LevelNotice, "Sentinel "+p.runID+" of '"+p.of.name+"' removed by SENTINEL FORGET")
		c.removePeer(p)
		c.forward(w, p.of, in, forwarding.Command{Kind: forwarding.ForgetSentinel, RunID: id})
	}
	c.awaitAcks(w)
}

// refuseForget is why p is not forgotten, or nil.
func (c *Core) refuseForget(p *peer, force bool) refusal.Reason {
	m := p.of
	usable, voters := c.usable(m), m.voters()
	hasExpected := m.expectedSentinels() > 0 && usable >= m.expectedSentinels()
	switch {
	case !p.sdown || c.now.Mono-p.heardAt < forgetQuiet:
		return refusal.StillRunning{RunID: p.runID}
	case m.failover.state != stateNone:
		return refusal.InProgress
	// Else each side of a cut could make itself a majority.
	case usable < quorum.Majority(voters) && !force && !hasExpected:
		return refusal.NoMajority{Usable: usable, Voters: voters}
	}
	return nil
}

// recallReplicas makes those replicas known again that a RESET has forgotten, as
// the master, which would list them, has not answered since: else there would be
// nobody to fail over to, for ever.
//
// Rule: G-62.
func (c *Core) recallReplicas(m *master) {
	forgotten := m.forgotten
	m.clearForgotten()
	known := len(m.replicas)
	for _, at := range forgotten {
		if m.findReplica(at) == nil && !at.Same(m.addr) && len(m.replicas) < maxReplicas {
			c.event(event.Slave, &c.newReplica(m, at).instance, "")
		}
	}
	if len(m.replicas) > known {
		c.changeMaster(m)
		c.logLine(event.LevelWarning, "RESET of '"+m.name+"': the master is not responding, so its known replicas were kept")
	}
}

// addresses are those of the replicas of m, without a server that may be unrelated.
func (m *master) addresses() (all []replication.Addr) {
	for _, r := range m.replicas {
		if !r.identity.isReused {
			all = append(all, r.addr)
		}
	}
	return all
}
