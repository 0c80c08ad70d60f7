package diagnose

import (
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/sentinel/status"
)

// Lost redundancy is measured against the servers and Sentinels that the group is known to have, not
// against a recommended number. A small group therefore has lost none, nor has one that forgot a server.
//
// Rule: O-141.

// StaleAfter is how long a replica or a peer must be down before it may be gone permanently.
//
// Rule: G-9.
const StaleAfter = 10 * time.Minute

func (s *Snapshot) findLostRedundancy(found *List) {
	for k := range s.Replicas {
		switch r := &s.Replicas[k]; {
		case r.IsDown:
			found.Add(CodeReplicaDown, r.Subject, "replica %s is down", r.Name).Advise("%s", s.stepForDown(&r.Instance))
		case r.HasBrokenLink:
			found.Add(CodeReplicaLinkDown, r.Subject, "replica %s is not replicating", r.Name).
				Advise("Its log has the cause, such as a full disk, a rejected login or a network error")
		}
	}
	for k := range s.Peers {
		if p := &s.Peers[k]; p.IsDown && p.IsVoter {
			found.Add(CodePeerDown, p.Subject, "Sentinel %s is down and cannot vote", p.Address()).Advise("%s", s.stepForDown(&p.Instance))
		}
	}
}

func (s *Snapshot) findStalePeers(found *List) {
	for k := range s.Peers {
		p := &s.Peers[k]
		if !p.IsDown || !p.IsVoter || p.SilentFor < StaleAfter {
			continue
		}
		found.Add(CodeStalePeer, p.Subject, "unresponsive for %s but still counts toward the majority (%s, %d needed)",
			wholeMinutes(p.SilentFor), plural.Count(s.Sentinels.Voters, "voter"), s.votesNeeded()).
			Advise("%s", s.stepForDown(&p.Instance))
	}
}

// findNeglectedReplicas reports the replicas that are stale, and those that other Sentinels monitor as a master.
func (s *Snapshot) findNeglectedReplicas(found *List) {
	for k := range s.Replicas {
		r := &s.Replicas[k]
		if r.IsDown && r.DownFor >= StaleAfter {
			found.Add(CodeStaleReplica, r.Subject, "down for %s", wholeMinutes(r.DownFor)).Advise("%s", s.stepForDown(&r.Instance))
		}
		if r.IsClaimed {
			found.Add(CodeClaimed, r.Subject, "monitored as a master by %s, so this Sentinel does not reconfigure it", plural.Count(r.Claims, "other Sentinel"))
		}
	}
}

func wholeMinutes(d time.Duration) string { return plural.Count(int(d/time.Minute), "minute") }

// stepForDown says what to do about a replica or peer that is down.
//
// Rule: O-142.
func (s *Snapshot) stepForDown(i *Instance) string {
	absence := advice.Absence{Group: s.Group, Host: i.Host}
	switch failure := i.Failure; {
	case failure == nil:
	case failure.Fault.IsErrorReply():
		return "It is running, but replies with an error; " + failure.Advice
	case failure.Fault == status.FaultRefused:
		absence.Contact = advice.Refused
	case failure.Fault == status.FaultNetwork:
		absence.Contact = advice.NoRoute
	default:
		return "To repair it, " + failure.Advice
	}
	switch {
	case i.Role != RolePeer:
		absence.Servers = []advice.Server{{Address: i.Address(), Master: i.Master}}
	case i.Port == 0:
		// Another Sentinel has taken its address, so its host must stay and only its ID names it.
		absence.Sentinels, absence.Deployment, absence.Contact = []string{i.Name}, advice.SelfManaged, advice.Refused
	default:
		absence.Sentinels = []string{i.Address()}
	}
	return absence.NextStep()
}

func (s *Snapshot) findTLSMismatches(found *List) {
	check := func(i *Instance) {
		if i.TLSError != nil {
			found.Add(CodeTLSMismatch, i.Subject, "cannot connect: %s", i.TLSError).About(i.Address())
		}
	}
	s.eachServer(func(server *Server) { check(&server.Instance) })
	for k := range s.Peers {
		check(&s.Peers[k].Instance)
	}
}
