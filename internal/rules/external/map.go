package external

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// MaxRules bounds the memory of a Map. It allows 10,000 masters with two replicas each, twice over.
const MaxRules = 1 << 16

// maxAddressBytes allows the longest DNS name with a port. Replies and events repeat an address
// for each instance, so its length multiplies their size.
const maxAddressBytes = 253 + len(":65535")

// Map translates internal addresses to external ones. Its keys and values are both host:port, or
// both hosts. The nil Map translates nothing. It is safe for concurrent use once it is complete.
type Map map[string]string

// Add adds a rule in the syntax of the proxy's map option. m must not be nil.
func (m Map) Add(internal, external string) error {
	if length := max(len(internal), len(external)); length > maxAddressBytes {
		return fmt.Errorf("an address in external-address has %d bytes; at most %d are allowed", length, maxAddressBytes)
	}
	key, value, err := syntax.ParseMapping(internal, external)
	if err != nil {
		return err
	}
	host, port := split(key)
	key = canonical(host)
	if port != "" {
		key = reply.Join(key, port)
	}
	externalHost, _ := split(value)
	switch {
	case syntax.IsUnspecified(externalHost):
		return fmt.Errorf("clients cannot connect to %s; use an address or a name of the host that publishes the port", externalHost)
	case m[key] != "":
		return fmt.Errorf("%s is already mapped to %s; remove one of the two external-address lines", key, m[key])
	case len(m) >= MaxRules:
		return fmt.Errorf("at most %d external-address lines are allowed", MaxRules)
	}
	m[key] = value
	return nil
}

// AllReplicas is the key of the one address, such as a proxy's read-only endpoint, that stands for
// whichever servers are replicas. It is no valid host name.
const AllReplicas = "*"

// SetReplicas gives all replicas one external address. m must not be nil.
func (m Map) SetReplicas(external string) error {
	address, err := syntax.ParseAddress(external, 0)
	switch {
	case err != nil:
		return err
	case len(external) > maxAddressBytes:
		return fmt.Errorf("the address has %d bytes; at most %d are allowed", len(external), maxAddressBytes)
	case syntax.IsUnspecified(address.Host):
		return fmt.Errorf("clients cannot connect to %s; use an address or a name of the host that publishes the port", address.Host)
	}
	m[AllReplicas] = reply.Join(address.Host, strconv.Itoa(address.Port))
	return nil
}

// allReplicas is the lookup of a Map that has such an address.
func (m Map) allReplicas(_, _ string) (externalHost, externalPort string, ok bool) {
	externalHost, externalPort = split(m[AllReplicas])
	return externalHost, externalPort, true
}

// Server returns the external address of a master or replica, or false if it has none.
func (m Map) Server(host, port string) (externalHost, externalPort string, ok bool) {
	to, ok := syntax.Mapped(m, reply.Join(canonical(host), port))
	if !ok {
		return unknownHost, unknownPort, false
	}
	externalHost, externalPort = split(to)
	return externalHost, externalPort, true
}

// sentinel is Server for another Sentinel. A rule for a whole host does not apply: it keeps the
// port, and so would send clients to that Sentinel's main port, which returns internal addresses.
func (m Map) sentinel(host, port string) (externalHost, externalPort string, ok bool) {
	to, ok := m[reply.Join(canonical(host), port)]
	externalHost, externalPort = split(to)
	return externalHost, externalPort, ok
}

// These stand for an unmapped address, as they do for the unknown master of a replica in Redis Sentinel.
const (
	unknownHost = "?"
	unknownPort = "0"
)

// canonical makes all spellings of an IP address or a host name equal.
func canonical(host string) string {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return strings.ToLower(host)
	}
	return ip.Unmap().String()
}

// split separates one side of a rule. The port is "" if the side is only a host.
func split(side string) (host, port string) {
	a, err := syntax.ParseAddress(side, 0)
	if err != nil {
		return side, ""
	}
	return a.Host, strconv.Itoa(a.Port)
}
