package conf

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: E-71, G-99.
func TestCountsAndPeriods(t *testing.T) {
	for value, isValid := range map[string]bool{"10m": true, "0": true, "1000": true, "10": false, "25h": false, "soon": false} {
		for _, name := range []string{"gosentinel-forget-after", "gosentinel-failback-after"} {
			require.Equal(t, isValid, FindOption(name).Check([]string{value}) == nil, "%s %s", name, value)
		}
	}
	require.Error(t, FindOption(failbackHoldOption).Check([]string{"1"}))
	require.Empty(t, (&Options{SyncReplicas: 1, FailbackAfter: 1}).Conflict())
	require.Empty(t, (&Options{ExpectedSentinels: 3}).Conflict())
	require.NotEmpty(t, (&Options{SyncReplicas: 1, ExpectedReplicas: 2}).Conflict())
}

// Rule: E-71.
func TestFileWithAnUnusableCount(t *testing.T) {
	const master, count, mode = "sentinel monitor m 10.0.0.1 6379 2\n", "#gosentinel expected-sentinels m 3\n", "#gosentinel sync-replicas m 1\n"
	for _, lines := range []string{count + mode, mode + count} {
		_, err := load(master + lines)
		require.ErrorContains(t, err, "keeps its own membership")
	}
	const period, warning = "#gosentinel forget-after m 1m\n", "forget-after has no effect"
	require.Contains(t, fmt.Sprint(check(master+period).Problems), warning)
	require.NotContains(t, fmt.Sprint(check(master+period+count).Problems), warning)
}
