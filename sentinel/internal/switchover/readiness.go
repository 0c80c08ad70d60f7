package switchover

import (
	"strings"
	"time"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

const (
	// maxLag is how many bytes the target of a switchover may lag. Writers are paused until it has caught up.
	maxLag = 1 << 20
	// expectedProbeError begins the error with which a server that supports and permits FAILOVER replies to the probe.
	expectedProbeError = "ERR FAILOVER timeout must"
)

// Probe returns the command that tests whether a server permits its part of a switchover. The invalid arguments make it
// fail.
//
// Rule: G-12.
func Probe(isMaster bool) []string {
	if isMaster {
		return []string{"FAILOVER", "TIMEOUT", "0"}
	}
	return []string{"REPLCONF", "GETACK"}
}

// RefusesAck reports whether a replica's reply to its probe shows that it rejects REPLCONF GETACK.
func RefusesAck(probeReply string) bool {
	return strings.HasPrefix(probeReply, "NOPERM") || strings.HasPrefix(probeReply, "ERR unknown command")
}

// DefaultTimeout is how long writers may be paused if the request has no TIMEOUT. It is normally below down-after,
// because a peer whose hello blocks on the paused master would otherwise mark it SDOWN. A target that refuses REPLCONF
// acknowledges only once a second, and needs longer.
//
// Rule: G-17.
func DefaultTimeout(downAfter time.Duration, refusesAck bool) time.Duration {
	if refusesAck {
		return 2 * time.Second
	}
	return min(time.Second, max(200*time.Millisecond, downAfter/2))
}

// Readiness is what the preparation of a coordinated failover has found.
type Readiness struct {
	InTilt bool
	MaxLag int64 // gosentinel-max-lag, in bytes; 0 = none

	IsMasterUp bool
	Role       replication.Role
	Master     *replication.Info
	ProbeReply string // the master's

	Target       string // the replica that would be promoted; "" = none
	TargetOffset int64
	HaveReplied  bool // both servers have replied to all queries
}

// Obstacle returns the first obstacle to a coordinated failover, or nil.
//
// Rule: G-12.
func (r *Readiness) Obstacle() refusal.Reason {
	lag, limit := r.Master.MasterOffset-r.TargetOffset, int64(maxLag)
	if r.MaxLag > 0 {
		limit = min(limit, r.MaxLag)
	}
	switch {
	case r.InTilt:
		return refusal.Tilt
	case !r.IsMasterUp:
		return refusal.MasterDown
	case r.Role != replication.Master:
		return refusal.MasterIsReplica
	case r.Master.Failover == replication.Untold:
		return refusal.NoFailoverCommand
	case r.ProbeReply != "" && !strings.HasPrefix(r.ProbeReply, expectedProbeError):
		return refusal.ProbeRejected{Reply: r.ProbeReply}
	case r.Master.Failover != replication.NoFailover:
		return refusal.MasterIsFailingOver
	case r.Target == "":
		return refusal.NoOnlineReplica
	case !r.HaveReplied: // without both replies, the offsets could be seconds apart
		return refusal.ProbeTimedOut
	case lag > limit:
		return refusal.Lagging{Replica: r.Target, Bytes: lag}
	}
	return nil
}
