package sentinel

// countAbort counts the aborted attempt whose result is in m's open report.
func (m *master) countAbort() {
	// Candidates compete during an outage, and to record a switch that the servers have made themselves.
	// They routinely lose an election, and one of them then leads.
	competes := m.sdown || !m.failover.kind.isManual()
	lostToPeer := competes && m.openReport.Result == "not_elected"
	// The Sentinels of a new group can hold their first election before its servers have started.
	isStartup := m.openReport.Startup && !m.failover.kind.isManual()
	if !lostToPeer && !isStartup && !m.openReport.onlyMembers() {
		m.failovers.Failed++
	}
}
