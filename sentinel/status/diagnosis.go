package status

import (
	"cmp"
	"fmt"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/diagnosis"
)

// Diagnosis has a group's problems, each with its cause, its consequences and the next step.
type Diagnosis = diagnosis.Diagnosis

// Service is what a Sentinel knows about whether a group accepts writes.
type Service = diagnosis.Service

// Deployment says how a group's processes are started and configured: "self-managed", "init" or "helm".
type Deployment = advice.Deployment

// Diagnose returns nil for a healthy group. It uses o.Problems, and of e, which may be nil, only the
// fields Service, Group, Deployment and ConnectionErrors. others are findings that this Sentinel lacks.
func (o *Overview) Diagnose(e *Explanation, others ...Finding) *Diagnosis {
	if e == nil {
		e = &Explanation{}
	}
	f := diagnosis.Facts{
		Service: o.service(e), Name: o.Name, Master: o.Address, Failover: o.Why,
		Undiscovered:  Undiscovered(o.NeverReplied, o.Replicas, o.Sentinels-1),
		InMaintenance: o.Verdict == VerdictMaintenance, NeedsForce: o.Sync != nil && o.Verdict == VerdictNoReplica,
	}
	group := cmp.Or(e.Group, o.Name)
	f.Group = advice.Group{Name: group, IsCluster: group != o.Name, Deployment: e.Deployment}
	if o.Sync != nil {
		for _, member := range o.Sync.Members {
			if !member.Valid() {
				f.MissingMembers = append(f.MissingMembers, member.Address)
			}
		}
	}
	for _, list := range [][]Finding{o.Problems, others} {
		for _, x := range list {
			f.Findings = append(f.Findings, diagnosis.Finding{Code: x.Code, Server: cmp.Or(x.Server, x.Address), Cause: x.Cause(), Step: x.Step})
		}
	}
	if p := o.Health.Problem(ProblemImporting); p != nil {
		// No other server has the import's data, so a failover is no alternative.
		f.InMaintenance, f.NeedsForce = false, false
		// The last INFO of a master that is down still shows the import.
		if !f.IsDown() || f.MasterResponds {
			f.Findings = append(f.Findings, diagnosis.Finding{Code: diagnosis.Importing, Server: p.Address, Cause: p.Sentence()})
		}
	}
	for k := range e.ConnectionErrors {
		f.Failures = append(f.Failures, e.ConnectionErrors[k].failure())
	}
	if o.Ready && f.Findings != nil {
		f.Readiness = fmt.Sprintf("a failover is still possible, with %d of %s and %d of %s (%d needed)",
			o.Promotable, plural.Count(o.Replicas, "replica"), o.Usable, plural.Count(o.Sentinels, "Sentinel"), o.Needed)
	}
	return diagnosis.Diagnose(f)
}

// MergeShards reports a dead host once for each cluster. It changes the diagnoses, which come from
// Diagnose and may be nil.
func MergeShards(diagnoses []*Diagnosis) {
	clusters := map[string][]*Diagnosis{}
	for _, d := range diagnoses {
		if d != nil && d.Cluster != "" {
			clusters[d.Cluster] = append(clusters[d.Cluster], d)
		}
	}
	for _, shards := range clusters { // in any order: they are independent
		diagnosis.MergeShards(shards)
	}
}

// service derives what it can for Redis Sentinel, which reports no Service.
func (o *Overview) service(e *Explanation) Service {
	if e.Service != nil {
		return *e.Service
	}
	s := Service{InMinority: o.Usable < o.Needed, Proxied: o.Sync != nil}
	// SDOWN alone may be a partial network partition, unless there are too few Sentinels for ODOWN.
	if o.State == "down" || (o.State == "suspected" && s.InMinority) {
		s.DownCause = "no valid PING reply"
	}
	if o.Sync != nil && o.Sync.State != SyncActive {
		s.Refusal = "synchronous mode is " + o.Sync.Summary()
	}
	return s
}

func (e *ConnectionError) failure() diagnosis.Failure {
	f := diagnosis.Failure{Address: e.Address, Error: e.Text, Summary: e.Summary(), Advice: e.Advice, Kind: diagnosis.Erring}
	switch e.Fault {
	case FaultRefused:
		f.Kind = diagnosis.Refused
	case FaultNetwork:
		f.Kind = diagnosis.NoRoute
	case FaultAuth, FaultProtected, FaultTLS, FaultDNS, FaultLocal:
		f.Kind = diagnosis.LockedOut
	}
	return f
}

// Undiscovered lists what a Sentinel lacks if it has never reached the master.
func Undiscovered(neverReplied bool, replicas, peers int) (effects []string) {
	if !neverReplied || replicas > 0 {
		return nil
	}
	effects = append(effects, "no replica is known, because the master lists them")
	if peers == 0 {
		effects = append(effects, "no other Sentinel is known, because Sentinels discover each other through the servers")
	}
	return effects
}
