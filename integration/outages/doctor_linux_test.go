package outages

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
)

// Rule: O-131.
func TestDoctorNamesAPartialPartition(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	require.NoError(t, m.Network.Split(m.Stacks(master), m.Stacks(replicas[0])))
	require.NotContains(t, replicas[1].AwaitOutput("network partition", "doctor"), "-auth]")
	require.NotContains(t, replicas[0].AwaitOutput("but a peer can", "status", "--sentinel", replicas[0].SentinelAddr), "accept no writes")
	// The group serves, so advice to accept a loss of data would be wrong.
	require.NotContains(t, replicas[0].AwaitOutput("[server-unreachable]", "doctor"), "FORCE")
}

// Rule: O-131.
func TestDoctorNamesABlockedColdStart(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{})
	master, replicas := m.Roles()
	m.PowerOff(m.Hosts...)
	m.PowerOn(master, replicas[0])
	report := master.AwaitOutput("[server-unreachable]", "doctor")
	require.Contains(t, report, "has restarted and has not rejoined")
	require.NotContains(t, report, "-auth]")
	require.NotContains(t, report, "[other-data-set]")
}
