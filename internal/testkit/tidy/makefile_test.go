package tidy

import (
	"os"
	"regexp"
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
