package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/wire/syntax"
)

// clusters returns the Redis Clusters that gosentinels monitor, each as reported by the first one that
// knows its shards. Masters have the names that this Sentinel gives them.
func (f *Facts) clusters() (all []Cluster) {
	for i := range f.Sentinels {
		for _, c := range f.Sentinels[i].Clusters {
			if len(c.Shards) > 0 && !slices.ContainsFunc(all, func(o Cluster) bool { return o.Name == c.Name }) {
				all = append(all, c)
			}
		}
	}
	return all
}

// ofNodes reports whether the instances of a group are nodes of a Redis Cluster.
func (g *group) ofNodes() bool {
	return g.isShard || slices.ContainsFunc(g.instances, (*Instance).IsNode)
}

// target is the name under which commands configure a master: for a shard, that of its cluster.
//
// Rule: CL-2, CL-6, O-74.
func (l *look) target(name string) string {
	return cmp.Or(l.clusterOf(name), name)
}

// clusterOf returns the cluster of which a master is a shard, or "". A slash in its name proves nothing.
func (l *look) clusterOf(master string) string { return l.clusterByShard[master] }

// merge makes one finding of those that are the same for all shards of a cluster, with all
// commands that they name.
func merge(findings []Finding, clusters []Cluster) []Finding {
	for _, c := range clusters {
		if len(c.Shards) < 2 {
			continue
		}
		subject := func(f *Finding) (of string, isShard bool) {
			name, rest, _ := strings.Cut(f.Subject, " ")
			return strings.TrimSpace(c.Name + " " + rest), slices.Contains(c.Shards, name)
		}
		for i := 0; i < len(findings); i++ {
			first := findings[i]
			of, isShard := subject(&first)
			if !isShard {
				continue
			}
			same := func(f Finding) bool {
				if f.Severity != first.Severity || f.Sentence != first.Sentence {
					return false
				}
				other, ok := subject(&f)
				return ok && other == of
			}
			var alike []Finding
			for _, f := range findings {
				if same(f) {
					alike = append(alike, f)
				}
			}
			if len(alike) < len(c.Shards) {
				continue
			}
			one := Finding{Check: first.Check, Severity: first.Severity, Subject: of, Sentence: first.Sentence, Fix: first.Fix}
			for _, f := range alike {
				one.Evidence = append(one.Evidence, f.Evidence...)
				for line := range strings.SplitSeq(f.Fix, "\n") {
					if !slices.Contains(strings.Split(one.Fix, "\n"), line) {
						one.Fix += "\n" + line
					}
				}
			}
			findings = append(slices.DeleteFunc(slices.Clone(findings), same), one)
			i--
		}
	}
	return findings
}

func (l *look) clusterNode() {
	for _, g := range l.groups {
		if len(g.views) == 0 || g.isShard {
			continue
		}
		for _, i := range l.answering(g) {
			if !i.IsNode() {
				continue
			}
			at := g.newest().Fields
			l.find(Warning, g.name, "this Redis Cluster shard is monitored as a standalone master; Sentinels track the cluster's own failovers but cannot perform one",
				note(fmt.Sprintf("on every Sentinel, run SENTINEL REMOVE %s and add `#gosentinel cluster <name> %s %s %s` to its configuration file to monitor the whole cluster", syntax.RedisWord(g.name), syntax.RedisWord(at["ip"]), at["port"], at["quorum"])),
				quote(i.Address, "INFO cluster", "cluster_enabled 1"))
			break
		}
	}
}

func (l *look) clusterUnknown() {
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		for _, c := range s.Clusters {
			if c.State != "unknown" {
				continue
			}
			l.find(Error, c.Name+" at "+s.Address, "this Sentinel has not received the Redis Cluster's topology from any node, so it cannot monitor the cluster",
				steps(note("check that the node in `#gosentinel cluster "+syntax.RedisWord(c.Name)+"` is running and reachable, or add seeds with `#gosentinel cluster-seed "+syntax.RedisWord(c.Name)+" <host> <port>`. If the Sentinel's log shows that authentication fails:"),
					l.setAuthPass(s, c.Name).disabled()), quote(s.Address, "SENTINEL CLUSTER "+c.Name, "state unknown"))
		}
	}
}

func (l *look) hostLoss() {
	for _, c := range l.clusters() {
		for _, loss := range c.Fatal {
			why, fix := loss.Cause, note(loss.Fix)
			if loss.Verdict != "data" {
				fix = steps(fix, note("if one host runs most of the masters, the `moves` field of SENTINEL CLUSTER "+syntax.RedisWord(c.Name)+" lists which to move"))
			}
			l.find(Warning, c.Name, "this Redis Cluster would stay down without host "+loss.Host+": "+why, fix,
				quote(l.teller(c.Name), "SENTINEL CLUSTER "+c.Name, "host "+loss.Host+" if-lost "+loss.Verdict))
		}
	}
}

// teller is the Sentinel that told of a cluster.
func (l *look) teller(name string) string {
	for i := range l.Sentinels {
		if slices.ContainsFunc(l.Sentinels[i].Clusters, func(c Cluster) bool { return c.Name == name }) {
			return l.Sentinels[i].Address
		}
	}
	return ""
}
