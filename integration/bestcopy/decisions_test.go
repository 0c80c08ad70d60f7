package bestcopy

import (
	"fmt"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

const (
	// immediateSync lets a returning master overwrite its replicas before a Sentinel can react.
	immediateSync = "repl-diskless-sync-delay 0"
	waitForever   = "#gosentinel wait-for-best-copy mm forever"
	oldWrites     = 100
)

// testGroup returns a group that ends with the test. Its processes are not started yet.
func testGroup(t *testing.T, o groupOptions) *group {
	if o.failoverTimeout == 0 {
		o.failoverTimeout = shortTimeout
	}
	return newGroup(fixture.Bed(t), o)
}

// loadedGroup returns a running group in which every server has all writes.
func loadedGroup(t *testing.T, o groupOptions) *group {
	g := testGroup(t, o)
	require.NoError(t, g.start())
	require.NoError(t, g.load(g.Redis[0], nil))
	return g
}

// requireFinal checks that g converges with exactly that many writes, and returns its master.
func requireFinal(t *testing.T, g *group, writes int) *testbed.Redis {
	t.Helper()
	result, err := g.finalState(patience)
	require.NoError(t, err)
	require.NoError(t, result.unsettled)
	require.Equal(t, writes, result.writes, "writes on the master")
	master, err := g.serving()
	require.NoError(t, err)
	return master
}

// allName returns nil if every Sentinel names server as the master.
func (g *group) allName(server *testbed.Redis) error {
	for _, s := range g.Sentinels {
		err := s.Names(g.Name, server.Addr())
		if err != nil {
			return err
		}
	}
	return nil
}

// keepsMaster returns nil if server is a master and every Sentinel names it.
func (g *group) keepsMaster(server *testbed.Redis) error {
	err := g.allName(server)
	if err != nil {
		return err
	}
	return server.IsMaster()
}

// With fixed options, a master that crashes after a failover loads its old snapshot and follows
// one of its own replicas. The replicas have every write.
func TestMasterRestartsAsReplicaOfItsReplica(t *testing.T) {
	t.Parallel()
	for _, failover := range []string{"automatic", "manual"} {
		t.Run(failover, func(t *testing.T) {
			t.Parallel()
			s := newScenario("", snapshots, fixedMoved, masterQuick)
			o := s.groupOptions(testbed.Ours)
			o.serverLines = []string{immediateSync}
			g := testGroup(t, o)
			servers, err := s.prepare(g)
			require.NoError(t, err)
			require.NoError(t, s.inject(g, servers))
			if failover == "manual" {
				restarted := time.Now()
				require.NoError(t, poll(patience, func() error { return g.polledSince(restarted) }))
				require.NoError(t, g.requestFailover())
			}
			requireFinal(t, g, allWrites)
		})
	}
}

// The replica is stopped cleanly, and the master, which has no persistence, crashes before the
// replica is back. The replica's file is the only copy.
func TestRestartedReplicaIsPromotedBeforeEmptyMasterReturns(t *testing.T) {
	t.Parallel()
	g := loadedGroup(t, groupOptions{persistence: []persistence{memoryOnly, snapshots}, serverLines: []string{immediateSync}})
	master, replica := g.Redis[0], g.Redis[1]
	require.NoError(t, stop(syscall.SIGTERM, replica.Process))
	// Once the Sentinels have seen the master get ahead, they know that the replica's file is older.
	_, err := master.Do("PUBLISH", "news", "the replica misses this")
	require.NoError(t, err)
	ahead := time.Now()
	require.NoError(t, poll(patience, func() error { return g.polledSince(ahead) }))
	master.Kill()
	require.NoError(t, replica.Up())
	require.NoError(t, poll(patience, func() error { return g.keepsMaster(replica) }))

	require.NoError(t, master.Up())
	require.Equal(t, replica.Name, requireFinal(t, g, allWrites).Name)
}

// To copy production's data, an operator makes another group's master a replica of production's.
func TestMasterOfAnotherGroupIsNotAdopted(t *testing.T) {
	t.Parallel()
	// A master that reports the role of a replica is down after downAfter and two INFO periods.
	// One more period passes before a Sentinel sees the role.
	const detectionPeriod = downAfter + 35*time.Second
	for _, adopt := range []string{"yes", "no"} {
		t.Run("adopt-handover "+adopt, func(t *testing.T) {
			t.Parallel()
			pair := []persistence{memoryOnly, memoryOnly}
			production := testGroup(t, groupOptions{name: "production", persistence: pair})
			staging := testGroup(t, groupOptions{name: "staging", persistence: pair,
				sentinelLines: []string{"#gosentinel adopt-handover staging " + adopt}})
			require.NoError(t, production.start())
			source := production.Redis[0]
			require.NoError(t, production.fill(source, allWrites))
			require.NoError(t, staging.start())

			_, err := staging.Redis[0].Do("CONFIG", "SET", "replica-priority", "0")
			require.NoError(t, err)
			_, err = staging.Redis[0].Do("REPLICAOF", source.Host, strconv.Itoa(source.Port))
			require.NoError(t, err)
			separate := func() error {
				for _, s := range staging.Sentinels {
					address, err := s.Master(staging.Name)
					if err != nil {
						return err
					}
					_, err = staging.At(address)
					if err != nil {
						return fmt.Errorf("%s names a server of another group: %w", s.Name, err)
					}
				}
				return production.keepsMaster(source)
			}
			require.NoError(t, holds(detectionPeriod, separate))

			// The request may be refused. In either case it must not affect production.
			_, err = staging.Sentinels[0].Do("SENTINEL", "FAILOVER", staging.Name)
			if err != nil {
				require.ErrorAs(t, err, new(testbed.ReplyError))
			}
			require.NoError(t, holds(shortTimeout, separate))
			require.NoError(t, production.Redis[1].Follows(source.Addr()))
		})
	}
}

func TestConfigurationThatNamesAReplicaFindsTheMasterOnCommand(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	g := testGroup(t, groupOptions{persistence: []persistence{memoryOnly, memoryOnly, memoryOnly}, monitored: 1})
	for range g.options.persistence {
		require.NoError(t, g.addServer())
	}
	require.NoError(t, g.finishFirstSync())
	require.NoError(t, g.fill(g.Redis[0], allWrites))
	require.NoError(t, g.addSentinels())
	g.hasOperator = true
	require.Equal(t, g.Redis[0].Name, requireFinal(t, g, allWrites).Name)
}

// unsynchronisedGroup returns a healthy master whose only replica waits for its first snapshot.
func unsynchronisedGroup(t *testing.T) *group {
	g := testGroup(t, groupOptions{
		persistence: []persistence{memoryOnly, memoryOnly},
		serverLines: []string{"repl-diskless-sync yes", "repl-diskless-sync-delay 3600"},
	})
	require.NoError(t, g.addServer())
	require.NoError(t, g.fill(g.Redis[0], allWrites))
	require.NoError(t, g.addServer())
	require.NoError(t, g.addSentinels())
	started := time.Now()
	require.NoError(t, poll(patience, func() error {
		for _, s := range g.Sentinels {
			state, err := s.State(g.Name)
			if err != nil {
				return err
			}
			if state["num-slaves"] != "1" || state["num-other-sentinels"] != "2" {
				return fmt.Errorf("%s does not know the whole group", s.Name)
			}
		}
		return g.polledSince(started)
	}))
	writes, err := g.writesOn(g.Redis[1])
	require.NoError(t, err)
	require.Zero(t, writes, "writes on the replica")
	return g
}

// Helm charts send SENTINEL FAILOVER unattended, from the preStop hook of the master's pod.
func TestManualFailoverRefusesUnsynchronisedReplica(t *testing.T) {
	t.Parallel()
	g := unsynchronisedGroup(t)
	master := g.Redis[0]
	_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", g.Name)
	require.ErrorAs(t, err, new(testbed.ReplyError), "the failover must be refused")

	require.NoError(t, holds(shortTimeout, func() error { return g.keepsMaster(master) }))
	require.Error(t, g.Redis[1].IsMaster(), "the replica was promoted")
	writes, err := g.writesOn(master)
	require.NoError(t, err)
	require.Equal(t, allWrites, writes)
}

func TestForcedFailoverPromotesUnsynchronisedReplica(t *testing.T) {
	t.Parallel()
	g := unsynchronisedGroup(t)
	replica := g.Redis[1]
	_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", g.Name, "FORCE")
	require.NoError(t, err)
	require.NoError(t, poll(patience, func() error { return g.keepsMaster(replica) }))
}

// waitingGroup returns a group that waits forever for its missing master, which saved all writes
// when it was stopped. The replica has restarted from a snapshot taken after oldWrites.
func waitingGroup(t *testing.T) *group {
	g := testGroup(t, groupOptions{
		persistence:   []persistence{snapshots, snapshots},
		serverLines:   []string{immediateSync},
		sentinelLines: []string{waitForever},
	})
	require.NoError(t, g.start())
	master, replica := g.Redis[0], g.Redis[1]
	require.NoError(t, g.load(master, map[*testbed.Redis]int{replica: oldWrites}))
	replica.Kill()
	require.NoError(t, stop(syscall.SIGTERM, master.Process))
	require.NoError(t, replica.Up())
	return g
}

func TestWaitForeverKeepsTheReplicaUntilTheMasterReturnsEmpty(t *testing.T) {
	t.Parallel()
	g := waitingGroup(t)
	master, replica := g.Redis[0], g.Redis[1]
	require.NoError(t, holds(downAfter+3*shortTimeout, func() error {
		role, _, _, err := replica.Role()
		if err != nil {
			return err
		}
		if role == "master" {
			return fmt.Errorf("%s was promoted while the master was missing", replica.Name)
		}
		return g.allName(master)
	}))

	require.NoError(t, wipe(master.Process, master.Conf))
	require.NoError(t, master.Up())
	require.Equal(t, replica.Name, requireFinal(t, g, oldWrites).Name)
}

// detachedGroup returns a waiting group whose Sentinels have detached the replica.
func detachedGroup(t *testing.T) *group {
	g := waitingGroup(t)
	master, replica := g.Redis[0], g.Redis[1]
	require.NoError(t, poll(patience, func() error {
		role, source, _, err := replica.Role()
		if err != nil {
			return err
		}
		if role != "slave" || source == master.Addr() {
			return fmt.Errorf("%s is not detached: role %s, master %q", replica.Name, role, source)
		}
		return nil
	}))
	return g
}

// Rule: D-15.
func TestStoppingSentinelsReattachDetachedReplicas(t *testing.T) {
	t.Parallel()
	g := detachedGroup(t)
	master, replica := g.Redis[0], g.Redis[1]
	require.NoError(t, stop(syscall.SIGTERM, g.sentinelProcesses()...))
	require.NoError(t, master.Up())
	require.NoError(t, poll(patience, func() error { return replica.Follows(master.Addr()) }))
}

// Killed Sentinels leave the replicas detached. Redis Sentinel must be able to undo that after a rollback.
//
// Rule: D-15.
func TestRedisSentinelReattachesDetachedReplicas(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	g := detachedGroup(t)
	master := g.Redis[0]
	require.NoError(t, stop(syscall.SIGKILL, g.sentinelProcesses()...))
	for _, s := range g.Sentinels {
		s.Kind = testbed.Original
	}
	// The master starts first. Redis Sentinel would promote the old snapshot if it saw the master down.
	require.NoError(t, master.Up())
	require.NoError(t, g.startSentinels())
	require.Equal(t, master.Name, requireFinal(t, g, allWrites).Name)
}

// requireMasterKept crashes and restarts the master, and checks that no failover follows.
func requireMasterKept(t *testing.T, g *group, writes int) {
	master := g.Redis[0]
	master.Kill()
	require.NoError(t, master.Up())
	require.Equal(t, master.Name, requireFinal(t, g, writes).Name)
	for _, s := range g.Sentinels {
		state, err := s.State(g.Name)
		require.NoError(t, err)
		require.Equal(t, "0", state["config-epoch"], "configuration epoch of %s", s.Name)
	}
}

func TestLostMasterReportKeepsAnEmptyMaster(t *testing.T) {
	t.Parallel()
	g := loadedGroup(t, groupOptions{
		persistence:   []persistence{memoryOnly, memoryOnly, memoryOnly},
		sentinelLines: []string{"#gosentinel lost-master mm report"},
	})
	requireMasterKept(t, g, 0)
}

func TestRestartFromAppendOnlyFileKeepsTheMaster(t *testing.T) {
	t.Parallel()
	g := loadedGroup(t, groupOptions{persistence: []persistence{appendOnly, appendOnly, appendOnly}})
	requireMasterKept(t, g, allWrites)
}
