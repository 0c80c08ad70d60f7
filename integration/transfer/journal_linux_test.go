package transfer

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/tier"
)

// endSecond waits for the end of the present second, and returns it.
func endSecond() string {
	now := time.Now()
	time.Sleep(time.Until(now.Truncate(time.Second).Add(time.Second)))
	return now.Format(time.RFC3339)
}

func eachJournal(t *testing.T, test func(t *testing.T, g group, h *site.Host)) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		if g.Bed.Programs.Release.Before(7, 0) {
			h.AwaitOutput("it needs Redis 7.0", "journal", site.Name)
			return
		}
		h.AwaitOutput("exact", "journal", site.Name)
		test(t, g, h)
	})
}

// Rule: M-83, M-85, M-86.
func TestPrintedCommandUndoesAFlush(t *testing.T) {
	tier.Quick(t)
	eachJournal(t, func(t *testing.T, g group, h *site.Host) {
		// These expiry times have passed when the files are loaded. Redis 7.0 has none for fields.
		h.Admin("EVAL", `redis.call('SET', 'extended', 'v', 'PX', 500) redis.call('EXPIRE', 'extended', 9999) redis.call('HSET', 'hash', 'f', 'v')
			redis.pcall('HPEXPIRE', 'hash', 500, 'FIELDS', 1, 'f') redis.pcall('HPERSIST', 'hash', 'FIELDS', 1, 'f')`, "0")
		h.Admin("MSET", "text", "\r\n#TS:9999999999\r\n*1\r\n$8\r\nFLUSHALL\r\n", "cart:\x1b", "v")
		digest := h.Admin("DEBUG", "DIGEST").Str
		before := endSecond()
		beforeFlush := time.Now().UTC().Format("2006-01-02 15:04:05.000")
		h.Admin("SET", "last", "v")
		h.Admin("wipe")
		h.Admin("BGREWRITEAOF")
		h.Admin("SET", "later", "v")
		endSecond()
		h.AwaitOutput("gosentinel restore", "journal", site.Name)
		listing := g.run("journal", site.Name)
		require.NotContains(t, listing, "FLUSHALL")
		require.Regexp(t, `MSET +1 +cart:\?`, g.run("journal", site.Name, "--keys", "cart:*"))
		require.Contains(t, g.run("backup", site.Name, g.path("before.rdb"), "--utc", "--at", beforeFlush), "(4 keys)")
		require.Contains(t, g.paste(regexp.MustCompile(`gosentinel restore .*`).FindString(listing)), "Restored 5 keys")
		require.EqualValues(t, 6, h.Admin("DBSIZE").Int, "the later write stays")
		h.Admin("DEL", "text")
		endSecond()
		_, runs, _ := strings.Cut(h.AwaitOutput("DELETIONS BEGAN", "journal", site.Name, "--keys", "text"), "DELETIONS BEGAN")
		position := regexp.MustCompile(`\S+/\d+/\d+`).FindString(runs)
		require.Contains(t, g.run("restore", site.Name, "--at", position, "--keys", "text", "--yes"), "Restored 1 key")
		g.run("restore", site.Name, "--at", before, "--yes")
		require.Equal(t, digest, h.Admin("DEBUG", "DIGEST").Str)

		require.Contains(t, g.run("doctor", "--check", "journal"), "reaches back to 20")
		response, err := http.Get(fmt.Sprintf("http://viewer:%s@127.0.0.1:%d/metrics", h.Password("viewer"), h.SentinelHTTPPort))
		require.NoError(t, err)
		defer response.Body.Close()
		metrics, _ := io.ReadAll(response.Body)
		require.Contains(t, string(metrics), `journal_oldest_timestamp_seconds{master_name="mymaster"} `)
	})
}

// Rule: M-80, M-81.
func TestJournalFollowsTheServersFiles(t *testing.T) {
	eachJournal(t, func(t *testing.T, g group, h *site.Host) {
		requireKeys := func(at string, n int) {
			require.Contains(t, g.run("backup", site.Name, g.path("moment.rdb"), "--at", at), fmt.Sprintf("(%d key", n))
		}
		h.Admin("CONFIG", "SET", "appendonly", "no", "rdb-key-save-delay", "2000000")
		h.Admin("MSET", "a", "1", "b", "1")
		off := endSecond()
		h.AwaitOutput("it needs appendonly yes", "journal", site.Name)
		h.Admin("CONFIG", "SET", "appendonly", "yes")
		h.Admin("CONFIG", "SET", "rdb-key-save-delay", "0")
		time.Sleep(time.Second)
		h.Admin("SET", "c", "1")
		duringFirstRewrite := endSecond()
		h.Admin("SET", "d", "1")
		h.AwaitInfo("aof_rewrite_in_progress", "0")
		requireKeys(endSecond(), 4)
		requireKeys(duringFirstRewrite, 3)
		g.fails("does not have", "backup", site.Name, g.path("moment.rdb"), "--at", off)

		// The server drops a torn command, and appends other writes in its place.
		h.Admin("SET", "torn", "1")
		lost := endSecond()
		requireKeys(lost, 5)
		h.Crash()
		increments, _ := filepath.Glob(filepath.Join(h.Data, "appendonlydir", "*.incr.aof"))
		require.NoError(t, os.Truncate(increments[0], int64(len(read(t, increments[0]))-3)))
		g.StartMissing()
		g.AwaitHealthy()
		time.Sleep(time.Second)
		h.Admin("MSET", "e", "1", "f", "1")
		requireKeys(endSecond(), 6)
		requireKeys(duringFirstRewrite, 3)
		g.fails("does not have", "backup", site.Name, g.path("moment.rdb"), "--at", lost)

		h.Append("supervisor.conf", "journal no")
		g.StopServers()
		g.StartMissing()
		g.AwaitHealthy()
		g.fails("has no journal", "journal", site.Name)
	})
}

// Rule: M-84.
func TestJournalYieldsASmallDisk(t *testing.T) {
	t.Parallel()
	lines := []string{"auto-aof-rewrite-percentage 0", "rdbcompression no"}
	g := group{site.Generate(t, fixture.BedOf(t, fixture.Server(t, "valkey")), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: lines}), t}
	h := g.Hosts[0]
	h.Append("supervisor.conf", "journal-size 1gb")
	err := syscall.Mount("tmpfs", h.Data, "tmpfs", 0, "size=96m")
	fixture.Needs(t, err == nil, "permission to mount a small file system")
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(h.Data, syscall.MNT_DETACH)) })
	g.Launch()
	g.AwaitHealthy()
	for range 30 { // three times the disk
		h.Admin("EVAL", "for i = 1, 8 do redis.call('SET', i % 2, string.rep('x', 1e6)) end", "0")
		h.Admin("BGREWRITEAOF")
		time.Sleep(300 * time.Millisecond)
		h.AwaitInfo("aof_rewrite_in_progress", "0")
	}
	require.NotContains(t, h.Server.Tail(1<<20), "No space left")
	require.NotContains(t, h.AwaitOutput("limited by free disk space", "journal", site.Name), "keeps 0.0 MB")
	endSecond()
	oldest := regexp.MustCompile(`\d{4}-\S+`).FindString(g.run("journal", site.Name))
	g.run("restore", site.Name, "--at", oldest, "--dry-run") // its copy must not displace that second
	require.Contains(t, g.run("restore", site.Name, "--at", oldest, "--yes"), "Restored 2 keys")
}
