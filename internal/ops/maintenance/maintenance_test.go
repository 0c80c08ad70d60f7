package maintenance

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/admin"
	"gosentinel/internal/survey"
)

// Rule: O-112.
func TestCommand(t *testing.T) {
	for want, c := range map[string]Change{
		"* OFF":         {},
		"m ON 90":       {Names: []string{"m"}, Period: 89600 * time.Millisecond},
		"* ON 60 FORCE": {Period: time.Minute, Force: true},
	} {
		require.Equal(t, "SENTINEL MAINTENANCE "+want, strings.Join((&change{Change: c}).command(), " "))
	}
}

// Redis Sentinel has no maintenance mode, so it is missed by "on" but already satisfies "off".
//
// Rule: O-112.
func TestRedisSentinelGetsNoCommand(t *testing.T) {
	m := &admin.Member{Sentinel: survey.Sentinel{Info: survey.Fields{"redis_version": "7.0.15"}}}
	for period, want := range map[time.Duration]string{0: admin.Unchanged, time.Minute: admin.Skipped} {
		r, err := (&change{Change: Change{Period: period}}).apply(t.Context(), m, false)
		require.NoError(t, err)
		require.Equal(t, admin.Result{Result: want, Detail: unsupported}, r)
	}
}
