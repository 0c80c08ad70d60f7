package sentinel

import (
	"slices"

	"gosentinel/internal/rules/service"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/hoststatus"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/status"
)

// ProxyService is the input that says whether an embedded proxy serves its clients. It only causes a
// finding, and never a failover.
type ProxyService struct {
	ID string `json:"id"`
	// Name is that of the master or cluster to which the proxy routes.
	Name string `json:"name"`
	// Port is 0 if the proxy listens only on Unix sockets.
	Port int `json:"port,omitempty"`
	// Cause is "" at startup and once the proxy serves again. Step is what the operator can do,
	// or "" if that is to read the log.
	Cause string `json:"cause,omitempty"`
	Step  string `json:"step,omitempty"`
	// IsPartial says that some clients may still be served.
	IsPartial bool `json:"is_partial,omitempty"`
	// IsLocal says that the fault is the proxy's own, so that no outage of the servers explains it.
	IsLocal bool `json:"is_local,omitempty"`
	// Server is the address of the server that it cannot use, or "".
	Server string `json:"server,omitempty"`
}

func (ProxyService) isInput() {}

// noteProxyService replaces the status of a local proxy, and sends the change to the peers.
func (c *Core) noteProxyService(in ProxyService) {
	c.proxies = slices.DeleteFunc(c.proxies, func(p hoststatus.Proxy) bool { return p.ID == in.ID })
	c.proxies = append(c.proxies, hoststatus.Proxy(in))
	c.shareChangedStatus()
}

// isProxyFailureOf reports whether p is failing in a way that should be a finding of m. A finding is a problem that is
// reported to operators. The family of m is all shards of its cluster, or m alone, and only one of them reports the failure.
func (c *Core) isProxyFailureOf(m *master, p hoststatus.Proxy) bool {
	if !p.IsFailing() {
		return false
	}
	// A proxy has nothing to add to an outage that this Sentinel sees itself.
	hasOutage := slices.ContainsFunc(m.family(), c.cannotServe) || slices.ContainsFunc(m.family(), c.hasJustSwitched)
	if hasOutage && !p.IsLocal {
		return false
	}
	// In a cluster, the failure belongs to the shard whose master does not reply, or else to the first.
	hasServer := func(x *master) bool { return replication.Join(x.addr.IP, x.addr.Port) == p.Server }
	if slices.ContainsFunc(m.family(), hasServer) {
		return hasServer(m)
	}
	return m.ownsMaintenanceState() // true for the first shard, and for a master outside a cluster
}

// hasJustSwitched reports whether a proxy's evidence may be about m's former master, because a proxy's errors count
// for 15 s. A brief SDOWN does not count, because a paused master can cause one repeatedly.
func (c *Core) hasJustSwitched(m *master) bool {
	return m.switched.at != never && c.now.Mono < m.switched.at+service.ErrorsExpireAfter
}

// cannotServe reports whether this Sentinel already knows a reason why a proxy cannot serve m's clients. The proxy's
// failure is then only a symptom, unless it is local. Without a majority of the Sentinels, a proxy gets too few leases.
// The other reasons are SDOWN, a cluster node that refuses queries, and a master or synchronous group that accepts no writes.
func (c *Core) cannotServe(m *master) bool {
	lacksMajority := m.usesLeases() && c.usableSentinels(m) < quorum.Majority(m.voters())
	isRefusing := m.shard != nil && m.shard.of.Members.At(m.announcedInstance().addr).RefusingSince != never
	return m.sdown || lacksMajority || isRefusing || c.hasPausedWrites(m) || m.impairment() != nil || c.isSyncImpaired(m)
}

// proxyDetails lists the embedded proxies of this Sentinel and of the peers that have reported theirs. The status of m shows them.
func (c *Core) proxyDetails(m *master) (all []status.ProxyDetail) {
	c.eachHost(m, func(i *instance, host string, s hoststatus.Status) {
		for _, p := range s.Proxies {
			detail := p.Detail(host)
			if i.kind == kindPeer {
				detail.Sentinel = c.replicaName(i.addr)
			}
			all = append(all, detail)
		}
	})
	return all
}

// allProxiesFail reports whether no known proxy serves m's clients. It requires failing proxies at a majority of the
// Sentinels: with fewer, the other peers may not have reported yet, or most clients use other endpoints.
// A failure that a known outage explains is not counted, because that outage is reported instead.
func (c *Core) allProxiesFail(m *master) bool {
	failing, isAnyServing := 0, false
	c.eachHost(m, func(_ *instance, _ string, status hoststatus.Status) {
		if slices.ContainsFunc(status.Proxies, func(p hoststatus.Proxy) bool { return !c.isProxyFailureOf(m, p) || p.IsPartial }) {
			isAnyServing = true
		} else if status.Proxies != nil {
			failing++
		}
	})
	return !isAnyServing && failing >= quorum.Majority(m.voters())
}

// ProxyRejected is the input that says that this Sentinel has rejected the password of a client that identified itself
// as a standalone proxy. Any unauthenticated client can cause it, so it only leads to a finding.
//
// Rule: O-150.
type ProxyRejected struct {
	// Name is that of the master, and Host is where the connection came from.
	Name string `json:"name"`
	Host string `json:"host"`
}

func (ProxyRejected) isInput() {}

// noteProxyRejected remembers the rejected host for a while, so that a finding of the master can name it.
func (c *Core) noteProxyRejected(in ProxyRejected) {
	if m := c.byName[in.Name]; m != nil {
		m.fleet.NoteRejection(problems.Printable(in.Host), c.now.Mono)
	}
}
