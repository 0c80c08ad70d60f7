package health

import (
	"time"

	"gosentinel/replication"
)

// linkAgeResolution is the unit in which a replica reports how long its link has been down.
const linkAgeResolution = time.Second

// Replica is what a Sentinel has observed of one replica and of its master.
type Replica struct {
	Info   *replication.Info
	InfoAt time.Duration
	// MasterOffset is the last offset that the master has reported.
	MasterOffset int64
	// MasterServedAt is when the master last replied, and 0 if it never has.
	MasterServedAt time.Duration
}

// IsCurrent reports whether there is evidence that the replica has followed its master until that failed.
// Without it, the master's own files may have many writes that a promotion would erase.
//
// Rule: CL-47.
func (r Replica) IsCurrent() bool {
	switch {
	case r.Info.Role != replication.Replica, r.Info.Loading:
		return false
	case r.Info.Offset < r.MasterOffset:
		return false
	case r.Info.LinkUp:
		return true
	case r.Info.LinkDown < 0:
		return false // it has had no link since it started
	case r.MasterServedAt == 0:
		return false // the time of the failure is unknown
	}
	// The master may have accepted writes between its last report and its failure.
	linkLostAt := r.InfoAt - r.Info.LinkDown
	return linkLostAt+linkAgeResolution >= r.MasterServedAt
}
