package bootstrap

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The reference names each directive that init writes, in the section about its file.
func TestReferenceExplainsEveryDirective(t *testing.T) {
	const path = "docs/reference/files.md"
	page, err := os.ReadFile("../../../" + path)
	require.NoError(t, err)

	plain := testGroup
	plain.NoTLS, plain.Async = true, true
	witnessed := testGroup
	witnessed.Witnesses = shopHosts[2:]
	witnessedRoot := t.TempDir()
	_, err = Create(witnessedRoot, witnessed, shopHosts[:2], createdAt)
	require.NoError(t, err)
	groups := []map[string]string{readTree(t, create(t, testGroup)), readTree(t, create(t, plain)), readTree(t, witnessedRoot), readTree(t, createShop(t))}

	for _, file := range []string{"server.conf", "sentinel.conf"} {
		_, section, found := strings.Cut(string(page), "\n## "+file+"\n")
		require.True(t, found, "%s has no section %q", path, file)
		section, _, _ = strings.Cut(section, "\n## ")
		var names []string
		for _, files := range groups {
			require.NotEmpty(t, files[file])
			names = append(names, directiveNames(files[file])...)
		}
		slices.Sort(names)
		for _, name := range slices.Compact(names) {
			isNamed := regexp.MustCompile("`" + regexp.QuoteMeta(name) + "[ `]").MatchString(section)
			assert.True(t, isNamed, "init writes %q into %s, but %s does not explain it", name, file, path)
		}
	}
}

// directiveNames returns the words before the value of each line, with NAME for a cluster's name.
func directiveNames(text string) (names []string) {
	for line := range strings.Lines(text) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		length := 1
		switch {
		case words[1] == "cluster-set":
			words[2], length = "NAME", 4
		case words[1] == "proxy":
			length = 4
		case slices.Contains([]string{"#gosentinel", "sentinel", "user"}, words[0]):
			length = 2
		}
		names = append(names, strings.Join(words[:length], " "))
	}
	return names
}
