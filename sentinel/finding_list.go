package sentinel

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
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
	case findingKinds[findingTwoSentinels].name, findingKinds[findingTakeoverAlways].name, findingKinds[findingOpenPort].name:
		return false // the operator has chosen this
	case findingKinds[findingLostMaster].name:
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

func (c *Core) publicFinding(f finding) Finding {
	kind := findingKinds[f.code]
	public := Finding{Code: kind.name, Level: FindingInfo, Text: f.text(), Step: f.step}
	if kind.level == LevelWarning {
		public.Level = FindingWarning
	}
	if f.i == nil {
		if len(c.masters) > 0 {
			public.Server = c.ownName(c.masters[0])
		}
		return public
	}
	public.Master = f.i.of.name
	switch {
	case f.proxy.Port != 0:
		public.Address = replication.Join(f.proxy.Host, f.proxy.Port)
	case f.i.kind != kindMaster:
		public.Address = c.replicaName(f.i.addr)
	}
	public.Server = cmp.Or(public.Address, f.server)
	return public
}

func (c *Core) problems(found []finding) Problems {
	public := make([]Finding, len(found))
	for k, f := range found {
		public[k] = c.publicFinding(f)
	}
	return ProblemsOf(public)
}

// ownFindings are about this Sentinel, and affect each of its masters.
func (c *Core) ownFindings() (found []finding) {
	add := appendTo(&found)
	if c.diskProblem() != "" {
		add(findingNotSaved, nil, notSavedFormat, c.diskProblem())
	}
	if c.signsHellos() && c.acceptsAnonymous() {
		add(findingOpenPort, nil, "this Sentinel accepts commands without a password, so the hello secret does not protect it").advise("Require authentication")
	}
	c.findExpiringCertificate(nil, c.certificate, add)
	return found
}

// processFindings are the findings that belong to no master.
func (c *Core) processFindings() []finding {
	found := c.ownFindings()
	add := appendTo(&found)
	for _, rc := range c.clusters {
		c.findUnknown(rc, add)
	}
	return found
}

// logFinding omits the findings that ordinary restarts and failovers cause. The log has events for those.
//
// Rule: G-7.
func (c *Core) logFinding(code findingCode, level Level, text string) {
	switch code {
	case findingReplicaDown, findingReplicaLinkDown, findingPeerDown, findingSyncAtRisk, findingSyncNoSpare, findingClusterDown, findingSlotsMoving:
		return
	}
	c.logLine(level, "Finding "+findingKinds[code].name+" "+text)
}
