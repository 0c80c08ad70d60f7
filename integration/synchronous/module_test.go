package synchronous

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// filterGroup loads the module of testbed.BuildFilterModule. The first replica has the best priority.
// With an argument, it accepts only one item per command, and the other servers accept two.
func filterGroup(t *testing.T, server testbed.Programs, firstReplicaArgs ...string) (*group, *proxy) {
	t.Helper()
	_, err := exec.LookPath("gcc")
	fixture.Needs(t, err == nil, "gcc")
	module, err := testbed.BuildFilterModule(t.TempDir())
	require.NoError(t, err)
	g := newGroup(t, fixture.BedOf(t, server), testbed.ClusterOptions{DownAfter: 3 * time.Second, Lines: []string{modeOn}, RedisLines: []string{"enable-module-command yes"}})
	do(t, g.Redis[0], "MODULE", "LOAD", module)
	do(t, g.Redis[1], append([]string{"MODULE", "LOAD", module}, firstReplicaArgs...)...)
	do(t, g.Redis[2], "MODULE", "LOAD", module)
	g.awaitPolls(t, "# Commandstats")
	p := g.proxy(t)
	p.awaitWritable(t)
	return g, p
}

// awaitPolls waits until each Sentinel has an INFO with a text from each server.
func (g *group) awaitPolls(t *testing.T, text string) {
	t.Helper()
	for _, s := range g.Sentinels {
		fixture.Until(t, patience, func() error {
			for _, entry := range do(t, s, "SENTINEL", "INFO-CACHE", g.Name).Elems[1].Elems {
				if !strings.Contains(entry.Elems[1].Str, text) {
					return fmt.Errorf("%s has an INFO without %q", s.Name, text)
				}
			}
			return nil
		})
	}
}

// overfill makes a module command fail on every server: alone, in a transaction and in a script.
func overfill(t *testing.T, c *testbed.Client) {
	t.Helper()
	_, err := c.Do("FILTER.ADD", "seen", "a", "b", "c")
	require.ErrorContains(t, err, "is full")
	do(t, c, "MULTI")
	do(t, c, "FILTER.ADD", "seen", "a", "b", "c")
	do(t, c, "INCR", "rounds")
	do(t, c, "EXEC")
	_, err = c.Do("EVAL", "return redis.call('FILTER.ADD', KEYS[1], 'a', 'b', 'c')", "1", "seen")
	require.ErrorContains(t, err, "is full")
}

// Rule: SY-19.
func TestModuleCommandThatFailsEverywhereStopsNothing(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g, p := filterGroup(t, server)
		c, rounds := p.client(t), 0
		for end := time.Now().Add(2500 * time.Millisecond); time.Now().Before(end); rounds++ { // spans two polls
			overfill(t, c)
			_, err := c.Do("FILTER.PUT", "seen", "a", "b", "c")
			require.ErrorContains(t, err, "is full")
			do(t, c, "MULTI")
			do(t, c, "FILTER.MADD", "seen", "a", "b", "c", "d")
			do(t, c, "EXEC")
			time.Sleep(20 * time.Millisecond)
		}
		g.Redis[0].Kill()

		_, err := g.Agree(g.Redis[0], patience)
		require.NoError(t, err)
		p.awaitWritable(t)
		require.Equal(t, fmt.Sprint(rounds), do(t, p, "GET", "rounds").Str)
		for _, s := range g.Sentinels {
			require.NotContains(t, s.Tail(1<<20), "has rejected replicated commands")
		}
	})
}

// Rule: SY-19.
func TestReplicaOnWhichAModuleCommandFailsAloneIsNotPromoted(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		g, p := filterGroup(t, server, "small")
		c := p.client(t)
		overfill(t, c)
		do(t, c, "FILTER.ADD", "seen", "a", "b")
		direct := g.Redis[0]
		_, err := direct.Do("FILTER.ADD", "seen", "a", "b", "c")
		require.ErrorContains(t, err, "is full")
		awaitReply(t, g.Redis[2], "unexpected_error_replies:4", "INFO", "stats")
		direct.Kill()

		promoted, err := g.Agree(direct, patience)
		require.NoError(t, err)
		require.Same(t, g.Redis[2], promoted)
	})
}

// The Sentinels read different counts during the repair, and must still agree on its order and its end.
//
// Rule: SY-29.
func TestRepairEndsWhileAModuleCommandKeepsFailing(t *testing.T) {
	tier.Gate(t)
	g, p := filterGroup(t, fixture.Server(t, "redis-6.2"))
	for _, command := range []string{"XGROUP CREATE jobs workers 0 MKSTREAM", "XADD jobs * n 1", "XREADGROUP GROUP workers w STREAMS jobs >"} {
		do(t, p, strings.Fields(command)...)
	}
	var failing sync.WaitGroup
	failing.Go(func() {
		for t.Context().Err() == nil {
			_, _ = g.Redis[0].Do("FILTER.ADD", "seen", "a", "b", "c")
			time.Sleep(5 * time.Millisecond)
		}
	})
	t.Cleanup(failing.Wait)
	g.awaitPolls(t, "cmdstat_FILTER.ADD")
	fullSyncs := infoNumber(t, g.Redis[0], "sync_full:")
	rereadPending(t, p)
	g.awaitCLI(t, 1, "the Sentinels force a full sync", "status")

	g.awaitMode(t, "active", 3)
	p.awaitWritable(t)
	require.Equal(t, fullSyncs+2, infoNumber(t, g.Redis[0], "sync_full:"), "each replica takes one")
}
