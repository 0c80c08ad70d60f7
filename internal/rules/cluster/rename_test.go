package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: CL-5.
func TestFeasibleRenames(t *testing.T) {
	toFree := func(from, to string) Rename { return Rename{From: from, To: to} }
	toTaken := func(from, to string) Rename { return Rename{From: from, To: to, IsTaken: true} }
	for name, test := range map[string]struct {
		wanted  []Rename
		renamed string
	}{
		"none":              {nil, ""},
		"swap":              {[]Rename{toTaken("a", "b"), toTaken("b", "a")}, "ab"},
		"same name twice":   {[]Rename{toFree("a", "c"), toFree("b", "c")}, "a"},
		"chain":             {[]Rename{toTaken("a", "b"), toFree("b", "c")}, "ab"},
		"blocked chain":     {[]Rename{toTaken("a", "b"), toTaken("b", "c"), toFree("d", "e")}, "d"},
		"held by the loser": {[]Rename{toFree("a", "c"), toFree("b", "c"), toTaken("d", "b")}, "a"},
	} {
		renamed := ""
		for _, r := range FeasibleRenames(test.wanted) {
			renamed += r.From
		}
		require.Equal(t, test.renamed, renamed, name)
	}
}
