package doctor

import (
	"slices"
	"strings"

	"gosentinel/internal/rules/diagnosis"
)

// This file presents the Sentinels' diagnosis. Each of its problems replaces the findings that are its symptoms.
//
// Rule: O-142.

// processChecks report a symptom of one server or Sentinel.
var processChecks = []string{"server-unreachable", "sentinel-unreachable", "replica-link-down", "sync-loop", "persistence", "journal"}

// peerLossChecks and serverLossChecks report what a group lacks while such a member has failed.
var (
	peerLossChecks   = []string{"quorum-now", "few-sentinels", "even-sentinels", "one-host", "sync-state"}
	serverLossChecks = []string{"no-candidate", "sync-state", "sync-replicas"}
)

// witness prefers a Sentinel that reaches a majority, because an isolated one sees everything else as down.
func (g *group) witness() *view {
	var first *view
	for k := range g.views {
		v := &g.views[k]
		switch {
		case !v.at.Ours:
		case v.QuorumOK:
			return v
		case first == nil:
			first = v
		}
	}
	return first
}

// Outages has a line for each group that accepts no writes.
func Outages(f *Facts) (lines []string) {
	for _, g := range newLook(f).groups {
		if v := g.witness(); v != nil && v.Diagnosis != nil && v.Diagnosis.Outage != "" {
			lines = append(lines, g.name+": "+v.Diagnosis.Outage)
		}
	}
	return lines
}

// ByCause turns the symptoms of each diagnosed problem into one finding. That keeps the check of the
// first symptom and the worst severity, so neither --check nor the exit status changes.
func ByCause(f *Facts, results []Result) []Result {
	l := newLook(f)
	for _, g := range l.groups {
		v := g.witness()
		if v == nil || v.Diagnosis == nil {
			continue
		}
		for k := range v.Diagnosis.Problems {
			l.replaceSymptoms(g, &v.Diagnosis.Problems[k], results)
		}
	}
	return results
}

func (l *look) replaceSymptoms(g group, p *diagnosis.Problem, results []Result) {
	var symptoms []Finding
	var first *Result
	knowsMore, isolated, cause := l.knowsMoreThan(g, p), l.isolatedSentinel(g, p), p.Cause
	if isolated != "" {
		cause = "a network partition isolates host " + p.Host + ", which replies to doctor but not to the other hosts"
	}
	for k := range results {
		r := &results[k]
		r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
			if !l.isSymptom(g, p, &f, knowsMore && isolated == "") && !isSeenBy(isolated, &f) {
				return false
			}
			if first == nil {
				first = r
			}
			symptoms, r.foundSymptom = append(symptoms, f), true
			return true
		})
	}
	if first == nil {
		return
	}
	one := Finding{Check: first.Check, Severity: Info, Subject: symptoms[0].Subject, Sentence: cause, Fix: note(p.Step)[0], relayed: diagnosed}
	for _, f := range symptoms {
		if f.Severity.AtLeast(one.Severity) {
			one.Severity = f.Severity
		}
		// Where the step allows a forced failover, this check has it as a command for a script.
		if f.Check == "sync-state" && strings.Contains(p.Step, "--force") {
			one.Fix += "\n" + f.Fix
		}
		one.Evidence = append(one.Evidence, f.Evidence...)
		one.Consequences = append(one.Consequences, f.Consequences...)
	}
	for _, effect := range p.Consequences {
		one.Consequences = append(one.Consequences, effect.Text)
	}
	first.Findings = append(first.Findings, one)
}

// diagnosed marks a finding that already is a problem, and so is no symptom of another.
const diagnosed = "diagnosed"

// knowsMoreThan reports whether doctor's own checks have a better cause and fix than the Sentinels. They
// can read the servers' settings, and can tell a network partition from a dead host.
func (l *look) knowsMoreThan(g group, p *diagnosis.Problem) bool {
	switch p.Code {
	case "disk-full", "start-failed", "rewrite-needed", "persistence", diagnosis.Importing:
		return false
	}
	return !p.IsDeadHost() || slices.ContainsFunc(p.Addresses, func(address string) bool { return l.replies(g, address) })
}

// isolatedSentinel returns the address of a Sentinel of p's host that replies to doctor and has no majority, or "".
func (l *look) isolatedSentinel(g group, p *diagnosis.Problem) string {
	for _, v := range g.views {
		isOnHost := slices.ContainsFunc(p.Addresses, func(address string) bool { return l.same(address, v.at.Address) })
		if isOnHost && !v.QuorumOK && p.IsUnreachableHost() {
			return v.at.Address
		}
	}
	return ""
}

// partitionChecks report what an isolated Sentinel sees: that everything else is down.
var partitionChecks = []string{"server-unreachable", "sentinel-unreachable", "quorum-now", "disagree-master", "sync-state", "proxies", "sentinel-findings"}

// isSeenBy reports whether f rests on the view of a Sentinel.
func isSeenBy(sentinel string, f *Finding) bool {
	isSource := slices.ContainsFunc(f.Evidence, func(line string) bool { return strings.HasPrefix(line, sentinel+": ") })
	return sentinel != "" && isSource && f.relayed != diagnosed && slices.Contains(partitionChecks, f.Check)
}

func isQuoted(f *Finding, address string) bool {
	return slices.ContainsFunc(f.Evidence, func(line string) bool { return strings.Contains(line, address) })
}

// replies reports whether doctor has had any reply from a server or a Sentinel.
func (l *look) replies(g group, address string) bool {
	i := l.instance(g, address)
	return len(i.Info) > 0 || i.Code != "" || i.Mismatch != "" || slices.ContainsFunc(l.Sentinels, func(s Sentinel) bool {
		return l.same(s.Address, address) && (s.Refusal == "" || s.Code != "" || s.Mismatch != "")
	})
}

func (l *look) isSymptom(g group, p *diagnosis.Problem, f *Finding, knowsMore bool) bool {
	subject, _, _ := strings.Cut(f.Subject, " at ")
	cluster, isShard := diagnosis.ClusterOf(g.name)
	// A dead host is one problem for all shards.
	isAboutItsNode := isShard && strings.HasPrefix(subject, cluster+"/") && slices.ContainsFunc(p.Addresses, func(address string) bool { return isQuoted(f, address) })
	isAboutGroup := subject == g.name || isAboutItsNode
	isAboutProcess := slices.ContainsFunc(p.Addresses, func(address string) bool { return l.same(subject, address) })
	switch {
	case f.relayed == diagnosed:
		return false
	case f.Check == "sentinel-findings":
		isCause := slices.Contains(p.Codes, f.relayed) && (isAboutProcess || strings.Contains(f.Sentence, p.Cause))
		isListed := slices.ContainsFunc(p.Consequences, func(c diagnosis.Consequence) bool { return strings.Contains(f.Sentence, c.Text) })
		isEffect := !knowsMore && p.Explains(f.relayed) && (isAboutProcess || isAboutGroup || isListed)
		return isCause || isEffect
	case knowsMore:
		return false
	case p.Code == diagnosis.Importing:
		// The master has the source's login, and its replicas have no data yet.
		return (isAboutGroup || isAboutProcess) && slices.Contains([]string{"no-candidate", "rejoin-auth", "sync-state", "sync-replicas"}, f.Check)
	case f.Check == "stale-sentinels", f.Check == "stale-replicas":
		// Their fixes also work without a majority, but would leave the host in the files of a supervised group.
		return isAboutGroup && p.IsDeadHost() && l.isSupervised(g.name) && slices.ContainsFunc(p.Addresses, func(address string) bool { return isQuoted(f, address) })
	case f.Check == "host-loss":
		return subject == cluster && p.Explains("host-loss")
	case f.Check == "writes-refused":
		return isAboutGroup && p.Explains("replica-down") && p.Explains("few-good-replicas")
	case isAboutProcess:
		return slices.Contains(processChecks, f.Check)
	}
	lacksPeer := p.Explains("peer-down")
	lacksServer := p.Explains("replica-down") || p.Explains(diagnosis.MasterDown)
	return isAboutGroup && ((lacksPeer && slices.Contains(peerLossChecks, f.Check)) || (lacksServer && slices.Contains(serverLossChecks, f.Check)))
}
