package diagnose

import (
	"fmt"
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// DownMaster has the evidence for a master's SDOWN. Several causes can hold concurrently.
type DownMaster struct {
	// Silence is the time without a valid PING reply.
	Silence, DownAfter time.Duration
	NeverReplied       bool

	// IsUnfit means that the master has lost data or its role in a restart, as DataLoss describes.
	IsUnfit  bool
	DataLoss string
	// IsReplaced means that the configured master replicates from a server that has replaced it.
	IsReplaced bool
	// HasOtherNode means that another cluster node replies at the master's address.
	HasOtherNode bool
	// IsHostFailing means that its host counts as refusing or unreachable, as HostEvidence describes.
	IsHostFailing bool
	HostEvidence  string

	IsShutdownOverdue bool
	ShuttingDownFor   time.Duration

	// IsReplica means that the configured master replicates from MasterHost and MasterPort.
	IsReplica  bool
	MasterHost string
	MasterPort int

	// MayHaveRestarted means that it counts as down even if it responds (SY-10, M-1).
	MayHaveRestarted bool
	IsSynchronous    bool
	HasCurrentInfo   bool // it has replied to INFO on the current connection
}

// UnfitMaster returns the DataLoss of a master that has restarted as a replica, or with the given loss.
func UnfitMaster(isReplica bool, loss string) string {
	if isReplica {
		return "the master has restarted as a replica"
	}
	return "the master " + loss
}

// Cause describes the most specific reason for the SDOWN.
func (d *DownMaster) Cause() string {
	responds := d.Silence <= d.DownAfter
	switch {
	case d.IsUnfit && responds:
		return d.DataLoss
	case d.IsReplaced && responds:
		return "the configured master is a replica of a server that has replaced it"
	case d.HasOtherNode:
		return "another node has the master's address"
	case d.IsHostFailing:
		return d.HostEvidence
	case d.IsShutdownOverdue && responds:
		return fmt.Sprintf("the master began to shut down %s ago, down-after is %s", status.Lasting(d.ShuttingDownFor), status.Lasting(d.DownAfter))
	case d.IsReplica && responds:
		return refusal.SeedIsReplica{Source: replication.Join(d.MasterHost, d.MasterPort)}.String()
	case d.NeverReplied:
		return "no valid PING reply since monitoring began, down-after is " + status.Lasting(d.DownAfter)
	case !d.MayHaveRestarted || !responds:
		return fmt.Sprintf("no valid PING reply for %s, down-after is %s", status.Lasting(d.Silence), status.Lasting(d.DownAfter))
	case d.IsSynchronous && !d.HasCurrentInfo:
		return "the master has not replied to INFO since its connection was lost, so a restart is not ruled out"
	case d.IsSynchronous:
		return "the master has restarted, so it may lack acknowledged writes"
	}
	return "the master has started as a replica and waits to be promoted"
}

// TLSFailure is a server or peer that this Sentinel cannot connect to because of TLS.
type TLSFailure struct {
	Address, Cause string
	IsMaster       bool
}

// WithRootCause puts cause, unless it is nil, before a verdict's sentence.
func WithRootCause(sentence string, cause refusal.Reason) string {
	if cause == nil {
		return sentence
	}
	return cause.String() + "; " + sentence
}

// WithTLSCause adds the first TLS failure of a replica or peer to a verdict's sentence, which would otherwise only
// say that the instance is down.
func WithTLSCause(sentence string, failures []TLSFailure) string {
	for _, f := range failures {
		if !f.IsMaster {
			return sentence + "; cannot connect to " + f.Address + ": " + f.Cause
		}
	}
	return sentence
}

// ExplainHealth returns the reasons for the problems that PING replies do not show.
func ExplainHealth(impairment refusal.Reason, isDown bool, failures []TLSFailure) (reasons []status.Reason) {
	if impairment != nil && !isDown {
		reasons = append(reasons, status.Reason{Code: "serving", OK: status.Bad, Text: impairment.String(), Rule: "O-32",
			Data: map[string]any{"loading": impairment == refusal.Loading}})
	}
	for _, f := range failures {
		reasons = append(reasons, status.Reason{Code: "tls", OK: status.Bad, Text: "TLS keeps this Sentinel from using " + f.Address,
			Data: map[string]any{"address": f.Address, "cause": f.Cause}})
	}
	return reasons
}

func goodIf(isGood bool) status.Bearing {
	if isGood {
		return status.Good
	}
	return status.Bad
}
