package packaging

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// pageSection returns the text below a second-level heading of a page.
func pageSection(t *testing.T, page, heading string) string {
	t.Helper()
	_, text, found := strings.Cut(read(t, page), "\n## "+heading+"\n")
	require.True(t, found, "%s has no section %q", page, heading)
	text, _, _ = strings.Cut(text, "\n## ")
	return text
}

var indentedBlock = regexp.MustCompile(`(?m)(^    .*\n?)+`)

// codeBlock returns the first code block of a page that contains a text.
func codeBlock(t *testing.T, page, containing string) string {
	t.Helper()
	for _, block := range indentedBlock.FindAllString(read(t, page), -1) {
		if strings.Contains(block, containing) {
			return strings.ReplaceAll("\n"+block, "\n    ", "\n")[1:]
		}
	}
	require.Failf(t, "missing code block", "%s has no code block with %q", page, containing)
	return ""
}
