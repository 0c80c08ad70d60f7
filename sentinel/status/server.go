package status

import (
	"slices"

	"gosentinel/internal/rules/health"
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

// ServerProblem is a problem of the master or of a replica.
type ServerProblem struct {
	Address string      `json:"address"`
	Code    ProblemCode `json:"code"`
	// Text completes a sentence that starts with the address.
	Text string `json:"text"`
}

// Finding returns p as a finding of a master, and whether it counts as one.
func (p ServerProblem) Finding(master string) (Finding, bool) {
	// Lag and an import are no findings, because they occur in normal operation.
	isFinding := p.Code == ProblemSyncLoop || p.Code == ProblemOutOfMemory || p.Code == ProblemPersistence
	return Finding{Code: string(p.Code), Level: FindingWarning, Master: master, Address: p.Address, Server: p.Address, Text: p.Sentence()}, isFinding
}

// Sentence describes the problem, starting with the address.
func (p ServerProblem) Sentence() string { return p.Address + " " + p.Text }
