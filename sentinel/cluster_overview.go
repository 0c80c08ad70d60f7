package sentinel

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// HasCluster reports whether a Redis Cluster of that name is monitored.
//
// Rule: CL-6.
func (c *Core) HasCluster(name string) bool { return c.clusterNamed(name) != nil }

// ClusterOverviews gives some clusters in figures: at most n, from the one at an index on.
// It changes nothing.
//
// Rule: O-7, CL-84.
func (c *Core) ClusterOverviews(from, n int) []status.ClusterOverview {
	clusters := c.clusters[min(from, len(c.clusters)):min(from+n, len(c.clusters))]
	all := make([]status.ClusterOverview, len(clusters))
	for k, rc := range clusters {
		all[k] = c.clusterOverview(rc)
	}
	return all
}

func (c *Core) clusterOverview(rc *redisCluster) status.ClusterOverview {
	o := c.outlook(rc)
	x := status.ClusterOverview{Name: rc.name, Failover: rc.proto.options.ClusterFailover, Shards: []string{}, Needed: len(rc.shards)/2 + 1, Hosts: c.clusterHosts(rc, o)}
	for _, s := range o.Shards {
		x.Shards = append(x.Shards, s.Name)
		if s.Master == cluster.Up {
			x.Up++
		}
	}
	rc.eachNode(func(i *instance) {
		x.Nodes++
		if c.sight(i) == cluster.Up {
			x.NodesUp++
		}
	})
	if rc.view != nil {
		x.Covered, x.Open = rc.view.Covered, rc.openSlots()
	}
	x.State = c.clusterState(rc, x.Up)
	return x
}

// mayInherit reports whether a replica that is up counts as one that could be promoted: nothing that it
// has told since it is connected speaks against that.
func (c *Core) mayInherit(r *replica) bool {
	return !r.connected() || r.infoAt <= r.link.cmd.triedAt || c.decision(r.of).of(r).Rejection == ""
}

// idleWithout returns why Sentinels would not rescue a cluster that has lost a host, and the recommended action.
// Both are empty if they would.
//
// Rule: CL-81.
func (c *Core) idleWithout(rc *redisCluster, x *status.ClusterHost) (cause, fix string) {
	if rc.proto.options.ClusterFailover == "watch" {
		return "cluster-failover is watch", "run `SENTINEL SET " + syntax.RedisWord(rc.name) + " gosentinel-cluster-failover rescue` on each Sentinel"
	}
	for _, m := range rc.shards {
		if c.inMaintenance(m) && c.hostOf(m.currentInstance()) == x.Host {
			return m.name + " is in maintenance", "run `SENTINEL MAINTENANCE " + syntax.RedisWord(rc.name) + " OFF`"
		}
	}
	m := rc.shards[0] // all have the same Sentinels
	left, need := c.usable(m)-x.Voters, quorum.Need(m.voters(), m.options.Quorum)
	if left >= need {
		return "", ""
	}
	var down []string
	for _, p := range m.peers {
		if p.sdown && p.counts() && c.hostOf(&p.instance) != x.Host {
			down = append(down, c.replicaName(p.addr))
		}
	}
	helps := "add a Sentinel on another host"
	if down != nil {
		helps = "start the Sentinel at " + strings.Join(down, ", ")
	}
	return fmt.Sprintf("%d of %s would remain, %d needed", left, plural.Count(m.voters(), "Sentinel"), need), helps
}

// shardWithout returns why no node could serve a shard without a host, and the recommended action.
//
// Rule: CL-81.
func (c *Core) shardWithout(m *master, host string) (cause, fix string) {
	var down, others []string
	look := func(i *instance, why string) {
		switch name := c.replicaName(i.addr); {
		case c.hostOf(i) == host:
		case i.sdown:
			down = append(down, name)
		default:
			others = append(others, name+": "+why)
		}
	}
	look(&m.instance, "it is not a replica yet")
	for k, report := range c.decision(m).replicas() {
		look(&m.replicas[k].instance, report.Rejection)
	}
	why, helps := "all nodes of "+m.name+" are on that host", "add a replica on another host with "+c.addReplicaCommand(m)
	if others != nil {
		why = "no other node of " + m.name + " could be promoted (" + strings.Join(others[:min(len(others), reasonsTold)], "; ") + ")"
	} else if down != nil {
		why = "all other nodes of " + m.name + " are down"
	}
	if down != nil {
		helps = "start " + strings.Join(down, ", ")
	}
	return why, helps
}
