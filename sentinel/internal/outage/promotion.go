package outage

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/sentinel/status"
)

// Selected records the chosen replica and what was known about every candidate. The report takes
// ownership of candidates.
//
// Rule: O-39.
func (r *Report) Selected(now time.Duration, chosen string, candidates []status.Standing) {
	if r.report.Cause == status.CauseCluster {
		r.report.Cause = CauseDown // the node that the cluster promoted has failed too
	}
	r.report.Candidates = candidates[:min(len(candidates), maxCandidates)]
	reason := ""
	for k := range r.report.Candidates {
		if s := &r.report.Candidates[k]; s.Replica == chosen {
			s.Verdict = "chosen"
			reason = s.Because
		}
	}
	r.mark(now, "selected", self, "selected %s: %s", chosen, reason)
}

// Coordinated records that a plain manual failover has begun a switchover. A report that an outage has opened keeps its cause.
func (r *Report) Coordinated() {
	if r.report.Cause == CauseManual {
		r.report.Cause = CauseCoordinated
	}
}

// Uncoordinated records why a plain manual failover promotes its replica without a switchover.
func (r *Report) Uncoordinated(now time.Duration, reason string) {
	if r.report.Cause == CauseCoordinated {
		r.report.Cause = CauseManual
	}
	r.mark(now, "uncoordinated", self, "continuing uncoordinated: %s", reason)
}

// PromotionSent records the promotion command to a replica that is not a cluster node.
func (r *Report) PromotionSent(now time.Duration, replica string) {
	r.mark(now, "ordered", self, "promotion command sent to %s", replica)
}

// MasterRoleRestored records that the configured master has the best copy and was promoted itself.
func (r *Report) MasterRoleRestored(now time.Duration, master string) {
	r.mark(now, "ordered", self, "%s has the best copy, and was given the master role", master)
}

// ClusterFailoverSent records a CLUSTER FAILOVER. mode is FORCE, TAKEOVER or absent.
func (r *Report) ClusterFailoverSent(now time.Duration, node string, mode ...string) {
	r.mayHaveOrdered = true
	r.mark(now, "ordered", self, "%s sent to %s", strings.Join(append([]string{"CLUSTER FAILOVER"}, mode...), " "), node)
}

// PeerMayPromote records that a peer with this Sentinel's vote may send CLUSTER FAILOVER.
func (r *Report) PeerMayPromote() { r.mayHaveOrdered = true }

// CreditCluster attributes a node's promotion to the cluster, unless a Sentinel may have ordered it.
// It reports whether the cluster has the credit.
//
// Rule: O-36.
func (r *Report) CreditCluster(now time.Duration, node string) bool {
	if r.mayHaveOrdered {
		return false
	}
	if r.report.Cause != status.CauseCluster {
		r.report.Cause = status.CauseCluster
		r.mark(now, "cluster_promoted", node, "the cluster promoted %s; the Sentinels only record the new master", node)
	}
	return true
}

// PossibleLoss records that a promotion may lose data. loss is a value of status.Report.Loss. The
// caller must store the report immediately, because no other Sentinel has this fact.
//
// Rule: O-122.
func (r *Report) PossibleLoss(now time.Duration, loss, logLine string) {
	r.report.Loss, r.isStored = loss, true
	r.mark(now, "loss", self, "%s", logLine)
}

// Promotion describes a replica that now reports the master role.
type Promotion struct {
	Address string
	Epoch   uint64
	// LacksReplica means that it replies NOREPLICAS because of min-replicas-to-write.
	LacksReplica bool
	// IsSynchronous means that proxies accept writes only once it has SyncReplicas member replicas.
	IsSynchronous bool
	SyncReplicas  int
}

// Promoted records a successful promotion. If the new master needs replicas to accept writes, the
// outage lasts until EnoughReplicas.
//
// Rule: O-38, O-122.
func (r *Report) Promoted(now time.Duration, p Promotion) {
	r.report.To, r.report.Epoch = p.Address, p.Epoch
	switch {
	case p.LacksReplica:
		r.mark(now, "role_seen", p.Address, "%s reports the master role, but rejects writes until a replica connects (min-replicas-to-write)", p.Address)
	case p.IsSynchronous:
		r.mark(now, "role_seen", p.Address, "%s reports the master role; proxies accept writes once it has %s", p.Address, plural.Count(p.SyncReplicas, "member replica"))
	default:
		r.mark(now, "role_seen", p.Address, "%s reports the master role and accepts writes", p.Address)
		r.setPhase("writable_us", now-r.outageStart())
	}
	r.promotedAt = now
	r.setPhase("promote_us", now-max(r.electedAt, r.outageStart()))
}

// ReconfSent records that a replica was sent REPLICAOF with the new master.
func (r *Report) ReconfSent(now time.Duration, replica string) {
	r.mark(now, "reconf_sent", replica, "%s was sent the new master's address", replica)
}

// ReconfDone records that a replica follows the new master.
func (r *Report) ReconfDone(now time.Duration, replica string) {
	r.mark(now, "reconf_done", replica, "%s replicates from the new master", replica)
}

// EnoughReplicas ends the outage of a new master that needed replicas to accept writes.
func (r *Report) EnoughReplicas(now time.Duration) {
	phases := r.report.Phases
	if _, isWritable := phases["writable_us"]; isWritable || r.promotedAt == never {
		return
	}
	r.setPhase("writable_us", now-r.outageStart())
	phases[status.PhaseFirstReplica] = phases["writable_us"] - (r.promotedAt - r.outageStart()).Microseconds()
}

// Reconfigured records that the leader has finished reconfiguring the replicas.
func (r *Report) Reconfigured(now time.Duration) {
	if r.promotedAt != never {
		r.setPhase("reconfigure_us", now-r.promotedAt)
	}
}

// HasPromoted reports whether this Sentinel's promotion has created the configuration of an epoch.
func (r *Report) HasPromoted(epoch uint64) bool {
	return r.promotedAt != never && epoch == r.report.Epoch
}

// Announced records a peer's first hello with the configuration for which HasPromoted holds.
func (r *Report) Announced(now time.Duration, peer string) {
	if slices.ContainsFunc(r.report.Marks, func(m status.Mark) bool { return m.Code == "announced" && m.Who == peer }) {
		return
	}
	r.setPhase("announce_us", now-r.promotedAt)
	r.mark(now, "announced", peer, "%s has the new configuration", peer)
}

// MasterSwitched records that this Sentinel returns a new master address. isOwn means that it led
// the switch, and did not learn it from a peer.
func (r *Report) MasterSwitched(now time.Duration, to string, epoch uint64, isOwn bool) {
	switch {
	case r.report.Cause == status.CauseCluster:
		r.report.Role = "observer"
		if r.sdownAt == never {
			delete(r.report.Phases, "writable_us") // it would measure the recording, not an outage
		}
	case isOwn:
		r.report.Role = "leader"
	case r.report.Role == "leader":
		r.report.Role = "voter" // another candidate was first
	}
	r.report.To, r.report.Epoch = to, epoch
	r.mark(now, "switched", self, "this Sentinel now returns %s as the master", to)
}
