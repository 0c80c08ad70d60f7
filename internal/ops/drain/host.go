package drain

import (
	"slices"
	"strings"
)

// Endpoint is a host, with the IPs that it resolves to, and a port.
type Endpoint struct {
	Host string   // a name or an IP, as it was given
	IPs  []string // in canonical form; empty if the name does not resolve
	Port int
}

func (e Endpoint) hasName(o Endpoint) bool {
	return strings.EqualFold(strings.TrimSuffix(e.Host, "."), strings.TrimSuffix(o.Host, "."))
}

// sharesHost reports whether two endpoints have a name or an IP in common.
func (e Endpoint) sharesHost(o Endpoint) bool {
	return e.hasName(o) || slices.ContainsFunc(e.IPs, func(ip string) bool { return slices.Contains(o.IPs, ip) })
}

// Source is what is being drained: a host, or one server if Port is not 0.
type Source struct {
	Endpoint
	// named: the Sentinels know a server by this very name. Other names are then other
	// hosts, even if they cannot be resolved here.
	named bool
}

// NewSource relates from to all known servers. ok is false if from neither resolves nor is
// the name of a server, so that nothing can be compared with it.
func NewSource(from Endpoint, servers []Endpoint) (s Source, ok bool) {
	s = Source{from, slices.ContainsFunc(servers, from.hasName)}
	return s, s.named || len(from.IPs) > 0
}

// Location is where a server is relative to a Source.
type Location uint8

// The locations of a server.
const (
	Elsewhere Location = iota
	Inside
	Unknown // its name does not resolve
)

// Locate reports whether a server is a part of s.
func (s Source) Locate(server Endpoint) Location {
	switch {
	case s.Port != 0 && s.Port != server.Port:
		return Elsewhere
	case s.sharesHost(server):
		return Inside
	case len(server.IPs) == 0 && !s.named:
		return Unknown
	}
	return Elsewhere
}
