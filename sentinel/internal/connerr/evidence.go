package connerr

import (
	"fmt"
	"time"

	"gosentinel/sentinel/status"
)

// RefusedEvidence explains why a master is down by refused-after.
func RefusedEvidence(lasted, limit time.Duration) string {
	return fmt.Sprintf("its host has refused connections for %s, refused-after is %s", status.Lasting(lasted), status.Lasting(limit))
}

// UnreachableEvidence explains why a master is down by unreachable-after.
func UnreachableEvidence(lasted, limit time.Duration) string {
	return fmt.Sprintf("its host has not acknowledged TCP data for %s and has answered no new connection, unreachable-after is %s",
		status.Lasting(lasted), status.Lasting(limit))
}
