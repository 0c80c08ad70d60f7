package sentinel

// findStalledDisks reports the servers whose fsyncs are delayed.
//
// Rule: SY-24.
func (c *Core) findStalledDisks(m *master, add addFinding) {
	m.eachServer(func(i *instance) {
		if i.process.fsyncs.Stalled() && !i.sdown {
			add(findingStalledDisk, i, "the disk of %s is delaying fsyncs of the append-only file, so a power cut can lose more than two seconds of its writes", c.replicaName(i.addr)).
				about(c.replicaName(i.addr)).
				advise("Check that disk")
		}
	})
}
