package failovertext

import (
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/sentinel/status"
)

// Master is the master whose failover waits.
type Master struct {
	Name         string
	Error        string // of its connection; "" if there is none
	IsErrorReply bool   // the master has sent Error itself
}

// Wait says why d postpones a promotion and for how long. It returns "" if d does not wait, or if no
// server could be promoted anyway.
//
// Rule: D-8.
func Wait(d *bestcopy.Decision, m Master, now time.Duration) string {
	switch {
	case d.Action != bestcopy.Wait:
		return ""
	case d.Reason.Cause.NeedsOperator():
		return d.Reason.String() + ". " + OperatorStep(m.Name, d.Reason)
	case d.AwaitsMaster:
		args := []string{"failover", m.Name}
		if d.NeedsForce {
			args = append(args, "--force")
		}
		return d.Reason.String() + ". " + stepForAwaitedMaster(d, m) + ", or accept the loss of its newer writes with " + advice.Gosentinel(args...)
	case d.Deadline == bestcopy.Forever:
		return d.Reason.String()
	}
	text := d.Reason.String() + ", which is promoted in " + status.Lasting(d.Deadline-now)
	if m.IsErrorReply {
		text += " unless you correct the master's error (" + m.Error + ")"
	}
	return text
}

// OperatorStep says how an operator ends a wait that nothing else ends, or returns "".
func OperatorStep(master string, why bestcopy.Reason) string {
	switch why.Cause {
	case bestcopy.UnlistedSource:
		return "If this is a migration or a copy, end it with REPLICAOF NO ONE on the configured master when the data has arrived. " +
			"If that server is this group's master, follow it with " + advice.Gosentinel("config", "set", master, "adopt-source", why.Server)
	case bestcopy.ShortenedMaster: // it names no replica, because the ranking may prefer a stale one
		return "Compare the replicas' data, and promote the most recent with " + advice.Gosentinel("failover", master, "--to", "HOST:PORT") +
			". To keep the master's data instead, delete appendonly.aof.synced in its directory and restart it"
	}
	return ""
}

func stepForAwaitedMaster(d *bestcopy.Decision, m Master) string {
	switch {
	case !d.MasterReplies:
		return "Start the master"
	case m.Error == "":
		return "Wait until it has loaded its data"
	}
	return "Correct its error (" + m.Error + ")"
}
