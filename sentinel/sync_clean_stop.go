package sentinel

import "gosentinel/internal/rules/membership"

// A supervisor is the `gosentinel server` process that runs a server. It knows whether that server has loaded the snapshot
// of a clean stop, and has therefore forgotten nothing. This file keeps its claim for the selection of a master, and
// relays the master's exit, on which a replica's claim depends. Neither is saved, because supervisors repeat their claims.
//
// Rule: SY-31.

// recordCleanStop stores what a registration of the process runID says about a clean stop. i is the server at its address.
func (m *master) recordCleanStop(i *instance, runID string, texts map[string]string) {
	if runID == m.runID && texts[membership.Exited] != "" {
		m.sync.exitedRunID = runID
	}
	// The claim is discarded with all other knowledge of the process when INFO shows another run ID.
	if i.process.RunID == runID {
		i.process.doubt.cleanStop = membership.ParseCleanStop(texts[membership.Resumes])
	}
}

// cleanStopOf returns the claim for the process of i's latest INFO, unless that server is known to lack commands.
func (c *Core) cleanStopOf(i *instance) membership.CleanStop {
	if i.process.RunID != i.info.RunID || c.isIncomplete(i) {
		return membership.CleanStop{}
	}
	return i.process.doubt.cleanStop
}

// masterExit returns the field of that name in the reply to SENTINEL REGISTER, or "".
func (m *master) masterExit() string {
	switch {
	case !m.synchronous():
		return ""
	case m.sync.exitedRunID == m.sync.record.Members[0].RunID:
		return m.sync.exitedRunID
	case m.process.IsStopping:
		return membership.ExitPending
	}
	return ""
}
