package sentinel

import (
	"fmt"
	"strings"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/bestcopy"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// start tells what holds an attempt of ours back, and when it begins.
func (e explainer) start() (all []status.Reason) {
	c, m := e.c, e.m
	el := &m.election
	if m.failover.state != stateNone || !m.odown && m.disputed == never {
		return nil
	}
	if c.tilt {
		return []status.Reason{{Code: "tilt", OK: status.Bad, Text: "no election starts during TILT", Rule: "B-803"}}
	}
	schedule := c.schedule(m)
	r := status.Reason{Code: "place", OK: status.Neutral, Rule: "E-12", Data: facts("rank", c.rank(m), "penalty", schedule.Penalty, "slot_ms", c.slot(m)),
		Text: fmt.Sprintf("this Sentinel starts an election %s: %s, %s (slow disk or no eligible replica), %s delay per rank",
			c.electionStart(m), plural.Count(c.rank(m), "higher-ranked peer"), plural.Count(schedule.Penalty, "penalty rank"), status.Lasting(c.slot(m)))}
	r.Sub = e.holds(schedule)
	if len(el.failed) > 0 {
		var who []string
		for _, id := range sortedKeys(el.failed) {
			who = append(who, c.candidateName(m, id))
		}
		r.Sub = append(r.Sub, status.Reason{Code: "failed", OK: status.Bad, Text: "failed attempts in this outage, by candidate: " + strings.Join(who, ", "), Rule: "E-58"})
	}
	return []status.Reason{r}
}

// holds describes the holds of a schedule that have not ended.
func (e explainer) holds(schedule quorum.Schedule) (all []status.Reason) {
	for _, hold := range schedule.Holds {
		left := hold.Until - e.c.now.Mono
		if left <= 0 {
			continue
		}
		why, rule := e.describeHold(hold.Name)
		r := status.Reason{Code: string(hold.Name), OK: status.Bad, Text: "blocked: " + why, Rule: rule}
		if hold.Until < farAway {
			r.Text, r.Data = "blocked for "+status.Lasting(left)+": "+why, facts("left_ms", left)
		}
		all = append(all, r)
	}
	return all
}

func (e explainer) describeHold(name quorum.HoldName) (why, rule string) {
	m, c := e.m, e.c
	switch name {
	case quorum.HoldDisk:
		return "a write to disk has stalled", "E-14"
	case quorum.HoldEpochs:
		return "the current epoch is at its maximum", "E-15"
	case quorum.HoldPolicy:
		return refusal.Text(c.heldBy(m)), "G-81"
	case quorum.HoldBestCopy:
		return "another server may have a better copy", "D-8"
	case quorum.HoldMembers:
		return "no member of the synchronous group can be promoted", "SY-5"
	case quorum.HoldLock:
		if c.disk.Failing {
			return "the state cannot be saved", "R-8"
		}
		return "this Sentinel voted for " + c.candidateName(m, m.ballot.Vote), "E-11"
	case quorum.HoldNoReplica:
		return "no replica can be promoted, and another Sentinel has just tried", "E-58"
	case quorum.HoldRedisSentinel:
		return "no replica can be promoted, so a Redis Sentinel tries first", "E-58"
	case quorum.HoldGap:
		return "minimum interval between attempts", "E-16"
	case quorum.HoldMinority:
		return "too few Sentinels are up to win an election", "E-16"
	case quorum.HoldSuspended:
		return "the configuration file could not be written at startup", "E-45"
	case quorum.HoldPause:
		return fmt.Sprintf("backoff after %s, %d lost in a row", plural.Count(m.election.attempts, "attempt"), m.election.lost), "E-37"
	case quorum.HoldDiscovery:
		return "peer discovery is in progress" + c.stillOpen(m), "E-18"
	case quorum.HoldLeases:
		return "proxies hold leases on the master", "P-23"
	case quorum.HoldWithheld:
		return "a peer is waiting for this Sentinel's vote", "E-10"
	case quorum.HoldPeerRequest:
		return "a vote request of a higher-ranked peer may be waiting for this Sentinel's disk", "E-10"
	case quorum.HoldPeersBusy:
		return fmt.Sprintf("this election is queued until the peers have replied to earlier ones (%d queued)", len(c.admission.queue)), "E-19"
	}
	return string(name), "E-10"
}

// attempt tells how our own attempt stands.
func (e explainer) attempt() []status.Reason {
	m, c := e.m, e.c
	f := &m.failover
	if f.state == stateNone {
		return nil
	}
	kind := f.kind.String()
	if m.changesMembers() {
		kind = "change of members"
	}
	if f.forced {
		kind += ", forced"
	}
	voters := max(f.voters, m.voters())
	need := quorum.Need(voters, m.options.Quorum)
	r := status.Reason{Code: "attempt", OK: status.Neutral, Rule: "E-30", Data: facts("epoch", uint64(f.epoch), "state", f.state.String(), "votes", m.votes(), "needed", need),
		Text: fmt.Sprintf("this Sentinel's failover (%s) in epoch %d started %s and has been in state %s for %s: %d of %s, %d needed",
			kind, f.epoch, e.ago(f.startedAt), f.state, status.Lasting(c.now.Mono-f.stateSince), m.votes(), plural.Count(voters, "vote"), need)}
	if !c.ownVoteCounts(m) {
		r.Sub = append(r.Sub, status.Reason{Code: "own_vote", OK: status.Bad, Text: "this Sentinel's own vote does not count yet: it is being written to disk, or proxies hold leases", Rule: "E-31"})
	}
	for _, p := range m.peers {
		r.Sub = append(r.Sub, status.Reason{Code: "voter", OK: bearing(p.voteReply.kind == quorum.VoteGranted), Text: e.peer(p) + ": " + p.voteReply.kind.String()})
	}
	if f.sentOne {
		what, rule := "SLAVEOF NO ONE", "E-52"
		if m.shard != nil {
			what, rule = "CLUSTER FAILOVER", "CL-35" // the log has its last word
		}
		r.Sub = append(r.Sub, status.Reason{Code: "order", OK: status.Neutral, Text: what + " was sent " + e.ago(f.sentAt), Rule: rule})
	}
	return []status.Reason{r}
}

// standings are how m's replicas do in the choice of a new master: the best first
// if there is one, then the others as they are known.
//
// Rule: O-33.
func (c *Core) standings(m *master) []status.Standing {
	d := c.decision(m)
	all := make([]status.Standing, 0, len(m.replicas))
	for k, r := range m.replicas {
		s := d.standingOf(k)
		if r == d.replica() {
			all = append([]status.Standing{s}, all...)
			continue
		}
		all = append(all, s)
	}
	return all
}

func (d *decision) standingOf(k int) status.Standing {
	r, best := d.m.replicas[k], d.replica()
	cand, why := d.replicas()[k].Candidate, d.replicas()[k].Rejection
	s := status.Standing{
		Replica: r.name, RunID: r.runID, Priority: cand.Priority, Offset: cand.Offset,
		LinkDownMS: ms(max(0, cand.LinkDown)), PingAgeMS: ms(cand.SinceOK), Foreign: cand.Foreign,
	}
	if r.infoAt != never {
		age := ms(cand.InfoAge)
		s.InfoAgeMS = &age
	}
	switch {
	case r == d.m.failover.promoted:
		s.Verdict = "chosen"
	case r == best && d.Basis == bestcopy.BestAvailable:
		s.Verdict, s.Because = "would be promoted", "it has the best available copy"
	case r == best && why != "":
		s.Verdict, s.Because = "carried on", "another Sentinel has started to promote it"
	case r == best:
		s.Verdict = "would be promoted"
		s.By, s.Because = d.whyBest()
	case why != "":
		s.Verdict, s.Because = "rejected", why
	default:
		s.Verdict = "eligible"
		if best != nil && d.Basis != bestcopy.BestAvailable {
			by, advantage := d.advantageOver(k)
			s.By, s.Because = by, best.name+" "+advantage
		}
	}
	return s
}

// whyBest says by what the best replica comes before the next.
func (d *decision) whyBest() (by, text string) {
	next, reports := -1, d.replicas()
	for k := range reports {
		isOther := k+1 != d.Server && reports[k].Rejection == ""
		if isOther && (next < 0 || replication.Better(reports[k].Candidate, reports[next].Candidate)) {
			next = k
		}
	}
	if next < 0 {
		return "", "it is the only eligible replica"
	}
	by, advantage := d.advantageOver(next)
	return by, "it " + advantage + ", " + d.m.replicas[next].name + " is the next choice"
}

// advantageOver says why the selected replica ranks before m.replicas[k].
func (d *decision) advantageOver(k int) (by, text string) {
	if d.m.synchronous() && d.sync.Advantages[k+1] != "" {
		return "synchronous_mode", d.sync.Advantages[k+1]
	}
	return replication.Advantage(d.Reports[d.Server].Candidate, d.replicas()[k].Candidate)
}
