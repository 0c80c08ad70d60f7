package conf

import (
	"cmp"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// warnAt warns about the current line. The log gets the position and the hint too,
// because it does not show the line.
func (l *loader) warnAt(code, text, hint string) {
	l.all.warn(l.here, code, text)
	l.all.suggest(hint)
	where := "line " + strconv.Itoa(l.here.n) + " of '" + cmp.Or(l.here.file, l.cfg.File) + "'"
	if l.here.file == "" && l.here.n >= l.optionsFrom {
		where = "command line"
	}
	l.cfg.Log = append(l.cfg.Log, LogLine{Level: '#', Text: "WARNING: " + where + ": " + text + "; " + hint, Ours: true})
}

// warnUnmatched reports settings that name a server, a zone or a master that the
// whole configuration does not have. They are not errors: it may appear later.
//
// Rule: O-75.
func (l *loader) warnUnmatched(ownLines []place) {
	if len(ownLines) == 0 {
		return
	}
	groups, all := l.cfg.State.groups()
	seen := map[string]bool{} // a state file can repeat a line
	for _, p := range ownLines {
		words := ownWords(p.text())
		key := strings.Join(words, "\n")
		if len(words) < 3 || seen[key] {
			continue
		}
		seen[key] = true
		l.begin(p)
		switch g := groups[words[1]]; {
		case words[0] == "zone-of":
			l.warnUnmatchedZone(words[1], all)
		case words[0] == ownProxy && len(words) == 4 && lower(words[2]) == "master":
			l.warnUnmatchedProxy(words[1], words[3])
		case words[0] == ownProxy && len(words) == 4 && lower(words[2]) == "cluster":
			if name := words[3]; !strings.ContainsAny(name, ":,.") && l.clusters[name] == nil && !l.all.hasFailed(name) {
				l.warnAt(codeNoMatch, "proxy "+words[1]+" routes to cluster '"+name+"', which this Sentinel does not monitor",
					"name a monitored cluster, or a node as <host>:<port>")
			}
		case g == nil:
		case words[0] == "prefer-zone":
			l.warnUnassignedZones(words[2], g)
		case words[0] == "candidate":
			l.warnUnmatchedCandidates(words[1], words[2], g)
		}
	}
}

// serverGroup is the servers that the configuration lists for a master or a cluster.
type serverGroup struct {
	options *Options
	servers map[netip.AddrPort]bool
	// partial is set while an unlisted address may still belong to the group: replicas
	// have not been discovered yet, or a server is known by a name.
	partial bool
}

func (g *serverGroup) add(m *Master) {
	g.partial = g.partial || len(m.Replicas) == 0
	for _, e := range append([]Endpoint{m.Addr}, m.Replicas...) {
		g.addServer(e)
	}
}

func (g *serverGroup) addServer(e Endpoint) {
	ip, err := netip.ParseAddr(e.Host)
	g.partial = g.partial || err != nil
	g.servers = add(g.servers, netip.AddrPortFrom(ip, uint16(e.Port)))
}

// groups returns the group of each master and cluster, and one of all servers.
func (s *State) groups() (byName map[string]*serverGroup, all *serverGroup) {
	byName, all = map[string]*serverGroup{}, &serverGroup{partial: len(s.Masters)+len(s.Clusters) == 0}
	put := func(name string, o *Options, masters ...*Master) {
		g := &serverGroup{options: o, partial: len(masters) == 0}
		for _, m := range masters {
			g.add(m)
			all.add(m)
			for _, peer := range m.Sentinels { // zone-of applies to them too
				all.addServer(peer.Addr)
			}
		}
		byName[name], all.partial = g, all.partial || g.partial
	}
	for _, m := range s.Masters {
		put(m.Name, &m.Options, m)
	}
	for _, c := range s.Clusters {
		put(c.Name, &c.Options, c.Shards...)
	}
	return byName, all
}

func (l *loader) warnUnmatchedCandidates(master, list string, g *serverGroup) {
	for _, typed := range syntax.List(list) {
		key := serverKey(typed)
		addr, err := netip.ParseAddrPort(key) // only the running Sentinel resolves names
		if err == nil && !g.partial && !g.servers[addr] && slices.ContainsFunc(g.options.Candidates, func(p Pair) bool { return p.Key == key }) {
			l.warnAt(codeNoMatch, "candidate "+key+" matches no known server of "+master, "use the address that SENTINEL REPLICAS shows")
		}
	}
}

func (l *loader) warnUnassignedZones(list string, g *serverGroup) {
	if zoneList(list) != g.options.PreferZone {
		return // overridden
	}
	for _, zone := range syntax.List(g.options.PreferZone) {
		if !slices.ContainsFunc(l.cfg.State.Zones, func(p Pair) bool { return p.Value == zone }) {
			l.warnAt(codeNoMatch, "prefer-zone '"+zone+"' matches no zone-of line, so it applies only to servers that report this availability-zone",
				"add '"+ownPrefix+" zone-of <address> "+zone+"'")
		}
	}
}

func (l *loader) warnUnmatchedZone(list string, all *serverGroup) {
	for _, key := range syntax.List(list) {
		network, err := netip.ParsePrefix(key)
		if ip, notIP := netip.ParseAddr(key); notIP == nil {
			network, err = ip.Prefix(ip.BitLen())
		}
		matches := all.partial
		for server := range all.servers { // any order
			matches = matches || network.Contains(server.Addr())
		}
		if err == nil && !matches || err != nil && strings.ContainsAny(key, "/:*") {
			l.warnAt(codeNoMatch, "zone-of "+key+" matches no known server", "use a server's IP address or host name without a port, or a network such as 10.0.1.0/24")
		}
	}
}

func (l *loader) warnUnmatchedProxy(id, master string) {
	usesOthers := slices.ContainsFunc(l.cfg.Proxies, func(p ProxyLine) bool {
		return len(p.Words) > 1 && p.Words[0] == id && lower(p.Words[1]) == "sentinel"
	})
	if usesOthers || l.masters[master] != nil || l.all.hasFailed(master) {
		return
	}
	var names []string
	for _, m := range l.cfg.State.Masters {
		names = append(names, m.Name)
	}
	hint := "add `sentinel monitor " + syntax.RedisWord(master) + " <ip> <port> <quorum>`"
	if meant := syntax.Nearest(master, names); l.clusters[family(master)] != nil {
		hint = "for a cluster, use the proxy's 'cluster' or 'cluster-shard' option"
	} else if meant != "" {
		hint = "did you mean '" + meant + "'?"
	}
	l.warnAt(codeNoMatch, "proxy "+id+" routes to master '"+master+"', which this Sentinel does not monitor", hint)
}
