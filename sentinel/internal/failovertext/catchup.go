package failovertext

import (
	"fmt"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/sentinel/internal/refusal"
)

// Shortfall is what the candidate of a manual failover lacks of its master's writes.
//
// Rule: G-27, G-28, G-29.
type Shortfall struct {
	Master, Replica string
	IsKnown         bool // the master has reported its offset
	Bytes           int64
}

func (s Shortfall) String() string {
	if !s.IsKnown {
		return "the master did not report its offset, so " + s.Replica + " may lack acknowledged writes"
	}
	return fmt.Sprintf("%s is missing %s of the master's replication stream", s.Replica, plural.Count(int(s.Bytes), "byte"))
}

// Skipped is the log line for a candidate that gives way to another replica. description names the candidate as events do.
func (s Shortfall) Skipped(description string) string {
	return fmt.Sprintf("Not promoted: %s: it is %s behind, and another replica has caught up", description, plural.Count(int(s.Bytes), "byte"))
}

// Aborted is the log line for a failover that has stopped waiting for its candidate.
func (s Shortfall) Aborted(after time.Duration) string {
	return fmt.Sprintf("Failover of '%s' aborted after %d ms, the master is unchanged: %s. "+
		"Retry when replication has recovered, select another replica with TO, or add FORCE to accept the loss",
		s.Master, after.Milliseconds(), s)
}

// Excused is the log line for a failover that promotes its candidate anyway.
func (s Shortfall) Excused(why refusal.Excuse) string {
	return fmt.Sprintf("Failover of '%s' continues because %s: %s", s.Master, why, s)
}
