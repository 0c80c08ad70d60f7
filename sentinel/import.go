package sentinel

import (
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/membership"
	"gosentinel/sentinel/internal/hello"
)

// An import or a restore makes the master a replica of another server during maintenance. A Sentinel
// reports that, and ignores the hellos that the source replicates.
//
// Rule: M-45.

// isImporting reports whether m replicates from outside its group after having been put in maintenance. It still holds
// after the maintenance has expired, because an import can take longer. Stamp is 0 only if maintenance was never set.
// A supervised server that has no role yet replicates from a placeholder address (Unassigned), which is no import.
func (c *Core) isImporting(m *master) bool {
	if m.options.Maintenance.Stamp == 0 || m.belongsToCluster() {
		return false
	}
	return c.sourceOf(&m.instance) == bestcopy.Outside && !membership.Unassigned(&m.info)
}

// mayFollowItsSupervisor reports whether m may only appear to import. After a restart, the supervisor that runs the server
// briefly points it to a loopback listener, so that it gets a replication backlog (M-25). That leaves its data and
// replication ID as they are. An import from the same host counts once its full sync begins.
func (m *master) mayFollowItsSupervisor() bool {
	in := &m.info
	return m.process.Unchecked && in.MasterHost == "127.0.0.1" && !in.Syncing && !in.Loading && m.hasGroupID()
}

// isImportedHello reports whether a hello may come from a source's Sentinel that uses the same master name. Such a
// hello arrives in the replication stream, and must be ignored, because it describes the source's group and not this one.
func (c *Core) isImportedHello(m *master, h *hello.Message, from *instance) bool {
	switch {
	case from == nil, m.belongsToCluster(), m.findPeer(h.RunID) != nil:
		return false
	case !c.inMaintenance(m) && !c.isImporting(m): // a hello can arrive before the INFO that shows an import
		return false
	}
	announced, known := c.cachedAddress(h.MasterIP, h.MasterPort)
	return !known || m.instanceAt(announced) == nil
}
