package diagnose

import (
	"time"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/syntax"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file has the findings about the master: whether it accepts writes, and whether it could be replaced.

// ForgottenPause is how long every PUBLISH must have been blocked for a finding. That takes three
// hellos in a row, so two switchovers or backups do not cause it.
//
// Rule: O-151.
const ForgottenPause = 15 * time.Second

// TooFewGoodReplicas is the cause of a finding, and of the outage that goes with it.
const TooFewGoodReplicas = "the master has too few good replicas for min-replicas-to-write and rejects writes"

// Rule: O-151.
func (s *Snapshot) findPausedWrites(found *List) {
	m := &s.Master
	if !m.HasPausedWrites {
		return
	}
	found.Add(CodeWritesPaused, m.Subject, "master %s has blocked writes for more than %s, as during CLIENT PAUSE", m.Address(), status.Lasting(ForgottenPause)).
		About(m.Address()).Advise("If the pause is no longer needed, send CLIENT UNPAUSE to that server")
}

func (s *Snapshot) findBlockedFailover(found *List) {
	m := &s.Master
	if m.IsODown && m.HeldBy != nil {
		found.Add(CodeHeld, m.Subject, "failover blocked: %s", m.HeldBy)
	}
	if m.FailoverCommandFor >= time.Second {
		found.Add(CodeStuckFailover, m.Subject, "a FAILOVER command has been in progress on the master for %d s, and writes are paused", m.FailoverCommandFor/time.Second)
	}
}

// ToleratedDoubt completes the signs that a restarted master has lost data, if they are too weak to act on.
func ToleratedDoubt(signs string) string {
	return signs + ". That does not justify a failover, so it stays the master"
}

// AcceptedLoss completes the evidence that a restarted master has less data than a replica, once it stays the master.
func AcceptedLoss(evidence string) string {
	return evidence + ". It was not replaced, so a full sync overwrites that copy"
}

// Rule: D-10.
func (s *Snapshot) findLostMaster(found *List) {
	if s.Master.Loss != "" {
		found.Add(CodeLostMaster, s.Master.Subject, "%s", s.Master.Loss)
	}
}

// findDataRisks reports what a failover would lose, and whether there could be one.
func (s *Snapshot) findDataRisks(found *List) {
	m := &s.Master
	if m.IsLoading { // its replicas cannot connect, which is not their fault
		found.Add(CodeLoading, m.Subject, "%s", refusal.Loading)
	}
	if m.IsFenced {
		found.Add(CodeFenced, m.Subject, "gosentinel import has moved the data to another group, and this one refuses writes on purpose").
			Advise("Point the applications to the new group, and remove this one. Only to roll back, without the new group's writes, send %s to the master", membership.LiftFence)
	}
	if !s.IsServing() {
		return
	}
	if m.Successor != "" {
		found.Add(CodeHandover, m.Subject, "the master reports that it replicates from %s, which reports the master role", m.Successor)
	}
	if m.HasNoGoodReplica && !m.IsFenced {
		found.Add(CodeFewGoodReplicas, m.Subject, "the master has no good replica for min-replicas-to-write and rejects writes")
	}
	if m.HasRejectedWrites && !m.IsFenced {
		found.Add(CodeFewGoodReplicas, m.Subject, TooFewGoodReplicas)
	}
	if !s.NeedsCandidate() {
		return
	}
	if !m.HasMinReplicas && !s.Settings.WantsSync {
		found.Add(CodeNoMinReplicas, m.Subject, "min-replicas-to-write is off: an isolated master accepts writes for the whole network partition, and a failover loses them")
	}
	for k := range s.Replicas {
		if r := &s.Replicas[k]; r.HasOtherDataSet {
			found.Add(CodeForeignData, r.Subject, "the replica holds a different data set from the master")
		}
	}
	if m.LacksCandidate {
		found.Add(CodeNoCandidate, m.Subject, "no replica can be promoted: %s", m.Rejections)
	}
}

// findMisplacedMaster advises a coordinated switchover, so that following the advice loses no write.
//
// Rule: SY-28.
func (s *Snapshot) findMisplacedMaster(found *List) {
	m := &s.Master
	if m.Preferred == "" {
		return
	}
	found.Add(CodeMasterNotPreferred, m.Subject, "master %s is not on a preferred server: %s ranks higher by %s", m.Address(), m.Preferred, m.PreferredBy).
		Advise("To move it, run %s", advice.Gosentinel("failover", m.Name, "--to", m.Preferred, "--coordinated"))
}

// Rule: CL-25.
func (s *Snapshot) findUnmanagedClusterNode(found *List) {
	m := &s.Master
	if !m.IsClusterNode || s.Group.IsCluster {
		return
	}
	found.Add(CodeClusterNode, m.Subject, "this is a Redis Cluster node: Sentinel tracks its role but does not fail it over").
		Advise("To monitor the whole cluster, use #gosentinel cluster <name> %s %d %d", syntax.RedisWord(m.Host), m.Port, s.Settings.Quorum)
}
