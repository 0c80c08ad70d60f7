package doctor

import (
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
)

// requireLastingFixes makes the groups of f supervised, and checks their fixes.
func requireLastingFixes(t *testing.T, f *Facts) {
	t.Helper()
	all(f, func(m *Master) { m.Supervised = true })
	changesSetting := regexp.MustCompile(`server\.conf|sentinel\.conf|SENTINEL SET`)
	for _, result := range Run(f, Checks) {
		for _, finding := range result.Findings {
			assert.NotRegexp(t, "CONFIG SET|CONFIG REWRITE|ACL SETUSER|ACL SAVE", finding.Fix, finding.Check)
			if changesSetting.MatchString(finding.Fix) && finding.Check != "disagree-master" { // which only restores settings
				assert.Regexp(t, "gosentinel apply.*Helm", finding.Fix, finding.Check)
			}
		}
	}
}

// Rule: M-58.
func TestFixesLastInASupervisedGroup(t *testing.T) {
	for _, tc := range slices.Concat(ofSentinels, ofInstances, ofProcesses) {
		f := sound()
		tc.change(f)
		requireLastingFixes(t, f)
	}
}

// Rule: M-58.
func TestUnsupervisedServerKeepsItsCommands(t *testing.T) {
	f := sound()
	f.Instances[1].Users = ServerUsers{membership.SupervisorUser: {}}
	f.Instances[2].Users = ServerUsers{"default": {}}
	for _, i := range f.Instances {
		i.Config["replica-read-only"] = "no"
	}
	ran := fixes(t, f)
	require.NotContains(t, ran, "10.0.0.2")
	require.Contains(t, ran, "10.0.0.3")
}
