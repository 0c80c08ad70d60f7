package tidy

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// The repository itself. Rule: S2.1, S2.4, S2.9.
func TestRepository(t *testing.T) {
	tree, err := Load(filepath.Join("..", "..", ".."))
	require.NoError(t, err)
	require.NotEmpty(t, tree.Go)
	unfinished, err := tree.Unfinished()
	require.NoError(t, err)
	rules, err := tree.Rules()
	require.NoError(t, err)
	links, err := tree.Links()
	require.NoError(t, err)
	named, err := tree.Named()
	require.NoError(t, err)
	decisions, err := tree.Decisions()
	require.NoError(t, err)
	imports, err := coreImporter(tree.Root)
	require.NoError(t, err)
	for _, rule := range []struct {
		name  string
		found []string
	}{
		{"imports", tree.Imports()},
		{"purity", tree.Purity()},
		{"field ownership", tree.FieldWriters(imports)},
		{"lengths", tree.Lengths()},
		{"unfinished work", unfinished},
		{"unused testdata", tree.Testdata()},
		{"rule traceability", rules},
		{"links", links},
		{"names in pages", named},
		{"ADRs", decisions},
	} {
		t.Run(rule.name, func(t *testing.T) {
			for _, finding := range rule.found {
				t.Error(finding)
			}
		})
	}
}
