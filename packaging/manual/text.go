package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/cpuguy83/go-md2man/v2/md2man"
)

var link = regexp.MustCompile(`\[([^\]]+)\]\([^)]+\)`)

func settingsPath(source string) string {
	return filepath.Join(source, "docs", "reference", "settings.md")
}

// settingsPage renders the whole settings reference as gosentinel.conf(5).
func settingsPage(source string) ([]byte, error) {
	page, err := os.ReadFile(settingsPath(source))
	if err != nil {
		return nil, err
	}
	_, text, _ := strings.Cut(string(page), "\n") // drop the title
	text = lists(link.ReplaceAllString(text, "$1"))
	return md2man.Render([]byte("% \"GOSENTINEL.CONF\" \"5\" \"\" \"gosentinel\" \"gosentinel\"\n" +
		"# NAME\ngosentinel.conf - settings of gosentinel in sentinel.conf\n\n" +
		"# DESCRIPTION\n" + text + "\n# SEE ALSO\n**gosentinel(1)**\n")), nil
}

// section is what stands on a page below a heading, as a terminal can show it:
// without links, and with lists in the place of tables.
func section(page, heading string) (string, error) {
	text, err := os.ReadFile(page)
	if err != nil {
		return "", err
	}
	_, rest, found := strings.Cut(string(text), "\n## "+heading+"\n")
	if !found {
		return "", fmt.Errorf("%s: there is no section %q", page, heading)
	}
	rest, _, _ = strings.Cut(rest, "\n## ")
	return lists(link.ReplaceAllString(rest, "$1")), nil
}

// lists makes each row of a table of names, defaults and explanations an entry of
// a list.
func lists(markdown string) string {
	var b strings.Builder
	rows := 0 // of this table, so far
	for line := range strings.Lines(markdown) {
		cells := strings.Split(strings.Trim(strings.TrimSpace(line), "|"), " | ")
		if !strings.HasPrefix(line, "|") {
			rows = 0
			b.WriteString(line)
			continue
		}
		if rows++; rows <= 2 { // the head and the line below it
			continue
		}
		name, value, what := strings.TrimSpace(cells[0]), "", strings.TrimSpace(cells[len(cells)-1])
		if len(cells) > 2 && strings.TrimSpace(cells[1]) != "" {
			value = " (default: " + strings.TrimSpace(cells[1]) + ")"
		}
		fmt.Fprintf(&b, "%s%s\n: %s\n\n", name, value, what)
	}
	return b.String()
}
