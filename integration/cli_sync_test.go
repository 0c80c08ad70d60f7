package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// An operator turns the mode on, loses two of three servers, and accepts the loss.
//
// Rule: O-120, O-121, O-122, O-123.
func TestSyncModeOnTheCommandLine(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	c := fixture.Cluster(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: 3 * time.Second})
	eventually := func(s *testbed.Sentinel, want int, line, text string) (output string) {
		t.Helper()
		fixture.Until(t, time.Minute, func() error {
			status, out, errs := invoke(t, s, strings.Fields(line)...)
			if output = out + errs; status != want || !strings.Contains(output, text) {
				return fmt.Errorf("%s: status %d, want %d and %q:\n%s", line, status, want, text, output)
			}
			return nil
		})
		return output
	}
	first := c.Sentinels[0]
	require.NotContains(t, eventually(first, 0, "status mm", "ready"), "SYNC")
	eventually(first, 1, "config set mm sync-replicas 3 --dry-run", "would block all writes")
	eventually(first, 0, "config set mm sync-replicas 1", "Synchronous mode of mm is active")
	for _, s := range c.Sentinels {
		eventually(s, 0, "status mm", "active k=1 3/3")
	}
	require.NotContains(t, eventually(first, 0, "history --json", "reports"), "confirmed")

	master, err := c.Master()
	require.NoError(t, err)
	lost, survivor := c.Others(master)[0], c.Others(master)[1]
	// Maintenance mode holds back the failover, and no member leaves while the master is down.
	eventually(first, 0, "maintenance on mm --for 10m", "")
	master.Kill()
	for _, s := range c.Sentinels {
		eventually(s, 1, "explain mm", "Connection refused")
	}
	lost.Kill()
	eventually(first, 0, "maintenance off mm", "")
	eventually(first, 1, "explain mm", "synchronous mode blocks the failover: 2 of 3 members must report their data")
	eventually(first, 1, "status mm", "blocked k=1 1/3")
	fixture.Until(t, time.Minute, func() error {
		findings, err := first.Do("SENTINEL", "FINDINGS", "mm")
		if text := fmt.Sprint(findings); err != nil || !strings.Contains(text, "sync-blocked") {
			return fmt.Errorf("findings: %s, error: %v", text, err)
		}
		return nil
	})
	eventually(first, 1, "forget replica mm "+lost.Addr()+" --force", "cannot change while the master is down")
	eventually(first, 1, "failover mm --yes", "add --force to accept the loss")
	require.Contains(t, eventually(first, 0, "failover mm --yes --force", survivor.Addr()+" replaced"), "loss: acknowledged writes may be lost")
	for _, s := range c.Sentinels {
		eventually(s, 0, "explain mm --last 1", "FORCE accepted the loss")
	}
	eventually(first, 0, "history mm", "accepted")
	// The new master has no replica, so it is up but not ready.
	eventually(first, 1, "explain mm", "mm: synchronous mode is blocked: the master has 0 member replicas online")
}
