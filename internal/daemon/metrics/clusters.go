package metrics

import (
	dto "github.com/prometheus/client_model/go"

	"gosentinel/internal/rules/cluster"
	"gosentinel/sentinel/status"
)

// clusterColumns are metrics that each Redis Cluster has.
//
// Rule: CL-84.
var clusterColumns = []struct {
	name, help string
	value      func(c *status.ClusterOverview) int
}{
	{"gosentinel_cluster_masters", "Number of shards in the Redis Cluster.", func(c *status.ClusterOverview) int { return len(c.Shards) }},
	{"gosentinel_cluster_masters_up", "Number of cluster masters that this Sentinel sees as up.", func(c *status.ClusterOverview) int { return c.Up }},
	{"gosentinel_cluster_masters_needed", "Number of masters that must be up for a cluster election.", func(c *status.ClusterOverview) int { return c.Needed }},
	{"gosentinel_cluster_slots_covered", "Number of assigned hash slots, out of 16384.", func(c *status.ClusterOverview) int { return c.Covered }},
	{"gosentinel_cluster_slots_open", "Number of hash slots being migrated.", func(c *status.ClusterOverview) int { return c.Open }},
	{"gosentinel_cluster_nodes", "Number of nodes in all shards of the cluster.", func(c *status.ClusterOverview) int { return c.Nodes }},
	{"gosentinel_cluster_nodes_up", "Number of cluster nodes that this Sentinel sees as up.", func(c *status.ClusterOverview) int { return c.NodesUp }},
}

// clusterFamilies has all metrics of Redis Clusters; there are few.
func clusterFamilies(all []status.ClusterOverview) (out []*dto.MetricFamily) {
	take := func(f *family) {
		if x := f.take(); x != nil {
			out = append(out, x)
		}
	}
	for _, m := range clusterColumns {
		f := newFamily(m.name, m.help, dto.MetricType_GAUGE, "cluster_name")
		for k := range all {
			f.add(float64(m.value(&all[k])), all[k].Name)
		}
		take(f)
	}
	losses := newFamily("gosentinel_cluster_host_loss", "Number of cluster hosts, by the impact of losing that host now.", dto.MetricType_GAUGE, "cluster_name", "verdict")
	for k := range all {
		hosts := map[string]int{}
		for _, h := range all[k].Hosts {
			hosts[h.IfLost]++
		}
		for _, v := range []cluster.Verdict{cluster.LossNothing, cluster.LossSelf, cluster.LossRescue, cluster.LossAsk, cluster.LossNobody, cluster.LossData} {
			losses.add(float64(hosts[string(v)]), all[k].Name, string(v))
		}
	}
	take(losses)
	return out
}
