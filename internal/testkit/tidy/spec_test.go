package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

// numbered makes rule numbers of B_1 and the like, which would else be citations
// here.
func numbered(text string) string {
	return regexp.MustCompile(`\b([BEK])_(\d)`).ReplaceAllString(text, "$1-$2")
}

// write makes a repository of these files.
func write(t *testing.T, files map[string]string) *Tree {
	t.Helper()
	root := t.TempDir()
	for p, text := range files {
		path := filepath.Join(root, p)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(numbered(text)), 0o600))
	}
	tree, err := Load(root)
	require.NoError(t, err)
	return tree
}

// What is cited is defined, and what is defined is shown by a test, or there is a
// reason why not.
func TestRulesAreDefinedAndTested(t *testing.T) {
	tree := write(t, map[string]string{
		"docs/spec/a.md":                   "* **B_1** a rule\n* **B_2** another\n| E_5 | in a row |\n**B_9** with parts: **B_9b**\n",
		"docs/spec/commands.md":            "### 2.3 A section\n",
		"docs/spec/rules-without-tests.md": "| B_2 | why |\n",
		"a.go":                             "package a\n\n// Rule: B_1, B_7, E_5.2. The key uses P-256.\n",
		"a_test.go":                        "package a\n\n// Rule: B_1, K_2.3, B_9b.\n",
		"testdata/x.txt":                   "# Rules: E_4 to E_5\n",
	})
	found, err := tree.Rules()
	require.NoError(t, err)
	require.Equal(t, []string{numbered("a.go: cites rule B_7, which docs/spec does not define"), numbered("testdata/x.txt: cites rule E_4, which docs/spec does not define")}, found)

	found, err = write(t, map[string]string{"docs/spec/a.md": "**B_1** and **B_2**", "a_test.go": "package a // B_1"}).Rules()
	require.NoError(t, err)
	require.Equal(t, []string{numbered("no test cites rule B_2; cite it in a test or list it in docs/spec/rules-without-tests.md")}, found)
}

// A number with two definitions makes every citation of it ambiguous.
func TestDuplicateRulesAreReported(t *testing.T) {
	found, err := write(t, map[string]string{
		"docs/spec/a.md":        "**B_1** a rule\n| E_5 | a row |\n| B_1 | its checker |\n| **B_2** | a bold row |\n**B_2a** a part\n",
		"docs/spec/b.md":        "**B_1 Title.** another rule\n| E_5 | another row |\n",
		"docs/spec/commands.md": "### 2.3 One\n### 2.3 Two\n",
		"a_test.go":             "package a // B_1, B_2a, E_5, K_2.3",
	}).Rules()
	require.NoError(t, err)
	require.Equal(t, []string{
		numbered("docs/spec/b.md:1: rule B_1 is already defined at docs/spec/a.md:1; give one of them a new number"),
		numbered("docs/spec/b.md:2: rule E_5 is already defined at docs/spec/a.md:2; give one of them a new number"),
		numbered("docs/spec/commands.md:2: rule K_2.3 is already defined at docs/spec/commands.md:1; give one of them a new number"),
	}, found)
}

// A link leads to a page, and to a heading of it.
func TestLinksLeadSomewhere(t *testing.T) {
	tree := write(t, map[string]string{
		"README.md": "[a](docs/a.md) [b](docs/b.md) [c](docs/a.md#what-is-there) [d](docs/a.md#nothing) [e](#top) [f](https://x.example/y)\n# Top\n" +
			"[g](docs/a.md#again-1) [h](docs/a.md#comment) [i][j]\n\n[j]: docs/c.md\n```\n[k](docs/d.md)\n```\n",
		"docs/a.md": "# A\n\n## What is there?\n\n[up](../README.md)\n\n## Again\n\n## Again\n\n```\n# comment\n```\n",
	})
	found, err := tree.Links()
	require.NoError(t, err)
	require.Equal(t, []string{"README.md: link to missing file docs/b.md", "README.md: link to missing heading docs/a.md#nothing",
		"README.md: link to missing heading docs/a.md#comment", "README.md: link to missing file docs/c.md"}, found)
}

// Rule: S2.12, a decision has a status, a context, a decision and its consequences.
func TestDecisionsHaveTheirForm(t *testing.T) {
	form := " A title\n\nStatus: accepted.\n\n## Context\n\na\n\n## Decision\n\nexample/a, example/b\n\n## Consequences\n\nb\n"
	tree := write(t, map[string]string{
		"docs/adr/0001-dependencies.md": "# 0001" + form,
		"docs/adr/0002-b.md":            "# 0003" + form,
		"docs/adr/0004-c.md":            "# 0004 A title\n\nStatus: accepted.\n\n## Context\n\n## Decision\n",
		"go.mod":                        "module x\n\nrequire (\n\tgithub.com/example/a v1.0.0\n\tb.dev/example/b/v2 v2.0.0\n\tgithub.com/example/c v1.0.0\n\tgithub.com/example/d v1.0.0 // indirect\n)\n",
		"tools/go.mod":                  "module x/tools\n\nrequire (\n\tx v0.0.0\n\tgithub.com/example/a v1.0.0\n\tgithub.com/example/e v1.0.0\n)\n",
	})
	found, err := tree.Decisions()
	require.NoError(t, err)
	require.Equal(t, []string{
		"docs/adr/0002-b.md: the number in the title differs from the file name",
		"docs/adr/0004-c.md: an ADR needs a title, Status, Context, Decision and Consequences, in that order",
		"go.mod: module example/c is not listed in docs/adr/0001-dependencies.md",
		"tools/go.mod: module example/e is not listed in docs/adr/0001-dependencies.md",
	}, found)
}

// What a page that leads through the code names is there.
func TestPagesNameWhatIsThere(t *testing.T) {
	tree := write(t, map[string]string{
		"sentinel/elect.go":         "package sentinel\n\ntype Core struct{ epoch int }\n\nfunc (c *Core) stand() {}\n\ntype peer interface{ dead() bool }\n\nconst tickEvery = 1\n",
		"internal/daemon/link/a.go": "package link\n\ntype link struct{}\n\nfunc (l *link) read() {}\n\nfunc New() {}\n",
		"sentinel/testdata/a.txt":   "",
		"CONTRIBUTING.md": "`Core.stand` `sentinel.Core.epoch` `peer.dead` `tickEvery` `link.read` `link.New` `time.Now` `stand` `testdata/*.txt`\n" +
			"`Core.sit` `sentinel.Core.sit` `tockEvery` `link.write` `sit_*.go`\n```\n`Core.fenced`\n```\n",
		"docs/adr/1.md": "`elect.go` `internal/elect.go` `Core.sit`\n",
		"CHANGELOG.md":  "`gone.go`\n",
	})
	found, err := tree.Named()
	require.NoError(t, err)
	require.Equal(t, []string{
		"CONTRIBUTING.md: mentions undeclared Go name Core.sit", "CONTRIBUTING.md: mentions undeclared Go name sentinel.Core.sit",
		"CONTRIBUTING.md: mentions undeclared Go name tockEvery", "CONTRIBUTING.md: mentions undeclared Go name link.write",
		"CONTRIBUTING.md: mentions missing file sit_*.go", "docs/adr/1.md: mentions missing file internal/elect.go",
	}, found)
}
