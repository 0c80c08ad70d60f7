package sentinel

import (
	"time"

	"gosentinel/internal/wire/command"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/internal/replies"
	"gosentinel/sentinel/status"
)

// A finding is a problem that a Sentinel has diagnosed and reports to operators in its log, its API and SENTINEL FINDINGS.

const (
	findingsPeriod   = 10 * time.Second // how often a master's findings are checked for the log
	maxListedReasons = 8                // the most per-instance reasons that one message lists
)

// findingSchedule is the state of a master's periodic check for findings.
//
// Rule: G-7.
type findingSchedule struct {
	next time.Duration // when the next check is due
	log  diagnose.Log
}

// stepResendsAndFindings tracks in every step how long proxies have accepted no writes in synchronous mode. The rest is
// unrelated work that shares one timer: every findingsPeriod, it resends unacknowledged commands and this host's status to
// the peers, and logs the changes in m's findings.
//
// Rule: G-7.
func (c *Core) stepResendsAndFindings(m *master) {
	c.noteSyncImpairment(m)
	if c.now.Mono < m.findings.next {
		return
	}
	m.findings.next = c.now.Mono + findingsPeriod
	c.retryDeliveries(m)
	for _, p := range m.peers {
		c.shareHostStatus(p)
	}
	c.logFindings(m)
}

// logFindings logs each finding of m once when it appears and once when it is resolved.
func (c *Core) logFindings(m *master) {
	for _, line := range m.findings.log.Update(c.findings(m), c.now.Mono) {
		c.logLine(line.Level, line.Text)
	}
}

// processFindings returns the findings that belong to no master: those of this Sentinel and of clusters that no node has described.
func (c *Core) processFindings() diagnose.List {
	found := c.ownFindings()
	for _, rc := range c.clusters {
		c.findUnknownCluster(rc, &found)
	}
	return found
}

// publicFinding converts f for the API. A finding about this Sentinel gets its address, so that it can be
// distinguished from those of its peers.
func (c *Core) publicFinding(f diagnose.Finding) status.Finding {
	public := f.Public()
	if f.Subject.Role == diagnose.RoleSelf && len(c.masters) > 0 {
		public.Server = c.ownName(c.masters[0])
	}
	return public
}

// publicProblems converts found for the API, and keeps only the findings that make a deployment unhealthy and raise an alert.
func (c *Core) publicProblems(found diagnose.List) status.Problems {
	public := make([]status.Finding, len(found))
	for k, f := range found {
		public[k] = c.publicFinding(f)
	}
	return status.ProblemsOf(public)
}

// upstreamVoters counts the voting peers that are not known to run gosentinel. They are treated as Redis Sentinel, which
// lacks gosentinel's safeguards, such as maintenance and failover-limit. Enough of them can elect a leader and fail
// over despite those, so the count is used in findings and to refuse MAINTENANCE ON without FORCE.
func (m *master) upstreamVoters() int {
	return m.countPeersThat(func(p *peer) bool { return p.countsAsVoter() && !p.link.isGosentinel })
}

// hasEligibleReplica reports whether a failover of m would find a server to promote now. That can be m itself, if it has
// become a replica and has the best copy.
func (c *Core) hasEligibleReplica(m *master) bool {
	return c.decision(m).chosen() != nil
}

// rejectionSummary lists why replicas cannot be promoted, for at most maxListedReasons of them.
func (c *Core) rejectionSummary(m *master) string {
	ranking := c.ranking(m)
	return ranking.Rejections(maxListedReasons)
}

// showFindings handles SENTINEL FINDINGS, which lists the current findings of one master or cluster, or of all.
//
// Rule: G-8, CL-6.
func (c *Core) showFindings(in Request) {
	masters := c.masters
	if len(in.Args) > 3 {
		c.replyError(in.ID, command.ArityText(in.Command))
		return
	}
	if len(in.Args) > 2 {
		known := false
		if masters, known = c.mastersOrRefuse(in); !known {
			return
		}
	}
	l := c.printer()
	for _, f := range c.processFindings() {
		isRequested := len(in.Args) < 3 || string(in.Args[2]) == f.Subject.Master
		if isRequested || f.Subject.Role == diagnose.RoleSelf { // a problem of this Sentinel affects every master
			l.finding(f, 0)
		}
	}
	for _, m := range masters {
		for _, f := range c.findings(m) {
			l.finding(f, m.findings.log.Age(&f, c.now.Mono))
		}
	}
	c.reply(in.ID, resp.List(l.Maps()...))
}

// finding writes one row of SENTINEL FINDINGS. since is the age of f, or 0 for processFindings, whose age is not tracked.
func (t printer) finding(f diagnose.Finding, since time.Duration) {
	var master diagnose.Subject
	if m := t.c.byName[f.Subject.Master]; m != nil {
		master = t.c.subject(&m.instance)
	}
	replies.WriteFinding(t.Table, t.c.publicFinding(f), f.Instance(master), since)
}

// noteBadHello records a rejected hello, which becomes a finding of the master that it names.
func (c *Core) noteBadHello(name string, h diagnose.BadHello) {
	if m := c.byName[name]; m != nil {
		m.badHellos.Note(h, c.now.Mono)
	}
}
