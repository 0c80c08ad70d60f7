package proxy

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A Sentinel that cannot get votes promotes nothing behind a proxy unless the operator adds FORCE.
//
// Rule: P-29.
func TestFailoverWithoutVotesNeedsForce(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: 5 * time.Second})
	master, alone := c.Redis[0], c.Sentinels[0]
	require.Equal(t, "OK", text(t, open(t, bed, c.Sentinels).client(t), "SET", "k", "v"))
	fixture.Until(t, patience, func() error {
		_, err := alone.Line("#gosentinel leases")
		return err
	})
	for _, peer := range c.Sentinels[1:] {
		peer.Signal(syscall.SIGSTOP)
	}

	// The command is accepted while the peers still count as up, and refused afterwards.
	if _, err := alone.Do("SENTINEL", "FAILOVER", "mm"); err == nil {
		fixture.Logged(t, alone.Process, "aborted with 1 of 2 votes")
	} else {
		require.ErrorContains(t, err, "Add FORCE")
	}
	for _, r := range c.Others(master) {
		require.NoError(t, r.Follows(master.Addr()))
	}

	_, err := alone.Do("SENTINEL", "FAILOVER", "mm", "FORCE")
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return alone.Names("mm", c.Best(master).Addr()) })
}
