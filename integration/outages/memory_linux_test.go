package outages

import (
	"errors"
	"strconv"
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

// Rule: M-2, M-141.
func TestReplicasCopyTheMastersLimit(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	s := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true, ServerLines: []string{membership.HostLimitLine}})
	const limit = 77 << 20
	s.Await(func() error {
		// The setting stands in for a master on a host of another size.
		master, _ := s.Roles()
		if master.Number("maxmemory") != limit {
			master.Admin("CONFIG", "SET", "maxmemory", strconv.Itoa(limit))
		}
		for _, h := range s.Hosts {
			if h.Number("maxmemory") != limit {
				return errors.New(h.IP + " has another limit")
			}
		}
		return nil
	})
}
