package doctor

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/syntax"
)

// deadReplicaAfter is how long a replica must be down before it is assumed not to return.
const deadReplicaAfter = time.Hour

func (l *look) staleReplicas() {
	for _, g := range l.unlessLoading() {
		master := g.master(l)
		for _, v := range g.views {
			for _, r := range v.Replicas {
				if r.Millis("s-down-time") < deadReplicaAfter {
					continue
				}
				if master == nil || len(master.Info) == 0 {
					l.skipInstance(master, g.name, "could not read the master's replica list")
					continue
				}
				if slices.ContainsFunc(listed(master), func(a string) bool { return l.same(a, r.Address()) }) {
					continue
				}
				fix := l.reset(v)
				if v.at.Ours {
					fix = l.forget(g, v, "REPLICA", r["ip"], r["port"])
				}
				l.find(Warning, g.name+" at "+v.at.Address, "replica "+r.Address()+" has been down for "+r.Millis("s-down-time").Round(time.Minute).String()+", and the master does not list it", fix,
					quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()+", s-down-time "+r["s-down-time"]), quote(master.Address, "INFO replication", strings.Join(listed(master), " ")))
			}
		}
	}
}

// following is the address that a replica replicates from.
func following(r Fields) string { return reply.Join(r["master-host"], r["master-port"]) }

// listed are the addresses of the replicas that an instance has.
func listed(i *Instance) (addresses []string) {
	for n := range i.Info.Number("connected_slaves") {
		f := Fields{}
		for pair := range strings.SplitSeq(i.Info[fmt.Sprintf("slave%d", n)], ",") {
			name, value, _ := strings.Cut(pair, "=")
			f[name] = value
		}
		addresses = append(addresses, f.Address())
	}
	return addresses
}

func (l *look) crossedMasters() {
	type use struct {
		address, group, role string
		at                   *Sentinel
	}
	var uses []use
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		uses = append(uses, use{v.Fields.Address(), g.name, "the master", v.at})
		for _, r := range v.Replicas {
			if !r.Down() {
				uses = append(uses, use{r.Address(), g.name, "a replica", v.at})
			}
		}
	}
	first := map[string]use{}
	var crossed [][2]string
	for _, u := range uses {
		host, port := split(u.address)
		key := reply.Join(l.host(host), port)
		other, taken := first[key]
		if !taken {
			first[key] = u
			continue
		}
		pair := [2]string{other.group, u.group}
		if other.group == u.group || slices.Contains(crossed, pair) {
			continue // of two groups one instance shows it
		}
		crossed = append(crossed, pair)
		wrong := u
		if truly := l.follows(u.address); truly == u.group {
			wrong = other
		}
		l.find(Error, u.address, fmt.Sprintf("this instance is both %s of %s and %s of %s, so their failovers conflict", other.role, other.group, u.role, u.group),
			steps(note("an address may have been reused, and the replication topology suggests that "+wrong.group+" is the wrong entry. If so, run on every Sentinel:"),
				l.onSentinel(wrong.at, "REMOVE", l.target(wrong.group)).disabled(),
				note("then monitor it at the correct address, and restore its settings, which REMOVE discards")),
			quote(other.at.Address, "SENTINEL MASTER "+other.group, u.address), quote(u.at.Address, "SENTINEL MASTER "+u.group, u.address))
	}
}

// follows is the group whose master an instance replicates from, or "".
func (l *look) follows(address string) string {
	for i := range l.Instances {
		info := l.Instances[i].Info
		if !l.same(l.Instances[i].Address, address) || info["master_host"] == "" {
			continue
		}
		from := reply.Join(info["master_host"], info["master_port"])
		for _, g := range l.groups {
			if len(g.views) > 0 && l.same(g.newest().Fields.Address(), from) {
				return g.name
			}
		}
	}
	return ""
}

// isHere reports whether host is a loopback or an unspecified address. Both refer to the machine that
// uses them.
func isHere(host string) (loopback, none bool) {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback(), err == nil && ip.IsUnspecified()
}

// leadsHome reports whether host is unspecified, or is loopback although some nodes are remote. A node
// that dials it reaches its own machine.
func (l *look) leadsHome(host string) bool {
	loopback, none := isHere(l.host(host))
	return none || loopback && l.hasRemoteNode
}

// far reports whether any member of a group is known by a remote address.
func (g *group) far(l *look) bool {
	return slices.ContainsFunc(g.views, func(v view) bool {
		return slices.ContainsFunc(slices.Concat([]Fields{v.Fields}, v.Replicas, v.Sentinels), func(f Fields) bool {
			loopback, none := isHere(l.host(f["ip"]))
			return !loopback && !none
		})
	})
}

func (l *look) announcedLoopback() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.widest()
		far := g.far(l)
		for i, f := range slices.Concat([]Fields{v.Fields}, v.Replicas, v.Sentinels) {
			// A name is not resolved, because Debian maps each host's own name to 127.0.1.1.
			loopback, none := isHere(f["ip"])
			if !none && !(loopback && far) {
				continue
			}
			kind, command, fix := "replica", "REPLICAS", "set `replica-announce-ip <routable address>` in that replica's configuration file, restart it, and forget its old address"
			switch {
			case i == 0:
				kind, command, fix = "master", "MASTER", "stop all Sentinels, put the master's routable address in the line that monitors "+l.target(g.name)+" in each configuration file, and start them"
			case i > len(v.Replicas):
				kind, command, fix = "Sentinel", "SENTINELS", "on that Sentinel: SENTINEL CONFIG SET announce-ip <routable address>"
				if l.isSupervised(g.name) {
					fix = "give that Sentinel a routable address in `sentinel announce-ip`"
				}
			}
			l.find(Error, f.Address(), "a "+kind+" of "+g.name+" announces a loopback or unspecified address, which other hosts cannot reach", note(fix),
				quote(v.at.Address, "SENTINEL "+command+" "+g.name, "ip "+f["ip"]+" port "+f["port"]))
			l.addConsequences(f.Address())
		}
	}
}

func (l *look) announcedReplica() {
	for _, g := range l.unlessLoading() {
		master := g.master(l)
		if g.ofNodes() {
			continue // their addresses are those of the cluster
		}
		if master == nil || len(master.Info) == 0 {
			l.skipInstance(master, g.name, "could not read the master's replica list")
			continue
		}
		said := listed(master)
		for _, r := range g.newest().Replicas {
			follows := l.same(following(r), master.Address)
			if r.Down() || !follows || r["master-link-status"] != "ok" || slices.ContainsFunc(said, func(a string) bool { return l.same(a, r.Address()) }) {
				continue
			}
			i := l.instance(g, r.Address())
			fix := steps(l.setOption(i, "replica-announce-ip", r["ip"]), l.configSet(i, "replica-announce-port", r["port"]),
				note("a replica announces its address only when it connects"), l.onInstance(i, "CLIENT", "KILL", "TYPE", "master"))
			if l.isSupervised(i.Address) { // all hosts share the file, so it cannot name one address
				fix = note("make this server announce " + r.Address() + ", and restart it; a group from init needs `replica-announce-ip @HOST@`")
			}
			l.find(Error, r.Address(), "Sentinels know this replica of "+g.name+" by a different address than its master does; after a failover it will be listed twice",
				fix, quote(g.newest().at.Address, "SENTINEL REPLICAS "+g.name, r.Address()), quote(master.Address, "INFO replication", strings.Join(said, " ")))
		}
	}
}

func isName(host string) bool {
	_, err := netip.ParseAddr(host)
	return err != nil && host != ""
}

func (l *look) mixedNames() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		for _, r := range v.Replicas {
			if isName(r["ip"]) == isName(v.Fields["ip"]) {
				continue
			}
			l.find(Warning, g.name, "some instances are known by host name and others by IP address, so one instance can be listed twice",
				note("set `sentinel resolve-hostnames yes` and `sentinel announce-hostnames yes` on every Sentinel, and `replica-announce-ip <name>` on every instance"),
				quote(v.at.Address, "SENTINEL MASTER "+g.name, v.Fields.Address()), quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()))
			break
		}
	}
}

// slowName is how long a look-up may take that does not hold a failover up.
const slowName = 200 * time.Millisecond

func (l *look) dns() {
	for _, n := range l.Names {
		problem := ""
		switch {
		case n.Failure != "":
			problem = "does not resolve: " + n.Failure
		case n.Slowest > slowName:
			problem = "takes " + n.Slowest.Round(time.Millisecond).String() + " to resolve"
		case slices.ContainsFunc(n.Answers, func(a []string) bool { return !slices.Equal(a, n.Answers[0]) }):
			problem = "resolves to different addresses on repeated lookups"
		case len(n.Answers) > 0 && len(n.Answers[0]) > 1:
			problem = fmt.Sprintf("has %d addresses; the first that responds is used", len(n.Answers[0]))
		default:
			continue
		}
		l.find(Warning, n.Host, "this host name "+problem, note("give each name one address, and use a resolver close to the Sentinels or /etc/hosts"), quote("this host", "DNS lookup of "+n.Host, fmt.Sprint(n.Answers)))
	}
}

// allZero reports whether priority 0 rules out every replica. It needs one that is running, because a
// supervisor sets priority 0 just before it stops its server.
func (v view) allZero() bool {
	hasRunning := slices.ContainsFunc(v.Replicas, func(r Fields) bool { return !r.Down() })
	return hasRunning && !slices.ContainsFunc(v.Replicas, func(r Fields) bool { return r["slave-priority"] != "0" })
}

func (l *look) noCandidate() {
	for _, g := range l.unlessLoading() {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		if l.skipUndiscovered(g, g.widest()) {
			continue
		}
		if v.allZero() {
			continue // priority-zero says it
		}
		if v.Standings == nil && len(v.Replicas) > 0 {
			l.skip(g.name, "no Sentinel reported which replicas are eligible for promotion")
			continue
		}
		var fit, fixes []string
		isLockedOut := false
		evidence := []string{quote(v.at.Address, "SENTINEL MASTER "+g.name, "num-slaves "+v.Fields["num-slaves"])}
		for _, s := range v.Standings {
			if s.Fit {
				fit = append(fit, s.Replica)
				continue
			}
			if l.shut(g, s.Replica) || l.tlsBlocked(s.Replica) != nil {
				isLockedOut = true
				continue
			}
			fixes = append(fixes, s.Replica+": "+s.Because)
			evidence = append(evidence, quote(v.at.Address, "SENTINEL REPLICAS "+g.name, s.Replica+": "+s.Because))
		}
		more := "start another server with `replicaof " + syntax.RedisWord(v.Fields["ip"]) + " " + v.Fields["port"] + "` and the same passwords and TLS settings"
		if g.ofNodes() {
			more = "add another replica: redis-cli --cluster add-node NEW_HOST:PORT " + syntax.ShellWord(v.Fields.Address()) + " --cluster-slave"
		}
		spare := Warning
		if l.isSupervised(g.name) {
			more = "to add a server, " + l.withGroupName(addHost)
			if g.isShard {
				more = l.withGroupName("to join the shard's other node, run `gosentinel apply NAME`")
			}
			if len(v.Replicas) == 1 {
				spare = Info // the group was created with two servers, as one with a witness is
			}
		}
		if fixes != nil {
			more = "fix the ineligible replicas: " + strings.Join(fixes, "; ")
		}
		switch {
		case isLockedOut: // sentinel-auth or tls-mismatch has the cause
		case len(fit) == 0:
			l.find(Error, g.name, "no replica can be promoted, so failover is impossible", note(more), evidence...)
		case len(fit) == 1 && !g.ofNodes(): // in a cluster that is usual: see host-loss
			l.find(spare, g.name, "only "+fit[0]+" can be promoted; no eligible replica remains after one failover", note(more), append(evidence, quote(v.at.Address, "SENTINEL REPLICAS "+g.name, "eligible: "+fit[0]))...)
		}
	}
}

func (l *look) priorityZero() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		var zero script
		var left, evidence []string
		for _, r := range v.Replicas {
			evidence = append(evidence, quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()+" slave-priority "+r["slave-priority"]))
			if r["slave-priority"] == "0" {
				zero = steps(zero, l.configSet(l.instance(g, r.Address()), "replica-priority", "100"))
			} else {
				left = append(left, l.host(r["ip"]))
			}
		}
		switch {
		case v.allZero():
			l.find(Error, g.name, "all replicas have priority 0, so none can be promoted", zero, evidence...)
		case len(zero) > 0 && len(left) == 1 && left[0] == l.host(v.Fields["ip"]):
			l.find(Warning, g.name, "the only replica with a non-zero priority is on the master's host and would fail with it", zero, evidence...)
		}
	}
}

// replicate points a replica at the master of g.
func (l *look) replicate(g group, r Fields) script {
	i, master := l.instance(g, r.Address()), g.newest().Fields
	return steps(l.onInstance(i, "REPLICAOF", master["ip"], master["port"]), l.persist(i))
}

func (l *look) cascade() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		for _, r := range v.Replicas {
			from := following(r)
			if r.Down() || g.ofNodes() || !slices.ContainsFunc(v.Replicas, func(o Fields) bool { return l.same(o.Address(), from) }) {
				continue
			}
			fix := l.replicate(g, r)
			if g.isSynchronous() {
				fix = note("the Sentinels repoint it automatically; in synchronous mode, a manual REPLICAOF during a failover can erase acknowledged writes")
			}
			l.find(Warning, r.Address(), "this replica replicates from another replica, "+from+", instead of the master (chained replication)",
				fix, quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()+" master-host "+r["master-host"]+" master-port "+r["master-port"]))
		}
	}
}

func (l *look) twoMasters() {
	for _, g := range l.groups {
		if len(g.views) == 0 {
			continue
		}
		v := g.newest()
		for _, r := range v.Replicas {
			if r.Down() || r["role-reported"] != "master" || g.ofNodes() { // Sentinels follow the cluster
				continue
			}
			l.find(Error, r.Address(), fmt.Sprintf("possible split-brain: this instance reports the master role, but %s is the master of %s in config epoch %s; writes to this instance will be lost", v.Fields.Address(), g.name, v.Fields["config-epoch"]),
				steps(note("save any data that only this instance has, since the following discards it:"), l.replicate(g, r).disabled()),
				quote(v.at.Address, "SENTINEL REPLICAS "+g.name, r.Address()+" role-reported master"))
		}
	}
}
