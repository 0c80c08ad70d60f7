package restarts

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
)

func eachServer(t *testing.T, test func(*testing.T, testbed.Programs)) {
	t.Parallel()
	fixture.EachServer(t, test)
}

// The drop-in's option wins over a file that the server has rewritten as a master or as a replica.
//
// Rule: SY-11.
func TestOptionSurvivesConfigRewrite(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newServers(t, server)
		r, other := g.servers[0], strconv.Itoa(g.servers[1].Port)
		for _, role := range [][]string{{"NO", "ONE"}, {"127.0.0.1", other}} {
			g.do(r, "REPLICAOF", role[0], role[1])
			g.do(r, "CONFIG", "REWRITE")
			file, err := os.ReadFile(r.Conf)
			require.NoError(t, err)
			require.NotContains(t, string(file), "replicaof 127.0.0.1 1\n")
			r.Kill()
			require.NoError(t, r.Up())
			_, master, _, err := r.Role()
			require.NoError(t, err)
			require.Equal(t, "127.0.0.1:1", master)
		}
	})
}

// Rule: SY-11.
func TestFirstStartWithKnownReplicas(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newServers(t, server)
		g.monitor(true)
		g.settle()
		g.requireNoLoss()
	})
}

// The operator points the replicas to the first server, and the Sentinels promote it.
//
// Rule: SY-8, SY-11.
func TestFirstStartWithReplicaOf(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newServers(t, server)
		g.monitor(false)
		for _, r := range g.servers[1:] {
			g.do(r, "REPLICAOF", "127.0.0.1", strconv.Itoa(g.servers[0].Port))
		}
		require.Same(t, g.servers[0], g.settle())
		g.requireNoLoss()
	})
}

// Rule: SY-5, SY-8, SY-10.
func TestMasterReturnsAsReplica(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newGroup(t, server)
		old := g.servers[0]
		for range 2 { // the second failover needs the first master to have rejoined
			g.crashAndErase(old)
			require.NoError(t, old.Up())
			g.requireNoLoss()
			master := g.settle()
			require.NotSame(t, old, master)
			old = master
		}
	})
}

// One replica stops early, so its file lacks acknowledged writes. It also starts first.
//
// Rule: SY-11.
func TestColdStart(t *testing.T) {
	for files, line := range map[string]string{"rdb": "save 3600 1", "aof": "appendonly yes"} {
		t.Run(files, func(t *testing.T) {
			eachServer(t, func(t *testing.T, server testbed.Programs) {
				g := newGroup(t, server, append(workload.LargeDataSet(server.Release, time.Millisecond), line)...)
				g.awaitRewrites()
				replicas := g.replicasOf(g.servers[0])
				require.True(t, replicas[0].Stop(patience))
				g.write()
				g.unobserved(func() {
					require.True(t, replicas[1].Stop(patience))
					require.True(t, g.servers[0].Stop(patience))
				})
				for _, r := range append(replicas, g.servers[0]) {
					require.NoError(t, r.Up())
				}
				g.requireNoLoss()
				g.awaitLog("All members of '" + name + "' have restarted")
				g.settle()
			})
		})
	}
}

// Rule: SY-10.
func TestDurableMasterRestartsAsMaster(t *testing.T) {
	lines := []string{"appendonly yes", "appendfsync always"}
	t.Run("observed", func(t *testing.T) {
		eachServer(t, func(t *testing.T, server testbed.Programs) {
			g := newGroup(t, server, lines...)
			g.servers[0].Kill()
			g.startAsMaster(g.servers[0])
			g.requireNoLoss()
			g.settle()
		})
	})
	t.Run("replicas resynchronise first", func(t *testing.T) {
		eachServer(t, func(t *testing.T, server testbed.Programs) {
			g := newGroup(t, server, lines...)
			g.restartAndResynchronise(g.servers[0])
			g.requireNoLoss()
			require.Same(t, g.servers[0], g.settle())
		})
	})
}

// restartAndResynchronise restarts the master as a master, and lets its replicas copy it before
// any Sentinel notices.
func (g *group) restartAndResynchronise(master *testbed.Redis) {
	g.unobserved(func() {
		g.crashAndErase(master)
		g.startAsMaster(master)
		g.awaitReplicas(master)
	})
}

// This restart is outside the guarantee. The group must not serve the empty data set as if
// nothing had happened.
//
// Rule: SY-10, SY-12, SY-14.
func TestEmptyMasterOverwritesReplicas(t *testing.T) {
	eachServer(t, func(t *testing.T, server testbed.Programs) {
		g := newGroup(t, server)
		g.restartAndResynchronise(g.servers[0])
		first := g.sentinels[0]
		fixture.Until(t, patience, func() error {
			v, err := first.Do("SENTINEL", "SYNC", name)
			status := reply.FieldsOf(v)
			if err == nil && (status["state"] != "blocked" || !containsAll(status["reason"], "has restarted", "another replication history", "FORCE")) {
				return fmt.Errorf("the status is %v", status)
			}
			return err
		})
		for _, command := range [][]string{{"GET", "0"}, {"SET", "0", "y"}} {
			fixture.Until(t, patience, func() error {
				_, err := testbed.Do(g.proxy, "", command...)
				require.Error(t, err, "the proxy served %v", command)
				if !containsAll(err.Error(), "NOREPLICAS", "has restarted") {
					return err
				}
				return nil
			})
		}
		_, err := first.Do("SENTINEL", "FAILOVER", name)
		require.ErrorContains(t, err, "blocked in synchronous mode")

		fixture.Until(t, patience, func() error {
			_, err := first.Do("SENTINEL", "FAILOVER", name, "FORCE")
			return err
		})
		g.awaitLog("acknowledged writes may be lost")
		g.settle()
		g.data = workload.New()
		g.requireNoLoss()
	})
}

func containsAll(text string, parts ...string) bool {
	return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}
