package diagnose

import (
	"cmp"
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/quorum"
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
	DiskProblem        string // why the configuration file cannot be written, or ""
	IsDurabilityStrict bool   // a vote counts only once it is saved
	UnsavedPeers       int    // usable peers that cannot save a vote

	LastEpoch         quorum.Epoch
	IsVotingSuspended bool // because the configuration file could not be written at startup
	IsDiscovering     bool

	// Candidate is the address of the server that would be promoted. If it is "", Rejections says why.
	Candidate, Rejections string
	// LacksGoodReplicas means that GoodReplicas does not satisfy min-good-replicas.
	LacksGoodReplicas             bool
	GoodReplicas, MinGoodReplicas int
}

// Verdict returns the verdict of a master that is up, and its sentence.
func (r *Readiness) Verdict() (status.Verdict, string) {
	if problem := r.serviceProblem(); problem != "" {
		return status.VerdictNotReady, problem
	}
	obstacle := r.Obstacle()
	switch {
	case r.UsesLeases && r.Usable < quorum.Majority(r.Voters):
		return status.VerdictNotReady, "the proxies cannot write, and no failover is possible: " + obstacle
	case obstacle != "":
		return status.VerdictNotReady, "up; not ready to fail over: " + obstacle
	}
	return status.VerdictReady, "up, ready to fail over to " + r.Candidate
}

// serviceProblem describes why clients may not be served now, or returns "".
func (r *Readiness) serviceProblem() string {
	return cmp.Or(refusal.Text(r.Impairment), refusal.Text(r.Unreachable), SyncImpairment(r.Sync, r.AllProxiesRefuse))
}

// Obstacle describes the first reason why a failover could not succeed, or returns "".
func (r *Readiness) Obstacle() string {
	if r.IsTilted {
		return "TILT"
	}
	return cmp.Or(r.serviceProblem(), refusal.Text(r.Hold), r.electionObstacle(), r.promotionObstacle())
}

func (r *Readiness) electionObstacle() string {
	switch {
	case !r.canElect():
		return r.shortfall()
	case r.IsDiskStalled:
		return "a configuration file write has stalled"
	case r.IsDurabilityStrict && r.DiskProblem != "":
		return "the configuration file cannot be written: " + r.DiskProblem
	case r.IsDurabilityStrict && r.Usable-r.UnsavedPeers < r.Needed():
		return plural.Count(r.UnsavedPeers, "other Sentinel") + " cannot save a vote"
	case r.LastEpoch >= quorum.MaxEpoch:
		return "the current epoch is at its maximum"
	case r.IsVotingSuspended:
		return "the configuration file could not be written at startup"
	case r.IsDiscovering:
		return "peer discovery is in progress"
	}
	return ""
}

func (r *Readiness) promotionObstacle() string {
	switch {
	case r.Sync != nil && r.Sync.Risk != "" && !r.Sync.NoSpare: // a lost spare does not block the next failover (O-120)
		return r.Sync.Risk
	case r.Candidate == "":
		return "no replica can be promoted: " + r.Rejections
	case r.LacksGoodReplicas:
		return fmt.Sprintf("%s, min-good-replicas is %d", plural.Count(r.GoodReplicas, "good replica"), r.MinGoodReplicas)
	}
	return ""
}
