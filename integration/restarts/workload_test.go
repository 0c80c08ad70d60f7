package restarts

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

// The other tests are only as good as the workload's verification.
func TestWorkloadDetectsDamage(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		r, err := fixture.BedOf(t, server).Redis("server", testbed.RedisOptions{})
		require.NoError(t, err)
		for _, damage := range []string{
			"SET workload:order:0 returned",
			"DECR workload:multi:1",
			"LPUSH workload:queue workload:job:2",
			"RPOP workload:queue",
			"HINCRBY workload:script:3:hash total 1",
			"SET workload:lock:4 returned",
			"DEL workload:profile:5",
			"XTRIM workload:stream:8 MAXLEN 9",
			"SWAPDB 1 2",
			"PERSIST workload:session:10",
			"SETRANGE workload:document:13 100000 ?",
		} {
			c, err := r.Dial()
			require.NoError(t, err)
			_, err = c.Do("FLUSHALL")
			require.NoError(t, err)
			data := workload.New()
			require.NoError(t, data.Run(c, workload.Cycle))
			earlier := data.Checkpoint()
			require.NoError(t, data.Holds(c, earlier))
			require.NoError(t, data.Run(c, workload.Round))
			require.ErrorIs(t, data.Holds(c, earlier), workload.ErrWrongData)
			require.NoError(t, data.Verify(r.Dial, patience))

			_, err = c.Do(strings.Fields(damage)...)
			require.NoError(t, err)
			require.ErrorIs(t, data.Verify(r.Dial, patience), workload.ErrWrongData, damage)
			c.Close()
		}
	})
}

// Writes with an unknown outcome are counted as errors, and raise no false alarm.
func TestWorkloadSurvivesBrokenConnections(t *testing.T) {
	t.Parallel()
	r, err := fixture.Bed(t).Redis("server", testbed.RedisOptions{})
	require.NoError(t, err)
	begin := time.Now()
	app := workload.Start(r.Dial, 100*time.Microsecond)
	defer app.Stop()
	for range 20 {
		require.NoError(t, app.AwaitProgress(2*workload.Round, patience))
		_, err = r.Do("CLIENT", "KILL", "TYPE", "normal")
		require.NoError(t, err)
		require.NoError(t, app.Verify(patience))
	}
	require.Positive(t, app.Since(begin).Errors)
	require.NoError(t, app.AwaitFinishedJob(patience))
}
