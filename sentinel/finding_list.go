package sentinel

import (
	"cmp"

	"gosentinel/replication"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

func (c *Core) publicFinding(f diagnose.Finding) status.Finding {
	public := status.Finding{Code: f.Code.String(), Level: status.FindingInfo, Text: f.Text(), Step: f.Step}
	if f.Code.IsWarning() {
		public.Level = status.FindingWarning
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

func (c *Core) problems(found diagnose.List) status.Problems {
	public := make([]status.Finding, len(found))
	for k, f := range found {
		public[k] = c.publicFinding(f)
	}
	return status.ProblemsOf(public)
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
func (c *Core) logFinding(code diagnose.Code, level event.Level, text string) {
	switch code {
	case diagnose.CodeReplicaDown, diagnose.CodeReplicaLinkDown, diagnose.CodePeerDown, diagnose.CodeSyncAtRisk, diagnose.CodeSyncNoSpare, diagnose.CodeClusterDown, diagnose.CodeSlotsMoving:
		return
	}
	c.logLine(level, "Finding "+code.String()+" "+text)
}
