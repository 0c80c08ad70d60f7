package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/sentinel/status"
)

// This file has the findings about the Sentinels of a master: whether they can agree on a failover.

// maxDeliveries bounds the commands that one finding lists.
const maxDeliveries = 8

// findGroup reports a master that was never reached, and whether the Sentinels can agree on a failover.
// The number of Sentinels is not judged if the former has prevented their discovery.
func (s *Snapshot) findGroup(found *List) {
	e := s.Master.Failure
	neverReached := e != nil && e.NeverReplied
	reportedElsewhere := neverReached && (e.Fault == status.FaultLocal || e.Fault == status.FaultTLS)
	if neverReached && !reportedElsewhere {
		found.Add(CodeNeverReached, s.Master.Subject, "%s", e.Summary()).
			About(e.Address).Advise("It has not replied since monitoring began: %s", e.Advice)
	}
	undiscovered := neverReached && len(s.Peers) == 0
	if !s.Sentinels.IsDiscovering && !undiscovered {
		s.findVoters(found)
	}
}

func (s *Snapshot) votesNeeded() int { return quorum.Need(s.Sentinels.Voters, s.Settings.Quorum) }

func (s *Snapshot) findVoters(found *List) {
	master, voters, usable := s.Master.Subject, s.Sentinels.Voters, s.Sentinels.Usable
	switch {
	case s.Settings.Quorum > voters:
		found.Add(CodeQuorumTooLarge, master, "quorum is %d with only %s, so ODOWN cannot be reached", s.Settings.Quorum, plural.Count(voters, "known Sentinel")).
			Advise("Lower the quorum or add Sentinels")
	case usable < s.votesNeeded():
		found.Add(CodeNoMajority, master, "%d of %s usable, %d needed: no failover is possible", usable, plural.Count(voters, "Sentinel"), s.votesNeeded())
	}
	switch {
	case voters == 1:
		found.Add(CodeOneSentinel, master, "only 1 Sentinel monitors this master: no failover is possible while it is down")
	case voters == 2:
		found.Add(CodeTwoSentinels, master, "only 2 Sentinels monitor this master: if one fails, the other cannot fail over").Advise("Run 3")
	case voters%2 == 0:
		found.Add(CodeEvenSentinels, master, "%d Sentinels tolerate no more failures than %d", voters, voters-1).Advise("Use an odd number")
	}
	if s.Settings.Quorum == 1 && voters > 2 {
		found.Add(CodeQuorumOne, master, "quorum is 1: a single Sentinel that loses contact with the master can start an election")
	}
	if s.Sentinels.Upstream > 0 && len(s.Settings.Guards) > 0 {
		found.Add(CodeOriginals, master, "Redis or Valkey Sentinel runs on %d of %d Sentinels and ignores %s", s.Sentinels.Upstream, voters, strings.Join(s.Settings.Guards, ", "))
	}
}

func (s *Snapshot) findUnsignedPeers(found *List) {
	if !s.Settings.WatchesSignatures {
		return
	}
	for k := range s.Peers {
		p := &s.Peers[k]
		if !p.IsDown && p.IsVoter && p.UnsignedFor > s.helloWindow() {
			found.Add(CodeUnsigned, p.Subject, "unsigned hello from %s %s", ShortID(p.Name), p.Address())
		}
	}
}

// helloWindow is the time in which a Sentinel sends three hellos.
func (s *Snapshot) helloWindow() time.Duration { return 3 * s.Sentinels.HelloPeriod }

// findUnacknowledged reports each voter that has not acknowledged a command.
//
// Rule: B-442.
func (s *Snapshot) findUnacknowledged(found *List) {
	for k := range s.Peers {
		p := &s.Peers[k]
		if !p.IsVoter || len(p.Unacknowledged) == 0 {
			continue
		}
		var missing []string
		for _, d := range p.Unacknowledged[:min(len(p.Unacknowledged), maxDeliveries)] {
			missing = append(missing, d.Command+" is not acknowledged by "+d.Reason)
		}
		found.Add(CodeUnacknowledged, p.Subject, "%s", strings.Join(missing, ". "))
	}
}

// findFormerMasters reports the servers that expected-replicas keeps Sentinel from reconfiguring.
//
// Rule: E-72.
func (s *Snapshot) findFormerMasters(found *List) {
	m := &s.Master
	for k := range s.Replicas {
		r := &s.Replicas[k]
		if !r.MayBeFormerMaster {
			continue
		}
		found.Add(CodeMemberCount, r.Subject, "%s may be a former master or an unrelated server, so it is left alone and accepts writes", r.Name).
			Advise("If it belongs to this group, run `REPLICAOF %s %d` on it, which discards its data. Otherwise run %s",
				syntax.RedisWord(m.Host), m.Port, advice.Gosentinel("forget", "replica", m.Name, r.Name))
	}
}

// findUnexpectedCounts reports what keeps expected-sentinels and expected-replicas from working. A dead
// member has a finding of its own.
//
// Rule: E-71, E-72, E-73.
func (s *Snapshot) findUnexpectedCounts(found *List) {
	o := &s.Settings
	if (o.ExpectedSentinels == 0 && o.ExpectedReplicas == 0) || s.Sentinels.IsDiscovering {
		return
	}
	if o.WantsSync {
		found.Add(CodeMemberCount, s.Master.Subject, "expected-sentinels and expected-replicas have no effect in synchronous mode").Advise("Remove them")
		return
	}
	var causes, steps []string
	note := func(cause, step string) { causes, steps = append(causes, cause), append(steps, step) }
	if o.ExpectedSentinels > 0 {
		s.checkSentinelCount(note)
	}
	if known := s.knownReplicas(); s.Master.HasReported && known < o.ExpectedReplicas {
		note(fmt.Sprintf("expected-replicas is %d, but the master has %s", o.ExpectedReplicas, plural.Count(known, "known replica")),
			"Start the other replicas, or lower expected-replicas")
	}
	if causes != nil {
		found.Add(CodeMemberCount, s.Master.Subject, "%s", strings.Join(causes, "; ")).Advise("%s", strings.Join(steps, advice.Separator))
	}
}

func (s *Snapshot) knownReplicas() (n int) {
	for k := range s.Replicas {
		if !s.Replicas[k].IsReused {
			n++
		}
	}
	return n
}

func (s *Snapshot) checkSentinelCount(note func(cause, step string)) {
	switch expected := s.Settings.ExpectedSentinels; {
	case s.Sentinels.Usable > expected:
		note(fmt.Sprintf("expected-sentinels is %d, but %d Sentinels are running", expected, s.Sentinels.Usable),
			"Stop the replaced Sentinels, or raise expected-sentinels")
	case s.Sentinels.Known < expected:
		note(fmt.Sprintf("expected-sentinels is %d, but this Sentinel knows only %d. Failovers and writes through a proxy need a majority of the expected ones", expected, s.Sentinels.Known),
			"Start the other Sentinels, or lower expected-sentinels")
	}
	if slices.ContainsFunc(s.Peers, func(p Peer) bool { return !p.IsDown && p.DeniesPeerList }) {
		note("no Sentinel is forgotten, because a peer denies SENTINEL SENTINELS", "Give the peers' user +sentinel|sentinels")
	}
	if slices.ContainsFunc(s.Peers, func(p Peer) bool { return p.IsUpstream }) {
		note("Redis Sentinel forgets nothing, and keeps counting replaced members",
			"Replace it with gosentinel. Until then, run `SENTINEL RESET "+syntax.RedisWord(syntax.LiteralPattern(s.Master.Name))+"` on it after each replacement of a member")
	}
}
