package doctor

import (
	"slices"
	"strings"
)

// index lets a check look up one shard or address without reading the facts of all groups.
type index struct {
	clusterByShard map[string]string
	mostPeers      map[clusterView]int // the most peers that a Sentinel knows at any shard
	instancesAt    addressIndex        // positions in Instances
	groupsAt       addressIndex        // positions in groups, by each address that a view names
	hasRemoteNode  bool                // some group has an address that is neither loopback nor unspecified
}

type clusterView struct {
	at      *Sentinel
	cluster string
}

type endpoint struct{ host, port string }

// addressIndex has ascending positions in a list, under each alias of their addresses.
type addressIndex map[endpoint][]int

// aliases returns an address and what it resolves to. Two addresses that are the same share an alias.
func (l *look) aliases(address string) []endpoint {
	host, port := split(address)
	all := []endpoint{{host, port}}
	for _, ip := range l.resolved[host] {
		all = append(all, endpoint{ip, port})
	}
	return all
}

// record must get the positions in ascending order.
func (l *look) record(x addressIndex, address string, position int) {
	for _, alias := range l.aliases(address) {
		if known := x[alias]; len(known) == 0 || known[len(known)-1] != position {
			x[alias] = append(known, position)
		}
	}
}

// candidates returns, in ascending order, every position that has the same address. It can return
// others too, so the caller still compares.
func (l *look) candidates(x addressIndex, address string) (positions []int) {
	for _, alias := range l.aliases(address) {
		positions = append(positions, x[alias]...)
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}

// indexClusters keeps the first cluster that lists a shard.
func (l *look) indexClusters() {
	l.clusterByShard, l.mostPeers = map[string]string{}, map[clusterView]int{}
	for i := range l.Sentinels {
		for _, c := range l.Sentinels[i].Clusters {
			for _, shard := range c.Shards {
				if _, known := l.clusterByShard[shard]; !known {
					l.clusterByShard[shard] = c.Name
				}
			}
		}
	}
	for i := range l.Sentinels {
		s := &l.Sentinels[i]
		for j := range s.Masters {
			key := clusterView{s, l.clusterOf(s.Masters[j].Name)}
			l.mostPeers[key] = max(l.mostPeers[key], len(s.Masters[j].Sentinels))
		}
	}
}

// indexAddresses needs the groups in their final order.
func (l *look) indexAddresses() {
	l.instancesAt, l.groupsAt = addressIndex{}, addressIndex{}
	l.hasRemoteNode = slices.ContainsFunc(l.groups, func(g group) bool { return g.far(l) })
	for k := range l.Instances {
		l.record(l.instancesAt, l.Instances[k].Address, k)
	}
	for k, g := range l.groups {
		for _, v := range g.views {
			for _, f := range slices.Concat([]Fields{v.Fields}, v.Replicas, v.Sentinels) {
				l.record(l.groupsAt, f.Address(), k)
			}
			for address := range v.TLSFailures { // order does not matter
				l.record(l.groupsAt, address, k)
			}
		}
	}
}

// findingIndex lets ByCause look up the findings that a problem can explain.
type findingIndex struct {
	all       []*Finding
	remaining []int            // includes every position that is not linked
	bySubject addressIndex     // for subjects that are processes
	byTarget  map[string][]int // by the master or cluster of the subject, and of the relayed finding
}

func (l *look) indexFindings(results []Result) *findingIndex {
	x := &findingIndex{bySubject: addressIndex{}, byTarget: map[string][]int{}}
	for _, r := range results {
		for j := range r.Findings {
			f, k := &r.Findings[j], len(x.all)
			x.all, x.remaining = append(x.all, f), append(x.remaining, k)
			l.record(x.bySubject, f.Subject, k)
			subject, _, _ := strings.Cut(f.Subject, " at ")
			for _, target := range []string{l.target(subject), l.target(f.relayed.Master)} {
				x.byTarget[target] = append(x.byTarget[target], k)
			}
		}
	}
	return x
}

func (x *findingIndex) isLinked(position int) bool { return x.all[position].isLinked() }

// unlinked returns the ascending positions of the findings that are neither a cause nor a symptom.
func (x *findingIndex) unlinked() []int {
	x.remaining = slices.DeleteFunc(x.remaining, x.isLinked)
	return x.remaining
}

// findingsAbout returns the ascending positions of the unlinked findings about a group, its cluster or
// some addresses. It can return others too, so the caller still compares.
func (l *look) findingsAbout(x *findingIndex, g group, addresses []string) []int {
	target := l.target(g.name)
	x.byTarget[target] = slices.DeleteFunc(x.byTarget[target], x.isLinked) // all shards of a cluster read this list
	positions := slices.Clone(x.byTarget[target])
	for _, address := range addresses {
		positions = append(positions, l.candidates(x.bySubject, address)...)
	}
	slices.Sort(positions)
	return slices.Compact(positions)
}
