package conf

import "slices"

// subject is a master or a cluster with what is to be judged of either.
type subject struct {
	*Options
	one, all string   // what is down, and what belongs to it
	line     []string // what the line begins with that has it watched
	peers    int      // other Sentinels that are known
	setting  func(option string) []string
}

// subjects are all masters and clusters.
func (r *reviewer) subjects() (list []subject) {
	for _, m := range r.state.Masters {
		list = append(list, subject{&m.Options, "master " + m.Name, "master " + m.Name, []string{"sentinel", "monitor", m.Name}, len(m.Sentinels),
			func(option string) []string { return []string{"sentinel", option, m.Name} }})
	}
	for _, c := range r.state.Clusters {
		peers := 0
		for _, s := range c.Shards {
			peers = max(peers, len(s.Sentinels))
		}
		list = append(list, subject{&c.Options, "a master of cluster " + c.Name, "cluster " + c.Name, []string{ownPrefix, "cluster", c.Name}, peers,
			func(option string) []string { return []string{ownPrefix, "cluster-set", c.Name, option} }})
	}
	return list
}

// option is the line that sets an option, and its values.
func (r *reviewer) option(s subject, name string) (place, aim) {
	words := s.setting(name)
	return r.find(words...), wordsFrom(len(words))
}

// sameCluster tells of clusters that have a node in common.
func (r *reviewer) sameCluster() {
	first := map[Endpoint]string{}
	for _, c := range r.state.Clusters {
		nodes := slices.Clone(c.Seeds)
		for _, s := range c.Shards {
			nodes = append(append(nodes, s.Addr), s.Replicas...)
		}
		at := slices.IndexFunc(nodes, func(node Endpoint) bool { other := first[node]; return other != "" && other != c.Name })
		if at >= 0 {
			r.warn(r.find(ownPrefix, "cluster", c.Name), wordsFrom(wordHost), "same-address", "remove the lines of one of the two clusters",
				"clusters %s and %s share a node, so its shard could be failed over twice", first[nodes[at]], c.Name)
		}
		for _, node := range nodes {
			if first[node] == "" {
				first[node] = c.Name
			}
		}
	}
}
