package sentinel

import "gosentinel/replication"

// hostAddr is a replication.Addr with the second IP of a dual-stack name. The public type cannot
// gain a field, because programs build it with unkeyed literals.
type hostAddr struct {
	Host, IP string
	Port     int
	alias    string
}

func hostAddrOf(a replication.Addr) hostAddr { return hostAddr{Host: a.Host, IP: a.IP, Port: a.Port} }

// public returns a without its alias.
func (a hostAddr) public() replication.Addr {
	return replication.Addr{Host: a.Host, IP: a.IP, Port: a.Port}
}

// withAlias returns a with a second IP that identifies the same host; "" removes it.
func (a hostAddr) withAlias(ip string) hostAddr {
	a.alias = ip
	return a
}

// hasIP reports whether ip is the IP of a or its alias.
func (a hostAddr) hasIP(ip string) bool { return ip != "" && (ip == a.IP || ip == a.alias) }

// Same is replication.Addr.Same, in which an alias counts as an IP.
//
// Rule: B-1122, B-1129.
func (a hostAddr) Same(b hostAddr) bool {
	sameByAlias := a.Port == b.Port && (a.hasIP(b.IP) || b.hasIP(a.IP))
	return sameByAlias || a.public().Same(b.public())
}

// Shown is replication.Addr.Shown.
func (a hostAddr) Shown(hostnames bool) string { return a.public().Shown(hostnames) }
