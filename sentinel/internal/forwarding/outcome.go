package forwarding

import (
	"strings"

	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/problems"
)

// Outcome describes a command that some peers have not acknowledged in time.
type Outcome struct {
	Command   *Command
	Reasons   []string // each names a peer
	HasFailed bool     // a connected peer refused the command or did not reply
	// DefeatedFor names a master or cluster for which Command.IsDefeated holds; "" = none.
	DefeatedFor string
}

func (o *Outcome) unacknowledged() string {
	return "not acknowledged by " + strings.Join(o.Reasons, ". ")
}

// LogLine returns the warning for the log.
func (o *Outcome) LogLine() string { return o.Command.Text() + " is " + o.unacknowledged() }

// Reply returns the reply to the operator, who accepts unreachable peers if isForced is set.
// Missing peers are no error for maintenance unless they defeat it.
//
// Rule: B-442.
func (o *Outcome) Reply(isForced bool) resp.Value {
	by, name := o.unacknowledged(), problems.Printable(o.DefeatedFor)
	switch {
	case name != "" && o.Command.Kind == MaintenanceOn:
		return resp.Err("ERR Maintenance of '" + name + "' is set on this Sentinel but is not effective: " + by)
	case name != "":
		return resp.Err("ERR Maintenance of '" + name + "' is off on this Sentinel but may still block a failover: " + by)
	case o.Command.Kind.isMaintenance(), isForced && !o.HasFailed:
		return resp.OK
	case o.HasFailed:
		return resp.Err("ERR Applied on this Sentinel but " + by)
	}
	return resp.Status("OK on this Sentinel but " + by)
}
