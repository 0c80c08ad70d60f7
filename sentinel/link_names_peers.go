package sentinel

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/names"
)

// A name can have a different IP on each host. Debian resolves a host's own name to 127.0.1.1, and a cloud
// can return a private IP inside its network and a public one outside. The Sentinels therefore share the
// IPs at which they reach the servers, to choose an IP for a replica and to recognize one in its INFO.
// A replica is given an IP in SLAVEOF, its route to the master, because Redis blocks while it resolves a name.
//
// Rule: M-7.

// serverIPs returns the IPs that this Sentinel shares, by lower-case host name. A loopback IP is useless on other hosts.
func (c *Core) serverIPs(m *master) map[string]string {
	if m.belongsToCluster() || !c.resolveHostnames {
		return nil
	}
	// In other groups, replicas are not given an IP in place of a name, so no peer needs the IPs.
	if !c.expectsSupervisors(m) && !m.wantsSync() {
		return nil
	}
	var ips map[string]string
	m.eachInstance(func(i *instance) {
		isUseful := i.kind != kindPeer && i.boundName != nil && i.addr.IP != "" && !isLoopback(i.addr.IP)
		if !isUseful || len(ips) == syncrep.MaxMembers {
			return
		}
		if ips == nil {
			ips = map[string]string{}
		}
		ips[i.boundName.Host] = i.addr.IP
	})
	return ips
}

// shareServerIPs sends the peers a changed IP before the next periodic report.
func (c *Core) shareServerIPs(m *master) {
	if c.serverIPs(m) == nil {
		return
	}
	for _, p := range m.peers {
		c.shareHostStatus(p)
	}
}

// ipOf returns the IP at which p last reported reaching a named server, or "" if the report is missing or unusable.
func (p *peer) ipOf(a replication.Addr) string {
	ips := p.host.Received.ServerIPs
	if len(ips) == 0 {
		return ""
	}
	ip := ips[strings.ToLower(a.Host)]
	if !names.IsIP(ip) || isLoopback(ip) {
		return ""
	}
	// The report is outdated if this Sentinel has seen the name leave that IP, or has another server there.
	contradicts := func(i *instance) bool {
		if equalFold(i.addr.Host, a.Host) {
			return i.boundName != nil && i.boundName.FormerIP == ip
		}
		return i.addr.Port == a.Port && i.addr.HasIP(ip)
	}
	m := p.of
	if contradicts(&m.instance) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return contradicts(&r.instance) }) {
		return ""
	}
	return ip
}

// peerReachesAt reports whether a peer has reported ip for the server at a.
func (m *master) peerReachesAt(a replication.Addr, ip string) bool {
	return ip != "" && slices.ContainsFunc(m.peers, func(p *peer) bool { return p.ipOf(a) == ip })
}

// peerOnHost returns the peer that announces this host name, or nil. It resolves names as the servers on that host do.
func (m *master) peerOnHost(host string) *peer {
	for _, p := range m.peers {
		if equalFold(p.addr.Host, host) {
			return p
		}
	}
	return nil
}

// isLocal reports whether the server i has this Sentinel's host name. Both then resolve names alike.
func (c *Core) isLocal(i *instance) bool { return equalFold(c.announcedHost(), i.addr.Host) }

// knownRoute returns the IP at which the server i reaches a named server, or "" without evidence. The
// Sentinel on the same host resolves the name as i would, and the IP of a Kubernetes Service is the same everywhere.
func (c *Core) knownRoute(i *instance, to replication.Addr) string {
	if i.of.hasServiceIP(to) || c.isLocal(i) && i.mayReach(to.IP) {
		return to.IP
	}
	local := i.of.peerOnHost(i.addr.Host)
	if local == nil || local.sdown {
		return ""
	}
	return local.ipOf(to)
}

// mayReach reports whether ip may be usable from the server i. A loopback IP is usable only on this Sentinel's host.
func (i *instance) mayReach(ip string) bool {
	return ip != "" && (!isLoopback(ip) || isLoopback(i.addr.IP))
}

// likelyRoute returns the best guess where knownRoute has no evidence, or "". SLAVEOF carries a guess only while DNS fails,
// because the name is safer otherwise.
func (i *instance) likelyRoute(to replication.Addr) string {
	m := i.of
	// A host can resolve its own name to a private IP, so the view from a third host comes first.
	ownView := m.peerOnHost(to.Host)
	for _, p := range m.peers {
		ip := p.ipOf(to)
		if ip != "" && !p.sdown && p != ownView {
			return ip
		}
	}
	if i.mayReach(to.IP) {
		return to.IP
	}
	if ownView == nil || ownView.sdown {
		return ""
	}
	return ownView.ipOf(to)
}
