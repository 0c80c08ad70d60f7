package versions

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
)

// A Sentinel first connects to a master without keys after a peer has announced it. Only the start
// of the backlog tells a promoted replica with a drained queue from a server that has lost its data.
//
// Rule: D-9.
func TestAnnouncedMasterWithoutKeys(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		require.NotContains(t, announceKeylessMaster(t, server, true), "restarted empty")
		require.Contains(t, announceKeylessMaster(t, server, false), "restarted empty")
	})
}

// announceKeylessMaster returns the Sentinel's log once it has judged that master.
func announceKeylessMaster(t *testing.T, server testbed.Programs, promoted bool) string {
	bed := fixture.BedOf(t, server)
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, DownAfter: fixture.LongDownAfter})
	sentinel, old, stale, current := c.Sentinels[0], c.Redis[0], c.Redis[1], c.Redis[2]
	drainQueue(t, old, stale)
	must(t, current, "SAVE")
	old.Kill()
	current.Kill()

	// A new address keeps the Sentinel from seeing the process before the announcement.
	var options testbed.RedisOptions
	if promoted {
		options = testbed.RedisOptions{Master: old, Lines: []string{"dir " + filepath.Dir(current.Conf)}}
	}
	next, err := bed.Redis("next", options)
	require.NoError(t, err)
	for _, command := range []string{"REPLICAOF NO ONE", "RPUSH queue job", "LPOP queue", "PUBLISH channel message"} {
		must(t, next, command)
	}
	follower, err := bed.Redis("follower", testbed.RedisOptions{Master: next})
	require.NoError(t, err)
	fixture.Until(t, time.Minute, func() error { return follower.Follows(next.Addr()) })

	hello := fmt.Sprintf("127.0.0.1,%d,%s,5,%s,127.0.0.1,%d,5", bed.Port(), strings.Repeat("a", 40), c.Name, next.Port)
	must(t, sentinel, "PUBLISH __sentinel__:hello "+hello)
	_, replID, _ := strings.Cut(must(t, next, "INFO replication").Str, "master_replid:")
	// The data history has the new master's ID, and none of its IDs is pending.
	accepted := regexp.MustCompile(`data-history \S+ 1;[^;]+;\d+;0;.*` + replID[:40])
	fixture.Until(t, time.Minute, func() error {
		saved, err := sentinel.File()
		rejected := strings.Contains(sentinel.Tail(1<<20), "restarted empty")
		if err == nil && !rejected && !accepted.MatchString(saved) {
			return fmt.Errorf("the data history lacks the new master:\n%s", saved)
		}
		return err
	})
	return sentinel.Tail(1 << 20)
}

// A finished job must not return when a master that restarts empty is replaced.
//
// Rule: D-10.
func TestDrainedReplicaWinsOverAnOlderCopy(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		options := testbed.ClusterOptions{Kinds: []testbed.Kind{testbed.Ours}, DownAfter: fixture.LongDownAfter}
		c := fixture.Cluster(t, fixture.BedOf(t, server), options)
		old, stale, drained := c.Redis[0], c.Redis[1], c.Redis[2]
		for _, replica := range c.Others(old) {
			must(t, replica, "CONFIG SET replica-priority 100") // a better priority outranks any offset
		}
		drainQueue(t, old, stale)
		must(t, drained, "REPLICAOF 127.0.0.1 1")
		must(t, old, "MSET a 1 b 2")
		fixture.Until(t, time.Minute, func() error {
			cached := fmt.Sprint(must(t, c.Sentinels[0], "SENTINEL INFO-CACHE "+c.Name))
			if !strings.Contains(cached, "keys=2") {
				return errors.New("the Sentinel has not seen the master's keys")
			}
			return nil
		})

		old.Kill()
		require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(old.Conf), "dump.rdb")))
		require.NoError(t, old.Up())
		promoted, err := c.Agree(old, time.Minute)
		require.NoError(t, err)
		require.Zero(t, must(t, promoted, "LLEN queue").Int)
	})
}

// drainQueue adds and removes one job. Of the two replicas, stale misses the removal.
func drainQueue(t *testing.T, master, stale *testbed.Redis) {
	client := dial(t, master)
	must(t, client, "RPUSH queue job")
	require.EqualValues(t, 2, must(t, client, "WAIT 2 0").Int)
	must(t, stale, "REPLICAOF 127.0.0.1 1")
	must(t, client, "LPOP queue")
	require.EqualValues(t, 1, must(t, client, "WAIT 1 0").Int)
}
