package names

import (
	"slices"
	"strings"

	"gosentinel/replication"
)

// addrKey is one spelling of an address.
type addrKey struct {
	host string // lower case
	port int
}

// Index finds values by address. Several may share one, because a server can be monitored under
// several master names. Call Init before use.
type Index[V comparable] struct {
	byHost map[addrKey][]V
	byIP   map[addrKey][]V
}

// Init makes an empty index.
func (x *Index[V]) Init() {
	x.byHost = map[addrKey][]V{}
	x.byIP = map[addrKey][]V{}
}

// Add adds v under the host, the IP and the alias of a.
func (x *Index[V]) Add(v V, a replication.Addr) {
	k := addrKey{strings.ToLower(a.Host), a.Port}
	x.byHost[k] = append(x.byHost[k], v)
	for _, ip := range [...]string{a.IP, a.Alias} {
		if ip != "" {
			k := addrKey{ip, a.Port}
			x.byIP[k] = append(x.byIP[k], v)
		}
	}
}

// Remove removes v, which was added with the address old.
func (x *Index[V]) Remove(v V, old replication.Addr) {
	take := func(from map[addrKey][]V, k addrKey) {
		rest := slices.DeleteFunc(from[k], func(other V) bool { return other == v })
		if len(rest) == 0 {
			delete(from, k)
			return
		}
		from[k] = rest
	}
	take(x.byHost, addrKey{strings.ToLower(old.Host), old.Port})
	if old.IP != "" {
		take(x.byIP, addrKey{old.IP, old.Port})
	}
	if old.Alias != "" {
		take(x.byIP, addrKey{old.Alias, old.Port})
	}
}

// Find returns a value with the same address as a, or the zero value. A match by IP is preferred
// to one by host, and among equal matches the one that was added first.
//
// Rule: B-1122, K-2.3.
func (x *Index[V]) Find(a replication.Addr) V {
	if a.IP != "" {
		if found := x.byIP[addrKey{a.IP, a.Port}]; len(found) > 0 {
			return found[0]
		}
	}
	if found := x.byHost[addrKey{strings.ToLower(a.Host), a.Port}]; len(found) > 0 {
		return found[0]
	}
	if found := x.byIP[addrKey{a.Alias, a.Port}]; len(found) > 0 {
		return found[0]
	}
	var none V
	return none
}

// All returns the values with the same address as a, compared by IP if a has one.
func (x *Index[V]) All(a replication.Addr) []V {
	if a.IP != "" {
		return x.byIP[addrKey{a.IP, a.Port}]
	}
	return x.byHost[addrKey{strings.ToLower(a.Host), a.Port}]
}
