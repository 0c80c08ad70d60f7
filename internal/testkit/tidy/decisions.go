package tidy

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

const (
	decisionFolder   = "docs/adr/"
	dependenciesPage = decisionFolder + "0001-dependencies.md"
)

var (
	decisionForm = regexp.MustCompile(`(?s)^# (\d{4}) [^\n]+\n\nStatus: [^\n]+\n.*\n## Context\n.*\n## Decision\n.*\n## Consequences\n`)
	required     = regexp.MustCompile(`(?m)^\t[\w-]+\.[\w.-]+/(\S+) v\S+$`) // without the host; our own module has none
	majorVersion = regexp.MustCompile(`/v\d+$`)
)

// Decisions gives the pages of decisions that have not the form of all, and the
// modules that ours require and that the page of dependencies does not name.
//
// Rule: S2.12.
func (t *Tree) Decisions() (found []string, err error) {
	for _, p := range t.Paths {
		if !strings.HasPrefix(p, decisionFolder) {
			continue
		}
		text, err := t.read(p)
		if err != nil {
			return nil, err
		}
		m := decisionForm.FindStringSubmatch(text)
		if m == nil {
			found = append(found, p+": an ADR needs a title, Status, Context, Decision and Consequences, in that order")
		} else if !strings.HasPrefix(path.Base(p), m[1]+"-") {
			found = append(found, p+": the number in the title differs from the file name")
		}
	}
	page, err := t.read(dependenciesPage)
	if err != nil {
		return nil, err
	}
	for _, p := range t.Paths {
		if path.Base(p) != "go.mod" {
			continue
		}
		mod, err := t.read(p)
		if err != nil {
			return nil, err
		}
		for _, m := range required.FindAllStringSubmatch(mod, -1) {
			if name := majorVersion.ReplaceAllString(m[1], ""); !strings.Contains(page, name) {
				found = append(found, fmt.Sprintf("%s: module %s is not listed in %s", p, name, dependenciesPage))
			}
		}
	}
	return found, nil
}
