package availability

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/workload"
)

var runTests = func(m *testing.M) int { return fixture.Main(m) }

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(runTests(m))
}

const pace = 20 * time.Millisecond

func start(t *testing.T, serverLines ...string) (*site.Site, *workload.Application) {
	t.Parallel()
	s := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true, ServerLines: serverLines})
	app := workload.Start(s.Hosts[0].Connect, pace)
	t.Cleanup(app.Stop)
	requireServing(t, app)
	return s, app
}

func requireServing(t *testing.T, app *workload.Application) {
	t.Helper()
	require.NoError(t, app.AwaitProgress(2*workload.Round, site.Patience))
	require.NoError(t, app.Verify(site.Patience))
}

// Rule: SY-20.
func TestReplacingARunningMasterKeepsAReplicaInSync(t *testing.T) {
	s, app := start(t, "hz 500")
	replace := func(cause func(master *site.Host)) {
		master, replicas := s.Roles()
		// The previous master may still need a full sync, and its readiness probe lags by two polls.
		for _, h := range replicas {
			s.Await(func() error { return master.Command("wait", site.Name, h.ServerAddr).Run() })
		}
		before := replicas[0].FullSyncs() + replicas[1].FullSyncs()
		master.Admin("EVAL", "for i = 1, 20000 do redis.call('SET', 'session' .. i, 1, 'PX', i) end", "0")
		cause(master)
		master.AwaitInfo("role", "slave")
		requireServing(t, app)
		require.Equal(t, before, replicas[0].FullSyncs()+replicas[1].FullSyncs())
	}
	failover := func(master *site.Host) { master.AwaitOutput("replaced", "failover", site.Name, "--yes") }
	replace(failover)
	// Like a lagging replica, this prevents a coordinated failover.
	replace(func(master *site.Host) {
		master.Admin("ACL", "SETUSER", "sentinel", "-failover")
		failover(master)
	})
	// Like a full disk, this makes PING fail while the master keeps sending expiries.
	replace(func(master *site.Host) { master.Admin("ACL", "SETUSER", "sentinel", "-ping") })
}

// Rule: P-46.
func TestSlowReadIsNotRepeatedOnTheNewMaster(t *testing.T) {
	s, app := start(t, "lua-time-limit 600000")
	master, _ := s.Roles()
	pid := int(master.Number("process_id"))
	c, err := master.Connect()
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, c.Send("EVAL_RO", "while true do end", "0"))
	// A lower priority leaves the CPU to the other tests.
	require.NoError(t, syscall.Setpriority(syscall.PRIO_PROCESS, pid, 19))
	_, err = c.Receive()
	require.ErrorContains(t, err, "it was not repeated")
	requireServing(t, app)
}

// Rule: SY-8.
func TestMemberThatIsNeverPromotedLeaves(t *testing.T) {
	s, app := start(t)
	master, replicas := s.Roles()
	for k, h := range s.Hosts {
		h.Append("sentinel.conf", "#gosentinel candidate "+site.Name+" "+replicas[0].ServerAddr+" never")
		require.True(t, h.Sentinel.Stop(site.Patience))
		s.StartMissing()
		if k == 0 {
			h.AwaitOutput("confirms writes but is never promoted", "explain", site.Name)
		}
		requireServing(t, app)
	}
	s.Await(func() error {
		v, err := master.Do(master.SentinelAddr, "admin", "SENTINEL", "SYNC", site.Name)
		if strings.Contains(fmt.Sprint(v), replicas[0].ServerAddr) {
			return fmt.Errorf("it is still a member: %v", v)
		}
		return err
	})
}

// Rule: M-12, M-17, M-25, SY-21.
func TestStopWaitsUntilAnotherReplicaIsCurrent(t *testing.T) {
	s, app := start(t)
	master, replicas := s.Roles()
	lagging, stopping := replicas[0], replicas[1]
	// A paused replica keeps its link and replies to the Sentinels, but applies nothing.
	lagging.Admin("CLIENT", "PAUSE", "600000", "WRITE")
	master.AwaitOutput("cannot be restarted safely", "wait", site.Name, stopping.ServerAddr, "--timeout", "0")
	master.AwaitOutput("behind the master", "status")
	stopping.Server.Signal(syscall.SIGTERM)
	fixture.Logged(t, stopping.Server, "stops when another replica is in sync")
	require.NoError(t, app.AwaitProgress(workload.Cycle, site.Patience))
	require.True(t, stopping.Server.Running())
	lagging.Admin("CLIENT", "UNPAUSE")
	require.True(t, stopping.Server.Wait(site.Patience))
	s.StartMissing()
	s.AwaitHealthy()

	// The stop timeout is longer than the patience, so this shows that no server waits for another.
	before := s.FullSyncs()
	s.StopServers()
	s.StartMissing()
	s.AwaitHealthy()
	requireServing(t, app)
	require.Equal(t, before, s.FullSyncs())
}

// Rule: SY-22, M-18.
func TestRepeatingFullSyncIsReportedAndSlowed(t *testing.T) {
	s, app := start(t, "maxmemory 8gb")
	master, replicas := s.Roles()
	require.EqualValues(t, 512<<20, master.Number("repl_backlog_size"))
	require.Contains(t, fmt.Sprint(master.Admin("CONFIG", "GET", "client-output-buffer-limit")), "2147483648 0 0")

	// The replica cannot store the snapshots that it receives.
	failing := replicas[0]
	obstacle := filepath.Join(failing.Data, "dump.rdb")
	require.NoError(t, os.RemoveAll(obstacle))
	require.NoError(t, os.Mkdir(obstacle, 0o700))
	failing.Admin("REPLICAOF", "NO", "ONE")
	master.AwaitOutput("full syncs without staying in sync", "status")
	master.AwaitOutput("full syncs without staying in sync", "doctor")
	fixture.Logged(t, master.Server, "delaying full syncs")
	requireServing(t, app)
	require.NoError(t, os.Remove(obstacle))
	s.AwaitHealthy()
}

func damage(t *testing.T, h *site.Host) (file string) {
	files, err := filepath.Glob(filepath.Join(h.Data, "appendonlydir", "*.incr.aof"))
	require.NoError(t, err)
	f, err := os.OpenFile(files[len(files)-1], os.O_WRONLY|os.O_APPEND, 0)
	require.NoError(t, err)
	defer f.Close()
	_, err = f.Write(append(make([]byte, 512), "data after a lost block"...))
	require.NoError(t, err)
	return f.Name()
}

// Rule: M-19.
func TestDamagedFileIsSetAsideOnlyIfTheGroupServes(t *testing.T) {
	s, app := start(t)
	master, replicas := s.Roles()
	failToStart := func(h *site.Host) {
		require.NoError(t, h.Server.Start())
		require.True(t, h.Server.Wait(site.Patience))
	}
	h := replicas[0]
	leftover := filepath.Join(h.Data, fmt.Sprintf("temp-rewriteaof-bg-%d.aof", h.Number("process_id")))
	h.Crash()
	require.NoError(t, os.WriteFile(leftover, nil, 0o600))
	working := h.Read("server.conf")
	h.Append("server.conf", "no-such-setting yes")
	failToStart(h)
	require.DirExists(t, filepath.Join(h.Data, "appendonlydir"), "the file was not the cause")
	require.NoFileExists(t, leftover)

	h.Write("server.conf", working)
	file := damage(t, h)
	s.Await(func() error {
		s.StartMissing()
		return h.Command("ready").Run()
	})
	kept, err := filepath.Glob(filepath.Join(h.Data, "damaged-*", "appendonlydir", filepath.Base(file)))
	require.NoError(t, err)
	require.Len(t, kept, 1)
	requireServing(t, app)

	for _, each := range append(replicas, master) {
		each.Crash()
	}
	file = damage(t, h)
	failToStart(h)
	fixture.Logged(t, h.Server, "may be the only copy")
	require.FileExists(t, file)
}

// Rule: SY-8, SY-14.
func TestColdStartShowsProgressAndDoesNotWaitForRewrites(t *testing.T) {
	s, app := start(t)
	master, replicas := s.Roles()
	master.Admin("EVAL", "for i = 1, 20000 do redis.call('SET', 'filler' .. i, i) end", "0")
	requireServing(t, app)
	for _, h := range replicas {
		h.Crash()
		h.Append("server.conf", "rdb-key-save-delay 1000000")
	}
	master.Crash()
	master.Append("server.conf", "key-load-delay 1000")
	s.StartMissing()
	for _, command := range [][]string{{"explain", site.Name}, {"status"}, {"doctor"}} {
		text := master.AwaitOutput("is loading its data (", command...)
		require.NotContains(t, text, "FORCE")
	}
	master.Admin("CONFIG", "SET", "key-load-delay", "0")
	requireServing(t, app)
	for _, h := range replicas {
		// Valkey keeps the snapshot that it has received, and needs no rewrite.
		if !s.Bed.Programs.Release.Is("valkey-9.1") {
			h.AwaitInfo("aof_rewrite_in_progress", "1")
		}
		h.Crash() // the supervisor ends the rewrite too
	}
}
