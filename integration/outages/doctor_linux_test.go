package outages

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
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

// Rule: M-39.
func TestDoctorNamesAUserThatCannotUnblock(t *testing.T) {
	t.Parallel()
	lines := []string{"user billing on >secret ~billing:* +@all -@dangerous"}
	h := site.Start(t, fixture.Bed(t), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: lines}).Hosts[0]
	report := h.AwaitOutput("+client|unblock` to the line `user billing`", "doctor", "--check", "blocking-acl")
	require.Equal(t, 1, strings.Count(report, "may run blocking pops"), "the users from init need no change: %s", report)
}
