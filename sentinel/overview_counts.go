package sentinel

import "time"

// FailoverCounts describe the failovers of one master since this Sentinel began to monitor it.
//
// Rule: O-24b.
type FailoverCounts struct {
	Switched uint64 // changes of the master's address, whichever Sentinel led them
	// Unplanned are the switches that followed an SDOWN of the master on this Sentinel.
	Unplanned uint64
	Failed    uint64 // failed attempts of this Sentinel
	LedLast   bool   // this Sentinel led the last switch
	// Duration is the time from SDOWN to a writable master in the last failover that this
	// Sentinel led. It is valid only if Measured is set.
	Duration time.Duration
	Measured bool
}

// countSwitch counts the switch that ends a report.
func (n *FailoverCounts) countSwitch(r *Report) {
	n.Switched++
	if _, wasDown := r.Phases["detect_us"]; wasDown {
		n.Unplanned++
	}
	n.LedLast = r.Role == "leader"
	if n.LedLast {
		writableMicros, measured := r.Phases["writable_us"]
		n.Duration = time.Duration(writableMicros) * time.Microsecond
		n.Measured = measured
	}
}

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
