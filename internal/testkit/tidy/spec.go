package tidy

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	specFolder   = "docs/spec/"
	untestedPage = "docs/spec/rules-without-tests.md"
)

var (
	boldRule    = regexp.MustCompile(`\*\*([A-Z]{1,2}-\d+[a-z]?)\b`)
	rowRule     = regexp.MustCompile(`^\|\s*([A-Z]{1,2}-\d+[a-z]?)\b`)
	commandRule = regexp.MustCompile(`^#{2,4} (\d+(?:\.\d+)?)\.? `)
	citation    = regexp.MustCompile(`\b((?:CL|SY|[BCDEGKMOPRWSIL])-\d+)(\.\d+)?[a-z]?\b`)
	span        = regexp.MustCompile(`\b(CL|SY|[BCDEGKMOPRWSIL])-(\d+)\s*(?:\.\.|–|to)\s*(?:[A-Z]+-)?(\d+)\b`)
	pageLink    = regexp.MustCompile(`(?m)\]\(([^)\s]+)\)|^\[[^\]\n]+\]:\s+(\S+)`)
	headingLine = regexp.MustCompile(`(?m)^#{1,6} (.+)$`)
)

// curveNames are elliptic curves whose names look like rules of the proxy.
var curveNames = []string{"P-256", "P-384", "P-521"}

// definedRules returns the rule numbers that the specification defines, and a
// finding for each number that it defines twice.
//
// A definition is a bold number, a number that begins a table row, or a numbered
// heading of commands.md (K-1.1, K-2.3 and so on). A plain table row may repeat a
// bold number, because the table of checkers lists rules that way.
func (t *Tree) definedRules() (defined map[string]bool, duplicates []string, err error) {
	defined = map[string]bool{}
	bold, plain := map[string]string{}, map[string]string{} // position of the first definition
	define := func(first map[string]string, rule, position string) {
		defined[rule] = true
		if earlier, ok := first[rule]; ok {
			duplicates = append(duplicates, fmt.Sprintf("%s: rule %s is already defined at %s; give one of them a new number", position, rule, earlier))
			return
		}
		first[rule] = position
	}
	for _, p := range t.Paths {
		if !strings.HasPrefix(p, specFolder) || !strings.HasSuffix(p, ".md") || p == untestedPage {
			continue
		}
		text, err := t.read(p)
		if err != nil {
			return nil, nil, err
		}
		for i, line := range strings.Split(text, "\n") {
			position := fmt.Sprintf("%s:%d", p, i+1)
			for _, m := range boldRule.FindAllStringSubmatch(line, -1) {
				define(bold, m[1], position)
			}
			if m := rowRule.FindStringSubmatch(line); m != nil {
				define(plain, m[1], position)
			}
			if m := commandRule.FindStringSubmatch(line); m != nil && path.Base(p) == "commands.md" {
				define(plain, "K-"+m[1], position)
			}
		}
	}
	return defined, duplicates, nil
}

func (t *Tree) read(p string) (string, error) {
	text, err := os.ReadFile(filepath.Join(t.Root, filepath.FromSlash(p)))
	return string(text), err
}

// cites reports whether rule numbers in a file are citations, and whether they
// are those of a test.
func cites(p string) (any, test bool) {
	test = strings.HasSuffix(p, "_test.go") || strings.Contains(p, "testdata/") && strings.HasSuffix(p, ".txt")
	return test || strings.HasSuffix(p, ".go") || strings.HasSuffix(p, ".md"), test
}

// between are the rules that a text cites as a range, `E-10 to E-37`: numbers in
// it need not all exist.
func between(text string) (rules []string) {
	for _, m := range span.FindAllStringSubmatch(text, -1) {
		var from, to int
		fmt.Sscan(m[2], &from)
		fmt.Sscan(m[3], &to)
		for k := from; k <= min(to, from+60); k++ {
			rules = append(rules, fmt.Sprintf("%s-%d", m[1], k))
		}
	}
	return rules
}

// isDefined reports whether a citation, which may name a part of a rule such as
// E-20.7 or B-430b, is of a rule that is defined.
func isDefined(defined map[string]bool, rule string) bool {
	whole := citation.FindStringSubmatch(rule)
	return defined[rule] || defined[strings.TrimRight(rule, "abcdefghijklmnopqrstuvwxyz")] || whole != nil && defined[whole[1]]
}

// Rules reports rule numbers that are cited but not defined, defined twice, or
// neither cited by a test nor listed on the page of rules without tests.
func (t *Tree) Rules() (found []string, err error) {
	defined, found, err := t.definedRules()
	if err != nil {
		return nil, err
	}
	tested := map[string]bool{}
	for _, p := range t.Paths {
		cited, test := cites(p)
		if !cited {
			continue
		}
		text, err := t.read(p)
		if err != nil {
			return nil, err
		}
		counts := test || p == untestedPage
		for _, rule := range citation.FindAllString(text, -1) {
			if slices.Contains(curveNames, rule) {
				continue
			}
			if line := p + ": cites rule " + rule + ", which docs/spec does not define"; !isDefined(defined, rule) && !slices.Contains(found, line) {
				found = append(found, line)
			}
			if counts {
				tested[rule], tested[strings.TrimRight(rule, "abcdefghijklmnopqrstuvwxyz")] = true, true
			}
		}
		for _, rule := range between(text) {
			tested[rule] = tested[rule] || counts
		}
	}
	for rule := range defined {
		if !tested[rule] {
			found = append(found, "no test cites rule "+rule+"; cite it in a test or list it in "+untestedPage)
		}
	}
	slices.Sort(found)
	return found, nil
}

// Links gives the links of pages that lead to no file, or to no heading.
func (t *Tree) Links() (found []string, err error) {
	for _, p := range t.Paths {
		if !strings.HasSuffix(p, ".md") {
			continue
		}
		text, err := t.read(p)
		if err != nil {
			return nil, err
		}
		for _, m := range pageLink.FindAllStringSubmatch(fenced.ReplaceAllString(text, ""), -1) {
			link := m[1] + m[2]
			if strings.Contains(link, "://") || strings.HasPrefix(link, "mailto:") {
				continue
			}
			to, anchor, _ := strings.Cut(link, "#")
			target := path.Join(path.Dir(p), to)
			if to == "" {
				target = p
			}
			if _, err := os.Stat(filepath.Join(t.Root, filepath.FromSlash(target))); err != nil {
				found = append(found, fmt.Sprintf("%s: link to missing file %s", p, link))
				continue
			}
			if anchor == "" {
				continue
			}
			page, err := t.read(target)
			if err != nil {
				return nil, err
			}
			if !slices.Contains(anchors(page), anchor) {
				found = append(found, fmt.Sprintf("%s: link to missing heading %s", p, link))
			}
		}
	}
	return found, nil
}

// anchors are the names by which the headings of a page can be linked to. Of
// headings that are the same the second ends in -1, and so on.
func anchors(page string) (names []string) {
	times := map[string]int{}
	for _, m := range headingLine.FindAllStringSubmatch(fenced.ReplaceAllString(page, ""), -1) {
		name := strings.Map(func(r rune) rune {
			switch {
			case r == ' ':
				return '-'
			case r == '-' || r == '_' || r >= '0' && r <= '9' || r >= 'a' && r <= 'z' || r > 127:
				return r
			}
			return -1
		}, strings.ToLower(m[1]))
		if times[name]++; times[name] > 1 {
			name = fmt.Sprintf("%s-%d", name, times[name]-1)
		}
		names = append(names, name)
	}
	return names
}
