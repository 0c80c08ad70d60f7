package diagnose

import (
	"time"

	"gosentinel/internal/rules/bestcopy"
)

// doubtShownFor is how long a doubt is a finding: long enough for an alert, but it usually has a
// harmless cause and must not need an operator to clear it.
const doubtShownFor = 15 * time.Minute

// Restart is what is known against a master's data since its last restart.
//
// Rule: D-10.
type Restart struct {
	Loss       bestcopy.Loss
	IsAccepted bool // it has stayed the master despite Loss
	// Doubt has signs of a loss that did not justify a failover. They were found at DoubtAt.
	Doubt   bestcopy.Loss
	DoubtAt time.Duration
}

// LossText completes a sentence about the master that has lost data.
func (r *Restart) LossText() string {
	if r.IsAccepted {
		return AcceptedLoss(r.Loss.String())
	}
	return r.Loss.String()
}

// DoubtText completes a sentence about the master that may have lost data.
func (r *Restart) DoubtText() string { return ToleratedDoubt(r.Doubt.String()) }

// Finding returns the text of the finding about the restart, or "".
func (r *Restart) Finding(now time.Duration) string {
	switch {
	case r.Loss.Exists():
		return r.LossText()
	case r.Doubt.Exists() && now < r.DoubtAt+doubtShownFor:
		return r.DoubtText()
	}
	return ""
}
