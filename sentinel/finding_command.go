package sentinel

import (
	"gosentinel/internal/rules/advice"
)

// This file gives the package advice its facts.
//
// Rule: O-142.

// advised describes the group of m for the steps of its findings.
func (c *Core) advised(m *master) advice.Group {
	g := advice.Group{Name: m.familyName(), IsCluster: m.shard != nil, Deployment: advice.SelfManaged}
	if m.hasSupervisedServer() {
		g.Deployment = c.supervisedDeployment(m)
	}
	return g
}

// renewalGroup returns the group whose tools renew this Sentinel's certificate.
func (c *Core) renewalGroup() advice.Group {
	// init and the chart give each group its own Sentinels.
	isOneCluster := len(c.clusters) == 1 && len(c.masters) > 0 && len(c.masters) == len(c.clusters[0].shards)
	if (len(c.masters) != 1 && !isOneCluster) || !c.expectsSupervisors(c.masters[0]) {
		return advice.Group{Deployment: advice.SelfManaged}
	}
	m := c.masters[0]
	return advice.Group{Name: m.familyName(), Deployment: c.supervisedDeployment(m)}
}

// supervisedDeployment tells init from a set-up, such as the Compose file, that only uses its supervisor.
func (c *Core) supervisedDeployment(m *master) advice.Deployment {
	deployment := advice.SupervisedAt(m.addr.Shown(c.announceHostnames))
	hasFilesOfInit := c.general.StateFile != "" && c.signsHellos()
	if deployment == advice.Init && !hasFilesOfInit {
		return advice.SelfManaged
	}
	return deployment
}

// respondingNode returns a master that is up and that the other nodes know, or else the first master.
func (rc *redisCluster) respondingNode() *instance {
	for _, m := range rc.shards {
		at := m.currentInstance()
		node := rc.nodeAt(at.addr)
		if !at.sdown && node != nil && !node.Missing {
			return at
		}
	}
	return rc.shards[0].currentInstance()
}
