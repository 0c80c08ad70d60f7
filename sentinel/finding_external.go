package sentinel

import (
	"gosentinel/internal/rules/external"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// findUnmappedServers reports a master that clients of the external port cannot discover, and each
// replica whose promotion would have that result.
//
// Rule: K-2.29.
func (c *Core) findUnmappedServers(m *master, add addFinding) {
	if c.general.ExternalPort == 0 {
		return
	}
	// missingLine returns "" for a server that has an external address.
	missingLine := func(at replication.Addr) string {
		host := at.Shown(c.announceHostnames)
		_, _, isMapped := external.Map(c.general.ExternalAddresses).Server(host, itoa(at.Port))
		if isMapped {
			return ""
		}
		return "'#gosentinel external-address " + replication.Join(host, at.Port) + " <host>:<port>'"
	}
	if line := missingLine(m.current()); line != "" {
		add(diagnose.CodeUnmappedMaster, &m.instance, "the master has no external address, so clients of external-port %d cannot discover it", c.general.ExternalPort).
			Advise("Add %s and restart this Sentinel", line)
		return // the group may be meant for internal clients only
	}
	for _, r := range m.replicas {
		mayBePromoted := !r.sdown && r.infoAt != never && c.mayJoin(&r.instance)
		if line := missingLine(r.addr); line != "" && mayBePromoted {
			add(diagnose.CodeUnmappedReplica, &r.instance, "replica %s has no external address, so clients of external-port %d would find no master after its promotion", r.name, c.general.ExternalPort).
				Advise("Add %s to each Sentinel's configuration, and restart them one at a time", line)
		}
	}
}
