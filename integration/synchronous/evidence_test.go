package synchronous

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// restartWith kills a server, and starts it without a master and with more configuration.
func (g *group) restartWith(t *testing.T, server *testbed.Redis, line string) {
	t.Helper()
	server.Kill()
	text, err := os.ReadFile(server.Conf)
	require.NoError(t, err)
	text = fmt.Appendf(text, "%s\nreplicaof 127.0.0.1 %d\n", line, g.bed.Port())
	require.NoError(t, os.WriteFile(server.Conf, text, 0o644))
	require.NoError(t, server.Up())
}

// awaitRejoin waits until a restarted server's new process is a member.
func (g *group) awaitRejoin(t *testing.T, server *testbed.Redis) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		// The Sentinels close the server's connections when they point it to the master.
		info, err := server.Do("INFO", "server")
		if err != nil {
			return err
		}
		runID := reply.InfoFields(info.Str)["run_id"]
		for _, member := range field(do(t, g.Sentinels[0], "SENTINEL", "SYNC", g.Name), "members").Elems {
			if field(member, "runid").Str == runID {
				return nil
			}
		}
		return fmt.Errorf("%s has not rejoined", server.Name)
	})
	g.awaitMode(t, "active", len(g.Redis))
}

// awaitReply repeats a command until its reply contains a text.
func awaitReply(t *testing.T, d doer, text string, args ...string) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		v, err := d.Do(args...)
		if err == nil && !strings.Contains(v.Str, text) {
			return fmt.Errorf("%q returns %q, want %q", args, v.Str, text)
		}
		return err
	})
}

// appendOnlySizes returns the current size of each append-only file of the servers.
func appendOnlySizes(t *testing.T, servers []*testbed.Redis) map[string]int64 {
	sizes := map[string]int64{}
	for _, server := range servers {
		require.NoError(t, filepath.Walk(filepath.Dir(server.Conf), func(path string, info fs.FileInfo, err error) error {
			if err == nil && strings.HasSuffix(path, ".aof") {
				sizes[path] = info.Size()
			}
			return err
		}))
	}
	require.NotEmpty(t, sizes)
	return sizes
}

// A power failure truncates the files of the master and one replica. The third server has every write.
//
// Rule: SY-11.
func TestColdStartAfterTruncatedFiles(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		key          string
		thirdCrashes bool
	}{
		"a running member with as many keys": {key: "balance"},
		"a file with one more key":           {key: "order", thirdCrashes: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
			for _, server := range g.Redis {
				do(t, server, "CONFIG", "SET", "appendonly", "yes")
				do(t, server, "CONFIG", "REWRITE")
				awaitReply(t, server, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0", "INFO", "persistence")
			}
			master, truncated, third := g.Redis[0], g.Redis[:2], g.Redis[2]
			do(t, master, "EVAL", "for i = 1, 1000 do redis.call('SET', i, i) end redis.call('SET', 'balance', 'old')", "0")
			awaitKeys(t, g.Redis[1], "balance")
			sizes := appendOnlySizes(t, truncated)
			do(t, master, "SET", tc.key, "new")
			awaitReply(t, third, "new", "GET", tc.key)

			for _, server := range truncated {
				server.Kill()
			}
			for path, size := range sizes {
				require.NoError(t, os.Truncate(path, size))
			}
			if tc.thirdCrashes {
				g.restartWith(t, third, "")
			}
			for _, server := range truncated {
				g.restartWith(t, server, "")
			}
			p := g.proxy(t)
			p.awaitWritable(t)
			require.Equal(t, "new", do(t, p, "GET", tc.key).Str)
		})
	}
}

// Rule: SY-19.
func TestRejectingMemberLeavesUntilItIsRepaired(t *testing.T) {
	t.Parallel()
	g := newGroup(t, fixture.Bed(t), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
	master, odd := g.Redis[0], g.Redis[2]
	g.restartWith(t, odd, `rename-command APPEND ""`)
	g.awaitRejoin(t, odd)

	do(t, master, "APPEND", "k", "rejected")
	g.awaitMode(t, "active", 2)
	g.proxy(t).awaitWritable(t)

	// Its snapshot has the master's position, but not the key.
	do(t, odd, "SAVE")
	odd.Kill()
	text, err := os.ReadFile(odd.Conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(odd.Conf, []byte(strings.ReplaceAll(string(text), "rename-command", "#")), 0o644))
	g.restartWith(t, odd, "")
	g.awaitRejoin(t, odd)
	require.Equal(t, "rejected", do(t, odd, "GET", "k").Str)
}

// The upgraded replica has the best priority, but no other member could follow it.
//
// Rule: SY-15.
func TestDryRunNamesThePromotedReplicaDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	newer := fixture.Server(t, "redis-8.8")
	g := newGroup(t, fixture.BedOf(t, fixture.Server(t, "redis-6.2")), testbed.ClusterOptions{DownAfter: neverDown, Lines: []string{modeOn}})
	upgraded := g.Redis[1]
	upgraded.Argv[0] = newer.Redis
	g.restartWith(t, upgraded, "replica-priority 1")
	awaitReply(t, upgraded, "redis_version:8.", "INFO", "server")
	g.awaitRejoin(t, upgraded)

	var preview string
	fixture.Until(t, patience, func() error {
		preview = strings.Join(testbed.Texts(do(t, g.Sentinels[0], "SENTINEL", "FAILOVER", g.Name, "COORDINATED", "DRYRUN")), "\n")
		if !strings.HasPrefix(preview, "yes") {
			return fmt.Errorf("the dry run says: %s", preview)
		}
		_, err := g.Sentinels[0].Do("SENTINEL", "FAILOVER", g.Name, "COORDINATED")
		return err
	})
	promoted, err := g.Agree(g.Redis[0], patience)
	require.NoError(t, err)
	require.Regexp(t, "target:.*"+promoted.Addr(), preview)
}
