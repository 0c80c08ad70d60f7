package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/sentinel/status"
)

// Two shards leave a host without losing a write, and the cluster's name finds both in the history.
//
// Rule: G-88, CL-6, CL-40.
func TestDrainMovesShards(t *testing.T) {
	t.Parallel()
	port := fixture.Bed(t).Port()
	_, c := start(t, testbed.RedisClusterOptions{
		Layout: [][]int{{0, 1}, {0, 2}, {1, 2}}, NodeTimeout: 5 * time.Second,
		Kinds: []testbed.Kind{testbed.Ours}, DownAfter: 10 * time.Second, SentinelLines: []string{fmt.Sprintf("#gosentinel http 127.0.0.1:%d", port)},
	})
	names, err := c.Names()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return c.Sees(names) })
	s, host := c.Sentinels[0], c.Shard(0)[0].Host
	load, begin := write(t, c), time.Now()
	require.NoError(t, load.Steady(patience))

	code, out := ask(t, s, "failover", "--from", host.IP, "--timeout", "2m", "--json")
	require.Zero(t, code, out)
	require.Equal(t, 2, strings.Count(out, `"moved"`), out)
	load.End()
	for shard := range 2 {
		require.NoError(t, c.Shard(shard)[1].IsMaster())
		lost, err := load.LostOf(shard, begin)
		require.NoError(t, err)
		require.Zero(t, lost)
	}
	code, out = ask(t, s, "failover", "--from", host.IP)
	require.Zero(t, code)
	require.Contains(t, out, "nothing to do")

	_, out = ask(t, s, "history", c.Name)
	require.Equal(t, 2, strings.Count(out, " switched "), out)
	fixture.Until(t, patience, func() error {
		response, err := http.Get(fmt.Sprintf("http://127.0.0.1:%d/api/v1/reports?result=switched&master=%s", port, c.Name))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		var body struct{ Reports []status.Report }
		if err := json.NewDecoder(response.Body).Decode(&body); err != nil || len(body.Reports) != 2 {
			return errors.Join(err, fmt.Errorf("%d reports", len(body.Reports)))
		}
		return nil
	})
}
