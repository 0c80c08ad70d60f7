package replication

import (
	"strconv"
	"strings"
)

// Addr is where an instance is: the text by which it was named and the IP that
// this text last resolved to. For a literal IP it is the same in canonical form.
type Addr struct {
	Host string // as configured, announced or reported
	IP   string // "" while no IP is known
	Port int    // 0 = do not connect
	// Alias is the second IP of a dual-stack name, or "". It is neither stored nor sent.
	Alias string
}

// WithAlias returns a with a second IP that identifies the same host; "" removes it.
func (a Addr) WithAlias(ip string) Addr {
	a.Alias = ip
	return a
}

// HasIP reports whether ip is the IP of a or its alias.
func (a Addr) HasIP(ip string) bool { return ip != "" && (ip == a.IP || ip == a.Alias) }

// Same reports whether two addresses are one: equal ports, and equal IPs or
// equal host texts in any case. An alias counts as an IP.
//
// Rule: B-1122, B-1129.
func (a Addr) Same(b Addr) bool {
	if a.Port != b.Port {
		return false
	}
	return a.HasIP(b.IP) || b.HasIP(a.IP) || strings.EqualFold(a.Host, b.Host)
}

// Shown is the host in announced form: the text if host names are announced or
// no IP is known yet, else the IP.
//
// Rule: B-1121, R-10.
func (a Addr) Shown(hostnames bool) string {
	if hostnames || a.IP == "" {
		return a.Host
	}
	return a.IP
}

// Join gives host:port, with brackets around a host that holds a colon.
func Join(host string, port int) string {
	if strings.IndexByte(host, ':') >= 0 {
		return "[" + host + "]:" + strconv.Itoa(port)
	}
	return host + ":" + strconv.Itoa(port)
}

// Split is the opposite of Join, with the port as a text; ok is false where there is none.
func Split(addr string) (host, port string, ok bool) {
	k := strings.LastIndexByte(addr, ':')
	if k < 0 {
		return addr, "", false
	}
	return strings.Trim(addr[:k], "[]"), addr[k+1:], true
}
