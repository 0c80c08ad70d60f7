package cmdargs

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: K-2.10, E-71.
func TestApplyRejectsAnOptionWithoutChangingAny(t *testing.T) {
	for _, tc := range []struct {
		args string
		to   Target
		want string
	}{
		{"unknown 1", Target{}, "Unknown option"},
		{"quorum x", Target{}, "Invalid argument 'x'"},
		{"notification-script /a", Target{DeniesScripts: true}, "is denied"},
		{"notification-script /a", Target{NotExecutable: []string{"/a"}}, "non executable"},
		{"gosentinel-sync-replicas 1", Target{}, "cannot be combined"},
	} {
		options := conf.DefaultOptions(2)
		options.ExpectedReplicas = 2
		before := options.Clone()
		require.Contains(t, refusal.Text(FirstOption(words(tc.args)).Apply(&options, tc.to)), tc.want, tc.args)
		require.Equal(t, before, options, tc.args)
	}
}

// Rule: E-71.
func TestApplyToleratesAnOlderConflict(t *testing.T) {
	options := conf.Options{SyncReplicas: 1, ExpectedReplicas: 2}
	require.Nil(t, FirstOption(words("quorum 3")).Apply(&options, Target{}))
	require.Equal(t, 3, options.Quorum)
}
