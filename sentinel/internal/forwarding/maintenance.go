package forwarding

import (
	"strconv"
	"time"

	"gosentinel/conf"
)

// MaintenanceCommand returns the command that gives a peer the maintenance state of a master or cluster.
func MaintenanceCommand(name string, state conf.Maintenance, isOn bool, expires time.Duration) Command {
	kind, word := MaintenanceOff, "OFF"
	if isOn {
		kind, word = MaintenanceOn, "ON"
	}
	return Command{Kind: kind, Words: []string{"MAINTENANCE", name, word}, Expires: expires, Stamp: state.Stamp, RunID: state.By}
}

// MaintenancePipeline returns the requests that send a state to a peer. They carry the remaining time, so that clocks
// need not agree. TOLD is answered with OK even if the peer keeps a newer state, so the acknowledgement is the peer's
// status, requested in the same pipeline.
//
// Rule: G-82, B-440.
func MaintenancePipeline(name string, state conf.Maintenance, left time.Duration) [][]string {
	leftMS := strconv.FormatInt(max(0, left.Milliseconds()), 10)
	return [][]string{
		{"SENTINEL", "MAINTENANCE", name, "TOLD", leftMS, strconv.FormatInt(state.Stamp, 10), state.By},
		{"SENTINEL", "MAINTENANCE", name},
	}
}
