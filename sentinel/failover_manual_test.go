package sentinel_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/scenario"
	"gosentinel/internal/testkit/tier"
)

// failoverDuringRecordChange raises sync-replicas, which takes an election that keeps the master,
// and requests a failover shortly afterwards.
const failoverDuringRecordChange = `cluster sentinels=3 quorum=2 down-after=5s sync-replicas=1 known latency=1ms jitter=2ms seed=%d
master m1 10.0.0.1:6379
replica m1 10.0.0.2:6379
replica m1 10.0.0.3:6379
proxies m1 1
run for=5s show=none
cmd s1 SENTINEL SET m1 gosentinel-sync-replicas 2
run for=%s show=none
cmd s%d SENTINEL FAILOVER m1 %s TO 10.0.0.3 6379
run for=1s show=all
dump instances
----
`

// Rule: E-62.
func TestAcceptedFailoverSurvivesRecordChange(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, option := range []string{"", "COORDINATED"} {
		overlapped := 0
		for seed := 1; seed <= 90; seed++ {
			delay := time.Duration(25+seed/3) * time.Millisecond
			text := fmt.Sprintf(failoverDuringRecordChange, seed, delay, 1+seed%3, option)
			result, err := scenario.Run(text, scenario.Options{})
			require.NoError(t, err)
			if strings.Contains(result.Text, "> -INPROG") {
				continue
			}
			if strings.Contains(result.Text, "sync-replicas 2, members") {
				overlapped++
			}
			require.Empty(t, result.World.Violations(), result.Text)
			require.True(t, strings.Contains(result.Text, "\n10.0.0.3:6379 master"), result.Text)
		}
		require.Positive(t, overlapped, "no request overlapped the change")
	}
}

// Rule: E-62.
func TestSupersededForcedFailoverPublishesAbort(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	aborted := 0
	for seed := 1; seed <= 30; seed++ {
		delay := time.Duration(25+seed) * time.Millisecond
		text := fmt.Sprintf(failoverDuringRecordChange, seed, delay, 2, "FORCE")
		result, err := scenario.Run(text, scenario.Options{})
		require.NoError(t, err)
		if strings.Contains(result.Text, "\n10.0.0.3:6379 master") {
			continue
		}
		aborted++
		require.Regexp(t, `another Sentinel confirmed the master in epoch \d+\ns2 \S+ -failover-abort-not-elected`, result.Text)
	}
	require.Positive(t, aborted, "no request was superseded")
}
