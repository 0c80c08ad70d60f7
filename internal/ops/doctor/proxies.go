package doctor

import (
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
	"gosentinel/replication"
)

// knownProxy is an embedded or standalone proxy.
type knownProxy struct {
	Fields
	at      *Sentinel // that reports it
	subject string    // of its findings
	source  string    // the command whose reply has the fields
}

// knownProxies returns the embedded proxies, and each standalone proxy once.
func (l *look) knownProxies() (all []knownProxy) {
	seen := map[string]bool{}
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		for _, p := range s.Proxies {
			all = append(all, knownProxy{Fields: p, at: s, subject: s.Address, source: "SENTINEL PROXY " + syntax.RedisWord(p["id"])})
		}
		for _, p := range s.Standalone {
			if seen[p["id"]] {
				continue
			}
			seen[p["id"]] = true
			all = append(all, knownProxy{Fields: p, at: s, subject: p["listen"], source: "CLIENT LIST"})
		}
	}
	return all
}

func (p *knownProxy) name() string { return proxyName(p.Fields, p.at) }

// proxyName uses the Sentinel's address for a proxy that has only TLS or read-only listeners.
func proxyName(proxy Fields, at *Sentinel) string {
	if proxy["listen"] == "" {
		return "the proxy " + proxy["id"] + " of " + at.Address
	}
	if host := proxy["host"]; host != "" && !strings.Contains(proxy["listen"], host) {
		return "the proxy on " + proxy["listen"] + " of host " + host // local proxies have the same address on every host
	}
	return "the proxy on " + proxy["listen"]
}

func (p *knownProxy) evidence(field string) string {
	return quote(p.at.Address, p.source, field+" "+p.Fields[field])
}

func (p *knownProxy) isFailingStandalone() bool {
	return p.subject != p.at.Address && p.Fields["master-error"] != ""
}

// masterFails reports whether the proxy's Sentinel cannot use the master either.
func (p *knownProxy) masterFails() bool {
	return slices.ContainsFunc(p.at.Masters, func(m Master) bool {
		_, hasError := m.ConnectionErrors[m.Fields.Address()]
		fails := hasError || m.Fields.Down() || m.Loading
		return m.Name == p.Fields["name"] && fails
	})
}

// proxiesWithoutMaster reports the standalone proxies that cannot reach a master that the Sentinels can use.
// A Sentinel reports its embedded ones itself.
//
// Rule: O-132.
func (l *look) proxiesWithoutMaster() {
	fix := note("check the route from the proxy's host to the master, the proxy's TLS settings and map lines, and the master's bind and protected-mode settings")
	for _, p := range l.knownProxies() {
		if p.isFailingStandalone() && !p.masterFails() {
			l.find(Error, p.subject, p.name()+" refuses commands for "+p.Fields["name"]+": "+p.Fields["master-error"], fix, p.evidence("master-error"))
		}
	}
}

// proxyConsequences names the standalone proxies that refuse commands because the master of g fails.
func (l *look) proxyConsequences(g group) (effects []string) {
	for _, p := range l.knownProxies() {
		if p.Fields["name"] == g.name && p.isFailingStandalone() && p.masterFails() {
			effects = append(effects, p.name()+" refuses commands")
		}
	}
	return effects
}

// proxyExposure reports the proxies that have found a server without a password behind them.
//
// Rule: O-133.
func (l *look) proxyExposure() {
	fix := note("require a password on the servers, and give it to their replicas (masterauth) and to the Sentinels (auth-pass); or make the proxy listen on a loopback address or a Unix socket")
	for _, p := range l.knownProxies() {
		server := p.Fields["exposed-server"]
		if server == "" {
			continue
		}
		sentence := p.name() + " exposes server " + server + ", which has no password, to the network; it connects over loopback, so protected mode does not apply to its clients"
		l.find(Warning, p.subject, sentence, fix, p.evidence("exposed-server"))
	}
}

// blockingACL reports the users whose blocking pops a proxy cannot move to a new master.
//
// Rule: M-39.
func (l *look) blockingACL() {
	proxies := l.knownProxies()
	for _, g := range l.groups {
		isProxied := slices.ContainsFunc(proxies, func(p knownProxy) bool {
			return g.name == p.Fields["name"] || l.target(g.name) == p.Fields["name"]
		})
		if isProxied {
			l.checkBlockingUsers(g)
		}
	}
}

const unblockCaveat = "CLIENT UNBLOCK also lets a user interrupt the blocking commands of other users; if it runs no blocking pop, give it -@blocking instead, " +
	"which also removes XREAD, XREADGROUP, WAIT and WAITAOF unless you allow them again"

func (l *look) checkBlockingUsers(g group) {
	fixes, evidence := map[string]script{}, map[string][]string{} // by user
	for _, i := range l.answering(g) {
		if i.UsersDenied {
			l.skip(i.Address, "ACL LIST is not permitted")
		}
		for name, user := range i.Users { // in any order: into maps
			missing := acl.MissingForBlockingPops(user.Rules, replication.VersionOf(i.Info))
			// The replicas' user needs write commands for Valkey's slot migration, but never uses the proxy.
			if len(missing) == 0 || name == i.Config["masteruser"] {
				continue
			}
			fixes[name] = steps(fixes[name], l.grant(i, name, missing...), l.aclSave(i))
			evidence[name] = append(evidence[name], quote(i.Address, "ACL LIST", name+" lacks "+strings.Join(missing, " ")))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(fixes)) {
		l.find(Warning, g.name+" user "+name, "the user "+name+" may run blocking pops such as BLPOP, but a switchover can close those connections to the proxy, "+
			"which needs CLIENT ID and CLIENT UNBLOCK to move them", steps(note(unblockCaveat), fixes[name]), evidence[name]...)
	}
}
