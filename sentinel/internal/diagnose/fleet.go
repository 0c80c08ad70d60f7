package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/internal/lease"
)

// A group may have hundreds of standalone proxies, one on each application host. One that cannot log
// in is a warning about its host. Writes have stopped only if no other proxy can carry them.
//
// Rule: O-150.

const (
	// pollAge is how long a proxy's poll, or its report of a refusal, counts. It equals the time for
	// which the core regards a lease as wanted.
	pollAge = 10 * time.Second
	// refusalRepeatedWithin is how long a report of a refusal holds while the proxy polls. The proxy
	// repeats the report as often as it polls, at most every second.
	refusalRepeatedWithin = 3 * time.Second
	// rejectionAge is how long a rejected login is reported. A dormant proxy repeats it every 8 s.
	rejectionAge = 15 * time.Second
)

// Fleet is what a Sentinel knows about the proxies of one master. The zero value is empty, and
// each table has at most lease.MaxHolders entries.
type Fleet struct {
	polling  map[string]time.Duration // by holder: when it last polled
	refusing map[string]refusingProxy // by holder
	rejected map[string]time.Duration // by host: when the last login failed
}

type refusingProxy struct {
	host, cause string
	reportedAt  time.Duration
}

func (r refusingProxy) isCurrent(now time.Duration) bool { return now < r.reportedAt+pollAge }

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

// NotePoll records a lease request.
func (f *Fleet) NotePoll(holder string, now time.Duration) {
	remember(&f.polling, holder, now, func(at time.Duration) bool { return now >= at+pollAge })
	if r, isRefusing := f.refusing[holder]; isRefusing && now >= r.reportedAt+refusalRepeatedWithin {
		delete(f.refusing, holder) // it polls without repeating the report
	}
}

// Size estimates the number of proxies. It can include some that have stopped.
func (f *Fleet) Size() int { return len(f.polling) }

// NoteRefusal records a proxy's report that it refuses all commands. host and cause must be safe to print.
func (f *Fleet) NoteRefusal(holder, host, cause string, now time.Duration) {
	remember(&f.refusing, holder, refusingProxy{host, cause, now}, func(old refusingProxy) bool { return !old.isCurrent(now) })
}

// NoteRejection records that this Sentinel has rejected a proxy's password. host must be safe to print.
func (f *Fleet) NoteRejection(host string, now time.Duration) {
	remember(&f.rejected, host, now, func(at time.Duration) bool { return now >= at+rejectionAge })
}

// Refusal returns what a proxy has recently reported as the reason why it refuses all commands, or "".
func (f *Fleet) Refusal(now time.Duration) (cause string) {
	for _, r := range f.refusing { // in any order: the greatest is sought
		if r.isCurrent(now) {
			cause = max(cause, r.cause)
		}
	}
	return cause
}

// hasWorkingProxy reports whether a proxy is polling and has reported no refusal.
func (f *Fleet) hasWorkingProxy(now time.Duration) bool {
	for holder, polledAt := range f.polling { // in any order: one is enough
		_, isRefusing := f.refusing[holder]
		if !isRefusing && now < polledAt+pollAge {
			return true
		}
	}
	return false
}

// hasRefusal reports whether a proxy refuses all commands. Its report has only the server's error text.
func (f *Fleet) hasRefusal(now time.Duration) bool { return f.Refusal(now) != "" }

// AllRefuse reports whether the servers refuse the login of every proxy, embedded or not.
func (f *Fleet) AllRefuse(now time.Duration) bool {
	return f.hasRefusal(now) && !f.hasWorkingProxy(now)
}

// IsLockedOut reports whether a proxy cannot log in, and no other proxy can carry the writes.
func (f *Fleet) IsLockedOut(now time.Duration) bool {
	refused := f.Refused(now)
	return len(refused.ByServers)+len(refused.BySentinel) > 0 && !f.hasWorkingProxy(now)
}

// RefusedProxies has the sorted hosts of the proxies that cannot log in.
type RefusedProxies struct {
	ByServers, BySentinel []string
	// Cause is the error that the servers reply with.
	Cause string
}

// Refused returns the proxies that have recently failed to log in.
func (f *Fleet) Refused(now time.Duration) RefusedProxies {
	var byServers, bySentinel []string
	for _, r := range f.refusing { // in any order: sorted below
		if r.isCurrent(now) {
			byServers = append(byServers, r.host)
		}
	}
	for host, at := range f.rejected { // in any order: sorted below
		if now < at+rejectionAge {
			bySentinel = append(bySentinel, host)
		}
	}
	slices.Sort(byServers)
	slices.Sort(bySentinel)
	return RefusedProxies{ByServers: slices.Compact(byServers), BySentinel: bySentinel, Cause: f.Refusal(now)}
}

func (s *Snapshot) findRefusedProxies(found *List) {
	refused, master := &s.RefusedProxies, s.Master.Subject
	if len(refused.ByServers) > 0 {
		found.Add(CodeProxyRefused, master, "the master refuses the proxy on %s: %s", hostList(refused.ByServers), refused.Cause).Advise("%s", s.stepForProxyLogin())
	}
	if len(refused.BySentinel) > 0 {
		found.Add(CodeProxyRefused, master, "the Sentinel rejects the password of the proxy on %s", hostList(refused.BySentinel)).Advise("%s", s.stepForProxyLogin())
	}
}

func (s *Snapshot) stepForProxyLogin() string {
	if s.Group.Deployment != advice.Init {
		return "Correct the login in the configuration of each such proxy, and reload it"
	}
	return "Copy the current clients/proxy-" + s.Master.Name + ".conf to each such application host, and install it there with gosentinel install-proxy"
}

func hostList(hosts []string) string {
	if len(hosts) == 1 {
		return "host " + cmp.Or(hosts[0], "unknown")
	}
	return plural.Count(len(hosts), "host") + " (" + plural.Abridge(hosts) + ")"
}
