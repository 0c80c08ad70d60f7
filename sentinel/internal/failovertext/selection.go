package failovertext

import (
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/sentinel/internal/refusal"
)

// Selection words the log lines about the selection of a server.
//
// Rule: D-8, E-50.
type Selection struct {
	Master   string
	Decision *bestcopy.Decision
	IsManual bool
	Wait     string // the result of Wait for Decision
}

// Postponed returns the line for a promotion that waits.
func (s Selection) Postponed() string {
	text := fmt.Sprintf("Failover of '%s' is postponed: %s", s.Master, s.Wait)
	if !s.Decision.AwaitsMaster && !s.Decision.Reason.Cause.NeedsOperator() {
		text += ". Run SENTINEL FAILOVER to promote it now"
	}
	return text
}

// RiskyPromotion returns the line for a promotion of server that may lose data.
func (s Selection) RiskyPromotion(server string) string {
	subject := "Failover of '" + s.Master + "'"
	if s.IsManual {
		subject = "SENTINEL FAILOVER"
	}
	return fmt.Sprintf("%s is promoting %s, the best available copy, and data may be lost: %s", subject, server, s.Decision.Risk)
}

// TooFewReplicas returns the line for a failover that min-good-replicas forbids.
func (s Selection) TooFewReplicas(good, required int) string {
	return fmt.Sprintf("Failover of '%s' refused: %s, min-good-replicas is %d", s.Master, plural.Count(good, "good replica"), required)
}

// Failure says why no server was selected. ok is false if there is nothing to add to the rejections of the replicas.
func (s Selection) Failure() (line string, ok bool) {
	switch d := s.Decision; {
	case d.Guarded:
		return "Failover of '" + s.Master + "' aborted: " + refusal.NotInSyncAdvice, true
	case d.AwaitsMaster, d.Reason.Cause.NeedsOperator():
		return "Failover of '" + s.Master + "' refused: " + s.Wait, true
	case d.Reason.Exists() && !s.IsManual:
		return fmt.Sprintf("No server of '%s' can be promoted without risking data: %s. Bring the missing server back, or run SENTINEL FAILOVER to accept the loss", s.Master, s.Wait), true
	}
	return "", false
}
