package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const repository = "../.."

// block is a code block of a page.
type block struct {
	heading  string // the nearest heading above it
	language string // empty for an indented block
	text     string
}

type page struct {
	t      *testing.T
	path   string
	blocks []block
}

func readGuide(t *testing.T, name string) page {
	return readPage(t, filepath.Join(repository, "docs/guides", name))
}

// readPage collects the fenced blocks of a page, and each indented line as a block of its own.
func readPage(t *testing.T, path string) page {
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	p := page{t: t, path: path}
	var heading, indent string
	var open *block
	for line := range strings.Lines(string(text)) {
		before, language, isFence := strings.Cut(line, "```")
		isFence = isFence && strings.TrimSpace(before) == ""
		switch {
		case isFence && open == nil:
			open, indent = &block{heading: heading, language: strings.TrimSpace(language)}, before
		case isFence:
			p.blocks, open = append(p.blocks, *open), nil
		case open != nil:
			open.text += strings.TrimPrefix(line, indent)
		case strings.HasPrefix(line, "#"):
			heading = strings.TrimSpace(strings.TrimLeft(line, "#"))
		case strings.HasPrefix(line, "    "):
			p.blocks = append(p.blocks, block{heading: heading, text: strings.TrimLeft(line, " ")})
		}
	}
	require.Nil(t, open, "%s has an unclosed code block", path)
	return p
}

// section returns the blocks in a language under a heading. There must be exactly
// count of them, so that a block that is added to the page cannot go untested.
func (p page) section(heading, language string, count int) (texts []string) {
	p.t.Helper()
	for _, b := range p.blocks {
		if b.heading == heading && b.language == language {
			texts = append(texts, b.text)
		}
	}
	require.Len(p.t, texts, count, "%s: %s blocks under %q", p.path, language, heading)
	return texts
}

// block returns the only block in a language under a heading.
func (p page) block(heading, language string) string {
	p.t.Helper()
	return p.section(heading, language, 1)[0]
}
