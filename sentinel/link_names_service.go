package sentinel

import (
	"slices"

	"gosentinel/conf"
	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// The Helm chart gives each server a Kubernetes Service, whose IP outlives the pod. A failover there
// needs no lookup, which matters because a lost node often takes a DNS pod with it.
//
// Rule: M-7.

// hasServiceIP reports whether a is the address of such a Service.
func (m *master) hasServiceIP(a replication.Addr) bool {
	return a.IP != "" && membership.IsServiceName(a.Host) && m.hasSupervisedServer()
}

// replicaofHost is the host with which i is pointed to a server. A server blocks while it resolves a name.
// The old master gets the name, because FAILOVER may have connected it by that name already.
func (c *Core) replicaofHost(i *instance, to replication.Addr) string {
	if i.kind == kindReplica && i.of.hasServiceIP(to) {
		return to.IP
	}
	return to.Shown(c.announceHostnames)
}

// followsDeadIP reports whether r has no link to an IP that belongs to no known server, as after the
// master's Service has been created again.
func (r *replica) followsDeadIP() bool {
	m := r.of
	if !m.hasServiceIP(m.addr) || r.info.LinkUp || r.info.Detached() {
		return false
	}
	return isLiteral(r.info.MasterHost) && !r.followsAddr(m.addr) && m.followedBy(r) == nil
}

// mayBeUnresolvedService reports whether a is an IP, and a declared server's Service has none yet.
func (c *Core) mayBeUnresolvedService(m *master, a replication.Addr) bool {
	return isLiteral(a.Host) && slices.ContainsFunc(m.options.Servers.Endpoints(), func(e conf.Endpoint) bool {
		return membership.IsServiceName(e.Host) && c.names.ip(e.Host) == ""
	})
}
