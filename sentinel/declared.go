package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/names"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// An operator can declare a group's servers and Sentinels, as lists of addresses or as expected counts. Redis Sentinel keeps
// a replaced one until SENTINEL RESET, and a dead Sentinel still counts toward the majority meanwhile.

// applyDeclared makes the known servers and Sentinels follow the declared lists and counts. It removes only what is down or
// is an unrelated server, so a wrong or outdated setting cannot take a working process out of the group.
//
// Rule: M-4, M-5, E-72.
func (c *Core) applyDeclared(m *master) {
	o := &m.options
	isDeclared := o.Servers != "" || o.Peers != "" || o.ExpectedSentinels > 0 || o.ExpectedReplicas > 0
	if !isDeclared || m.failover.state != stateNone {
		return
	}
	for _, e := range m.options.Servers.Endpoints() {
		addr, usable := c.resolveDeclared(m, e)
		// Until both are resolved, the name could be another spelling of the master.
		isMaster := addr.Same(m.addr) || c.names.AwaitsFirstLookup(e.Host) || m.addr.IP == ""
		if usable && !isMaster && !m.isForgotten(addr) {
			c.addListedReplica(m, replication.Reported{Host: e.Host, Port: e.Port})
		}
	}
	for _, e := range m.options.Peers.Endpoints() {
		c.resolveDeclared(m, e) // peers are discovered by hellos; isUndeclared needs only the address
	}
	isSettled := c.isHealthyMaster(m) && m.reportedOnThisConnection() && c.isConfirmedByMajority(m)
	if isSettled {
		c.removeUndeclaredServer(m)
	}
	c.removeUndeclaredPeer(m, isSettled)
}

// resolveDeclared starts the lookup of a declared name, and logs one that cannot be used.
func (c *Core) resolveDeclared(m *master, e conf.Endpoint) (replication.Addr, bool) {
	addr, usable := c.addressOrLookup(e.Host, e.Port)
	if !usable {
		c.reportProblem(m.link, problems.Declared, e.Host, "declares the host name %s, which has no effect without resolve-hostnames yes", e.Host)
	}
	return addr, usable
}

// isUndeclared reports whether there is a list and addr is certainly not in it. An entry that is unusable might refer to
// addr, as might an unresolved name if addr is an IP. Both count as a match, so that a DNS failure excludes no such process.
func (c *Core) isUndeclared(list conf.AddressList, addr replication.Addr) bool {
	return list != "" && !slices.ContainsFunc(list.Endpoints(), func(e conf.Endpoint) bool {
		declared, usable := c.cachedAddress(e.Host, e.Port)
		mayResolveToIt := declared.IP == "" && names.IsIP(addr.Host)
		return !usable || mayResolveToIt || declared.Same(addr)
	})
}

// removeUndeclaredServer removes at most one replica that the declared list or the expected count shows to be
// obsolete. It stops there because the removal changes the slice.
func (c *Core) removeUndeclaredServer(m *master) {
	for _, r := range m.replicas {
		// While the master is healthy and was seen after the replica failed, the replica has no data of its own.
		hasLeft := r.sdown && m.infoAt > r.sdownSince && m.infoEntryOf(r) == nil && !m.sync.isMember(r.addr)
		var reason string
		switch {
		case hasLeft && c.isUndeclared(m.options.Servers, r.addr):
			reason = "it is down and not in the declared list of servers"
		case !c.mayForgetReplicas(m): // during maintenance, or while a peer may be promoting one of them
			continue
		case hasLeft && c.now.Mono-r.sdownSince >= m.forgetAfter() && c.isSurplus(r):
			reason = "it is down and the expected number of other replicas is in sync"
		case r.identity.IsReused && !r.mayBeFormerMaster():
			reason = "an unrelated server has its address, and the expected number of other replicas is in sync"
		default:
			continue
		}
		c.logLine(event.LevelNotice, "Replica "+r.name+" of '"+m.name+"' removed: "+reason)
		c.removeReplica(m, r)
		return
	}
}

// removeUndeclaredPeer removes at most one dead peer that the expected count or the declared list shows to be
// obsolete. isSettled says that the master is healthy and a majority confirms the configuration.
func (c *Core) removeUndeclaredPeer(m *master, isSettled bool) {
	for _, p := range m.peers {
		var reason string
		// With a count, only its rule removes a peer. The list does not check what the other Sentinels know.
		// That rule ignores isSettled, because a failover may be waiting for the smaller majority.
		hasCount := m.expectedSentinels() > 0
		switch {
		case hasCount && c.isReplacedPeer(p):
			reason = "the expected number of other Sentinels is healthy"
		case !hasCount && isSettled && p.sdown && c.isUndeclared(m.options.Peers, p.addr) && c.whyKeepPeer(p, false) == nil:
			reason = "not in the declared list of Sentinels"
		default:
			continue
		}
		c.logLine(event.LevelNotice, "Sentinel "+p.runID+" of '"+m.name+"' removed: it is down and "+reason)
		c.removePeer(p)
		return
	}
}

// recognition counts the Sentinels that are known to count this one as a voter. The readiness probe waits for them, so
// that a rollout does not stop the next Sentinel before this one can take its place in an election. Awaited counts the voters
// that are up but have sent no direct hello yet (noteDirectHello), and Required is a majority of the declared list.
func (m *master) recognition() status.Recognition {
	r := status.Recognition{Confirmed: 1}
	if m.options.Peers != "" {
		r.Required = quorum.Majority(len(m.options.Peers.Endpoints()))
	}
	for _, p := range m.peers {
		switch {
		case !p.countsAsVoter():
		case p.hasConnected:
			r.Confirmed++
		case p.proven():
			r.Awaited++
		}
	}
	return r
}

// noteDirectHello records a hello that a peer has sent to this Sentinel's own port. A Sentinel sends those only to peers that
// it knows, over the connection on which it requests their votes. So the sender counts this one.
func (c *Core) noteDirectHello(payload []byte) {
	p := c.helloPeer(payload)
	if p != nil {
		p.hasConnected = true
	}
}
