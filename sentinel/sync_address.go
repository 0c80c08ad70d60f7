package sentinel

import (
	"net/netip"
	"slices"

	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
)

// This file translates between this Sentinel's addresses and those in the record of synchronous mode, which lists
// the group's members. All Sentinels and proxies share the record, so its addresses must be valid on every host.
//
// Rule: SY-2.

// recordedAddr returns a as the record spells it. The Sentinel that wrote the record may have used
// the other IP of a dual-stack name.
func (s *syncState) recordedAddr(a replication.Addr) replication.Addr {
	byIP := s.shareable(a.WithAlias(""))
	byAlias := s.shareable(replication.Addr{Host: a.Host, IP: a.Alias, Port: a.Port})
	if s.record.MemberAt(byIP) < 0 && s.record.MemberAt(byAlias) >= 0 {
		return byAlias
	}
	return byIP
}

// isMember reports whether the record lists the address a. The process there may have restarted since.
func (s *syncState) isMember(a replication.Addr) bool {
	return s.record.MemberAt(s.recordedAddr(a)) >= 0
}

// addrOf returns a member's address for use on this host. A record written by version 0.3.0 can contain its leader's
// loopback IP.
func (s *syncState) addrOf(member syncrep.Member) replication.Addr {
	return s.shareable(member.Addr)
}

// shareable removes the loopback IP from the address of a named server if the group spans hosts. Such an IP means a
// different server on every host: Debian resolves each host's own name to 127.0.1.1.
func (s *syncState) shareable(a replication.Addr) replication.Addr {
	if s.spansHosts && a.Host != a.IP && isLoopback(a.IP) {
		a.IP = ""
	}
	return a
}

// spansHosts reports whether any server of m has an IP that is not a loopback address. If none has, all servers are on one
// host, and the record may keep their loopback IPs.
func (m *master) spansHosts() bool {
	isRemote := func(a replication.Addr) bool { return a.IP != "" && !isLoopback(a.IP) }
	return isRemote(m.addr) || slices.ContainsFunc(m.replicas, func(r *replica) bool { return isRemote(r.addr) })
}

func isLoopback(text string) bool {
	ip, err := netip.ParseAddr(text)
	return err == nil && ip.IsLoopback()
}
