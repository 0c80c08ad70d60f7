package integration

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

const evidenceKeys = 1800

// waitForInfo waits until r's INFO contains all the given texts.
func waitForInfo(t *testing.T, r *testbed.Redis, texts ...string) {
	t.Helper()
	fixture.Until(t, time.Minute, func() error {
		v, err := r.Do("INFO")
		if missing := slices.IndexFunc(texts, func(s string) bool { return !strings.Contains(v.Str, s) }); err == nil && missing >= 0 {
			err = fmt.Errorf("INFO of %s lacks %q", r.Addr(), texts[missing])
		}
		return err
	})
}

// waitUntilReplicasSeenLinked waits until s has read from n replicas that their link is up.
func waitUntilReplicasSeenLinked(t *testing.T, s *testbed.Sentinel, n int) {
	t.Helper()
	fixture.Until(t, time.Minute, func() error {
		v, err := s.Do("SENTINEL", "REPLICAS", "mm")
		linked := 0
		for _, row := range v.Elems {
			if reply.FieldsOf(row)["master-link-status"] == "ok" {
				linked++
			}
		}
		if err == nil && linked < n {
			err = fmt.Errorf("%d of %d replicas are linked", linked, n)
		}
		return err
	})
}

// filledPair starts a master with evidenceKeys keys and a replica that has them all.
func filledPair(t *testing.T, bed *testbed.Bed, masterLines, replicaLines []string) (master, replica *testbed.Redis) {
	t.Helper()
	master, err := bed.Redis("master", testbed.RedisOptions{Lines: masterLines})
	require.NoError(t, err)
	replica, err = bed.Redis("replica", testbed.RedisOptions{Master: master, Lines: replicaLines})
	require.NoError(t, err)
	fixture.Until(t, time.Minute, func() error { return replica.Follows(master.Addr()) })
	saveSnapshot(t, replica)
	mustDo(t, master, "EVAL", "for i = 1, tonumber(ARGV[1]) do redis.call('set', 'k' .. i, string.rep('v', 400)) end return 1", "0", fmt.Sprint(evidenceKeys))
	waitForInfo(t, replica, fmt.Sprintf("keys=%d,", evidenceKeys))
	return master, replica
}

// watchPair starts one Sentinel for the pair and waits until it has seen the replica.
func watchPair(t *testing.T, bed *testbed.Bed, master *testbed.Redis, downAfter time.Duration, lines ...string) *testbed.Sentinel {
	t.Helper()
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: append([]string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", master.Host, master.Port),
		fmt.Sprintf("sentinel down-after-milliseconds mm %d", downAfter.Milliseconds()),
	}, lines...)})
	require.NoError(t, err)
	waitUntilReplicasSeenLinked(t, s, 1)
	return s
}

// saveSnapshot runs SAVE, which a server refuses until the background save of a full sync has ended.
func saveSnapshot(t *testing.T, r *testbed.Redis) {
	t.Helper()
	fixture.Until(t, time.Minute, func() error {
		_, err := r.Do("SAVE")
		return err
	})
}

func mustDo(t *testing.T, r *testbed.Redis, args ...string) {
	t.Helper()
	_, err := r.Do(args...)
	require.NoError(t, err, "%q", args)
}

// Rule: B-711.
func TestReplicaEmptiedByDisklessSyncIsNotPromoted(t *testing.T) {
	t.Parallel()
	// Older servers have no mode that flushes a non-empty replica before the transfer has finished.
	for name, mode := range map[string]string{"redis-8": "flushdb", "valkey": "flush-before-load"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bed := fixture.BedOf(t, fixture.Server(t, name))
			master, replica := filledPair(t, bed,
				[]string{"repl-diskless-sync yes", "rdbcompression no", "enable-debug-command yes"},
				[]string{"repl-diskless-load " + mode, "loading-process-events-interval-bytes 1024"})
			s := watchPair(t, bed, master, 3*time.Second)

			mustDo(t, master, "CONFIG", "SET", "rdb-key-save-delay", "20000")
			mustDo(t, master, "DEBUG", "CHANGE-REPL-ID")
			mustDo(t, master, "CLIENT", "KILL", "TYPE", "replica")
			waitForInfo(t, replica, "\nloading:1")
			mustDo(t, master, "CONFIG", "SET", "repl-diskless-sync-delay", "600")
			mustDo(t, master, "CLIENT", "KILL", "TYPE", "replica")
			waitForInfo(t, replica, "\nloading:0")
			require.Zero(t, keys(t, replica))
			master.Kill()

			fixture.Logged(t, s.Process, "it discarded its data for a full sync")
			fixture.Logged(t, s.Process, "Failover of 'mm' is postponed")
			require.NoError(t, s.Names("mm", master.Addr()))
		})
	}
}

// Rule: B-711.
func TestReplicaRestartedFromOldSnapshotWaitsForTheOperator(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		master, replica := filledPair(t, bed, nil, nil)
		s := watchPair(t, bed, master, 3*time.Second, "#gosentinel wait-for-best-copy mm forever")
		replica.Kill()
		master.Kill()
		require.NoError(t, replica.Up())

		fixture.Logged(t, s.Process, "it has an old copy of the data")
		fixture.Logged(t, s.Process, "run SENTINEL FAILOVER to accept the loss")
		require.NoError(t, s.Names("mm", master.Addr()))
		fixture.Until(t, time.Minute, func() error {
			_, err := s.Do("SENTINEL", "FAILOVER", "mm")
			return err
		})
		fixture.Until(t, time.Minute, func() error { return s.Names("mm", replica.Addr()) })
	})
}

// Rule: D-8.
func TestLongAbsentReplicaWaitsForTheMaster(t *testing.T) {
	t.Parallel()
	const downAfter = 500 * time.Millisecond
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		master, replica := filledPair(t, bed, nil, nil)
		s := watchPair(t, bed, master, downAfter, "#gosentinel wait-for-master mm yes", "#gosentinel wait-for-best-copy mm 0")
		gosentinel := func(args ...string) string {
			out, _ := exec.Command(server.Ours, append(args, "--sentinel", s.Addr())...).CombinedOutput() // the output shows a failure
			return string(out)
		}
		awaitOutput := func(want string, args ...string) {
			fixture.Until(t, time.Minute, func() error {
				if out := gosentinel(args...); !strings.Contains(out, want) {
					return fmt.Errorf("%q is not in:\n%s", want, out)
				}
				return nil
			})
		}
		replica.Kill()
		fixture.Until(t, time.Minute, func() error {
			v, err := s.Do("SENTINEL", "REPLICAS", "mm")
			require.NoError(t, err)
			fields := testbed.Texts(v.Elems[0])
			awayMS, err := strconv.Atoi(fields[slices.Index(fields, "last-ok-ping-reply")+1])
			if err == nil && time.Duration(awayMS)*time.Millisecond < 20*downAfter {
				return errors.New("the replica has not been away for twice the limit")
			}
			return err
		})
		master.Kill()
		require.NoError(t, replica.Up())

		awaitOutput("`gosentinel failover mm`", "status")
		fixture.Logged(t, s.Process, "may have stopped replicating long before the master failed")
		require.NoError(t, s.Names("mm", master.Addr()))

		awaitOutput(replica.Addr()+" replaced", "failover", "mm", "--yes")
		awaitOutput("the former master "+master.Addr()+" before it starts, because a full sync replaces them", "status")
	})
}

// The master restarts with less data and accepts a write before the Sentinel looks at it.
//
// Rule: G-40, G-41, G-42.
func TestLostMasterFailsOverDespiteAWrite(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		for name, lines := range map[string][]string{"empty": nil, "shortened AOF": {"appendonly yes", "appendfsync always"}} {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				bed := fixture.BedOf(t, server)
				master, replica := filledPair(t, bed, lines, nil)
				for i := range 10 {
					mustDo(t, master, "SET", fmt.Sprint("late", i), "value")
				}
				waitForInfo(t, replica, fmt.Sprintf("keys=%d,", evidenceKeys+10))
				s := watchPair(t, bed, master, time.Minute, "#gosentinel lost-master mm failover")

				s.Signal(syscall.SIGSTOP)
				master.Kill()
				dropServerFiles(t, filepath.Dir(master.Conf))
				text, err := os.ReadFile(master.Conf)
				require.NoError(t, err)
				require.NoError(t, os.WriteFile(master.Conf, append(text, "\nrepl-diskless-sync yes\nrepl-diskless-sync-delay 600\n"...), 0o600))
				require.NoError(t, master.Up())
				require.Less(t, keys(t, master), int64(evidenceKeys+10))
				mustDo(t, master, "SET", "one", "write")
				s.Signal(syscall.SIGCONT)

				// A slow restart puts the stopped Sentinel into TILT for 30 s.
				fixture.Until(t, 2*time.Minute, func() error { return s.Names("mm", replica.Addr()) })
				require.EqualValues(t, evidenceKeys+10, keys(t, replica))
			})
		}
	})
}

// dropServerFiles deletes the snapshot in dir and cuts the last commands off the append-only file.
func dropServerFiles(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, filepath.Walk(dir, func(path string, info os.FileInfo, err error) error {
		switch {
		case err != nil:
			return err
		case info.Name() == "dump.rdb":
			return os.Remove(path)
		case strings.HasSuffix(path, ".aof") && info.Size() > 200:
			return os.Truncate(path, info.Size()-200)
		}
		return nil
	}))
}
