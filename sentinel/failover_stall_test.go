package sentinel_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/scenario"
)

// play runs a scenario without violations and returns its transcript.
func play(t *testing.T, commands string) string {
	t.Helper()
	result, err := scenario.Run(commands+"\n----\n", scenario.Options{})
	require.NoError(t, err)
	require.Empty(t, result.World.Violations(), result.Text)
	return result.Text
}

// Rule: E-50.
func TestManualFailoverWaitsForAStalledPreferredReplica(t *testing.T) {
	text := play(t, `cluster sentinels=3 quorum=2 down-after=5s known
master m1 10.0.0.1:6379
replica m1 10.0.0.2:6379 priority=10
replica m1 10.0.0.3:6379 priority=20
run for=5s show=none
pause 10.0.0.2:6379
break s1 10.0.0.2:6379
cmd s1 SENTINEL FAILOVER m1
run for=300ms show=+selected-slave
resume 10.0.0.2:6379
run for=2s show=+selected-slave`)
	require.Contains(t, text, "+selected-slave slave 10.0.0.2:6379")
}

// Rule: R-8.
func TestLeasesDoNotWaitForTheDataHistory(t *testing.T) {
	for _, fault := range []string{"stall", "fail"} {
		text := play(t, `cluster sentinels=3 quorum=2 down-after=5s sync-replicas=1 known
master m1 10.0.0.1:6379
replica m1 10.0.0.2:6379
proxies m1 1
run for=5s show=none
disk s1 `+fault+`
write 10.0.0.1:6379 5000
run for=5s show=none
cmd s1 SENTINEL FINDINGS
cmd s1 SENTINEL LEASE other+sync1 1 777 m1
run for=100ms show=none`)
		_, output, _ := strings.Cut(text, "----")
		require.Contains(t, output, "not-saved", fault)
		require.Contains(t, output, ":777", fault)
	}
}
