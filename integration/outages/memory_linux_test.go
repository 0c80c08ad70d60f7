package outages

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-141.
func TestSupervisorsDeriveTheLimitThatLocalLeavesToThem(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	s := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true, ServerLines: []string{membership.HostLimitLine}})
	s.Await(func() error {
		for _, h := range s.Hosts {
			if h.Number("maxmemory") == 0 {
				return errors.New(h.IP + " has no limit")
			}
		}
		return nil
	})
	limit := s.Hosts[0].Number("maxmemory")
	require.LessOrEqual(t, limit, s.Hosts[0].Number("total_system_memory")/2)
	s.StopServers()
	s.StartMissing()
	for _, h := range s.Hosts {
		require.Equal(t, limit, h.Number("maxmemory"))
		require.Equal(t, 1, logged(h, "derived maxmemory"))
	}
}
