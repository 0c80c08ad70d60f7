package integration

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// gosentinel takes over a running deployment of each server's own Sentinels, one
// at a time and from their files, and fails it over. After a rollback the
// server's Sentinels fail it over again from the files that gosentinel wrote.
// Data, epochs, and the users and settings created at run time survive each step.
//
// Rule: B-1205, B-1102, S-5.
func TestTakeoverAndRollback(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		fixture.Needs(t, server.Original != "", "redis-sentinel")
		c := fixture.Cluster(t, fixture.BedOf(t, server), testbed.ClusterOptions{
			Kinds:     []testbed.Kind{testbed.Original, testbed.Original, testbed.Original},
			DownAfter: 2 * time.Second, // see TestMixedQuorum
		})
		for _, s := range c.Sentinels {
			must(s.Do("ACL", "SETUSER", "operator", "on", ">secret", "+@all", "-shutdown"))
			set(t, s, c.Name, "parallel-syncs", "2") // also rewrites the file
		}
		for step, kind := range []testbed.Kind{testbed.Ours, testbed.Original} {
			for _, s := range c.Sentinels {
				replace(t, c, s, kind)
				requireOperator(t, s)
				require.Equal(t, "2", stateOf(t, s, c.Name)["parallel-syncs"], s.Name)
			}
			epoch := currentEpoch(t, c.Sentinels[0])
			writeReplicated(t, c, "step"+strconv.Itoa(step))
			failsOver(t, c, 0)
			require.Greater(t, currentEpoch(t, c.Sentinels[0]), epoch)
			for _, r := range c.Redis {
				require.EqualValues(t, step+1, must(r.Do("DBSIZE")).Int, "keys on %s after the failover by %v", r.Name, kind)
			}
		}
	})
}

// requireOperator checks the password and the permissions of the user operator.
func requireOperator(t *testing.T, s *testbed.Sentinel) {
	t.Helper()
	c := must(s.Dial())
	defer c.Close()
	_, err := c.Do("AUTH", "operator", "wrong")
	require.ErrorContains(t, err, "WRONGPASS", s.Name)
	_, err = c.Do("AUTH", "operator", "secret")
	require.NoError(t, err, s.Name)
	_, err = c.Do("SENTINEL", "MASTERS")
	require.NoError(t, err, s.Name)
	_, err = c.Do("SHUTDOWN")
	require.ErrorContains(t, err, "NOPERM", s.Name)
}

// writeReplicated writes key and waits until every replica has it.
func writeReplicated(t *testing.T, c *testbed.Cluster, key string) {
	t.Helper()
	must(must(c.Master()).Do("SET", key, "1"))
	for _, r := range c.Redis {
		require.Eventually(t, func() bool {
			v, err := r.Do("GET", key)
			return err == nil && v.Str == "1"
		}, 30*time.Second, 10*time.Millisecond, "%s did not reach %s", key, r.Name)
	}
}
