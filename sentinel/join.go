package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/hello"
	"gosentinel/sentinel/internal/scripts"
)

// This file keeps a new host of a supervised group from looking like a failover. Its Sentinel starts
// with an address that may be long outdated, and a synchronous group admits its server by an election.
// A supervisor is the gosentinel process that runs a Redis server and registers it with the Sentinels. A seed is a
// master address that only the configuration file names.
//
// Rule: M-56, M-57.
// Departs: ADR 0002.

// hasSupervisedServer reports whether a supervisor has registered one of m's current processes. Findings then advise
// the commands of a supervised deployment, and replicas may be given the master's IP in place of its name.
func (m *master) hasSupervisedServer() bool {
	return m.process.IsSupervised || slices.ContainsFunc(m.replicas, func(r *replica) bool { return r.process.IsSupervised })
}

// expectsSupervisors reports whether m's servers run under supervisors. It also recognizes the configuration files of
// init and of the Helm chart, because the first hello can arrive before the first registration. No file of Redis
// Sentinel has these settings.
func (c *Core) expectsSupervisors(m *master) bool {
	if m.hasSupervisedServer() {
		return true
	}
	if m.belongsToCluster() || c.globalConf.StateFile == "" {
		return false
	}
	return c.globalConf.HelloAuth == conf.AuthRequire || len(m.options.Servers) > 0
}

// learnMaster replaces the configured address with the first one that a peer announces. It
// publishes the usual events, because clients and proxies may have been given the old address.
func (c *Core) learnMaster(m *master, p *peer, addr replication.Addr, h hello.Message) {
	c.setConfigEpoch(m, h.ConfigEpoch)
	m.addrIsSeed = true // setConfigEpoch has cleared it; it keeps the switch's events out of reports and scripts
	c.event(event.ConfigUpdateFrom, &p.instance, "")
	c.publishPeerSwitch(m, endpointText{h.MasterIP, h.MasterPort})
	c.switchMaster(m, addr, p.runID)
	m.switched.forgetTime() // this Sentinel does not know when the group's switch happened
	m.forgetSwitches()      // learning the master must not count toward failover-limit
	m.addrIsSeed = false
	c.dropHeldNotifications(m)
}

// isJoining reports whether this Sentinel has yet to learn the master of a supervised group. The first switch then only
// corrects the seed, and must not be reported as a failover.
func (c *Core) isJoining(m *master) bool { return m.addrIsSeed && c.expectsSupervisors(m) }

// notify passes a warning about m to the script queue, which may skip or delay it if a new host can explain it. That avoids alerts
// from the notification script for routine changes. A joining Sentinel and a change of synchronous members both cause such events.
func (c *Core) notify(t event.Type, e *event.Event, m *master) {
	warning := scripts.Warning{
		Type: t, Event: *e, Master: m.name, Script: m.options.NotificationScript, ConfigEpoch: m.configEpoch,
		IsSupervised: c.expectsSupervisors(m), HasSeedAddress: m.addrIsSeed, IsMasterDown: m.sdown, ChangesMembers: m.changesMembers(),
	}
	if c.scripts.Notify(warning, c.now.Mono) {
		c.touch(&c.scripts)
	}
}

// dropHeldNotifications cancels the delayed notifications of m after a new configuration has turned out to be routine.
// It keeps them if the master is down, because they are then about a real outage.
func (c *Core) dropHeldNotifications(m *master) {
	if m.sdown || len(c.scripts.Jobs()) == 0 {
		return
	}
	c.scripts.DropHeld(m.name)
	c.touch(&c.scripts)
}

// loadSeed records whether only the configuration file names the master's address. A config epoch or a known peer in the
// file shows that this Sentinel has been part of the group before, so it is not joining.
func (m *master) loadSeed(f *conf.Master) { m.addrIsSeed = f.ConfigEpoch == 0 && len(f.Sentinels) == 0 }

// confirmAddr records that the master's address is known from more than the configuration file. This Sentinel has voted,
// has a config epoch or has seen the master role there, so a later switch is a real failover.
func (m *master) confirmAddr() { m.addrIsSeed = false }
