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
	// Lags says that the replica lacks an offset that the master had seconds before that.
	Lags bool
	// MasterServedAt is when the master last served clients, and 0 if that is unknown.
	MasterServedAt time.Duration
}

// Currency says whether a replica has followed its master until that failed.
type Currency uint8

// The results of Replica.Currency.
const (
	// Unknown means that there is no evidence either way.
	Unknown Currency = iota
	Current
	// Outdated means that the master's own files can have many writes that a promotion would erase.
	Outdated
)

// Currency is the evidence for acting before a cluster, or Redis Sentinel, would.
//
// Rule: CL-47.
func (r Replica) Currency() Currency {
	if r.Info.Role != replication.Replica || r.Info.Loading {
		return Unknown
	}
	if !r.Info.LinkUp && r.Info.LinkDown < 0 {
		return Unknown // it has had no link since it started
	}
	if r.Lags {
		return Outdated
	}
	// Offsets are polled rarely, so only the link's age shows that the master continued without the replica.
	linkLostAt := r.InfoAt - r.Info.LinkDown
	if !r.Info.LinkUp && linkLostAt+linkAgeResolution < r.MasterServedAt {
		return Outdated
	}
	if r.Info.Offset < r.MasterOffset {
		return Unknown // it may lack only the last milliseconds
	}
	if !r.Info.LinkUp && r.MasterServedAt == 0 {
		return Unknown // the time of the failure is unknown
	}
	return Current
}
