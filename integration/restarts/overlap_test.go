package restarts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

// Rule: M-28.
func TestReplicasSaveWhileTheMasterDoes(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		// No timeout may release the replicas.
		s := site.Start(t, fixture.BedOf(t, server), site.Options{NoTLS: true, ServerLines: []string{"repl-timeout 600"}})
		master, replicas := s.Roles()
		app := workload.Start(master.Connect, 20*time.Millisecond)
		defer app.Stop()
		require.NoError(t, app.AwaitProgress(workload.Round, patience))
		for _, h := range s.Hosts {
			_, err := h.Do(h.SentinelAddr, "admin", "SENTINEL", "SET", name, "down-after-milliseconds", downAfter)
			require.NoError(t, err)
		}
		master.Admin("EVAL", "for i = 1, 3000 do redis.call('SET', 'filler' .. i, redis.sha1hex(i)) end", "0")
		master.Admin("CONFIG", "SET", "rdb-key-save-delay", "1000")
		pid, fullSyncs := int(master.Number("process_id")), s.FullSyncs()
		for _, h := range replicas {
			h.Admin("CONFIG", "SET", "replica-priority", "0") // so that the order of the signals does not matter
		}
		for _, h := range s.Hosts {
			h.Server.Signal(syscall.SIGTERM)
		}
		fixture.Until(t, patience, func() error {
			file, err := os.Stat(filepath.Join(master.Data, fmt.Sprintf("temp-%d.rdb", pid)))
			if err != nil || file.Size() == 0 {
				return errors.New("the master is not saving")
			}
			return nil
		})
		require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
		for _, h := range replicas {
			require.True(t, h.Server.Wait(patience), "%s waits for the master's save", h.Server.Name)
		}
		require.NoError(t, syscall.Kill(pid, syscall.SIGCONT))
		require.True(t, master.Server.Wait(patience))
		s.StartMissing()
		s.AwaitHealthy()
		require.NoError(t, app.Verify(patience))
		require.Equal(t, fullSyncs, s.FullSyncs())
	})
}
