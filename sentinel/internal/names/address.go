package names

import (
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/replication"
)

// SlowLookup is how long a lookup can be in flight before DNS counts as failing.
const SlowLookup = 200 * time.Millisecond

// ParseAddress reports false for an invalid port or host, and for a host name unless allowsNames is set. The address of
// a host name has no IP; see [Cache.Complete].
//
// Rule: B-1120, R-3.
func ParseAddress(host string, port int, allowsNames bool) (replication.Addr, bool) {
	if port < 0 || port > 65535 || !conf.ValidHost(host) {
		return replication.Addr{}, false
	}
	if ip, ok := conf.CanonicalIP(host); ok {
		return replication.Addr{Host: host, IP: ip, Port: port}, true
	}
	if !allowsNames {
		return replication.Addr{}, false
	}
	return replication.Addr{Host: host, Port: port}, true
}

// HasFamilyOf reports whether one of ips is of the same address family as ip.
func HasFamilyOf(ips []string, ip string) bool {
	isIPv6 := strings.Contains(ip, ":")
	return slices.ContainsFunc(ips, func(other string) bool { return strings.Contains(other, ":") == isIPv6 })
}

// IsFailing reports whether the name does not resolve promptly.
func (e *Entry[U]) IsFailing(now time.Duration) bool {
	return e.Failed || e.InFlight && now-e.StartedAt >= SlowLookup
}

// AwaitsResult reports whether a result can be expected soon, and no lookup that started at or after since has
// returned. e may be nil.
func (e *Entry[U]) AwaitsResult(since time.Duration) bool {
	return e != nil && e.InFlight && !e.Unresponsive && e.CheckedAt < since
}
