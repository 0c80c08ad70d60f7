package cli

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/rules/advice"
	"gosentinel/internal/rules/diagnosis"
	"gosentinel/internal/survey"
	"gosentinel/sentinel/status"
)

// How status shows the Sentinels' findings.
//
// Rule: O-140.

// findingsByMaster has one Sentinel's findings. Those about the Sentinel itself are under "", with its address.
type findingsByMaster map[string][]status.Finding

// findingsOf queries each Sentinel at most once per picture.
func (s *session) findingsOf(ctx context.Context, p *picture, one *survey.Sentinel) findingsByMaster {
	byMaster, queried := p.queried[one.Address]
	if queried {
		return byMaster
	}
	findings, err := s.Findings(ctx, one)
	if err != nil {
		p.NotChecked = append(p.NotChecked, one.Address+": "+err.Error())
		if why := watcherOf(one).SaveError; why != "" {
			findings = append(findings, status.Finding{Code: diagnosis.NotSaved, Level: status.FindingWarning, Text: why})
		}
	}
	byMaster = findingsByMaster{}
	for _, f := range findings {
		switch {
		case f.Master == "":
			f.Address, f.Server = one.Address, one.Address
		case f.Code == diagnosis.ProxyError:
			f.Address = admin.Dialable(f.Address, one.Address) // as in the table of proxies
			f.Server = f.Address
		default:
			f.Text, f.Step = advice.Attribute(f.Text, one.Address), advice.Attribute(f.Step, one.Address)
		}
		byMaster[f.Master] = append(byMaster[f.Master], f)
	}
	p.queried[one.Address] = byMaster
	return byMaster
}

// addOwnFindings adds what each Sentinel reports about itself and its embedded proxies, which no other
// Sentinel can see. It ignores their views of other processes, because an isolated one sees all as down.
//
// Rule: O-140, O-143.
func (s *session) addOwnFindings(ctx context.Context, p *picture, sentinels []survey.Sentinel, isEveryMaster bool) {
	for i := range sentinels {
		one := &sentinels[i]
		monitors := func(m standing) bool { return one.Master(m.Name) != nil }
		isWanted := i == 0 || isEveryMaster || slices.ContainsFunc(p.Masters, monitors)
		if one.Err != nil || one.Kind() != survey.Ours || !isWanted {
			continue
		}
		findings := s.findingsOf(ctx, p, one)
		p.Findings = withFindings(p.Findings, findings[""])
		for k := range p.Masters {
			m := &p.Masters[k]
			if !monitors(*m) {
				continue
			}
			proxyErrors := withCode(findings[m.Name], diagnosis.ProxyError)
			p.Findings = withFindings(p.Findings, proxyErrors)
			own := slices.Concat(findings[""], proxyErrors)
			m.Problems, m.witness.overview.Problems = withProblems(m.Problems, own), withProblems(m.witness.overview.Problems, own)
		}
	}
}

func withCode(findings []status.Finding, code string) []status.Finding {
	return slices.DeleteFunc(slices.Clone(findings), func(f status.Finding) bool { return f.Code != code })
}

// withFindings appends those that the list lacks.
func withFindings(list, more []status.Finding) []status.Finding {
	for _, f := range more {
		// A Sentinel's own finding can also have arrived through a peer.
		isSame := func(x status.Finding) bool { return x.Code == f.Code && x.Address == f.Address && x.Text == f.Text }
		if !slices.ContainsFunc(list, isSame) {
			list = append(list, f)
		}
	}
	return list
}

func withProblems(problems status.Problems, more []status.Finding) status.Problems {
	return status.ProblemsOf(withFindings(slices.Clone(problems), more))
}

// ofUnknownClusters returns the findings about a Sentinel's clusters that have no known shard.
// It includes only the named clusters, unless names is nil.
func (all findingsByMaster) ofUnknownClusters(one *survey.Sentinel, names []string) (findings []status.Finding) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		isWanted := names == nil || slices.Contains(names, name)
		if name != "" && isWanted && one.Master(name) == nil {
			findings = append(findings, all[name]...)
		}
	}
	return findings
}

// isAdvice reports whether a finding is about settings, and so would repeat on every run. The
// placement of masters and of slots changes.
func isAdvice(f status.Finding) bool {
	return f.Level == status.FindingInfo && !slices.Contains([]string{"roles", "master-not-preferred", "slots-moving"}, f.Code)
}

func findingNote(subject string, f status.Finding) string {
	sign := fine
	if f.IsProblem() {
		sign = warning
	}
	return string(sign) + " " + subject + ": " + f.Text + " [" + f.Code + "]"
}

// findingNotes have a line for each finding that the diagnoses of the shown masters do not cover.
func (p *picture) findingNotes(shown []standing) []string {
	notes := lagNotes(shown)
	seen, isHidden := map[string]bool{}, map[string]bool{}
	for i := len(shown); i < len(p.Masters); i++ {
		isHidden[p.Masters[i].Name] = true
	}
	for _, f := range p.Findings {
		if isAdvice(f) || isHidden[f.Master] || seen[f.Address+f.Text] {
			continue
		}
		diagnoses := func(m standing) bool {
			return m.Name == f.Master || (f.Master == "" && m.Problems.Has(f.Code))
		}
		if f.IsProblem() && slices.ContainsFunc(shown, diagnoses) {
			continue
		}
		seen[f.Address+f.Text] = f.Address != ""
		subject := f.Master
		if !strings.Contains(f.Text, f.Address) {
			subject = strings.TrimSpace(subject + " " + f.Address)
		}
		notes = append(notes, findingNote(cmp.Or(subject, f.Address), f))
	}
	for _, why := range p.NotChecked {
		notes = append(notes, "? not checked: "+why)
	}
	return notes
}

// problemCodes lists the codes of a master's problems, or returns "".
func (m *standing) problemCodes() string {
	var codes []string
	for _, f := range m.Problems {
		if !slices.Contains(codes, f.Code) {
			codes = append(codes, f.Code)
		}
	}
	return strings.Join(codes, ", ")
}
