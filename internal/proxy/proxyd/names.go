package proxyd

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"gosentinel/internal/proxy/engine"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/sys/tlsconf"
	"gosentinel/internal/wire/certname"
)

// Bounds of serverNames. The tracker notes the addresses in use again at each update.
const (
	maxNamedAddresses  = 4 * nodesMost
	maxNamesPerAddress = 8
)

// serverNames checks the names in the certificates of servers and Sentinels. The proxy dials IP addresses, so it
// keeps the announced hosts that have led to each. The zero value is ready, and safe for concurrent use.
//
// Rule: B-125, B-127.
type serverNames struct {
	memory tlsconf.AddressMemory

	mu     sync.Mutex
	routes map[string]route // by the dialled address
}

type route struct {
	hosts []string // oldest first

	// What the cluster last reported about its node at this address, with times of engine.Now.
	isGone    bool
	aliveAt   time.Duration // it has replied to another node since
	expiresAt time.Duration // without a newer report, nothing is known
}

// protect adds the check to configurations that are not in use yet.
func (n *serverNames) protect(k *configs, set *Settings) {
	policy, parent := set.TLS.Names, parentAddress(set)
	if k.master != nil {
		k.master = tlsconf.WithNameCheck(k.master, func(c certname.Certificate, address string) error {
			return n.memory.CheckAt(engine.Now(), policy, c, n.target("servers", address))
		})
	}
	if k.sentinels != nil {
		k.sentinels = tlsconf.WithNameCheck(k.sentinels, func(c certname.Certificate, address string) error {
			if parent != "" && address == parent {
				return nil
			}
			return n.memory.CheckAt(engine.Now(), policy, c, n.target("", address))
		})
	}
}

// parentAddress returns where an embedded proxy reaches its own Sentinel, or "". The Sentinel holds that
// socket while the proxy runs, and its certificate need not name a loopback or bind address.
func parentAddress(set *Settings) string {
	if set.Parent == nil || len(set.Sentinels) != 1 {
		return ""
	}
	at, err := netip.ParseAddrPort(set.Sentinels[0])
	own, _ := net.InterfaceAddrs() // without them, the certificate is checked as usual
	isOwn := func(a net.Addr) bool {
		prefix, _ := netip.ParsePrefix(a.String())
		return prefix.Addr() == at.Addr()
	}
	if err != nil || !at.Addr().IsLoopback() && !slices.ContainsFunc(own, isOwn) {
		return ""
	}
	return set.Sentinels[0]
}

func (n *serverNames) target(group, address string) certname.Target {
	n.mu.Lock()
	defer n.mu.Unlock()
	t, r := tlsconf.TargetAt(group, address), n.routes[address]
	t.Hosts = slices.Concat(r.hosts, t.Hosts)
	switch {
	case engine.Now() >= r.expiresAt: // the proxy must be able to return to a cluster whose certificates have all changed
	case r.isGone:
		t.Standing = certname.Unlisted
	default:
		t.Standing, t.AliveAt = certname.Listed, r.aliveAt
	}
	return t
}

// note records that an announced address is reached at another.
func (n *serverNames) note(announced, dialled string) {
	if announced != dialled {
		host, _, _ := net.SplitHostPort(announced)
		n.update(dialled, func(r *route) { r.add(host) })
	}
}

// noteNode records what a node of the cluster reports about another. A node closes a link that has had no reply
// for half of the node timeout.
func (n *serverNames) noteNode(dialled string, node *cluster.Node, timeout, validFor time.Duration) {
	n.update(dialled, func(r *route) {
		now := engine.Now()
		r.isGone, r.expiresAt = node.Failed || node.Lost, now+validFor
		if node.Linked {
			r.aliveAt = now - timeout/2
		}
		r.add(node.Name)
	})
}

func (r *route) add(host string) {
	if host != "" && !slices.Contains(r.hosts, host) {
		r.hosts = append(r.hosts[max(0, len(r.hosts)+1-maxNamesPerAddress):], host)
	}
}

func (n *serverNames) update(address string, change func(*route)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.routes == nil || len(n.routes) >= maxNamedAddresses {
		n.routes = map[string]route{}
	}
	r := n.routes[address]
	change(&r)
	n.routes[address] = r
}
