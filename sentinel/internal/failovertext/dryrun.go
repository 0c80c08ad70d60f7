package failovertext

import (
	"cmp"
	"fmt"
	"time"

	"gosentinel/sentinel/internal/refusal"
)

// DryRun is the result of SENTINEL FAILOVER with DRYRUN.
//
// Rule: G-13.
type DryRun struct {
	Refusal  refusal.Reason // the error that the command would have returned
	Obstacle refusal.Reason // why the master would not hand over
	Target   string         // "" if no server would be promoted
	Risk     string         // what the target may lack
	Replicas []Replica

	Usable, Voters, Needed int

	IsCoordinated bool
	Pause         time.Duration // how long writers wait at least
	// SlowTarget names the target if writers must wait for its periodic acknowledgement.
	SlowTarget string

	// HasMinReplicas reports min-replicas-to-write. Without it, an isolated master accepts writes that are then lost.
	HasMinReplicas bool
}

// Replica is the standing of one replica in a dry run.
type Replica struct {
	Name      string
	IsTarget  bool
	Rejection string
}

// Lines returns the reply.
func (d *DryRun) Lines() []string {
	lines := []string{"yes"}
	if d.Refusal != nil || d.Obstacle != nil {
		lines[0] = "no"
	}
	if d.Refusal != nil {
		lines = append(lines, "reason: "+d.Refusal.String())
	}
	lines = append(lines, "target: "+cmp.Or(d.Target, "none"))
	if d.Risk != "" {
		lines = append(lines, "risk: "+d.Risk)
	}
	for _, r := range d.Replicas {
		lines = append(lines, r.Name+": "+r.standing())
	}
	lines = append(lines, fmt.Sprintf("votes: %d usable of %d, %d needed", d.Usable, d.Voters, d.Needed))
	if d.IsCoordinated {
		lines = append(lines, "master: "+cmp.Or(refusal.Text(d.Obstacle), "ready"), "pause: "+d.pause())
	}
	if d.HasMinReplicas {
		return append(lines, "min-replicas: on")
	}
	return append(lines, "min-replicas: off")
}

func (r Replica) standing() string {
	if r.IsTarget {
		return "would be promoted"
	}
	return cmp.Or(r.Rejection, "eligible")
}

func (d *DryRun) pause() string {
	if d.SlowTarget != "" {
		return "up to 1100 ms, because REPLCONF is not permitted on " + d.SlowTarget
	}
	return fmt.Sprintf("%d ms and a few round trips", d.Pause.Milliseconds())
}
