package membership

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestNextStepFitsTheSetUp(t *testing.T) {
	a := Absence{Group: "my group", Host: "10.0.0.2", Replicas: []string{"10.0.0.2:6379"}, Sentinels: []string{"10.0.0.2:26379"}}
	require.Contains(t, a.NextStep(), "`gosentinel forget sentinel --all 10.0.0.2:26379` and `gosentinel forget replica 'my group' 10.0.0.2:6379`")
	a.Group, a.Supervised = "mm", true
	require.Contains(t, a.NextStep(), "`gosentinel init mm --remove 10.0.0.2` and then `gosentinel apply mm`")
	a.Group, a.Replicas = "prod/cache", nil
	require.Regexp(t, "`gosentinel apply prod/cache`.*witness", a.NextStep())
	a.Cluster = "prod"
	require.Regexp(t, "`gosentinel apply prod`$", a.NextStep())
	for _, a.Host = range []string{"redis-1.shop.svc.cluster.local", "redis-1.redis-headless.shop.svc.cluster.local"} {
		require.Contains(t, a.NextStep(), "`kubectl describe pod redis-1 -n shop`")
	}
}
