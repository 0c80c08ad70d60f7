package diagnose

import (
	"slices"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/health"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// This file has the findings about single servers, from their INFO and from their supervisors.

// Condition is a fault that a server's supervisor has reported.
type Condition struct {
	Code Code
	// Subject is the master if the server at Address is not monitored, for example because it has never started.
	Subject Subject
	Address string
	// Text ends with Step.
	Text, Step string
}

// Rule: M-26.
func (s *Snapshot) findConditions(found *List) {
	for _, c := range s.Conditions {
		cause := status.Finding{Text: c.Text, Step: c.Step}.Cause()
		found.Add(c.Code, c.Subject, "server %s %s", c.Address, cause).About(c.Address).Advise("%s", c.Step)
	}
}

// findOutdatedServers reports the servers that `apply` has left out.
//
// Rule: M-55.
func (s *Snapshot) findOutdatedServers(found *List) {
	s.eachServer(func(server *Server) {
		current := s.NewestRevision
		if !s.HasAllRevisions {
			// After a restart or a network partition, the other supervisors need a moment to register.
			current = max(current, server.RelayedRevision)
		}
		if !server.HasRevision || server.Revision >= current {
			return
		}
		found.Add(CodeConfigOutdated, server.Subject, "server %s has revision %d of the configuration while another has %d, so its users and settings may be outdated",
			server.Address(), server.Revision, current).
			About(server.Address()).
			Advise("Run %s without --skip. If that host was removed from the group, first run init with --add and then --remove for it", advice.Gosentinel("apply", s.Group.Name))
	})
}

// ResourceProblems returns the problems that a server's resources show. r may be nil. isMaster says that
// clients are sent to the server.
//
// Rule: M-53.
func ResourceProblems(server Subject, r *health.Resources, isMaster bool) (problems []status.ServerProblem) {
	if r == nil {
		return nil
	}
	if isMaster && r.IsFull() {
		problems = append(problems, status.ServerProblem{Address: server.Address(), Code: status.ProblemOutOfMemory, Text: "has reached maxmemory and rejects writes with OOM"})
	}
	if r.PersistenceError != "" {
		problems = append(problems, status.ServerProblem{Address: server.Address(), Code: status.ProblemPersistence, Text: "cannot write its " + r.PersistenceError})
	}
	return problems
}

// findServerProblems reports each problem as the finding of the same name. Lag and an import have none,
// because they occur in normal operation.
func (s *Snapshot) findServerProblems(found *List) {
	for _, problem := range s.Problems {
		code, isFinding := CodeNamed(string(problem.Code))
		if !isFinding {
			continue
		}
		subject, cause, step := s.Master.Subject, problem.Text, ""
		if k := slices.IndexFunc(s.Replicas, func(r Replica) bool { return r.Name == problem.Address }); k >= 0 {
			r := &s.Replicas[k]
			subject = r.Subject
			if code == CodeSyncLoop {
				cause, step = r.Resyncs.Problem(r.Info, s.Master.Info, s.Group.HowToChange())
			}
		}
		found.Add(code, subject, "%s %s", problem.Address, cause).About(problem.Address).Advise("%s", step)
	}
}

// Rule: M-53, M-140.
func (s *Snapshot) findMemoryRisks(found *List) {
	memory := s.Master.Memory
	if memory == nil {
		return
	}
	if memory.IsNearlyFull() && !memory.IsFull() {
		found.Add(CodeMemoryNearlyFull, s.Master.Subject, "the master uses over 90%% of maxmemory and cannot evict keys").Advise("%s", s.Group.RaiseMemory())
	}
	if memory.MaxMemoryBytes == 0 && s.Group.Deployment == advice.Init {
		found.Add(CodeNoMemoryLimit, s.Master.Subject, "the master has no maxmemory, so its data can grow until the kernel kills the servers").Advise("%s", s.Group.LimitMemory())
	}
}

// findStalledDisks reports the servers whose fsyncs are delayed.
//
// Rule: SY-24.
func (s *Snapshot) findStalledDisks(found *List) {
	s.eachServer(func(server *Server) {
		if !server.HasStalledDisk || server.IsDown {
			return
		}
		found.Add(CodeStalledDisk, server.Subject, "the disk of %s is delaying fsyncs of the append-only file, so a power cut can lose more than two seconds of its writes", server.Address()).
			About(server.Address()).Advise("Check that disk")
	})
}

// findUnassigned reports the servers that maintenance keeps without a role.
//
// Rule: G-100, G-101.
func (s *Snapshot) findUnassigned(found *List) {
	const repeatImport = "Repeat the import or restore command, or cancel an import with --abort"
	endMaintenance := func() string { return advice.Gosentinel("maintenance", "off", s.Group.Name) }
	m := &s.Master
	if m.IsUnassigned {
		obstacle, step := refusal.Text(m.Obstacle), "To let the Sentinels select the best copy, run "+endMaintenance()
		switch {
		case m.Obstacle == nil:
			obstacle = "the other Sentinels refuse their votes, as they do during an unfinished import"
			step = "Run " + advice.Gosentinel("status") + " on another host for their reason"
		case m.WasImporting:
			step = repeatImport
		}
		found.Add(CodeUnassigned, m.Subject, "master %s has restarted, and gets no role during maintenance: %s", m.Address(), obstacle).
			About(m.Address()).Advise("%s", step)
	}
	for k := range s.Replicas {
		switch r := &s.Replicas[k]; {
		case !r.IsUnassigned:
		case m.WasImporting:
			found.Add(CodeUnassigned, r.Subject, "replica %s has restarted, and gets no role during maintenance: an import or a restore has not finished", r.Name).
				Advise(repeatImport)
		default:
			found.Add(CodeUnassigned, r.Subject, "replica %s has restarted, and gets no role during maintenance: the master may have restarted too, and may lack its data", r.Name).
				Advise("Back up that replica if you need its data. To replace it with the master's, run %s", endMaintenance())
		}
	}
}
