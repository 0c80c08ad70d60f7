package failovertext

import (
	"fmt"
	"time"

	"gosentinel/internal/rules/failback"
	"gosentinel/sentinel/status"
)

// Failback is the progress of a failback that has a target.
//
// Rule: G-99.
type Failback struct {
	Target   string
	Obstacle failback.Obstacle
	Refusal  string // of the latest preparation
	Wait     time.Duration
	Attempts int
}

// String says when the master will move back, or why it will not.
func (f Failback) String() string {
	if f.Attempts > 0 {
		return f.outlook() + "; earlier failbacks have extended the wait"
	}
	return f.outlook()
}

// Reason returns the progress as a line of an explanation.
func (f Failback) Reason() status.Reason {
	return failbackReason(f.String(), map[string]any{"target": f.Target, "wait_ms": max(f.Wait, 0).Milliseconds(), "attempts": f.Attempts})
}

func failbackReason(text string, data map[string]any) status.Reason {
	return status.Reason{Code: "failback", OK: status.Neutral, Rule: "G-99", Text: text, Data: data}
}

func (f Failback) outlook() string {
	switch {
	case f.Obstacle != failback.None:
		return fmt.Sprintf("no failback to %s, because %s", f.Target, f.Obstacle)
	case f.Refusal != "":
		return fmt.Sprintf("no failback to %s, because a coordinated failover is not possible: %s", f.Target, f.Refusal)
	case f.Wait <= 0:
		return "failback to " + f.Target + " is due now"
	}
	return fmt.Sprintf("failback to %s in %s, if it stays in sync", f.Target, status.Lasting(f.Wait))
}

// NoFailbackTarget is why no replica is ready for a failback. The zero value means that none outranks the master.
//
// Rule: G-99.
type NoFailbackTarget struct {
	IsPriorityUnknown bool // the master's
	Replica           string
	OutranksBy        string // the setting by which Replica ranks above the master, or ""
}

// String returns the explanation.
func (n NoFailbackTarget) String() string {
	const prefix = "no failback, because "
	switch {
	case n.IsPriorityUnknown:
		return prefix + "the master's replica-priority is unknown; give the Sentinels' user +config|get on the servers"
	case n.OutranksBy != "":
		return prefix + n.Replica + " ranks above the master by " + n.OutranksBy + ", but is not in sync, cannot write to its disk or cannot be promoted"
	}
	return prefix + "no server ranks above the master"
}

// Reason returns n as a line of an explanation.
func (n NoFailbackTarget) Reason() status.Reason { return failbackReason(n.String(), nil) }
