package status

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/advice"
)

// Finding is a row of SENTINEL FINDINGS. The command line, the dashboard and the metrics all show these.
//
// Rule: O-140.
type Finding struct {
	Code  string `json:"code"`
	Level string `json:"level"` // FindingWarning or FindingInfo
	// Master is the name of a master or cluster, or "" for a finding about the Sentinel itself.
	Master string `json:"master,omitempty"`
	// Address is the replica, peer or embedded proxy that the finding is about, or "".
	Address string `json:"address,omitempty"`
	// Text has the cause and then Step.
	Text string `json:"text"`
	// Server is Address, or the master's address if the fault is on the master. It is "" for the whole group.
	Server string `json:"server,omitempty"`
	// Step is what the operator can do, or "".
	Step string `json:"step,omitempty"`
}

// Cause is Text without Step.
func (f Finding) Cause() string { return strings.TrimSuffix(f.Text, advice.Separator+f.Step) }

// The levels of a Finding.
const (
	FindingWarning = "warning"
	FindingInfo    = "info"
)

// IsProblem reports whether the finding makes a deployment unhealthy: whether it fails status and raises an alert.
func (f Finding) IsProblem() bool {
	switch f.Code {
	case "two-sentinels", "takeover-always", "open-port":
		return false // the operator has chosen this
	case "lost-master":
		return false // a past event, which an intended restore also causes and no repair clears
	}
	return f.Level == FindingWarning
}

// Problems are the findings for which IsProblem holds.
type Problems []Finding

// ProblemsOf returns nil if none of the findings is a problem.
func ProblemsOf(findings []Finding) Problems {
	var problems Problems
	for _, f := range findings {
		if f.IsProblem() {
			problems = append(problems, f)
		}
	}
	return problems
}

// Has reports whether there is a problem with a code.
func (p Problems) Has(code string) bool {
	return slices.ContainsFunc(p, func(f Finding) bool { return f.Code == code })
}
