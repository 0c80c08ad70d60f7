package differential

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A server logs these when it is promoted, and when it begins to replicate.
const (
	promotedLine = " MODE enabled"
	demotedLine  = "Connecting to "
)

// admit admits a parallel test with all its variants, which mostly wait.
func admit(t *testing.T) {
	t.Parallel()
	needsTools(t)
	fixture.Admit(t)
}

// variant runs a parallel subtest on a healthy group.
func variant(t *testing.T, name, server string, o options, test func(*testing.T, *group)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		g := newGroup(fixture.BedOf(t, serverNamed(t, server)), o)
		t.Cleanup(func() { assert.NoError(t, g.close()) })
		require.NoError(t, g.setUp())
		test(t, g)
	})
}

func do(t *testing.T, server testbed.Server, command ...string) {
	t.Helper()
	_, err := server.Do(command...)
	require.NoError(t, err)
}

// requireOnePromotion checks that one replica replaces the master, and that the other is never promoted.
func requireOnePromotion(t *testing.T, g *group) {
	t.Helper()
	master, err := g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	for _, replica := range g.Redis[1:] {
		if replica != master {
			require.NoError(t, poll(patience, func() error { return replica.Follows(master.Addr()) }))
			require.False(t, strings.Contains(replica.Tail(wholeLog), promotedLine), "%s was promoted too", replica.Name)
		}
	}
	require.NoError(t, poll(patience, g.clientsWrite))
}

// A promotion includes CONFIG REWRITE, which calls fsync twice. The replica replies after 2.4 s and is never SDOWN.
func TestSlowPromotion(t *testing.T) {
	admit(t)
	const fsync = 1200 * time.Millisecond
	o := options{diskLibrary: fixture.SlowDiskLibrary(t)}
	crashWith := func(delay time.Duration) func(*testing.T, *group) {
		return func(t *testing.T, g *group) {
			require.NoError(t, g.slowDisks(allServers, delay))
			g.stop(theMaster, syscall.SIGKILL)
			requireOnePromotion(t, g)
		}
	}
	variant(t, "crash", defaultServer, o, crashWith(fsync))
	variant(t, "faster disk", defaultServer, o, crashWith(fsync/4))
	variant(t, "manual", defaultServer, o, func(t *testing.T, g *group) {
		require.NoError(t, g.slowDisks(allServers, fsync))
		do(t, g.Sentinels[0], "SENTINEL", "FAILOVER", masterName)
		requireOnePromotion(t, g)
	})
	variant(t, "closed connection", defaultServer, o, func(t *testing.T, g *group) {
		preferred := g.Redis[1]
		do(t, preferred, "CONFIG", "SET", "replica-priority", "10")
		require.NoError(t, g.dropRoleChange())
		g.stop(theMaster, syscall.SIGKILL)
		requireOnePromotion(t, g)
		dropped, err := g.droppedRoleChanges()
		require.NoError(t, err)
		require.Equal(t, 1, dropped, "connections that were reset")
		require.NoError(t, preferred.IsMaster(), "the promotion was not resent")
	})
}

// The master restarts with less data and is demoted before HAProxy's checks notice, so clients reconnect to it.
func TestClientsOfDemotedMaster(t *testing.T) {
	admit(t)
	replaceMaster := func(signal syscall.Signal) func(*testing.T, *group) {
		return func(t *testing.T, g *group) {
			require.NoError(t, g.restart(theMaster, signal, immediately))
			_, err := g.Agree(g.Redis[0], patience)
			require.NoError(t, err)
			require.NoError(t, g.awaitRecovery(patience))
		}
	}
	server := syncDelayServer()
	const clients = 10
	variant(t, "HAProxy", server, options{haproxyClients: clients}, replaceMaster(syscall.SIGKILL))
	variant(t, "HAProxy cache", server, options{haproxyClients: clients, persistence: noPersistence}, replaceMaster(syscall.SIGTERM))
	variant(t, "HAProxy closes sessions", server,
		options{haproxyClients: clients, haproxyOptions: "on-marked-down shutdown-sessions"}, replaceMaster(syscall.SIGKILL))

	for _, rejected := range []int{0, 1} {
		variant(t, fmt.Sprintf("readers after %d writes", rejected), server, options{}, func(t *testing.T, g *group) {
			former := g.Redis[0]
			g.stopClients()
			require.NoError(t, g.failOver(sentinel1, patience))
			require.NoError(t, g.Settle(patience))
			// Every former master loses its clients once more, a second after the switch (B-734).
			require.NoError(t, poll(patience, former.SentinelsStayConnected))
			for range rejected {
				_, err := former.Do("SET", "key", "1")
				require.ErrorContains(t, err, "READONLY")
			}
			require.LessOrEqual(t, readerDisconnects(t, former), rejected)
		})
	}
}

// syncDelayServer returns a server that delays a full sync by default. Redis 6.2 does not, so
// its replicas can copy a restarted master before a Sentinel replaces it.
func syncDelayServer() string {
	if fixture.Programs.Release.Before(7, 0) {
		return "redis-8.8"
	}
	return defaultServer
}

// readerDisconnects reads for longer than the Sentinels' INFO period of 10 s, and counts the closed connections.
func readerDisconnects(t *testing.T, server *testbed.Redis) int {
	const reads = 150
	read := func(conn *testbed.Client, _ int) (int, error) {
		if _, err := conn.Do("GET", "key"); err != nil {
			return 0, err
		}
		return 1, nil
	}
	reader := testbed.StartWriter(testbed.WriterOptions{Connect: server.Dial, Write: read, Pace: 100 * time.Millisecond})
	defer reader.Stop()
	require.NoError(t, reader.AwaitProgress(reads, patience))
	return len(reader.Failures())
}

// The master and its Sentinel restart together, and that Sentinel returns while its peers are replacing the master.
func TestLateSentinelKeepsNewMaster(t *testing.T) {
	admit(t)
	server := syncDelayServer()
	variant(t, "during the failover", server, options{}, func(t *testing.T, g *group) { startSentinelLate(t, g, 0) })
	variant(t, "later", server, options{}, func(t *testing.T, g *group) { startSentinelLate(t, g, 3*time.Second) })
	variant(t, "with an outdated peer", server, options{persistence: appendOnly}, startOutdatedSentinels)
	if !*longVariants {
		return
	}
	variant(t, "old replicas", server, options{}, func(t *testing.T, g *group) {
		time.Sleep(time.Minute) // until the replicas no longer count as recently started
		startSentinelLate(t, g, 0)
	})
}

// startOutdatedSentinels starts the former master and two Sentinels that have missed the failover, so
// each confirms the other's configuration. The leader stalls meanwhile and sends no hello.
func startOutdatedSentinels(t *testing.T, g *group) {
	const stall = 1800 * time.Millisecond // too short for TILT
	leader := g.Sentinels[2]
	g.stop(sentinel2, syscall.SIGKILL)
	g.stop(masterHost, syscall.SIGKILL)
	do(t, leader, "SENTINEL", "FAILOVER", masterName)
	promoted, err := g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	leader.Signal(syscall.SIGSTOP)
	resume := time.After(stall)
	for _, which := range []target{theMaster, sentinel1, sentinel2} {
		require.NoError(t, g.start(which))
	}
	<-resume
	leader.Signal(syscall.SIGCONT)
	requireNeverDemoted(t, g, promoted)
}

// startSentinelLate forces the race: a stalled replica keeps the failover in progress, and the
// Sentinel sees the servers for over a second before it receives a hello. The sleeps are the durations of those faults.
func startSentinelLate(t *testing.T, g *group, afterPromotion time.Duration) {
	promoted := g.Redis[1]
	stalled := g.Redis[2]
	do(t, promoted, "CONFIG", "SET", "replica-priority", "10")
	g.stop(masterHost, syscall.SIGKILL)
	require.NoError(t, g.withholdHellos(g.Sentinels[0]))
	time.Sleep(1500 * time.Millisecond)
	require.NoError(t, g.start(theMaster))
	fixture.Until(t, patience, func() error {
		if strings.Contains(stalled.Tail(wholeLog), "127.0.0.1:0") {
			return nil // it is detached, so the promotion is next
		}
		return promoted.IsMaster()
	})
	stalled.Signal(syscall.SIGSTOP)
	fixture.Logged(t, promoted.Process, promotedLine)
	time.Sleep(afterPromotion)
	require.NoError(t, g.Sentinels[0].Launch())
	time.Sleep(1200 * time.Millisecond)
	require.NoError(t, g.clearFilters())
	time.Sleep(800 * time.Millisecond)
	stalled.Signal(syscall.SIGCONT)
	requireNeverDemoted(t, g, promoted)
}

func requireNeverDemoted(t *testing.T, g *group, promoted *testbed.Redis) {
	t.Helper()
	assert.NoError(t, g.awaitRecovery(patience))
	_, since, _ := strings.Cut(promoted.Tail(wholeLog), promotedLine)
	require.False(t, strings.Contains(since, demotedLine), "the new master was turned into a replica")
}

// A group without persistence starts empty under Redis Sentinel. An outdated copy must not replace its master.
func TestDeletedKeysStayDeleted(t *testing.T) {
	admit(t)
	for _, server := range []string{defaultServer, "redis-6.2"} {
		for _, login := range []login{defaultUser, minimalUser, configGetUser} {
			variant(t, fmt.Sprintf("%s acl=%s", server, login), server, options{persistence: noPersistence, login: login}, restartFromSyncFiles)
		}
		variant(t, server+" stale replica", server, options{persistence: noPersistence, replicas: 1, downAfter: 2 * time.Second}, restartWithStaleReplica)
	}
}

// restartFromSyncFiles restarts all servers. The replicas load the files that their first full sync left.
func restartFromSyncFiles(t *testing.T, g *group) {
	g.stopClients()
	g.stop(allServers, syscall.SIGTERM)
	startMasterEmpty(t, g)
	// Without a sync delay, Redis 6.2 overwrites those copies before the Sentinels have seen them.
	do(t, g.Redis[0], "CONFIG", "SET", "repl-diskless-sync", "yes")
	require.NoError(t, g.start(allReplicas))
	requireNoReturnedKeys(t, g)
}

// restartWithStaleReplica restarts the master when the replica's link has been down for over 10 × down-after.
func restartWithStaleReplica(t *testing.T, g *group) {
	// The Sentinels accept a restarted master within 10 s (D-10).
	const decisionTime = 12 * time.Second
	replica := g.Redis[1]
	do(t, replica, "CONFIG", "SET", "masterauth", "wrong")
	do(t, replica, "CLIENT", "KILL", "TYPE", "master")
	time.Sleep(12 * g.downAfter)
	g.stop(theMaster, syscall.SIGTERM)
	startMasterEmpty(t, g)
	time.Sleep(decisionTime)
	do(t, replica, "CONFIG", "SET", "masterauth", "")
	requireNoReturnedKeys(t, g)
}

// startMasterEmpty removes the file that a full sync leaves on a Redis 6.2 master. Loading it
// would bring deleted keys back under any Sentinel.
func startMasterEmpty(t *testing.T, g *group) {
	require.NoError(t, os.RemoveAll(filepath.Join(filepath.Dir(g.Redis[0].Conf), "dump.rdb")))
	require.NoError(t, g.start(theMaster))
}

func requireNoReturnedKeys(t *testing.T, g *group) {
	t.Helper()
	require.NoError(t, poll(patience, g.converged))
	result, err := g.measure(time.Now())
	require.NoError(t, err)
	require.NotEmpty(t, g.clients[0].deleted)
	require.Zero(t, result.routes[viaSentinel].returned, "deleted keys that have returned")
}

// The replica resumes after the master's crash, and reads old data from its socket.
//
// Rule: D-6, D-8.
func TestFrozenReplicaDoesNotReplaceAnAwaitedMaster(t *testing.T) {
	admit(t)
	o := options{replicas: 1, persistence: appendOnly, downAfter: time.Second, failoverTimeout: 3 * time.Second, sentinelLines: []string{setting("wait-for-master", "yes")}}
	variant(t, "frozen", defaultServer, o, func(t *testing.T, g *group) {
		master, replica := g.Redis[0], g.Redis[1]
		replica.Signal(syscall.SIGSTOP)
		for range 24 { // more megabytes than the sockets hold
			do(t, master, "SET", "bulk", strings.Repeat("x", 1<<20))
		}
		time.Sleep(13 * o.downAfter) // an INFO period, and more than the 10 times down-after that a link may be down
		g.stop(theMaster, syscall.SIGKILL)
		replica.Signal(syscall.SIGCONT)
		require.NoError(t, poll(patience, func() error {
			explanation, err := g.Sentinels[0].Do("SENTINEL", "EXPLAIN", masterName)
			require.NotContains(t, replica.Tail(wholeLog), promotedLine)
			if !strings.Contains(fmt.Sprint(explanation), "may have stopped replicating long before") {
				return fmt.Errorf("the Sentinel does not wait: %v %v", explanation, err)
			}
			return nil
		}))
	})
}
