package doctor

import (
	"slices"

	"gosentinel/internal/rules/cluster"
	"gosentinel/replication"
)

// Rule: M-106.
func (l *look) clusterBus() {
	for _, g := range l.groups {
		var fix script
		var evidence []string
		for _, i := range l.answering(g) {
			if !i.IsNode() {
				continue
			}
			if i.Config == nil {
				l.skip(i.Address, "CONFIG GET is not permitted")
				continue
			}
			bus, version := cluster.ReadBusTLS(func(name string) string { return i.Config[name] }), replication.VersionOf(i.Info)
			if bus.IsOpen(version) {
				if step := l.closeBus(i, bus); !slices.Equal(step, fix) { // all supervised nodes have the same remedy
					fix = steps(fix, step)
				}
				evidence = append(evidence, quote(i.Address, "CONFIG GET", "tls-auth-clients "+i.Config["tls-auth-clients"]+", tls-session-caching yes, on "+version.String()))
			}
		}
		if evidence != nil {
			l.find(Error, g.name, "a client without a certificate or password can enter the cluster bus, by resuming a TLS session from a node's client port",
				steps(fix, note("then check that CLUSTER NODES lists only your own nodes")), evidence...)
		}
	}
}

// closeBus needs no restart, because a server forgets all sessions when tls-session-caching changes.
func (l *look) closeBus(i *Instance, bus cluster.BusTLS) (fix script) {
	if l.isSupervised(i.Address) {
		return note(l.withGroupName("install this release of gosentinel on all hosts, and run `gosentinel apply NAME --restart`"))
	}
	for _, setting := range bus.RequiredSettings() {
		fix = steps(fix, l.setOption(i, setting.Name, setting.Value))
	}
	fix = steps(fix, l.persist(i))
	if bus.RejectsResumingClients() {
		return steps(note("upgrade "+i.Address+" to Redis 8.12 or later, or turn TLS session resumption off in its clients and then run:"), fix.disabled())
	}
	return fix
}
