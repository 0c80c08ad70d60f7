package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

var (
	// written is a line that the page has in sentinel.conf.
	written = regexp.MustCompile(`(?m)^ {4}(#gosentinel .*)$`)
	// typed matches a command that the reader is to send to a Sentinel.
	typed = regexp.MustCompile(`(?m)^ {4}((?:redis-cli -p 26379|gosentinel) .*)$`)
	// aclRule is the command that creates the Sentinels' user on the nodes.
	aclRule = regexp.MustCompile(`(?m)^ {4}ACL SETUSER .*$`)
)

// What docs/guides/cluster.md says one should write and type works as it stands, but for addresses.
//
// Rule: O-60.
func TestCommandsOfThePage(t *testing.T) {
	t.Parallel()
	bed, c := start(t, testbed.RedisClusterOptions{})
	text, err := os.ReadFile("../../docs/guides/cluster.md")
	require.NoError(t, err)
	var words []string
	for i, h := range c.Hosts {
		words = append(words, fmt.Sprintf("10.0.0.5%d", i+1), h.IP)
	}
	for i := range c.Shards() {
		words = append(words, strconv.Itoa(6381+i), strconv.Itoa(c.Shard(i)[0].Port))
	}
	_, existing, _ := strings.Cut(string(text), "## Monitor an existing cluster")
	here := strings.NewReplacer(words...).Replace(existing)

	var nodes []*testbed.Node
	for i := range c.Shards() {
		nodes = append(nodes, c.Shard(i)...)
	}
	for _, n := range nodes {
		_, err := n.Do(strings.Fields(aclRule.FindString(here))...)
		require.NoError(t, err)
	}

	port := bed.Port()
	var lines []string
	for _, m := range written.FindAllStringSubmatch(here, -1) {
		lines = append(lines, m[1])
	}
	require.Greater(t, len(lines), 4)
	for i, h := range c.Hosts {
		s, err := bed.Sentinel(fmt.Sprintf("sentinel%d", i+1), testbed.SentinelOptions{Host: h.IP, Port: port,
			Lines: append([]string{"protected-mode no", "sentinel announce-ip " + h.IP}, lines...)})
		require.NoError(t, err)
		require.NotRegexp(t, "WARNING.*gosentinel", s.Tail(1<<16))
		c.Sentinels = append(c.Sentinels, s)
	}
	all := []string{"drx/m1", "drx/m2", "drx/m3"}
	tried := 0
	for _, m := range typed.FindAllStringSubmatch(here, -1) {
		fixture.Until(t, patience, func() error { return c.Sees(all) })
		line := m[1]
		if arguments, isCLI := strings.CutPrefix(line, "gosentinel "); isCLI {
			line = bed.Programs.Ours + " " + arguments + " -p 26379"
		}
		line = strings.Replace(line, "-p 26379", fmt.Sprintf("-h %s -p %d", c.Hosts[0].IP, port), 1)
		fixture.Until(t, patience, func() error { // a failover is refused while the one before it ends
			out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
			if err == nil && regexp.MustCompile(`(?m)^(\(error\)|ERR|INPROG|NOGOODSLAVE)`).Match(out) {
				err = fmt.Errorf("%s: %s", line, out)
			}
			return err
		})
		tried++
	}
	require.Greater(t, tried, 8)
	for _, n := range nodes {
		clients, err := n.Do("CLIENT", "LIST")
		require.NoError(t, err)
		require.Contains(t, clients.Str, "user=sentinel")
		denied, err := n.Do("ACL", "LOG")
		require.NoError(t, err)
		require.Empty(t, denied.Elems, "the page's ACL rule lacks a permission")
	}
}
