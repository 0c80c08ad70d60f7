package transfer

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/resp"
)

// Rule: M-87.
func TestKeySelection(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		source := g.server("source")
		do(t, source, "EVAL", `redis.call('MSET', 'cart:1', 'old', 'cart:\255\r\n', 'old', 'other', 'old') redis.call('EXPIRE', 'cart:1', 9000)
			redis.call('SETRANGE', 'large', 9e6, 'x') redis.call('SELECT', 2) redis.call('RPUSH', 'cart:1', 'item')`, "0")
		file := read(t, snapshotOf(t, source))
		h.Admin("MSET", "cart:1", "new", "cart:later", "new")
		g.fails("no unexpired key.*unchanged", g.restoreOf(file, "--keys", "crat:*")...)
		g.fails("--keys is empty", g.restoreOf(file, "--keys", "")...)
		g.fails("write --keys", g.restoreOf(file, "--key", "cart:*")...)
		g.fails("only once", g.restoreOf(file, "--keys", "other", "--keys", "large")...)
		g.fails("need --keys", g.restoreOf(file, "--db", "2")...)
		h.Admin("CONFIG", "SET", "maxmemory", "8mb")
		g.fails("too little memory.*unchanged", g.restoreOf(file, "--keys", "*")...)
		require.Contains(t, g.run(g.restoreOf(file, "--keys", "cart:*", "--dry-run")...), "copies 2 keys")

		require.Contains(t, g.run(g.restoreOf(file, "--keys", "cart:*", "--db", "2")...), "Restored 1 key")
		require.EqualValues(t, 2, h.Admin("DBSIZE").Int)
		require.Regexp(t, `Restored 1 key.*\nKept 2`, g.run(g.restoreOf(file, "--keys", "cart:*")...))
		require.Equal(t, "new", h.Admin("GET", "cart:1").Str)
		require.Contains(t, g.run(g.restoreOf(file, "--keys", "cart:*", "--replace")...), "Restored 3 keys")
		require.Equal(t, "old", h.Admin("GET", "cart:1").Str)
		require.EqualValues(t, 2, h.Admin("EXISTS", "cart:\xff\r\n", "cart:later", "other").Int)
		require.InDelta(t, 8700, h.Admin("TTL", "cart:1").Int, 300)
		expiry, err := source.Do("PEXPIRETIME", "cart:1")
		if err == nil { // not on Redis 6.2
			require.Equal(t, expiry.Int, h.Admin("PEXPIRETIME", "cart:1").Int)
		}
	})
}

// Rule: M-87.
func TestKeysAreReplicatedWhileTheGroupServes(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := group{site.Start(t, fixture.Bed(t), site.Options{}), t}
	source := g.server("source", "rdbcompression no")
	do(t, source, "DEBUG", "POPULATE", "5000", "lost", "1000")
	restore := g.restoreOf(read(t, snapshotOf(t, source)), "--keys", "lost:*")
	master, replicas := g.Roles()
	history := master.Info()["master_replid"]
	app := workload.Start(master.Connect, 20*time.Millisecond)
	defer app.Stop()
	g.run(restore...)
	for _, h := range replicas {
		require.Len(t, h.Admin("KEYS", "lost:*").Elems, 5000)
	}
	require.Equal(t, history, master.Info()["master_replid"])
	require.NoError(t, app.AwaitProgress(workload.Round, site.Patience))
	app.Stop()
	require.NoError(t, app.Verify(site.Patience))

	replicas[0].Crash()
	master.AwaitOutput("Kept 5000", restore...)
	replicas[1].Crash()
	g.fails("synchronous mode is|0 replicas connected|only 0 of 1", restore...)
}

// Rule: M-87.
func TestLargeKeyCausesNoFailover(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	g := group{site.Start(t, fixture.Bed(t), site.Options{NoTLS: true}), t}
	source := g.server("source")
	const members, perScript = 400_000, 10_000
	for first := 0; first < members; first += perScript {
		do(t, source, "EVAL", fmt.Sprintf("for i = %d, %d do redis.call('ZADD', 'board', i * 7919 %% 1000003, i) end", first+1, first+perScript), "0")
	}
	master, _ := g.Roles()
	watch := func(h *site.Host, args ...string) resp.Value {
		v, err := h.Do(h.SentinelAddr, "admin", append([]string{"SENTINEL"}, args...)...)
		require.NoError(t, err)
		return v
	}
	restore := g.Hosts[0].Command(g.restoreOf(read(t, snapshotOf(t, source)), "--keys", "board")...)
	var output strings.Builder
	restore.Stdout, restore.Stderr = &output, &output
	require.NoError(t, restore.Start())
	defer restore.Process.Kill()
	// Outside maintenance mode, so short a limit would let any busy machine cause a failover.
	fixture.Until(t, site.Patience, func() error {
		if !strings.Contains(fmt.Sprint(testbed.Texts(watch(master, "MAINTENANCE", site.Name))), "effective yes") {
			return errors.New("the command has not suspended failovers")
		}
		return nil
	})
	setDownAfter := func(milliseconds string) {
		for _, h := range g.Hosts {
			watch(h, "SET", site.Name, "down-after-milliseconds", milliseconds)
		}
	}
	setDownAfter("100")
	fixture.Until(t, site.Patience, func() error {
		if master.Admin("EXISTS", "board").Int == 0 {
			return errors.New("the key has not arrived")
		}
		return nil
	})
	setDownAfter("30000")
	require.NoError(t, restore.Wait(), output.String())
	require.Contains(t, output.String(), "will serve no client")
	require.Equal(t, "master", master.Info()["role"])
	require.EqualValues(t, members, master.Admin("ZCARD", "board").Int)
	require.Contains(t, fmt.Sprint(testbed.Texts(watch(master, "MAINTENANCE", site.Name))), "maintenance no")
}
