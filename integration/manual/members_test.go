package manual

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const recipeMaster, recipePatience = "mymaster", 2 * time.Minute

// recipeLines returns the settings under a heading of the operations guide, with a shorter time.
func recipeLines(t *testing.T, heading, documented, short string) []string {
	text := readGuide(t, "operations.md").block(heading, "conf")
	require.Contains(t, text, documented)
	return strings.Split(strings.TrimSpace(strings.Replace(text, documented, short, 1)), "\n")
}

func startRecipeGroup(t *testing.T, lines []string) (*testbed.Bed, *testbed.Cluster) {
	bed := fixture.Bed(t)
	c, err := bed.Cluster(testbed.ClusterOptions{Name: recipeMaster, DownAfter: 2 * time.Second, FailoverTimeout: 10 * time.Second, Lines: lines})
	t.Cleanup(c.Events.Close)
	require.NoError(t, err)
	return bed, c
}

func awaitReply(t *testing.T, s *testbed.Sentinel, want string, command ...string) {
	t.Helper()
	fixture.Until(t, recipePatience, func() error {
		v, err := s.Do(command...)
		if text := fmt.Sprint(v, err); !strings.Contains(text, want) {
			return fmt.Errorf("%s has no %q in %s", s.Name, want, text)
		}
		return nil
	})
}

// Rule: E-71, E-72.
func TestReplacedMembersAreForgotten(t *testing.T) {
	t.Parallel()
	lines := recipeLines(t, "Forget replaced members automatically", " 5m", " 2s")
	bed, c := startRecipeGroup(t, lines)
	master, first := c.Redis[0], c.Sentinels[0]
	_, err := first.Do("SENTINEL", "SET", recipeMaster, "gosentinel-sync-replicas", "1")
	require.ErrorContains(t, err, "keeps its own membership")

	// Without a replacement, the dead members stay for longer than forget-after and its lower bound of 7 s.
	c.Sentinels[2].Kill()
	c.Redis[2].Kill()
	awaitReply(t, first, "peer-down", "SENTINEL", "FINDINGS", recipeMaster)
	time.Sleep(10 * time.Second)
	awaitReply(t, first, "slaves=2,sentinels=3", "INFO", "sentinel")

	lines = append([]string{fmt.Sprintf("sentinel monitor %s %s %d 2", recipeMaster, master.Host, master.Port), "sentinel down-after-milliseconds " + recipeMaster + " 2000"}, lines...)
	for k := range 4 {
		c.Sentinels[2].Kill()
		c.Sentinels[2], err = bed.Sentinel(fmt.Sprint("replacement", k), testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines})
		require.NoError(t, err)
		awaitReply(t, first, fmt.Sprint(c.Sentinels[2].Port), "SENTINEL", "SENTINELS", recipeMaster)
	}
	c.Redis[2], err = bed.Redis("new-replica", testbed.RedisOptions{Master: master})
	require.NoError(t, err)
	for _, s := range c.Sentinels {
		fixture.Until(t, recipePatience, func() error { return s.Sees(recipeMaster, 2, 2) })
		awaitReply(t, s, "slaves=2,sentinels=3", "INFO", "sentinel")
	}

	c.Sentinels[2].Kill()
	master.Kill()
	c.Sentinels = c.Sentinels[:2]
	_, err = c.Agree(master, recipePatience)
	require.NoError(t, err)
}

// Rule: G-99.
func TestMasterFailsBackAfterAFailureOnly(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"0", "1"} {
		t.Run("sync-replicas "+mode, func(t *testing.T) {
			t.Parallel()
			lines := recipeLines(t, "Fail back to the preferred server", " 10m", " 2s")
			_, c := startRecipeGroup(t, append(lines, "#gosentinel sync-replicas "+recipeMaster+" "+mode))
			preferred, first := c.Redis[0], c.Sentinels[0]
			awaitReply(t, first, "no server ranks above the master", "SENTINEL", "EXPLAIN", recipeMaster)
			if mode == "1" {
				awaitReply(t, first, "active", "SENTINEL", "SYNC", recipeMaster)
			}
			preferred.Kill()
			interim, err := c.Agree(preferred, recipePatience)
			require.NoError(t, err)
			_, err = interim.Do("SET", "meanwhile", "kept")
			require.NoError(t, err)
			require.NoError(t, preferred.Up())
			awaitMaster := func(isPreferred bool) {
				fixture.Until(t, recipePatience, func() error {
					master, err := c.Master()
					if err == nil && (master == preferred) != isPreferred {
						return fmt.Errorf("the master is %s", master.Name)
					}
					return err
				})
				require.NoError(t, c.Settle(recipePatience))
			}
			awaitMaster(true)
			v, err := preferred.Do("GET", "meanwhile")
			require.NoError(t, err)
			require.Equal(t, "kept", v.Str)

			fixture.Until(t, recipePatience, func() error {
				_, err := first.Do("SENTINEL", "FAILOVER", recipeMaster, "COORDINATED")
				return err
			})
			awaitMaster(false)
			for _, s := range c.Sentinels {
				awaitReply(t, s, "moved on purpose", "SENTINEL", "EXPLAIN", recipeMaster)
			}
			first.Kill()
			require.NoError(t, first.Up())
			awaitReply(t, first, "moved on purpose", "SENTINEL", "EXPLAIN", recipeMaster)
			awaitReply(t, first, "gosentinel failover "+recipeMaster+" --to "+preferred.Addr(), "SENTINEL", "FINDINGS", recipeMaster)
			fixture.Until(t, recipePatience, func() error {
				return exec.Command(fixture.Programs.Ours, "failover", recipeMaster, "--to", preferred.Addr(), "--yes", "--sentinel", first.Addr()).Run()
			})
			awaitMaster(true)
		})
	}
}

// Rule: E-72, G-99.
func TestRedisSentinelAndThePreviousReleaseKeepTheNewSettings(t *testing.T) {
	t.Parallel()
	lines := slices.Concat(recipeLines(t, "Forget replaced members automatically", "", ""), recipeLines(t, "Fail back to the preferred server", "", ""))
	lines = append(lines, "#gosentinel forget-after "+recipeMaster+" 60000") // the recipe uses the default
	bed := fixture.Bed(t)
	c, err := bed.Cluster(testbed.ClusterOptions{Name: recipeMaster, Kinds: []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Original}, Lines: lines})
	t.Cleanup(c.Events.Close)
	require.NoError(t, err)
	first := c.Sentinels[0]
	awaitReply(t, first, "Redis Sentinel forgets nothing", "SENTINEL", "FINDINGS", recipeMaster)
	fixture.Until(t, recipePatience, func() error {
		_, err := first.Do("SENTINEL", "FAILOVER", recipeMaster, "COORDINATED")
		return err
	})
	_, err = c.Agree(c.Redis[0], recipePatience)
	require.NoError(t, err)

	last, _ := fixture.LastRelease(t)
	for _, program := range []string{fixture.Released(t, last), bed.Programs.Original} {
		require.True(t, first.Stop(recipePatience))
		first.Program = program
		require.NoError(t, first.Up())
		_, err = first.Do("SENTINEL", "FLUSHCONFIG")
		require.NoError(t, err)
		text, err := os.ReadFile(first.Conf)
		require.NoError(t, err)
		for _, name := range []string{"expected-sentinels", "expected-replicas", "forget-after", "failback-after", "failback-hold"} {
			require.Contains(t, string(text), "#gosentinel "+name+" "+recipeMaster, program)
		}
	}
}
