package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/escape"
	"gosentinel/sentinel/status"
)

// selection is what the arguments of status stand for.
type selection struct {
	clusters   []status.ClusterOverview
	masters    []string // the arguments, with each cluster replaced by its shards
	notChecked []string // why a cluster is missing from clusters
}

// Rule: CL-6.
func (s *session) selectClusters(ctx context.Context, names []string) (selection, error) {
	all, denied, err := s.Clusters(ctx, s.first)
	chosen := selection{masters: names}
	isWanted := func(cluster string) bool { return len(names) == 0 || slices.Contains(names, cluster) }
	expand := func(cluster string, shards []string) {
		i := slices.Index(chosen.masters, cluster)
		if i >= 0 && len(shards) > 0 {
			chosen.masters = slices.Concat(chosen.masters[:i], shards, chosen.masters[i+1:])
		}
	}
	for _, c := range all {
		if isWanted(c.Name) {
			chosen.clusters = append(chosen.clusters, c)
			expand(c.Name, c.Shards)
		}
	}
	for _, c := range denied {
		if isWanted(c.Name) {
			chosen.notChecked = append(chosen.notChecked, s.first+": "+c.String())
			expand(c.Name, s.shardsByName(ctx, c.Name))
		}
	}
	return chosen, err
}

// shardsByName finds a cluster's shards without SENTINEL CLUSTER.
func (s *session) shardsByName(ctx context.Context, cluster string) (shards []string) {
	for _, m := range s.Sentinel(ctx, s.first, survey.Query{}).Masters {
		if strings.HasPrefix(m.Name, cluster+"/") {
			shards = append(shards, m.Name)
		}
	}
	return shards
}

var clusterMarks = map[string]mark{"up": fine, "degraded": warning, "rescuing": busy, "down": trouble, "unknown": trouble}

// lossCauses describes the if-lost codes of hosts that a cluster cannot survive losing.
var lossCauses = map[string]string{
	string(cluster.LossAsk):    "needs manual failover",
	string(cluster.LossNobody): "no automatic failover",
	string(cluster.LossData):   "only copy of a shard",
}

func clustersTable(all []status.ClusterOverview) *table {
	t := &table{names: []string{"CLUSTER", "STATE", ">MASTERS", ">SLOTS", ">NODES", "HOST LOSS"}, spare: []string{">SLOTS", ">NODES"}}
	for i := range all {
		c := &all[i]
		m, known := clusterMarks[c.State]
		var losses []string
		for _, h := range c.Hosts {
			if h.Fatal() {
				losses = append(losses, h.Host+" ("+cmp.Or(lossCauses[h.IfLost], h.IfLost)+")")
			}
		}
		then := "tolerated"
		switch {
		case c.State == "unknown":
			then = "unknown: no node has returned the topology"
		case len(losses) > 0:
			then = "outage: " + strings.Join(losses, ", ")
		}
		if !known || m == fine && len(losses) > 0 {
			m = warning
		}
		t.add(m, c.Name, c.State, fmt.Sprintf("%d/%d (%d)", c.Up, len(c.Shards), c.Needed), fmt.Sprint(c.Covered), fmt.Sprintf("%d/%d", c.NodesUp, c.Nodes), then)
	}
	return t
}

// explainCluster asks for the explanations of all shards of a cluster, and for the
// sentences about it; nil if there is no cluster of that name.
func (s *session) explainCluster(ctx context.Context, name string) (shards []*status.Explanation, text string) {
	answers := s.AskAll(ctx, s.first, [][]string{{"SENTINEL", "EXPLAIN", name, "JSON"}, {"SENTINEL", "EXPLAIN", name}})
	if answers[0].Err != nil || escape.Unmarshal([]byte(answers[0].Text()), &shards) != nil {
		return nil, ""
	}
	return shards, answers[1].Text()
}

func (s *session) printCluster(ctx context.Context, shards []*status.Explanation, text string) error {
	out := s.cmd.OutOrStdout()
	print := func() error {
		names := []string{}
		for _, e := range shards {
			names = append(names, e.Master)
		}
		_, err := s.printDiagnosis(ctx, names)
		if err != nil {
			return err
		}
		return s.painter().reasons(out, s.withOptions(text))
	}
	if s.form.output == "json" {
		print = func() error { return writeJSON(out, shards) }
	}
	if err := print(); err != nil {
		return err
	}
	if len(shards) == 0 || slices.ContainsFunc(shards, func(e *status.Explanation) bool { return !e.Ready }) {
		return &failure{status: statusNotSo}
	}
	return nil
}
