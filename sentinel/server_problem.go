package sentinel

import (
	"fmt"
	"slices"

	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/health"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
)

// ProblemCode says what is wrong with a server that responds.
type ProblemCode string

// The problems of a server.
const (
	// ProblemLagging is a connected replica that is seconds behind its master.
	ProblemLagging ProblemCode = "lagging"
	// ProblemSyncLoop is a replica that keeps taking full syncs.
	ProblemSyncLoop ProblemCode = "sync-loop"
	// ProblemImporting is a master that replicates from outside the group, as during an import or a restore.
	ProblemImporting ProblemCode = "importing"
	// ProblemOutOfMemory is a master that rejects writes at maxmemory.
	ProblemOutOfMemory ProblemCode = "out-of-memory"
	// ProblemPersistence is a server whose last write of a data file has failed.
	ProblemPersistence ProblemCode = "persistence"
)

// ServerResources are what a server's latest INFO says about its memory, its files and its sync.
type ServerResources = health.Resources

// resources returns nil if the server's INFO is missing or outdated.
func (i *instance) resources() *ServerResources {
	if !i.reportedOnThisConnection() {
		return nil
	}
	r := health.ReadResources(i.infoText)
	if r != nil {
		r.LastBackup = i.process.lastBackup
	}
	return r
}

// Rule: M-53.
func (c *Core) resourceProblems(m *master) (problems []ServerProblem) {
	check := func(i *instance) {
		r := i.resources()
		if r == nil {
			return
		}
		if i == m.currentInstance() && r.IsFull() {
			problems = append(problems, ServerProblem{c.replicaName(i.addr), ProblemOutOfMemory, "has reached maxmemory and rejects writes with OOM"})
		}
		if r.PersistenceError != "" {
			problems = append(problems, ServerProblem{c.replicaName(i.addr), ProblemPersistence, "cannot write its " + r.PersistenceError})
		}
	}
	check(&m.instance)
	for _, r := range m.replicas {
		check(&r.instance)
	}
	return problems
}

// Problem returns the first problem with a code, or nil.
func (h *ServerHealth) Problem(code ProblemCode) *ServerProblem {
	if h == nil {
		return nil
	}
	k := slices.IndexFunc(h.Problems, func(p ServerProblem) bool { return p.Code == code })
	if k < 0 {
		return nil
	}
	return &h.Problems[k]
}

// ServerHealth has the problems of a group's servers.
type ServerHealth struct {
	Problems []ServerProblem `json:"problems"`
}

// HealthOf returns nil if there are no problems.
func HealthOf(problems []ServerProblem) *ServerHealth {
	if len(problems) == 0 {
		return nil
	}
	return &ServerHealth{problems}
}

func (c *Core) serverProblems(m *master) []ServerProblem {
	return append(c.resourceProblems(m), c.replicationProblems(m)...)
}

// ServerProblem is a problem of the master or of a replica.
type ServerProblem struct {
	Address string      `json:"address"`
	Code    ProblemCode `json:"code"`
	// Text completes a sentence that starts with the address.
	Text string `json:"text"`
}

// observeStreams takes from a loaded master's INFO how well each replica keeps up.
//
// Rule: SY-21, SY-22.
func (c *Core) observeStreams(m *master) {
	m.process.rejections.Observe(m.infoText)
	m.checkpoints.Observe(m.info.ReplID, m.info.MasterOffset, c.now.Mono)
	for _, r := range m.replicas {
		// A stopped replica did not cause another one's full syncs.
		if !r.sdown && r.followsAddr(m.addr) {
			r.resyncs.Observe(m.info.RunID, m.infoText, r.info.LinkUp, c.now.Mono)
			r.resyncs.ObserveReplica(r.info.RunID)
		}
	}
}

// lags reports whether r lacks what m had a few seconds ago. Its link can be up nevertheless.
//
// Rule: SY-21.
func (m *master) lags(r *replica) bool {
	offset, listed := r.info.Offset, m.listed(r)
	if offset >= m.checkpoints.Due() {
		return false
	}
	// The replica's own INFO can be older than the checkpoint.
	for entry, acknowledged := range replication.Acknowledged(m.infoText) {
		if listed != nil && entry == *listed {
			offset = max(offset, acknowledged)
		}
	}
	return offset < m.checkpoints.Due()
}

func (c *Core) replicationProblems(m *master) (problems []ServerProblem) {
	if c.isImporting(m) {
		return []ServerProblem{{c.replicaName(m.addr), ProblemImporting, c.importText(m)}}
	}
	if m.sdown || m.role != replication.Master {
		return nil
	}
	for _, r := range m.replicas {
		loop := advice.Sentences(r.resyncs.Problem(r.infoText, m.infoText, ""))
		switch {
		case r.sdown:
		case loop != "":
			problems = append(problems, ServerProblem{r.name, ProblemSyncLoop, loop})
		case r.info.LinkUp && m.lags(r):
			problems = append(problems, ServerProblem{r.name, ProblemLagging, fmt.Sprintf("is more than %s behind the master", Lasting(health.MaxLag))})
		}
	}
	return problems
}

// findingCode returns the finding of the same name. Lag and an import have none, because they occur in normal operation.
func (p ServerProblem) findingCode() (diagnose.Code, bool) {
	return diagnose.CodeNamed(string(p.Code))
}

// Finding returns p as a finding of a master, and whether it counts as one.
func (p ServerProblem) Finding(master string) (Finding, bool) {
	_, isFinding := p.findingCode()
	return Finding{Code: string(p.Code), Level: FindingWarning, Master: master, Address: p.Address, Server: p.Address, Text: p.sentence()}, isFinding
}

func (p ServerProblem) sentence() string { return p.Address + " " + p.Text }

func (c *Core) findServerProblems(m *master, add addFinding) {
	for _, problem := range c.serverProblems(m) {
		code, isFinding := problem.findingCode()
		if !isFinding {
			continue
		}
		about, cause, step := &m.instance, problem.Text, ""
		if r := m.replicaNamed(problem.Address); r != nil {
			about = &r.instance
			if code == diagnose.CodeSyncLoop {
				cause, step = r.resyncs.Problem(r.infoText, m.infoText, c.advised(m).HowToChange())
			}
		}
		add(code, about, "%s %s", problem.Address, cause).About(problem.Address).Advise("%s", step)
	}
	memory := m.currentInstance().resources()
	if memory != nil && memory.IsNearlyFull() && !memory.IsFull() {
		add(diagnose.CodeMemoryNearlyFull, &m.instance, "the master uses over 90%% of maxmemory and cannot evict keys").Advise("%s", c.advised(m).RaiseMemory())
	}
	if memory != nil && memory.MaxMemoryBytes == 0 && c.advised(m).Deployment == advice.Init {
		add(diagnose.CodeNoMemoryLimit, &m.instance, "the master has no maxmemory, so its data can grow until the kernel kills the servers").Advise("%s", c.advised(m).LimitMemory())
	}
}

func problemReasons(problems []ServerProblem) (reasons []Reason) {
	for _, p := range problems {
		reasons = append(reasons, Reason{Code: "server", OK: Bad, Text: p.sentence(), Data: facts("address", p.Address, "problem", string(p.Code))})
	}
	return reasons
}
