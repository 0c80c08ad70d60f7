package sentinel

import (
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/names"
)

// The candidate and zone-of settings may name a server by a host name while Sentinel knows
// it by IP, or the reverse. These names are resolved even with resolve-hostnames off: the
// result is only compared, and is never connected to or announced. A candidate line says how much a server is wanted as
// the master, where `never` forbids its promotion. A zone-of line assigns a zone, and prefer-zone ranks the zones.
//
// Rule: G-85, G-87.

// resolveSettingNames keeps the IPs of the host names in those settings current. It runs in each step of m, and
// registers m to be re-evaluated when the lookup of a candidate returns.
func (c *Core) resolveSettingNames(m *master) {
	if len(m.options.Candidates)+len(c.globalConf.Zones) == 0 {
		return
	}
	// A replica that has just connected may be one that moved, and an outage needs the current IPs.
	since := max(c.now.Mono-findingsPeriod/2, m.sdownSince)
	for _, r := range m.replicas {
		since = max(since, r.link.cmd.upAt)
	}
	for _, p := range m.options.Candidates {
		host, _ := names.CandidateHost(p)
		c.resolveSettingName(host, since)
		if n := c.names.Entries()[host]; n != nil && n.InFlight && !slices.Contains(n.Users.candidateOf, m) {
			n.Users.candidateOf = append(n.Users.candidateOf, m)
		}
	}
	for _, p := range c.globalConf.Zones {
		c.resolveSettingName(p.Key, since)
	}
}

// resolveSettingName starts a lookup of host unless one has started at or after since, and at most once per ping period.
func (c *Core) resolveSettingName(host string, since time.Duration) {
	known := c.names.Entries()[host]
	isFresh := known != nil && known.InSettings && known.StartedAt >= since
	if isFresh || !names.IsHostName(host) {
		return
	}
	c.ipOrStartLookup(host)
	if n := c.names.Entries()[host]; n != nil {
		n.InSettings = true
		c.resolveIfOld(host, n)
	}
}

// settingNameResolved re-evaluates the masters whose choice of a replica depends on a lookup that has returned.
func (c *Core) settingNameResolved(n *names.Entry[nameUsers]) {
	for _, m := range n.Users.candidateOf {
		if m.isDropped {
			continue
		}
		if m.shard != nil {
			m.shard.of.sweep.DiscardDecider() // the cluster's next decision must use the new IPs
		}
		c.touch(&m.node)
	}
	n.Users.candidateOf = nil
}

// mayBeExcluded reports whether r could be the server that a `never` line names, because the ports match and the first
// lookup of the name is pending. r is not promoted meanwhile. A failed lookup ends the doubt, because a mistyped name must
// not prevent every failover.
func (c *Core) mayBeExcluded(r *replica) bool {
	return slices.ContainsFunc(r.of.options.Candidates, func(p conf.Pair) bool {
		host, port := names.CandidateHost(p)
		return p.Value == names.CandidateNever && port == itoa(r.addr.Port) && c.names.AwaitsFirstLookup(host)
	})
}

// unmatchedSettings returns the candidate lines and preferred zones of m that match none of its servers.
// Those of a cluster apply to all its shards, and are returned for the first. For the first master, it
// adds the zone-of lines that match no server or Sentinel.
func (c *Core) unmatchedSettings(m *master) (all []diagnose.Unmatched) {
	addLine := func(setting diagnose.Setting, p conf.Pair, host string) {
		line := diagnose.Unmatched{Setting: setting, Key: p.Key, Value: p.Value}
		if n := c.names.Entries()[host]; n != nil {
			line.IsHostName, line.IPs = true, n.Latest
		}
		all = append(all, line)
	}
	for _, p := range m.options.Candidates {
		host, _ := names.CandidateHost(p)
		isNamed := func(i *instance) bool { return i.kind != kindPeer && c.names.IsCandidate(p, i.addr) }
		if !c.names.AwaitsFirstLookup(host) && c.hasNoMatch(m.family(), m, isNamed) {
			addLine(diagnose.SettingCandidate, p, host)
		}
	}
	for zone := range strings.SplitSeq(m.options.PreferZone, ",") {
		// A server that is about to send its first INFO may report that zone.
		mayBeInZone := func(i *instance) bool {
			return i.kind != kindPeer && (equalFold(c.zone(i), zone) || i.infoAt == never && !i.sdown)
		}
		if zone != "" && c.hasNoMatch(m.family(), m, mayBeInZone) {
			all = append(all, diagnose.Unmatched{Setting: diagnose.SettingPreferZone, Key: zone})
		}
	}
	for _, p := range c.globalConf.Zones {
		isNamed := func(i *instance) bool { return c.names.ZoneMatch(p.Key, i.addr) >= 0 }
		if !c.names.AwaitsFirstLookup(p.Key) && c.hasNoMatch(c.masters, m, isNamed) {
			addLine(diagnose.SettingZoneOf, p, p.Key)
		}
	}
	return all
}

// family returns the masters that share the options of m. All shards of a cluster are configured together.
func (m *master) family() []*master {
	if m.shard != nil {
		return m.shard.of.shards
	}
	return []*master{m}
}

// hasNoMatch reports whether no instance of masters matches. It is false unless m is the first of them, so that an
// unmatched setting is reported once, and while a master may still reveal replicas in its first INFO.
func (c *Core) hasNoMatch(masters []*master, m *master, matches func(*instance) bool) bool {
	if len(masters) == 0 || masters[0] != m {
		return false
	}
	return !slices.ContainsFunc(masters, func(o *master) bool {
		found := o.infoAt == never && !o.sdown
		o.eachInstance(func(i *instance) { found = found || matches(i) })
		return found
	})
}
