package refusal

import (
	"fmt"
	"strings"
)

// MaintenanceUnsupported rejects SENTINEL MAINTENANCE ON if the voters that do not support it can elect a leader.
//
// Rule: G-80.
type MaintenanceUnsupported struct {
	Unsupported, Voters int
	Reasons             []string // each names a peer
}

func (r MaintenanceUnsupported) String() string {
	return fmt.Sprintf("ERR Maintenance would not be effective: %d of %d Sentinels do not support it and can fail over without the others. "+
		"Add FORCE to continue anyway. %s", r.Unsupported, r.Voters, strings.Join(r.Reasons, ". "))
}
