package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/sentinel/status"
)

// ask runs a sub-command at a Sentinel and gives what it prints.
func ask(t *testing.T, s *testbed.Sentinel, args ...string) (status int, out string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), fixture.Programs.Ours, append(args, "-h", s.Host, "-p", strconv.Itoa(s.Port))...)
	text, err := cmd.Output()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		require.NoError(t, err)
	}
	return cmd.ProcessState.ExitCode(), string(text)
}

// A cluster is shown by the command line, over HTTP and to Prometheus, and the doctor has
// nothing against one that is made as the page says, until a host could not be spared.
//
// Rule: CL-80, CL-81, CL-83, CL-84, CL-86.
func TestClusterIsShown(t *testing.T) {
	t.Parallel()
	door := fixture.Bed(t).Port()
	_, c := start(t, testbed.RedisClusterOptions{
		Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}, DownAfter: 5 * time.Second, SentinelLines: []string{fmt.Sprintf("#gosentinel http *:%d", door)},
	})
	names, err := c.Names()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return c.Sees(names) })
	s := c.Sentinels[0]
	fixture.Until(t, patience, func() error {
		if code, out := ask(t, s, "status", c.Name); code != 0 || !strings.Contains(out, "tolerated") {
			return errors.New(out)
		}
		return nil
	})
	code, out := ask(t, s, "explain", c.Name)
	require.Zero(t, code, out)
	for _, name := range names {
		require.Contains(t, out, "\n"+name+": up, ready to fail over to ")
	}
	require.Equal(t, 3, strings.Count(out, ": the cluster would elect a replica for each master on the host\n"), out)

	_, out = ask(t, s, "doctor", "--config", s.Conf, "--skip", "memory", "-o", "json") // the nodes have no maxmemory
	var told struct {
		Findings   []any
		NotChecked []any `json:"not_checked"`
		OK         []string
	}
	require.NoError(t, json.Unmarshal([]byte(out), &told))
	require.Empty(t, told.Findings, out)
	require.Empty(t, told.NotChecked, out)
	require.Contains(t, told.OK, "sentinel-acl")
	node := c.Nodes[0]
	deny := "-cluster|bumpepoch"
	if fixture.Programs.Release.Before(7, 0) { // it can allow a subcommand but not deny one
		deny = "-cluster +cluster|nodes +cluster|info +cluster|myid +cluster|failover"
	}
	_, err = node.Do(append([]string{"ACL", "SETUSER", "default"}, strings.Fields(deny)...)...)
	require.NoError(t, err)
	code, out = ask(t, s, "doctor", "--config", s.Conf, "--check", "sentinel-acl")
	require.Equal(t, 1, code)
	require.Contains(t, out, node.Addr()+": Sentinel's user default lacks the ACL permission for CLUSTER BUMPEPOCH")
	require.Contains(t, out, "ACL SETUSER default '+cluster|bumpepoch'\n")

	get := func(path string) string {
		answer, err := http.Get(fmt.Sprintf("http://%s:%d%s", s.Host, door, path))
		require.NoError(t, err)
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		require.NoError(t, err)
		return string(text)
	}
	var all struct{ Clusters []status.ClusterOverview }
	require.NoError(t, json.Unmarshal([]byte(get("/api/v1/clusters")), &all))
	require.Equal(t, []any{"up", 3, 2, 16384, 6}, []any{all.Clusters[0].State, all.Clusters[0].Up, all.Clusters[0].Needed, all.Clusters[0].Covered, all.Clusters[0].NodesUp})
	require.Contains(t, get("/metrics"), `gosentinel_cluster_host_loss{cluster_name="drx",verdict="self"} 3`)
}

// The command that the page shows for a master moves a shard, and follows that to its end.
//
// Rule: CL-40, O-60.
func TestShardMovedByCommandLine(t *testing.T) {
	t.Parallel()
	_, c := start(t, testbed.RedisClusterOptions{Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}, DownAfter: 5 * time.Second})
	names, err := c.Names()
	require.NoError(t, err)
	fixture.Until(t, patience, func() error { return c.Sees(names) })
	old, err := c.Owner(0)
	require.NoError(t, err)
	status, out := ask(t, c.Sentinels[1], "failover", names[0], "--yes")
	require.Zero(t, status, out)
	owner, err := c.Owner(0)
	require.NoError(t, err)
	require.NotEqual(t, old.Name, owner.Name)
	require.NoError(t, c.Sentinels[1].Names(names[0], owner.Addr()))
}
