package sentinel

import (
	"gosentinel/internal/rules/external"
	"gosentinel/replication"
)

// findUnmappedMaster reports a master that clients of the external port cannot discover.
//
// Rule: K-2.29.
func (c *Core) findUnmappedMaster(m *master, add addFinding) {
	if c.general.ExternalPort == 0 {
		return
	}
	at := m.current()
	_, _, mapped := external.Map(c.general.ExternalAddresses).Server(at.Shown(c.announceHostnames), itoa(at.Port))
	if !mapped {
		add(findingUnmappedMaster, &m.instance, "the master has no external address, so clients of external-port %d cannot discover it. "+
			"Add '#gosentinel external-address %s <host>:<port>' and restart this Sentinel",
			c.general.ExternalPort, replication.Join(at.Shown(c.announceHostnames), at.Port))
	}
}
