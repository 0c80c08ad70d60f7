package cli

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"gosentinel/internal/survey"
	"gosentinel/sentinel"
)

// How status shows the Sentinels' findings.
//
// Rule: O-140.

// findingsByMaster has one Sentinel's findings. Those about the Sentinel itself are under "".
type findingsByMaster map[string][]sentinel.Finding

// findingsOf queries each Sentinel at most once per picture.
func (s *session) findingsOf(ctx context.Context, p *picture, one *survey.Sentinel) findingsByMaster {
	byMaster, queried := p.queried[one.Address]
	if queried {
		return byMaster
	}
	findings, err := s.Findings(ctx, one)
	if err != nil {
		p.NotChecked = append(p.NotChecked, one.Address+": "+err.Error())
	}
	byMaster = findingsByMaster{}
	for _, f := range findings {
		byMaster[f.Master] = append(byMaster[f.Master], f)
	}
	p.queried[one.Address] = byMaster
	return byMaster
}

const certificateFinding = "tls-expiry"

// addPeerCertificates adds the one finding that no other Sentinel could report for a peer.
//
// Rule: O-143.
func (s *session) addPeerCertificates(ctx context.Context, p *picture, peers []survey.Sentinel) {
	if s.connection.TLS == nil {
		return
	}
	for i := range peers {
		if peers[i].Err != nil {
			continue
		}
		for _, f := range s.findingsOf(ctx, p, &peers[i])[""] {
			if f.Code == certificateFinding {
				f.Address = peers[i].Address
				p.Findings = append(p.Findings, f)
			}
		}
	}
}

// certificateNotes has one line for the certificates that expire together, as those of init do.
func (p *picture) certificateNotes() (notes []string) {
	holders := map[string][]string{}
	for _, f := range p.Findings {
		if f.Code == certificateFinding {
			holders[f.Text] = append(holders[f.Text], cmp.Or(f.Address, p.Sentinels[0].Address))
		}
	}
	for _, text := range slices.Sorted(maps.Keys(holders)) {
		notes = append(notes, string(warning)+" "+strings.Join(holders[text], ", ")+": "+text+" ["+certificateFinding+"]")
	}
	return notes
}

// withoutMaster returns the findings about the Sentinel itself, and about its clusters that have no known
// shard. Of those clusters it includes only the named ones, unless names is nil.
func (all findingsByMaster) withoutMaster(one *survey.Sentinel, names []string) (findings []sentinel.Finding) {
	for name, list := range all {
		isWanted := name == "" || names == nil || slices.Contains(names, name)
		if isWanted && one.Master(name) == nil {
			findings = append(findings, list...)
		}
	}
	slices.SortStableFunc(findings, func(a, b sentinel.Finding) int { return cmp.Compare(a.Master, b.Master) })
	return findings
}

// findingNotes has the problems of the shown masters, and then a line for each finding that no diagnosis covers.
func (p *picture) findingNotes(shown []standing) []string {
	notes := slices.Concat(problemNotes(shown), lagNotes(shown), p.certificateNotes())
	isDiagnosed := map[string]bool{}
	for i := range shown {
		isDiagnosed[shown[i].Name] = true
	}
	hidden := p.Masters[len(shown):]
	isHidden := map[string]bool{}
	for i := range hidden {
		isHidden[hidden[i].Name] = true
	}
	seen := map[string]bool{}
	for _, f := range p.Findings {
		// Advice on settings would repeat on every run. The placement of masters and of slots changes.
		isAdvice := f.Level == sentinel.FindingInfo && !slices.Contains([]string{"roles", "master-not-preferred", "slots-moving"}, f.Code)
		if isAdvice || (f.IsProblem() && isDiagnosed[f.Master]) || f.Code == certificateFinding || isHidden[f.Master] || seen[f.Address+f.Text] {
			continue
		}
		seen[f.Address+f.Text] = f.Address != ""
		sign := fine
		if f.IsProblem() {
			sign = warning
		}
		subject := cmp.Or(f.Master, p.Sentinels[0].Address)
		if !strings.Contains(f.Text, f.Address) {
			subject += " " + f.Address
		}
		notes = append(notes, string(sign)+" "+subject+": "+f.Text+" ["+f.Code+"]")
	}
	for _, why := range p.NotChecked {
		notes = append(notes, "? not checked: "+why)
	}
	return notes
}

// problemCodes lists the codes of a master's problems, or returns "".
func (m *standing) problemCodes() string {
	var codes []string
	for _, f := range m.Problems.List() {
		if !slices.Contains(codes, f.Code) {
			codes = append(codes, f.Code)
		}
	}
	return strings.Join(codes, ", ")
}
