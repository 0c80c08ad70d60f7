package outages

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

const wholeLog = 1 << 30

func logged(h *site.Host, text string) int { return strings.Count(h.Server.Tail(wholeLog), text) }

// startAlone starts a group of one host, whose master no failover can replace.
func startAlone(t *testing.T, server testbed.Programs, prepare func(*site.Host)) (*site.Site, *site.Host) {
	s := site.Generate(t, fixture.BedOf(t, server), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true})
	prepare(s.Hosts[0])
	s.Launch()
	s.AwaitHealthy()
	return s, s.Hosts[0]
}

func awaitRewrite(h *site.Host) {
	h.Admin("BGREWRITEAOF")
	h.AwaitInfo("aof_rewrite_in_progress", "0")
}

func hasGap(t *testing.T, h *site.Host) bool {
	paths, err := filepath.Glob(filepath.Join(h.Data, "appendonlydir/*.incr.aof"))
	require.NoError(t, err)
	text, err := os.ReadFile(paths[len(paths)-1])
	require.NoError(t, err)
	return bytes.Contains(text, []byte("\r\n\x00"))
}

// failWrite leaves a single server that has resumed writing after a failure, on a disk that is nearly full.
func failWrite(t *testing.T, server testbed.Programs) (*site.Site, *site.Host, *disk.Disk) {
	var d *disk.Disk
	s, h := startAlone(t, server, func(h *site.Host) {
		require.NoError(t, os.Remove(h.Data))
		d = disk.New(t, h.Data, disk.Ext4, 128)
	})
	awaitRewrite(h) // only a file that a rewrite has begun gets a gap
	h.Admin("SET", "before", "1")
	// This much space lets the server write again, but is too little for a rewrite.
	spare := filepath.Join(h.Data, "spare")
	require.NoError(t, os.WriteFile(spare, make([]byte, 256<<10), 0o600))
	s.Await(func() error {
		d.Fill()
		_, err := h.Do(h.ServerAddr, "admin", "SET", "during", strings.Repeat("x", 6000))
		if err == nil {
			return errors.New("the disk is not full")
		}
		return nil
	})
	require.NoError(t, os.Remove(spare))
	h.Admin("SET", "after", "1")
	return s, h, d
}

// Rule: M-29.
func TestFileIsRewrittenOnceAFullDiskHasRoom(t *testing.T) {
	t.Parallel()
	netns.Needs(t)
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s, h, d := failWrite(t, server)
		// Redis 6.2 has neither gaps nor a journal.
		isMultipart := !server.Release.Before(7, 0)
		if isMultipart {
			require.True(t, hasGap(t, h))
			h.AwaitOutput("may not be able to restart", "status")
		}
		require.Zero(t, logged(h, "rewriting the append-only file"))

		d.Free()
		s.Await(func() error {
			out, _ := h.Command("status").CombinedOutput() // a single server is never healthy
			if !bytes.Contains(out, []byte(h.ServerAddr)) || bytes.Contains(out, []byte("append-only file")) {
				return fmt.Errorf("status prints %s", out)
			}
			return nil
		})
		require.LessOrEqual(t, logged(h, "rewriting the append-only file"), 1)
		if isMultipart {
			undoFlush(t, h)
		}
		h.Crash()
		s.StartMissing()
		require.EqualValues(t, 3, h.Admin("EXISTS", "before", "during", "after").Int)
	})
}

// Rule: M-29.
func TestStopAfterAFailedWriteWaitsForRoom(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	netns.Needs(t)
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		if server.Release.Before(7, 0) {
			return // it leaves no gaps
		}
		s, h, d := failWrite(t, server)
		d.Fill()
		h.Server.Signal(syscall.SIGTERM)
		s.Await(func() error {
			if h.Server.Running() && logged(h, "stops when it has saved a snapshot") == 0 {
				return errors.New("the final snapshot has not failed")
			}
			return nil
		})
		d.Free()
		require.True(t, h.Server.Wait(site.Patience))
		s.StartMissing()
		require.EqualValues(t, 3, h.Admin("EXISTS", "before", "during", "after").Int)
	})
}

func undoFlush(t *testing.T, h *site.Host) {
	// The second must begin after the journal's next sample, and end before the flush.
	time.Sleep(2 * time.Second)
	at := time.Now().UTC().Format(time.RFC3339)
	time.Sleep(time.Second)
	h.Admin("FLUSHALL")
	out, err := h.Command("restore", site.Name, "--at", at, "--keys", "*", "--yes").CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// Rule: M-36, M-37, M-38.
func TestRedis8StartsAfterVADDWithCAS(t *testing.T) {
	t.Parallel()
	s, h := startAlone(t, fixture.Server(t, "redis-8.8"), func(*site.Host) {})
	doctor := func() string {
		out, _ := h.Command("doctor", "--check", "field-ttl-replay,replica-divergence").CombinedOutput() // the text has the result
		return string(out)
	}
	require.NotContains(t, doctor(), "VADD")
	for _, command := range []string{"VADD v VALUES 2 1 2 a", "VADD v VALUES 2 3 2 b CAS", "HINCRBY usage alice 1"} {
		h.Admin(strings.Fields(command)...)
	}
	report := doctor()
	require.Contains(t, report, "VADD calls=2")
	require.NotContains(t, report, "the counter has restarted")
	h.Admin(strings.Fields("HEXPIRE usage 9999 FIELDS 1 alice")...)
	require.Contains(t, doctor(), "the counter has restarted")

	h.Crash()
	s.StartMissing()
	s.AwaitHealthy()
	require.EqualValues(t, 2, h.Admin("VCARD", "v").Int)
	require.Equal(t, "no", h.Admin("CONFIG", "GET", "vset-force-single-threaded-execution").Elems[1].Str)
}

// Rule: M-35.
func TestOnlyARestartOfAllServersSkipsCompression(t *testing.T) {
	t.Parallel()
	const keys, valueBytes = 2000, 1000
	s := site.Start(t, fixture.Bed(t), site.Options{NoTLS: true})
	master, replicas := s.Roles()
	master.Admin("EVAL", fmt.Sprintf("for i = 1, %d do redis.call('SET', i, string.rep('x', %d)) end", keys, valueBytes), "0")
	isCompressed := func(h *site.Host) bool {
		file, err := os.Stat(filepath.Join(h.Data, "dump.rdb"))
		require.NoError(t, err)
		return file.Size() < keys*valueBytes
	}
	require.True(t, replicas[0].Server.Stop(site.Patience))
	require.True(t, isCompressed(replicas[0]))
	s.StartMissing()
	s.AwaitHealthy()

	master, _ = s.Roles()
	s.StopServers()
	require.False(t, isCompressed(master))
	s.StartMissing()
	s.AwaitHealthy()
	for _, h := range s.Hosts {
		s.Await(func() error {
			if h.Admin("CONFIG", "GET", "rdbcompression").Elems[1].Str != "yes" {
				return errors.New("compression is still off")
			}
			return nil
		})
		require.EqualValues(t, keys, h.Admin("DBSIZE").Int)
	}
}
