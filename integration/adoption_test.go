package integration

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// startWaiting starts new Sentinels for a server that is a replica, and returns when all have decided to wait.
func startWaiting(t *testing.T, bed *testbed.Bed, configured *testbed.Redis) *testbed.Cluster {
	kinds := []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}
	c := startUnaware(t, bed, "mm", configured, kinds, "sentinel down-after-milliseconds mm 3000")
	for _, s := range c.Sentinels {
		must(s.Do("SENTINEL", "DEBUG", "info-period", "2000"))
	}
	for _, s := range c.Sentinels {
		fixture.Until(t, time.Minute, func() error {
			require.NoError(t, s.Names("mm", configured.Addr()))
			if !strings.Contains(s.Tail(1<<20), "which is not known to belong to this group") {
				return errors.New("the cause is not logged")
			}
			return nil
		})
	}
	return c
}

// Rule: D-12.
func TestSourceOfACopyIsNeverNamed(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	for _, story := range []string{"staging", "cut-over by restart", "cut-over by command"} {
		t.Run(story, func(t *testing.T) {
			t.Parallel()
			bed := fixture.Bed(t)
			source := must(bed.Redis("source", testbed.RedisOptions{}))
			must(source.Do("SET", "old", "1"))
			target := linkedReplica(t, bed, "target", testbed.RedisOptions{Master: source, Lines: []string{"save 3600 1"}})
			c := startWaiting(t, bed, target)
			switch story {
			case "staging":
				_, err := testbed.Do(must(c.Sentinels[0].Master("mm")), "", "FLUSHALL")
				require.ErrorContains(t, err, "READONLY")
				require.Equal(t, "1", must(source.Do("GET", "old")).Str)
				return
			case "cut-over by restart":
				require.True(t, target.Stop(10*time.Second))
				text := regexp.MustCompile(`(?m)^(replicaof|slaveof) .*$`).ReplaceAll(must(os.ReadFile(target.Conf)), nil)
				require.NoError(t, os.WriteFile(target.Conf, text, 0o600))
				require.NoError(t, target.Up())
			default:
				must(target.Do("REPLICAOF", "NO", "ONE"))
			}
			must(target.Do("SET", "new", "1"))
			for _, s := range c.Sentinels {
				fixture.Until(t, 30*time.Second, func() error {
					if flags := must(s.State("mm"))["flags"]; flags != "master" {
						return errors.New(flags)
					}
					return s.Sees("mm", 0, 2)
				})
				require.NoError(t, s.Names("mm", target.Addr()))
			}
			require.NoError(t, target.IsMaster())
			require.EqualValues(t, 2, must(target.Do("EXISTS", "old", "new")).Int)
			require.NoError(t, source.IsMaster())
		})
	}
}

// All Sentinels are new, and their file predates a failover. A later one needs no command.
//
// Rule: D-12.
func TestPrintedCommandFollowsTheSource(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	bed := fixture.Bed(t)
	master, former := failedOver(t, bed, testbed.RedisOptions{})
	c := startWaiting(t, bed, former)
	out := typeCommand(t, 1, "", "status --sentinel %s", c.Sentinels[0].Addr())
	printed := regexp.MustCompile("follow it with `gosentinel ([^`]+ --sentinel [^`]+)`").FindStringSubmatch(out)
	require.NotNil(t, printed, out)
	typeCommand(t, 0, "", "%s", printed[1])
	awaitAllName(t, c, master)
	require.NoError(t, former.Follows(master.Addr()))

	late := must(bed.Sentinel("late", testbed.SentinelOptions{Kind: testbed.Ours, Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 2", former.Host, former.Port),
	}}))
	fixture.Until(t, 30*time.Second, func() error { return late.Names("mm", master.Addr()) })
}

// A tool restores every sentinel.conf after a failover. The Sentinels share a directory like /tmp.
//
// Rule: D-19.
func TestMembersOutlastARewrittenFile(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	bed, dir := fixture.Bed(t), t.TempDir()
	require.NoError(t, os.Chmod(dir, 0o777|os.ModeSticky))
	former := must(bed.Redis("former", testbed.RedisOptions{}))
	master := linkedReplica(t, bed, "promoted", testbed.RedisOptions{Master: former})
	c, templates := &testbed.Cluster{Name: "mm"}, map[*testbed.Sentinel][]byte{}
	lines := []string{"dir " + dir, fmt.Sprintf("sentinel monitor mm %s %d 2", former.Host, former.Port)}
	for i := range 3 {
		s := must(bed.PrepareSentinel(fmt.Sprint("s", i), testbed.SentinelOptions{Kind: testbed.Ours, Lines: lines}))
		c.Sentinels, templates[s] = append(c.Sentinels, s), must(os.ReadFile(s.Conf))
		require.NoError(t, s.Up())
	}
	fixture.Until(t, 30*time.Second, func() error {
		if files := must(filepath.Glob(filepath.Join(dir, "*.members.json"))); len(files) != 3 {
			return fmt.Errorf("members files: %v", files)
		}
		return nil
	})
	restore := func() {
		for s, template := range templates {
			require.True(t, s.Stop(10*time.Second))
			require.NoError(t, os.WriteFile(s.Conf, template, 0o600))
		}
	}
	restore()
	must(master.Do("REPLICAOF", "NO", "ONE"))
	must(former.Do("REPLICAOF", master.Host, portOf(master)))
	fixture.Until(t, 30*time.Second, func() error { return former.Follows(master.Addr()) })
	for _, s := range c.Sentinels { // a run that ends before the adoption must keep the evidence
		require.NoError(t, s.Up())
		must(s.Do("SENTINEL", "FLUSHCONFIG"))
		require.True(t, s.Stop(10*time.Second))
	}
	restore()
	for _, s := range c.Sentinels {
		require.NoError(t, s.Up())
	}
	awaitAllName(t, c, master)
	require.NoError(t, former.Follows(master.Addr()))
}
