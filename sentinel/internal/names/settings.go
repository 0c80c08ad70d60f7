package names

import (
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/quorum"
	"gosentinel/replication"
)

// This file matches the hosts in candidate and zone-of settings against addresses.
//
// Rule: G-85, G-87.

// IsHostName reports whether the key of a zone-of line, or the host of a candidate, is
// neither an IP nor a network.
func IsHostName(host string) bool { return !strings.Contains(host, "/") && !IsIP(host) }

// CandidateHost splits the key of a candidate line, which conf has validated.
func CandidateHost(p conf.Pair) (host, port string) {
	colon := strings.LastIndexByte(p.Key, ':')
	return strings.Trim(p.Key[:colon], "[]"), p.Key[colon+1:]
}

// isHost reports whether host, a lower-case name or a canonical IP from a setting, is the host of a.
func (c *Cache[U]) isHost(host string, a replication.Addr) bool {
	if host == a.IP || strings.EqualFold(host, a.Host) {
		return true
	}
	if n := c.entries[host]; n != nil && slices.Contains(n.Latest, a.IP) {
		return true
	}
	n := c.entries[strings.ToLower(a.Host)] // a name can have several IPs
	return n != nil && slices.Contains(n.Latest, host)
}

// IsCandidate reports whether a candidate line is about the server at a.
func (c *Cache[U]) IsCandidate(p conf.Pair, a replication.Addr) bool {
	host, port := CandidateHost(p)
	return port == strconv.Itoa(a.Port) && c.isHost(host, a)
}

// ZoneMatch returns how closely the key of a zone-of line matches a: the prefix length of a
// network, a larger number for a host, and -1 if it does not match.
func (c *Cache[U]) ZoneMatch(key string, a replication.Addr) int {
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

// AwaitsFirstLookup reports whether host is a name whose first lookup has not returned.
func (c *Cache[U]) AwaitsFirstLookup(host string) bool {
	if n := c.entries[host]; n != nil {
		return n.CheckedAt == quorum.DistantPast
	}
	return IsHostName(host) && len(c.entries) < MaxEntries
}

// IsIP reports whether a host is an IP, not a name.
func IsIP(host string) bool {
	_, ok := conf.CanonicalIP(host)
	return ok
}
