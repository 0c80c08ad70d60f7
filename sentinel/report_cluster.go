package sentinel

import (
	"strings"

	"gosentinel/sentinel/status"
)

// HasCluster reports whether a Redis Cluster of that name is monitored.
//
// Rule: CL-6.
func (c *Core) HasCluster(name string) bool { return c.clusterNamed(name) != nil }

// reportOrder records the start of the wait for the promotion of the chosen replica.
func (c *Core) reportOrder(m *master, chosen string) {
	if !m.failover.promoted.isNode() { // reportNodeOrder records what a cluster node is sent, if anything
		c.mark(m, "ordered", us, "promotion command sent to %s", chosen)
	}
}

// reportNodeOrder records a CLUSTER FAILOVER. mode is FORCE, TAKEOVER or absent.
func (c *Core) reportNodeOrder(m *master, r *replica, mode ...string) {
	if x := m.openReport; x != nil {
		x.mayHaveOrdered = true
	}
	c.mark(m, "ordered", us, "%s sent to %s", strings.Join(append([]string{"CLUSTER FAILOVER"}, mode...), " "), r.name)
}

// reportClusterPromotion records that the cluster has promoted r, provided that r is a
// master and no Sentinel can have sent it a command. It reports whether that is the case.
func (c *Core) reportClusterPromotion(m *master, r *replica) bool {
	x := m.openReport
	if x == nil || r == nil || r != c.successor(m) || !m.ofCluster() || x.mayHaveOrdered {
		return false
	}
	if x.Cause != status.CauseCluster {
		x.Cause = status.CauseCluster
		c.mark(m, "cluster_promoted", r.name, "the cluster promoted %s; the Sentinels only record the new master", r.name)
	}
	return true
}

// creditCluster removes from a finished report what would attribute the cluster's switch to this Sentinel.
func (x *openReport) creditCluster() {
	x.Role = "observer"
	if x.sdown == never {
		delete(x.Phases, "writable_us") // it would measure the recording, not an outage
	}
}
