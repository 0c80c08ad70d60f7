package conf

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: R-3.
func TestComputedNumbersLoseTheirFraction(t *testing.T) {
	r := check("sentinel monitor m 10.0.0.1 6379.0 2.5\nsentinel failover-timeout m 60000.0\nsentinel announce-port 26380.0")
	require.False(t, r.Failed())
	m := r.Config.State.Masters[0]
	require.Equal(t, []any{6379, 2, time.Minute, 26380}, []any{m.Addr.Port, m.Quorum, m.FailoverTimeout, r.Config.State.AnnouncePort})
	for _, quorum := range []string{"0.5", "2.", ".5", "2.0.0", "2.5e1", "2,0"} {
		require.True(t, check("sentinel monitor m 10.0.0.1 6379 "+quorum).Failed(), quorum)
	}
}
