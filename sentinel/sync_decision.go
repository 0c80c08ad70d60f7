package sentinel

import (
	"cmp"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
)

// decideSynchronously replaces the selection in d with that of syncrep.Decide. The ordinary selection finds the best
// available copy, but synchronous mode must promote a server that has every acknowledged write. attempt is the
// failover that will carry out the decision, or nil for a preview.
//
// Rule: D-1, SY-5.
func (c *Core) decideSynchronously(d *decision, g *bestcopy.Group, want *failoverRequest, attempt *failover) {
	m := d.m
	masterIsUp := !m.sdown && m.connected() && m.role == replication.Master
	if m.replacedInRecord() {
		masterIsUp = false // no member is pointed to a replaced master again, so none can catch up
	}
	request := syncrep.Request{Planned: masterIsUp, Force: want.force, WaitIsOver: c.syncWaitIsOver(m), Required: -1}
	request.WaitsForAll = m.options.WaitForBestCopy.Set
	since := never
	if attempt != nil && attempt.state >= stateSelectSlave {
		// Proxies may acknowledge writes until the election, so earlier INFO can lack some.
		since = attempt.electedAt
		request.Required = attempt.sync.Required() // reuse the offset that promoteMember has found
	}
	servers := c.syncServers(m, since)
	// The configured master is itself a candidate if it is no longer the record's master, such as after a restart.
	needsReplica := want.to.Port != 0 || want.coordinated
	servers[0].Promotable = !needsReplica && !m.sync.record.Intact(&servers[0]) && c.responds(m)
	for k := 1; k < len(servers); k++ {
		s := &servers[k]
		s.Candidate = g.Servers[k].Candidate
		s.Candidate.LinkDown = 0 // the record makes this estimate of its data unnecessary
		s.Promotable = !replication.Reject(s.Candidate, d.Limits).Applies()
	}
	for k := range servers {
		i := m.syncInstance(k)
		servers[k].Waited, servers[k].CleanStop = c.coldStartWaitIsOver(i), c.cleanStopOf(i)
	}
	d.sync = m.sync.record.Decide(servers, request)

	// Copy the result into the fields that the failover and the explanations read in both modes.
	for k := 1; k < len(servers); k++ {
		report := &d.Reports[k]
		report.Candidate = servers[k].Candidate
		report.Candidate.Barred = cmp.Or(report.Candidate.Barred, d.sync.Bars[k])
		report.Rejection = replication.Reject(report.Candidate, d.Limits)
	}
	d.Server, d.Basis = d.sync.Server, bestcopy.BestAvailable
	if d.sync.Basis <= syncrep.CatchingUp { // a choice has every acknowledged write, or is promoted only once it does
		d.Basis = bestcopy.Current
	}
	if d.sync.Estimate { // no replication position supports the choice
		d.Risk = bestcopy.Risk{IsEstimate: true}
	}
	switch {
	case d.Action == bestcopy.Keep: // the ordinary selection keeps the master, which still applies
	case d.Server == bestcopy.None:
		d.Action = bestcopy.Wait
	default:
		d.Action = bestcopy.Promote
	}
}

// coldStartWaitIsOver reports whether i has had its data loaded for failover-timeout of this outage. After most
// members have restarted (a cold start), that ends the wait for missing members, which may have newer data. Time
// before the data was loaded does not count, because hosts boot together however long the power was off.
//
// Rule: SY-11, SY-31.
func (c *Core) coldStartWaitIsOver(i *instance) bool {
	m := i.of
	if !m.sdown {
		return false
	}
	return c.now.Mono-max(m.sdownSince, i.process.ServingSince) >= m.failoverTimeout
}

// responds reports whether m replies to PING within down-after. It can be SDOWN nevertheless: synchronous mode marks a
// restarted master down immediately, because it may have lost acknowledged writes.
func (c *Core) responds(m *master) bool { return m.connected() && m.link.silence(c) <= m.downAfter }
