package sentinel

import (
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/replication"
)

// The candidate and zone-of settings may name a server by a host name while Sentinel knows
// it by IP, or the reverse. These names are resolved even with resolve-hostnames off: the
// result is only compared, and is never connected to or announced.
//
// Rule: G-85, G-87.

// isHostName reports whether the key of a zone-of line, or the host of a candidate, is
// neither an IP nor a network.
func isHostName(host string) bool { return !strings.Contains(host, "/") && !isLiteral(host) }

// candidateHost splits the key of a candidate line, which conf has validated.
func candidateHost(p conf.Pair) (host, port string) {
	colon := strings.LastIndexByte(p.Key, ':')
	return strings.Trim(p.Key[:colon], "[]"), p.Key[colon+1:]
}

// resolveSettingNames keeps the IPs of those names current. It runs in each step of m.
func (c *Core) resolveSettingNames(m *master) {
	if len(m.options.Candidates)+len(c.general.Zones) == 0 {
		return
	}
	// A replica that has just connected may be one that moved, and an outage needs the current IPs.
	since := max(c.now.Mono-findEvery/2, m.sdownSince)
	for _, r := range m.replicas {
		since = max(since, r.link.cmd.upAt)
	}
	for _, p := range m.options.Candidates {
		host, _ := candidateHost(p)
		c.resolveSettingName(host, since)
		if n := c.names.known[host]; n != nil && n.asking && !slices.Contains(n.candidateOf, m) {
			n.candidateOf = append(n.candidateOf, m)
		}
	}
	for _, p := range c.general.Zones {
		c.resolveSettingName(p.Key, since)
	}
}

// resolveSettingName starts a lookup of host unless one has started at or after since.
func (c *Core) resolveSettingName(host string, since time.Duration) {
	if n := c.names.known[host]; n != nil && n.inSettings && n.askedAt >= since || !isHostName(host) {
		return
	}
	c.lookup(host)
	if n := c.names.known[host]; n != nil {
		n.inSettings = true
		c.askAgain(host, n)
	}
}

// settingNameResolved records the result of a lookup, and re-evaluates the masters whose choice of a replica depends on it.
func (c *Core) settingNameResolved(n *hostName, ips []string) {
	if len(ips) > 0 {
		n.latest = slices.Clone(ips) // a recording cannot hold slices that share memory
	}
	for _, m := range n.candidateOf {
		if m.gone {
			continue
		}
		if m.shard != nil {
			m.shard.of.sweep.decider = nil
		}
		c.touch(&m.node)
	}
	n.candidateOf = nil
}

// isHost reports whether host, a lower-case name or a canonical IP from a setting, is the host of a.
func (c *Core) isHost(host string, a replication.Addr) bool {
	if host == a.IP || equalFold(host, a.Host) {
		return true
	}
	if n := c.names.known[host]; n != nil && slices.Contains(n.latest, a.IP) {
		return true
	}
	n := c.names.known[strings.ToLower(a.Host)] // a name can have several IPs
	return n != nil && slices.Contains(n.latest, host)
}

// isCandidate reports whether a candidate line is about the server at a.
func (c *Core) isCandidate(p conf.Pair, a replication.Addr) bool {
	host, port := candidateHost(p)
	return port == itoa(a.Port) && c.isHost(host, a)
}

// zoneMatch is how closely the key of a zone-of line matches a: the prefix length of a
// network, more than any such for a host, and -1 if it does not match.
func (c *Core) zoneMatch(key string, a replication.Addr) int {
	if c.isHost(key, a) {
		return math.MaxInt
	}
	if !strings.Contains(key, "/") {
		return -1
	}
	ip, _ := netip.ParseAddr(a.IP)
	if network, err := netip.ParsePrefix(key); err == nil && network.Contains(ip) {
		return network.Bits()
	}
	return -1
}

// awaitsFirstLookup reports whether host is a name whose first lookup has not returned.
func (c *Core) awaitsFirstLookup(host string) bool {
	if n := c.names.known[host]; n != nil {
		return n.checkedAt == never
	}
	return isHostName(host) && len(c.names.known) < maxNames
}

// mayBeExcluded reports whether r could be the server that a `never` line names. A failed
// lookup ends the doubt, because a mistyped name must not prevent every failover.
func (c *Core) mayBeExcluded(r *replica) bool {
	return slices.ContainsFunc(r.of.options.Candidates, func(p conf.Pair) bool {
		host, port := candidateHost(p)
		return p.Value == notPreferred && port == itoa(r.addr.Port) && c.awaitsFirstLookup(host)
	})
}

// unmatchedCandidates describes the candidate lines of m that match none of its servers.
// Those of a cluster apply to all its shards, and are reported for the first.
func (c *Core) unmatchedCandidates(m *master) (texts []string) {
	for _, p := range m.options.Candidates {
		host, _ := candidateHost(p)
		if !c.awaitsFirstLookup(host) && c.lacks(m.family(), m, func(i *instance) bool { return i.kind != kindPeer && c.isCandidate(p, i.addr) }) {
			texts = append(texts, "candidate "+p.Key+" "+p.Value+" has no effect: "+c.whyUnmatched(host, "server of "+m.familyName()))
		}
	}
	return texts
}

// unmatchedZones describes the preferred zones of m that have none of its servers, and, for
// the first master, the zone-of lines that match no server or Sentinel.
func (c *Core) unmatchedZones(m *master) (texts []string) {
	for zone := range strings.SplitSeq(m.options.PreferZone, ",") {
		// A server that is about to send its first INFO may report that zone.
		in := func(i *instance) bool {
			return i.kind != kindPeer && (equalFold(c.zone(i), zone) || i.infoAt == never && !i.sdown)
		}
		if zone != "" && c.lacks(m.family(), m, in) {
			texts = append(texts, "prefer-zone "+zone+" has no effect: no known server of "+m.familyName()+" is in that zone. Correct the name or add a zone-of line")
		}
	}
	for _, p := range c.general.Zones {
		if !c.awaitsFirstLookup(p.Key) && c.lacks(c.masters, m, func(i *instance) bool { return c.zoneMatch(p.Key, i.addr) >= 0 }) {
			texts = append(texts, "zone-of "+p.Key+" "+p.Value+" has no effect: "+c.whyUnmatched(p.Key, "server or Sentinel"))
		}
	}
	return texts
}

// family returns the masters that share the options of m.
func (m *master) family() []*master {
	if m.shard != nil {
		return m.shard.of.shards
	}
	return []*master{m}
}

// lacks reports whether m is the first of masters, their replicas have had a chance to be
// discovered, and none of their instances matches.
func (c *Core) lacks(masters []*master, m *master, matches func(*instance) bool) bool {
	if len(masters) == 0 || masters[0] != m {
		return false
	}
	return !slices.ContainsFunc(masters, func(o *master) bool {
		found := o.infoAt == never && !o.sdown
		o.eachInstance(func(i *instance) { found = found || matches(i) })
		return found
	})
}

func (c *Core) whyUnmatched(host, what string) string {
	why := "it matches no known " + what
	if n := c.names.known[host]; n != nil && len(n.latest) == 0 {
		why = "the host name does not resolve"
	} else if n != nil {
		why = "the host name resolves to " + strings.Join(n.latest, ", ") + ", and no known " + what + " has that address"
	}
	return why + ". Correct or remove the setting"
}
