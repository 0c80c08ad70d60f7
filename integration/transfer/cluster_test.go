package transfer

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// sharded is a Redis Cluster with one Sentinel.
type sharded struct {
	*testbed.RedisCluster
	t   testing.TB
	bed *testbed.Bed
}

func startCluster(t testing.TB, server testbed.Programs, layout [][]int, lines ...string) sharded {
	bed := fixture.BedOf(t, server)
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{
		Layout: layout, Kinds: []testbed.Kind{testbed.Ours}, NodeTimeout: time.Minute, DownAfter: fixture.LongDownAfter, Lines: append(lines, debugLinesOf(server)...),
	})
	require.NoError(t, err)
	t.Cleanup(c.Events.Close)
	fixture.Until(t, site.Patience, func() error {
		_, err := c.Sentinels[0].Do("SENTINEL", "MASTER", c.Name+"/0")
		return err
	})
	return sharded{c, t, bed}
}

func (c sharded) command(verb string, args ...string) *exec.Cmd {
	return exec.Command(c.bed.Programs.Ours, append([]string{verb, c.Name, "--sentinel", c.Sentinels[0].Addr()}, args...)...)
}

func (c sharded) expect(exit int, pattern, verb string, args ...string) []byte {
	c.t.Helper()
	cmd := c.command(verb, args...)
	out, _ := cmd.CombinedOutput() // the exit status has the result
	require.Equal(c.t, exit, cmd.ProcessState.ExitCode(), "%s", out)
	require.Regexp(c.t, pattern, string(out))
	return out
}

func (c sharded) backUp() (set struct {
	Directory string
	Pruned    []string
	PauseMS   int `json:"pause_ms"`
}) {
	require.NoError(c.t, json.Unmarshal(c.expect(0, "", "backup", c.bed.Dir, "--json", "--keep", "1", "--max-pause", "20s"), &set))
	return set
}

func (c sharded) master(shard int) *testbed.Redis { return c.Shard(shard)[0].Redis }

// digests reads the last node of each shard, which is a replica if there is one.
func (c sharded) digests() map[string]string {
	var nodes []*testbed.Redis
	for shard := range c.Shards() {
		nodes = append(nodes, c.Shard(shard)[len(c.Shard(shard))-1].Redis)
	}
	return digestsOf(c.t, nodes...)
}

func digestsOf(t testing.TB, servers ...*testbed.Redis) map[string]string {
	all := map[string]string{}
	for _, r := range servers {
		keys, err := r.Do("KEYS", "*")
		require.NoError(t, err)
		command := []string{"DEBUG", "DIGEST-VALUE"}
		for _, key := range keys.Elems {
			command = append(command, key.Str)
		}
		digests, err := r.Do(command...)
		require.NoError(t, err)
		for k, key := range keys.Elems {
			all[key.Str] = digests.Elems[k].Str
		}
	}
	return all
}

// Rule: M-87, M-88, M-89.
func TestOneMasterIntoThreeShardsIntoFour(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		three, four := startCluster(t, server, nil), startCluster(t, server, [][]int{{0}, {0}, {1}, {1}})
		single, err := three.bed.Redis("single", testbed.RedisOptions{Lines: debugLinesOf(server)})
		require.NoError(t, err)
		do(t, single, "DEBUG", "POPULATE", "3000", "key", "1000")
		do(t, single, "EVAL", "redis.call('XADD', 's', '*', 'f', 1) redis.call('SETEX', 'e', 9999, 1) redis.call('SELECT', 3) redis.call('SET', 'k', 1)", "0")
		_, noFunctions := single.Do("FUNCTION", "LOAD", "#!lua name=shop\nredis.register_function('greet', function() return 'hello' end)")
		three.expect(1, "database 3.*unchanged", "restore", snapshotOf(t, single), "--yes")
		do(t, single, "EVAL", "redis.call('SELECT', 3) redis.call('DEL', 'k')", "0")
		file, want := snapshotOf(t, single), digestsOf(t, single)
		three.expect(1, "both have keys of slot", "restore", file, file, "--yes")
		three.expect(0, "Restored 3002 keys", "restore", file, "--yes")
		require.Equal(t, want, three.digests())
		three.expect(1, "not empty", "restore", file, "--yes")

		source := three.Shard(0)[1].Redis
		do(t, source, "CONFIG", "SET", "repl-diskless-sync-delay", "60")
		onDisk := filepath.Join(filepath.Dir(source.Conf), "dump.rdb")
		require.NoError(t, os.RemoveAll(onDisk))
		set := three.backUp().Directory
		require.NoFileExists(t, onDisk)
		delay, err := source.Do("CONFIG", "GET", "repl-diskless-sync-delay")
		require.NoError(t, err)
		require.Equal(t, "60", delay.Elems[1].Str)
		four.refusesBeforeWriting(set)
		do(t, four.master(3), "ACL", "SETUSER", "default", "-restore")
		four.expect(1, "incomplete; repeat", "restore", set, "--yes")
		do(t, four.master(3), "ACL", "SETUSER", "default", "+restore")
		four.expect(0, "has not finished", "backup", four.bed.Dir, "--max-pause", "20s")
		four.expect(1, "other files was interrupted", "restore", file, "--yes")
		four.expect(0, "Restored", "restore", set, "--yes")
		require.Equal(t, want, four.digests())
		if noFunctions == nil {
			require.Equal(t, "hello", do(t, four.master(3), "FCALL", "greet", "0"))
		}
		do(t, three.master(1), "FLUSHALL")
		three.expect(0, "Kept", "restore", four.backUp().Directory, "--keys", "*", "--yes")
		require.Equal(t, want, three.digests())

		three.requireOneMoment(single)
		require.NoDirExists(t, set, "--keep")
		do(t, source, "ACL", "SETUSER", "default", "-config")
		three.expect(0, "its own disk first", "backup", three.bed.Dir, "--max-pause", "20s")
		do(t, three.master(0), "CLUSTER", "SETSLOT", "0", "MIGRATING", three.Shard(1)[0].ID)
		three.expect(1, `migration is in progress(?s:.*)gosentinel\s+status`, "backup", three.bed.Dir)
		var fix string
		fixture.Until(t, site.Patience, func() error {
			status, _ := three.command("status").CombinedOutput() // only its text matters
			_, advice, isShown := strings.Cut(strings.Join(strings.Fields(string(status)), " "), "in migration")
			if !isShown {
				return fmt.Errorf("status does not show the open slot:\n%s", status)
			}
			fix = fixture.PrintedCommands(advice)[0]
			return nil
		})
		out, err := exec.Command(three.bed.Programs.Ours, append(strings.Fields(fix)[1:], "--yes")...).CombinedOutput()
		require.NoError(t, err, "%s\n%s", fix, out)
		require.NotContains(t, do(t, three.master(0), "CLUSTER", "NODES"), "->-", "the slot is still migrating")
		do(t, single, "EVAL", "redis.call('FLUSHALL') redis.call('SETRANGE', 'large', 9e6, 'x')", "0")
		three.expect(0, "failover is suspended", "restore", snapshotOf(t, single), "--keys", "*", "--yes")
		three.savesALostShard()
	})
}

// savesALostShard follows the advice of a backup that finds a master dead.
func (c sharded) savesALostShard() {
	c.master(2).Kill()
	_, advice, _ := strings.Cut(string(c.expect(5, "from 2 shards(?s).*lacks the slots", "backup", c.bed.Dir, "--max-pause", "20s")), "run on its host: gosentinel ")
	advice, _, _ = strings.Cut(advice, "\n")
	save := exec.Command(c.bed.Programs.Ours, append(strings.Fields(advice), "--sentinel", c.Sentinels[0].Addr())...)
	save.Dir = c.bed.Dir
	out, err := save.CombinedOutput()
	require.NoError(c.t, err, "%s", out)
	require.Contains(c.t, string(read(c.t, filepath.Join(c.bed.Dir, "shard.rdb"))), c.Tag(2))
}

func (c sharded) refusesBeforeWriting(set string) {
	path := filepath.Join(set, "shard-3.rdb")
	content := read(c.t, path)
	c.expect(1, "shard-1.rdb is missing", "restore", path, "--yes")
	require.NoError(c.t, os.Remove(path))
	c.expect(1, "missing.*shard-3", "restore", set, "--yes")
	require.NoError(c.t, os.WriteFile(path, read(c.t, filepath.Join(set, "shard-1.rdb")), 0o600))
	c.expect(1, "shard-3.rdb.*checksum", "restore", set, "--yes")
	require.NoError(c.t, os.WriteFile(path, content, 0o600))
	_, used, _ := strings.Cut(do(c.t, c.master(0), "INFO", "memory"), "used_memory:")
	do(c.t, c.master(0), "CONFIG", "SET", "maxmemory", strings.Fields(used)[0])
	c.expect(1, "too little memory", "restore", set, "--yes")
	do(c.t, c.master(0), "CONFIG", "SET", "maxmemory", "0")
	require.Empty(c.t, c.digests())
}

// requireOneMoment raises a counter on each shard in turn. At any moment they descend, by at most one in all.
func (c sharded) requireOneMoment(reader *testbed.Redis) {
	var clients []*testbed.Client
	for shard := range c.Shards() {
		client, err := testbed.DialTimeout(c.master(shard).Addr(), "", site.Patience)
		require.NoError(c.t, err)
		defer client.Close()
		clients = append(clients, client)
		do(c.t, c.master(shard), "SET", c.Tag(shard), "0")
	}
	var writer sync.WaitGroup
	var done atomic.Bool
	defer writer.Wait()
	defer done.Store(true)
	writer.Go(func() {
		for k := 0; !done.Load(); k = (k + 1) % len(clients) {
			_, _ = clients[k].Do("INCR", c.Tag(k)) // a failure shows in the counters
		}
	})
	counters := make([]int, len(clients))
	for range 4 {
		set := c.backUp().Directory
		for shard := range counters {
			content := read(c.t, filepath.Join(set, fmt.Sprintf("shard-%d.rdb", shard+1)))
			require.NoError(c.t, os.WriteFile(filepath.Join(filepath.Dir(reader.Conf), "dump.rdb"), content, 0o600))
			do(c.t, reader, "DEBUG", "RELOAD", "NOSAVE")
			counters[shard], _ = strconv.Atoi(do(c.t, reader, "GET", c.Tag(shard)))
		}
		require.IsNonIncreasing(c.t, append(counters, counters[0]-1))
	}
	require.Positive(c.t, counters[0])
}

// Rule: M-88.
func TestBackupUserOfTheClusterGuide(t *testing.T) {
	t.Parallel()
	guide, err := os.ReadFile("../../docs/guides/cluster.md")
	require.NoError(t, err)
	_, rules, _ := strings.Cut(string(guide), "A user for backups needs:\n\n")
	rules, _, _ = strings.Cut(rules, "\n")
	c := startCluster(t, fixture.Server(t, "redis-8"), nil, "user backup on >secret "+rules)
	password := filepath.Join(t.TempDir(), "backup.pass")
	require.NoError(t, os.WriteFile(password, []byte("secret"), 0o600))
	out := c.expect(0, "3 shards", "backup", c.bed.Dir, "--max-pause", "20s", "--instance-user", "backup", "--instance-pass-file", password)
	require.NotContains(t, string(out), "Warning")
}
