package sentinel

import "gosentinel/sentinel/internal/diagnose"

// findStalledDisks reports the servers whose fsyncs are delayed.
//
// Rule: SY-24.
func (c *Core) findStalledDisks(m *master, add addFinding) {
	m.eachServer(func(i *instance) {
		if i.process.fsyncs.Stalled() && !i.sdown {
			add(diagnose.CodeStalledDisk, i, "the disk of %s is delaying fsyncs of the append-only file, so a power cut can lose more than two seconds of its writes", c.replicaName(i.addr)).
				About(c.replicaName(i.addr)).
				Advise("Check that disk")
		}
	})
}
