package integration

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: G-80, O-111, O-112.
func TestCommandsRefuseToEndAProtection(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	master, err := bed.Redis("master", testbed.RedisOptions{Lines: []string{`save ""`, "appendonly no"}})
	require.NoError(t, err)
	mustDo(t, master, "SET", "a", "1")
	_, err = bed.Redis("replica", testbed.RedisOptions{Lines: []string{fmt.Sprint("replicaof ", master.Host, " ", master.Port)}})
	require.NoError(t, err)
	s := watchPair(t, bed, master, time.Minute)
	run := func(line string) (int, string) {
		status, out, errs := invoke(t, s, strings.Fields(line)...)
		return status, out + errs
	}
	expect := func(want int, line, text string) {
		t.Helper()
		status, output := run(line)
		require.Equal(t, want, status, output)
		require.Contains(t, output, text)
	}

	expect(1, "maintenance on mm", "has no persistence")
	expect(0, "maintenance on mm --force", "suspended")
	expect(0, "maintenance off mm", "maintenance is off")
	mustDo(t, master, "CONFIG", "SET", "appendonly", "yes")
	fixture.Until(t, time.Minute, func() error {
		status, output := run("maintenance on mm")
		if status != 0 {
			return fmt.Errorf("a master with persistence is refused: %s", output)
		}
		return nil
	})

	expect(0, "config set mm wait-for-best-copy 5m", "changed")
	expect(1, "config set mm sync-replicas 1", "Add 'wait-for-best-copy default'")
	expect(0, "config set mm sync-replicas 1 wait-for-best-copy default --dry-run", "")
}
