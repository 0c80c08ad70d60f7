package sentinel

import (
	"cmp"
	"slices"
	"strings"

	"gosentinel/internal/rules/advice"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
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
	case diagnose.CodeTwoSentinels.String(), diagnose.CodeTakeoverAlways.String(), diagnose.CodeOpenPort.String():
		return false // the operator has chosen this
	case diagnose.CodeLostMaster.String():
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

func (c *Core) publicFinding(f diagnose.Finding) Finding {
	public := Finding{Code: f.Code.String(), Level: FindingInfo, Text: f.Text(), Step: f.Step}
	if f.Code.IsWarning() {
		public.Level = FindingWarning
	}
	if f.Subject.Role == diagnose.RoleSelf {
		if len(c.masters) > 0 {
			public.Server = c.ownName(c.masters[0])
		}
		return public
	}
	public.Master = f.Subject.Master
	switch {
	case f.ProxyPort != 0:
		public.Address = replication.Join(f.ProxyHost, f.ProxyPort)
	case f.Subject.Role != diagnose.RoleMaster:
		public.Address = f.Subject.Address()
	}
	public.Server = cmp.Or(public.Address, f.Server)
	return public
}

func (c *Core) problems(found diagnose.List) Problems {
	public := make([]Finding, len(found))
	for k, f := range found {
		public[k] = c.publicFinding(f)
	}
	return ProblemsOf(public)
}

// ownFindings are about this Sentinel, and affect each of its masters.
func (c *Core) ownFindings() (found diagnose.List) {
	add := c.appendTo(&found)
	if c.diskProblem() != "" {
		add(diagnose.CodeNotSaved, nil, notSavedFormat, c.diskProblem())
	}
	if c.signsHellos() && c.acceptsAnonymous() {
		add(diagnose.CodeOpenPort, nil, "this Sentinel accepts commands without a password, so the hello secret does not protect it").Advise("Require authentication")
	}
	c.findExpiringCertificate(nil, c.certificate, add)
	return found
}

// processFindings are the findings that belong to no master.
func (c *Core) processFindings() diagnose.List {
	found := c.ownFindings()
	add := c.appendTo(&found)
	for _, rc := range c.clusters {
		c.findUnknown(rc, add)
	}
	return found
}

// logFinding omits the findings that ordinary restarts and failovers cause. The log has events for those.
//
// Rule: G-7.
func (c *Core) logFinding(code diagnose.Code, level Level, text string) {
	switch code {
	case diagnose.CodeReplicaDown, diagnose.CodeReplicaLinkDown, diagnose.CodePeerDown, diagnose.CodeSyncAtRisk, diagnose.CodeSyncNoSpare, diagnose.CodeClusterDown, diagnose.CodeSlotsMoving:
		return
	}
	c.logLine(level, "Finding "+code.String()+" "+text)
}
