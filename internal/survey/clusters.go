package survey

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"gosentinel/sentinel"
)

// Clusters are the Redis Clusters that a Sentinel of ours watches, in the figures of the
// HTTP API. An original has none, nor has one that refuses to tell; the error is why
// nobody answered.
//
// Rule: CL-80.
func (a *Asker) Clusters(ctx context.Context, address string) ([]sentinel.ClusterOverview, error) {
	names, err := a.Ask(ctx, address, "SENTINEL", "CLUSTERS")
	if err != nil && Code(err) == "" {
		return nil, err
	}
	var commands [][]string
	list, _ := names.([]any)
	for _, name := range list {
		text, _ := name.(string)
		commands = append(commands, []string{"SENTINEL", "CLUSTER", text})
	}
	var all []sentinel.ClusterOverview
	for _, answer := range a.AskAll(ctx, address, commands) {
		if answer.Err == nil { // else it is gone, or the user may only list them
			all = append(all, clusterOf(answer.Value))
		}
	}
	return all, nil
}

// clusterNames are those of all Redis Clusters that some Sentinel watches. Who has no master with
// a name like that of a shard is not asked.
func (a *Asker) clusterNames(ctx context.Context, s *Survey) (all []string) {
	for i := range s.Sentinels {
		if at := &s.Sentinels[i]; at.Kind() == Ours && slices.ContainsFunc(at.Masters, func(m Master) bool { return strings.Contains(m.Name, "/") }) {
			names, _ := a.Ask(ctx, at.Address, "SENTINEL", "CLUSTERS") // who does not tell has none
			list, _ := names.([]any)
			for _, name := range list {
				if text, _ := name.(string); !slices.Contains(all, text) {
					all = append(all, text)
				}
			}
		}
	}
	return all
}

// align gives each shard of a cluster one name, that of the first Sentinel which watches the cluster:
// labels are settings of each Sentinel. Shards that have the same master are the same.
//
// Rule: CL-5, O-12.
func (s *Survey) align(clusters []string) {
	for _, cluster := range clusters {
		first := map[string]string{} // names by address
		for i := range s.Sentinels {
			masters := s.Sentinels[i].Masters
			isFirst := len(first) == 0
			for j := range masters {
				m := &masters[j]
				if of, _, _ := strings.Cut(m.Name, "/"); of != cluster {
					continue
				}
				at := m.Fields.Address()
				if isFirst {
					first[at] = m.Name
				} else if name := first[at]; name != "" && name != m.Name {
					m.Name, m.Called = name, m.Name
				}
			}
			slices.SortStableFunc(masters, func(x, y Master) int { return cmp.Compare(x.Name, y.Name) })
		}
	}
}

// clusterOf reads a reply of SENTINEL CLUSTER.
func clusterOf(answer any) sentinel.ClusterOverview {
	f := FieldsOf(answer)
	number := func(f Fields, name string) int { return int(f.Number(name)) }
	c := sentinel.ClusterOverview{
		Name: f["name"], State: f["state"], Failover: f["failover"], Up: number(f, "masters-up"), Needed: number(f, "masters-needed"),
		Covered: number(f, "slots-covered"), Open: number(f, "slots-open"), Shards: []string{}, Hosts: []sentinel.ClusterHost{},
	}
	for _, s := range ListOf(valueOf(answer, "shards")) {
		c.Shards = append(c.Shards, s["name"])
	}
	for _, n := range ListOf(valueOf(answer, "nodes")) {
		c.Nodes++
		if n["state"] == "up" {
			c.NodesUp++
		}
	}
	for _, h := range ListOf(valueOf(answer, "hosts")) {
		c.Hosts = append(c.Hosts, sentinel.ClusterHost{
			Host: h["host"], Masters: number(h, "masters"), Replicas: number(h, "replicas"), Sentinels: number(h, "sentinels"),
			IfLost: h["if-lost"], Means: h["means"], Cause: h["cause"], Fix: h["fix"],
		})
	}
	return c
}

// valueOf is one value of a reply of names and values in turn.
func valueOf(answer any, name string) any {
	list, _ := answer.([]any)
	for i := 0; i+1 < len(list); i += 2 {
		if list[i] == name {
			return list[i+1]
		}
	}
	return nil
}
