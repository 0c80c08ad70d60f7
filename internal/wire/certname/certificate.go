package certname

import (
	"net/netip"
	"slices"
	"strings"
)

// Certificate has the names of a certificate whose chain is verified.
type Certificate struct {
	DNS, URIs   []string
	IPs         []netip.Addr
	CommonNames []string
}

// Names reports whether c is valid for an IP address or a host name, as Redis 8.12 decides it. A name
// that begins with a dot stands for all its subdomains.
//
// Rule: B-125.
func (c Certificate) Names(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return slices.ContainsFunc(c.IPs, func(own netip.Addr) bool { return own.Unmap() == ip.Unmap().WithZone("") })
	}
	names := c.DNS
	if len(names) == 0 {
		names = c.CommonNames
	}
	return host != "" && slices.ContainsFunc(names, func(name string) bool { return matches(strings.ToLower(name), strings.ToLower(host)) })
}

func (c Certificate) namesAny(hosts []string) bool { return slices.ContainsFunc(hosts, c.Names) }

// namesForGo adds what crypto/x509, and therefore apply, accepts: a final dot, and a wildcard in a top-level domain.
func (c Certificate) namesForGo(host string) bool {
	host = strings.TrimSuffix(host, ".")
	_, parent, _ := strings.Cut(host, ".")
	return !IsIP(host) && slices.ContainsFunc(c.DNS, func(name string) bool {
		return strings.EqualFold(name, host) || strings.EqualFold(name, "*."+parent)
	})
}

// matches compares a name in a certificate with an expected one.
func matches(name, want string) bool {
	if want[0] == '.' {
		return len(want) > 1 && strings.HasSuffix(name, want)
	}
	// A wildcard stands for exactly one whole label, and never for one of a top-level domain.
	domain, isWildcard := strings.CutPrefix(name, "*.")
	_, parent, _ := strings.Cut(want, ".")
	return name == want || isWildcard && strings.Contains(domain, ".") && parent == domain
}

// maxIdentity bounds the names that are remembered of one certificate.
const maxIdentity = 32

// holderNames returns the names that say who holds c, most specific kind first. Many unrelated
// certificates have the loopback names, so those are left out.
func (c Certificate) holderNames() [4][]string {
	var exact, wildcards, common, ips []string
	isLoopback := func(name string) bool { return name == "localhost" || strings.HasPrefix(name, "localhost.") }
	for _, name := range c.DNS {
		switch name = strings.ToLower(name); {
		case strings.Contains(name, "*"):
			wildcards = append(wildcards, name)
		case !isLoopback(name):
			exact = append(exact, name)
		}
	}
	for _, name := range c.CommonNames {
		common = append(common, strings.ToLower(name))
	}
	for _, ip := range c.IPs {
		if !ip.IsLoopback() {
			ips = append(ips, ip.String())
		}
	}
	return [4][]string{append(exact, c.URIs...), wildcards, slices.DeleteFunc(common, isLoopback), ips}
}

// identity returns the names by which a renewal of c is recognized. A certificate that has only loopback
// names can be recognized by nothing else.
func (c Certificate) identity() []string {
	for _, names := range c.holderNames() {
		if len(names) > 0 {
			return names[:min(len(names), maxIdentity)]
		}
	}
	return []string{loopbackOnly}
}

// loopbackOnly is not a valid name, so it equals none.
const loopbackOnly = "(no name)"

// continues reports whether c has one of the names of an earlier certificate's identity.
func (c Certificate) continues(identity []string) bool {
	all := c.holderNames()
	names := slices.Concat(c.identity(), all[0], all[1], all[2], all[3])
	return slices.ContainsFunc(identity, func(name string) bool { return slices.Contains(names, name) })
}
