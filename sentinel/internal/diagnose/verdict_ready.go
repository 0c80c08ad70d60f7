package diagnose

import (
	"cmp"
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/disk"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// Readiness has the facts that decide whether a failover could succeed if the master went down now.
//
// Rule: O-32.
type Readiness struct {
	Electorate
	IsTilted bool
	// Impairment is why the master replies to PING but does not serve its clients, or nil.
	Impairment refusal.Reason
	// Unreachable is why this Sentinel has no working connection to the master, or nil.
	Unreachable refusal.Reason

	Sync             *status.SyncStatus // nil while synchronous mode is off
	AllProxiesRefuse bool
	UsesLeases       bool

	// Hold is maintenance mode, a failover-limit that has been reached, or nil.
	Hold refusal.Reason

	IsDiskStalled      bool
	DiskProblem        disk.Problem
	IsDurabilityStrict bool // a vote counts only once it is saved
	UnsavedPeers       int  // usable peers that cannot save a vote

	LastEpoch         quorum.Epoch
	IsVotingSuspended bool // because the configuration file could not be written at startup
	IsDiscovering     bool

	// Candidate is the address of the server that would be promoted. If it is "", Rejections says why.
	Candidate, Rejections string
	// LacksGoodReplicas means that GoodReplicas does not satisfy min-good-replicas.
	LacksGoodReplicas             bool
	GoodReplicas, MinGoodReplicas int
}

// obstacle is a reason why a failover could not succeed.
type obstacle uint8

// The obstacles, in the order of precedence.
const (
	obstacleNone obstacle = iota
	obstacleTilt
	obstacleImpairment
	obstacleUnreachable
	obstacleSyncImpairment
	obstacleHold
	obstacleTooFewSentinels
	obstacleDiskStalled
	obstacleDiskProblem
	obstacleUnsavedPeers
	obstacleMaxEpoch
	obstacleVotingSuspended
	obstacleDiscovery
	obstacleSyncRisk
	obstacleNoCandidate
	obstacleFewGoodReplicas
)

// Verdict returns the verdict of a master that is up, and its sentence.
func (r *Readiness) Verdict() (status.Verdict, string) {
	if problem := r.serviceProblem(); problem != obstacleNone {
		return status.VerdictNotReady, r.describe(problem)
	}
	switch first := r.firstObstacle(); {
	case r.UsesLeases && r.Usable < quorum.Majority(r.Voters):
		return status.VerdictNotReady, "the proxies cannot write, and no failover is possible: " + r.describe(first)
	case first != obstacleNone:
		return status.VerdictNotReady, "up; not ready to fail over: " + r.describe(first)
	}
	return status.VerdictReady, "up, ready to fail over to " + r.Candidate
}

// Obstacle describes the first reason why a failover could not succeed, or returns "".
func (r *Readiness) Obstacle() string { return r.describe(r.firstObstacle()) }

// serviceProblem returns why clients may not be served now.
func (r *Readiness) serviceProblem() obstacle {
	switch {
	case r.Impairment != nil:
		return obstacleImpairment
	case r.Unreachable != nil:
		return obstacleUnreachable
	case IsSyncImpaired(r.Sync, r.AllProxiesRefuse):
		return obstacleSyncImpairment
	}
	return obstacleNone
}

func (r *Readiness) firstObstacle() obstacle {
	switch problem := r.serviceProblem(); {
	case r.IsTilted:
		return obstacleTilt
	case problem != obstacleNone:
		return problem
	case r.Hold != nil:
		return obstacleHold
	}
	return cmp.Or(r.electionObstacle(), r.promotionObstacle())
}

func (r *Readiness) electionObstacle() obstacle {
	switch {
	case !r.canElect():
		return obstacleTooFewSentinels
	case r.IsDiskStalled:
		return obstacleDiskStalled
	case r.IsDurabilityStrict && r.DiskProblem.Exists():
		return obstacleDiskProblem
	case r.IsDurabilityStrict && r.Usable-r.UnsavedPeers < r.Needed():
		return obstacleUnsavedPeers
	case r.LastEpoch >= quorum.MaxEpoch:
		return obstacleMaxEpoch
	case r.IsVotingSuspended:
		return obstacleVotingSuspended
	case r.IsDiscovering:
		return obstacleDiscovery
	}
	return obstacleNone
}

func (r *Readiness) promotionObstacle() obstacle {
	switch {
	case r.Sync != nil && r.Sync.IsAtRisk() && !r.Sync.NoSpare: // a lost spare does not block the next failover (O-120)
		return obstacleSyncRisk
	case r.Candidate == "":
		return obstacleNoCandidate
	case r.LacksGoodReplicas:
		return obstacleFewGoodReplicas
	}
	return obstacleNone
}

func (r *Readiness) describe(o obstacle) string {
	switch o {
	case obstacleTilt:
		return "TILT"
	case obstacleImpairment:
		return r.Impairment.String()
	case obstacleUnreachable:
		return r.Unreachable.String()
	case obstacleSyncImpairment:
		return SyncImpairment(r.Sync, r.AllProxiesRefuse)
	case obstacleHold:
		return r.Hold.String()
	case obstacleTooFewSentinels:
		return r.shortfall()
	case obstacleDiskStalled:
		return "a configuration file write has stalled"
	case obstacleDiskProblem:
		return "the configuration file cannot be written: " + r.DiskProblem.String()
	case obstacleUnsavedPeers:
		return plural.Count(r.UnsavedPeers, "other Sentinel") + " cannot save a vote"
	case obstacleMaxEpoch:
		return "the current epoch is at its maximum"
	case obstacleVotingSuspended:
		return "the configuration file could not be written at startup"
	case obstacleDiscovery:
		return "peer discovery is in progress"
	case obstacleSyncRisk:
		return r.Sync.Risk
	case obstacleNoCandidate:
		return "no replica can be promoted: " + r.Rejections
	case obstacleFewGoodReplicas:
		return fmt.Sprintf("%s, min-good-replicas is %d", plural.Count(r.GoodReplicas, "good replica"), r.MinGoodReplicas)
	}
	return ""
}

// WriteRefusal says why a master or its proxies reject writes, or returns "". sync is nil while that mode is off.
func WriteRefusal(impairment refusal.Reason, sync *status.SyncStatus, allProxiesRefuse, hasRejectedWrites bool) string {
	switch {
	case impairment != nil:
		return impairment.String()
	case IsSyncImpaired(sync, allProxiesRefuse) && !sync.IsSettling:
		return SyncImpairment(sync, allProxiesRefuse)
	case hasRejectedWrites:
		return TooFewGoodReplicas
	}
	return ""
}
