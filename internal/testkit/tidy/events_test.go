package tidy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
)

var pageName = regexp.MustCompile("`([^`]+)`")

// The specification lists exactly the events that exist, each with its log level.
//
// Rule: R-1, B-901, B-902.
func TestPagesNameTheEvents(t *testing.T) {
	rows := func(path, heading string) map[string]string { // the second column, by name
		text, err := os.ReadFile(filepath.Join("..", "..", "..", path))
		require.NoError(t, err)
		_, part, _ := strings.Cut(string(text), heading)
		part, _, _ = strings.Cut(part, "\n#")
		found := make(map[string]string)
		for line := range strings.Lines(part) {
			if cells := strings.Split(line, "|"); len(cells) > 2 {
				for _, m := range pageName.FindAllStringSubmatch(cells[1], -1) {
					found[m[1]] = strings.TrimSpace(cells[2])
				}
			}
		}
		return found
	}
	events := make(map[string]string)
	for name, level := range event.Levels() {
		events[name] = string(".-*#"[level])
	}
	require.Equal(t, events, rows("docs/spec/redis/behaviour.md", "\n### 9.2 "))
}
