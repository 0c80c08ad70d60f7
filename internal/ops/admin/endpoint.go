package admin

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/syntax"
)

// Endpoint is an address that the operator typed. Sentinels may know it by name or by IP.
type Endpoint struct {
	Typed string
	forms []string
}

// ParseEndpoint reads host or host:port.
func ParseEndpoint(text string, defaultPort int) (Endpoint, error) {
	a, err := syntax.ParseAddress(text, defaultPort)
	if err != nil {
		return Endpoint{}, fmt.Errorf("invalid address %q: %w", syntax.Redact(text), err)
	}
	return Endpoint{Typed: a.String()}, nil
}

// Resolve finds the addresses among known that stand for e. An exact match needs no DNS,
// which may already have dropped a decommissioned host.
func (e *Endpoint) Resolve(ctx context.Context, known []string) {
	e.forms = []string{e.Typed}
	host, port, _ := net.SplitHostPort(e.Typed)
	ips := map[string][]string{}
	lookup := func(host string) []string {
		if _, done := ips[host]; !done {
			ctx, stop := context.WithTimeout(ctx, 2*time.Second)
			defer stop()
			ips[host], _ = net.DefaultResolver.LookupHost(ctx, host) // a name that does not resolve matches only itself
		}
		return ips[host]
	}
	for _, at := range known {
		other, otherPort, _ := net.SplitHostPort(at)
		// Two different names are two servers, even while they share an IP address.
		bothNames := net.ParseIP(host) == nil && net.ParseIP(other) == nil
		if otherPort != port || e.Matches(at) || bothNames {
			continue
		}
		if slices.ContainsFunc(lookup(other), func(ip string) bool { return slices.Contains(lookup(host), ip) }) {
			e.forms = append(e.forms, at)
		}
	}
}

// Matches reports whether an address stands for e. It is false until Resolve has run.
func (e *Endpoint) Matches(address string) bool {
	return slices.ContainsFunc(e.forms, func(form string) bool { return strings.EqualFold(form, address) })
}

// NotKnown is the note for a target that no Sentinel knows. That is not an error, so that
// the command can be repeated, but it may be a typing mistake.
func NotKnown(target, kind string, known []string) string {
	return fmt.Sprintf("No Sentinel that responded knows %s, so there was nothing to remove. %s", target, ListKnown(kind, known))
}

// ListKnown is a sentence with the addresses that the operator may have meant.
func ListKnown(kind string, known []string) string {
	slices.Sort(known)
	return fmt.Sprintf("Known %ss: %s.", kind, cmp.Or(strings.Join(slices.Compact(known), ", "), "none"))
}
