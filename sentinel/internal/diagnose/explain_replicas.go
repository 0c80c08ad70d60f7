package diagnose

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// RankedReplica is one replica in the selection of a new master.
type RankedReplica struct {
	Name, RunID string
	Report      *bestcopy.Report
	HasInfo     bool
	// IsPromoted means that this Sentinel's failover has already chosen it.
	IsPromoted bool
	// SyncAdvantage says why synchronous mode ranks the selected replica above this one.
	SyncAdvantage syncrep.Advantage
}

// Ranking is the outcome of the selection among a master's replicas.
type Ranking struct {
	Replicas []RankedReplica
	// Selected is an index into Replicas, or -1 if no replica is selected.
	Selected int
	Basis    bestcopy.Basis
}

// Standings returns the verdict on each replica: the selected one first, then the others in their order.
//
// Rule: O-33.
func (g *Ranking) Standings() []status.Standing {
	all := make([]status.Standing, 0, len(g.Replicas))
	for k := range g.Replicas {
		if k == g.Selected {
			all = slices.Insert(all, 0, g.standing(k))
		} else {
			all = append(all, g.standing(k))
		}
	}
	return all
}

// Rejections lists why replicas cannot be promoted, for at most limit of them.
func (g *Ranking) Rejections(limit int) string {
	if len(g.Replicas) == 0 {
		return NoReplicasKnown
	}
	var reasons []string
	for _, r := range g.Replicas {
		if r.Report.Rejection.Applies() && len(reasons) < limit {
			reasons = append(reasons, r.Name+": "+r.Report.Rejection.String())
		}
	}
	return strings.Join(reasons, "; ")
}

func (g *Ranking) standing(k int) status.Standing {
	r := &g.Replicas[k]
	candidate, rejection := &r.Report.Candidate, r.Report.Rejection
	s := status.Standing{
		Replica: r.Name, RunID: r.RunID, Priority: candidate.Priority, Offset: candidate.Offset,
		LinkDownMS: max(0, candidate.LinkDown).Milliseconds(), PingAgeMS: candidate.SinceOK.Milliseconds(), Foreign: candidate.Foreign,
	}
	if r.HasInfo {
		s.InfoAgeMS = new(candidate.InfoAge.Milliseconds())
	}
	switch isSelected := k == g.Selected; {
	case r.IsPromoted:
		s.Verdict = "chosen"
	case isSelected && g.Basis == bestcopy.BestAvailable:
		s.Verdict, s.Because = "would be promoted", "it has the best available copy"
	case isSelected && rejection.Applies():
		s.Verdict, s.Because = "carried on", "another Sentinel has started to promote it"
	case isSelected:
		s.Verdict = "would be promoted"
		s.By, s.Because = g.whySelected()
	case rejection.Applies():
		s.Verdict, s.Because = "rejected", rejection.String()
	default:
		s.Verdict = "eligible"
		if g.Selected >= 0 && g.Basis != bestcopy.BestAvailable {
			by, advantage := g.advantageOver(r)
			s.By, s.Because = by, g.Replicas[g.Selected].Name+" "+advantage
		}
	}
	return s
}

// whySelected returns the criterion by which the selected replica beats the next eligible one, and a sentence about it.
func (g *Ranking) whySelected() (by, text string) {
	var next *RankedReplica
	for k := range g.Replicas {
		r := &g.Replicas[k]
		isAlternative := k != g.Selected && !r.Report.Rejection.Applies()
		if isAlternative && (next == nil || replication.Better(r.Report.Candidate, next.Report.Candidate)) {
			next = r
		}
	}
	if next == nil {
		return "", "it is the only eligible replica"
	}
	by, advantage := g.advantageOver(next)
	return by, "it " + advantage + ", " + next.Name + " is the next choice"
}

// advantageOver returns the criterion by which the selected replica ranks above r, and a phrase for it.
func (g *Ranking) advantageOver(r *RankedReplica) (by, text string) {
	if r.SyncAdvantage != syncrep.NoAdvantage {
		return "synchronous_mode", r.SyncAdvantage.String()
	}
	return replication.Advantage(g.Replicas[g.Selected].Report.Candidate, r.Report.Candidate)
}
