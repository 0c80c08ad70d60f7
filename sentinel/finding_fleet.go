package sentinel

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/lease"
	"gosentinel/sentinel/internal/problems"
)

// A group may have hundreds of standalone proxies, one on each application host. One that cannot log
// in is a warning about its host. Writes have stopped only if no other proxy can carry them.
//
// Rule: O-150.

const (
	// rejectionAge is how long a rejected login is reported. A dormant proxy repeats it every 8 s.
	rejectionAge = 15 * time.Second
)

// ProxyRejected is the input that says that this Sentinel has rejected the password of a client
// that called itself a standalone proxy. Anybody can cause it, so it only leads to a finding.
type ProxyRejected struct {
	// Name is that of the master, and Host is where the connection came from.
	Name string `json:"name"`
	Host string `json:"host"`
}

func (ProxyRejected) isInput() {}

// proxyFleet is what a Sentinel knows about the proxies of one master. Each table has at most lease.MaxHolders entries.
type proxyFleet struct {
	polling  map[string]time.Duration // by holder: when it last polled
	refusing map[string]refusingProxy // by holder
	rejected map[string]time.Duration // by host: when the last login failed
}

type refusingProxy struct {
	host, cause string
	reportedAt  time.Duration
}

// remember stores an entry, unless the table is full of entries that have not expired.
func remember[V any](table *map[string]V, key string, value V, hasExpired func(V) bool) {
	if *table == nil {
		*table = map[string]V{}
	}
	if _, isKnown := (*table)[key]; !isKnown {
		maps.DeleteFunc(*table, func(_ string, old V) bool { return hasExpired(old) })
		if len(*table) >= lease.MaxHolders {
			return
		}
	}
	(*table)[key] = value
}

func (c *Core) noteProxyPoll(m *master, holder string) {
	now, f := c.now.Mono, &m.fleet
	remember(&f.polling, holder, now, func(at time.Duration) bool { return now >= at+leaseWant })
	if r, isRefusing := f.refusing[holder]; isRefusing && now >= r.reportedAt+proxyReportAge {
		delete(f.refusing, holder) // it polls without repeating the report
	}
}

func (c *Core) noteProxyRefusal(m *master, holder, host, cause string) {
	r := refusingProxy{problems.Printable(host), problems.Printable(cause), c.now.Mono}
	remember(&m.fleet.refusing, holder, r, func(old refusingProxy) bool { return !c.isCurrent(old) })
}

func (c *Core) isCurrent(r refusingProxy) bool { return c.now.Mono < r.reportedAt+leaseWant }

func (c *Core) noteProxyRejected(in ProxyRejected) {
	m := c.byName[in.Name]
	if m == nil {
		return
	}
	remember(&m.fleet.rejected, problems.Printable(in.Host), c.now.Mono, func(at time.Duration) bool { return c.now.Mono >= at+rejectionAge })
}

// proxyRefusal returns what a proxy has recently reported as the reason why it refuses all commands.
func (c *Core) proxyRefusal(m *master) (cause string) {
	for _, r := range m.fleet.refusing { // in any order: the greatest is sought
		if c.isCurrent(r) {
			cause = max(cause, r.cause)
		}
	}
	return cause
}

// hasWorkingProxy reports whether a proxy is polling and has reported no refusal.
func (c *Core) hasWorkingProxy(m *master) bool {
	for holder, askedAt := range m.fleet.polling { // in any order: one is enough
		_, isRefusing := m.fleet.refusing[holder]
		if !isRefusing && c.now.Mono < askedAt+leaseWant {
			return true
		}
	}
	return false
}

// allProxiesRefuse reports whether the servers refuse the login of every proxy, embedded or not.
func (c *Core) allProxiesRefuse(m *master) bool {
	return c.proxyRefusal(m) != "" && !c.hasWorkingProxy(m)
}

// refusedHosts returns the sorted hosts of the proxies that the servers refuse, and of those that this Sentinel rejects.
func (c *Core) refusedHosts(m *master) (byServers, bySentinel []string) {
	for _, r := range m.fleet.refusing { // in any order: sorted below
		if c.isCurrent(r) {
			byServers = append(byServers, r.host)
		}
	}
	for host, at := range m.fleet.rejected { // in any order: sorted below
		if c.now.Mono < at+rejectionAge {
			bySentinel = append(bySentinel, host)
		}
	}
	return sortedSet(byServers), sortedSet(bySentinel)
}

func sortedSet(list []string) []string {
	slices.Sort(list)
	return slices.Compact(list)
}

// isFleetLockedOut reports whether a proxy cannot log in, and no other proxy can carry the writes.
func (c *Core) isFleetLockedOut(m *master) bool {
	byServers, bySentinel := c.refusedHosts(m)
	return len(byServers)+len(bySentinel) > 0 && m.usesLeases() && !c.hasWorkingProxy(m)
}

func (c *Core) findRefusedProxies(m *master, add addFinding) {
	byServers, bySentinel := c.refusedHosts(m)
	step := "Correct the login in the configuration of each such proxy, and reload it"
	if c.advised(m).Deployment == advice.Init {
		file := "proxy-" + m.name + ".conf"
		step = "Copy the current clients/" + file + " to each such application host, and install it there with gosentinel install-proxy"
	}
	if byServers != nil {
		add(diagnose.CodeProxyRefused, &m.instance, "the master refuses the proxy on %s: %s", hostList(byServers), c.proxyRefusal(m)).Advise("%s", step)
	}
	if bySentinel != nil {
		add(diagnose.CodeProxyRefused, &m.instance, "the Sentinel rejects the password of the proxy on %s", hostList(bySentinel)).Advise("%s", step)
	}
}

func hostList(hosts []string) string {
	if len(hosts) == 1 {
		return "host " + cmp.Or(hosts[0], "unknown")
	}
	return plural.Count(len(hosts), "host") + " (" + plural.Abridge(hosts) + ")"
}
