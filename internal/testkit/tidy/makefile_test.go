package tidy

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The gate runs the packages in PURE without the race detector, so an impure one there would go unchecked.
//
// Rule: S2.1.
func TestSuitesListThePurePackages(t *testing.T) {
	suites, err := os.ReadFile("../../../tools/suites.mk")
	require.NoError(t, err)
	list := regexp.MustCompile(`(?m)^PURE := (.*)`).FindStringSubmatch(strings.ReplaceAll(string(suites), "\\\n", ""))
	require.NotNil(t, list)
	var want []string
	for _, folder := range pureFolders {
		want = append(want, "./"+folder+"/...")
	}
	for _, dir := range purePackages {
		want = append(want, "./"+dir)
	}
	require.ElementsMatch(t, want, strings.Fields(list[1]))
}

// A target that selects several tests by name still passes if one of them has been renamed.
func TestSuitesNameExistingTests(t *testing.T) {
	suites, err := os.ReadFile("../../../tools/suites.mk")
	require.NoError(t, err)
	tree, err := Load("../../..")
	require.NoError(t, err)
	declared := slices.Collect(maps.Keys(tree.declared().all))
	patterns := regexp.MustCompile(`-run=([^' ]+)`).FindAllStringSubmatch(strings.ReplaceAll(string(suites), "$$", "$"), -1)
	require.NotEmpty(t, patterns)
	for _, pattern := range patterns {
		for _, alternative := range alternativesOf(pattern[1]) {
			require.True(t, slices.ContainsFunc(declared, regexp.MustCompile(alternative).MatchString), "no test matches %s", alternative)
		}
	}
}

// alternativesOf expands the groups of a regular expression, so that a(b|c) gives ab and ac.
func alternativesOf(pattern string) (all []string) {
	group := regexp.MustCompile(`\(([^()]*)\)\??`).FindStringSubmatchIndex(pattern)
	if group == nil {
		return []string{pattern}
	}
	for choice := range strings.SplitSeq(pattern[group[2]:group[3]], "|") {
		all = append(all, alternativesOf(pattern[:group[0]]+choice+pattern[group[1]:])...)
	}
	return all
}
