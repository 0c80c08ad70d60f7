package transfer

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

func importOf(source *testbed.Redis, flags ...string) []string {
	return append([]string{"import", site.Name, "redis://:other@" + source.Addr(), "--yes"}, flags...)
}

// Rule: M-43, M-44.
func TestFinishRefusesAWrongCopy(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		source := g.server("source", "databases 32", "repl-diskless-sync yes")
		do(t, source, "SET", "order", "1")
		require.Contains(t, g.run(importOf(source)...), "databases is")
		pattern := regexp.MustCompile(`~(ey[\w-]+)`).FindStringSubmatch(fmt.Sprint(testbed.Texts(h.Admin("ACL", "LIST"))))
		mark, err := base64.RawURLEncoding.DecodeString(pattern[1])
		require.NoError(t, err)
		require.NotContains(t, string(mark), h.Password("replica"))

		source.Kill()
		require.NoError(t, source.Up())
		g.fails("the source has restarted", importOf(source, "--finish")...)
		g.fails("the source has restarted", importOf(source)...)
		g.run(importOf(source, "--replace")...)

		do(t, source, "EVAL", "redis.call('SELECT', 20) redis.call('SET', 'misplaced', 1)", "0")
		g.fails("has rejected", importOf(source, "--finish", "--leave-source-writable")...)
		do(t, source, "SET", "still", "writable")
		g.run(importOf(source, "--abort")...)
		require.Contains(t, testbed.Texts(h.Admin("CONFIG", "GET", "masterauth")), h.Password("replica"))
	})
}

// Rule: M-41, M-43.
func TestFullCacheImportsAtTheSameLimit(t *testing.T) {
	eachSingleHost(t, []string{"maxmemory 8mb", "maxmemory-policy allkeys-lfu"}, func(t *testing.T, g group, h *site.Host) {
		source := g.server("source", "maxmemory 8mb", "maxmemory-policy allkeys-lru")
		do(t, source, "EVAL", "for i = 1, 9000 do redis.call('SETRANGE', i, 1000, 'x') end", "0")
		do(t, source, "CONFIG", "RESETSTAT") // an import refuses a Redis 6.2 that runs scripts
		require.Regexp(t, "maxmemory-policy is .?allkeys-lru", g.run(importOf(source)...))
		// This is the state that 0.4.0 leaves.
		released := `{"version":1,"own":[["replica-announce-ip","127.0.0.1"],["masteruser","replica"],["masterauth","released"]]}`
		h.Admin("ACL", "SETUSER", "gosentinel-import", "reset", "~"+base64.RawURLEncoding.EncodeToString([]byte(released)))
		g.run(importOf(source, "--finish")...)
		require.Contains(t, testbed.Texts(h.Admin("CONFIG", "GET", "masterauth")), "released")
		require.Greater(t, h.Admin("DBSIZE").Int, int64(2000))
	})
}

// Rule: M-43.
func TestImportThatGivesUpLeavesTheSourceAlone(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		// The source drops each replica before its snapshot is complete.
		source := g.server("source", "rdb-key-save-delay 500000", "repl-backlog-size 16kb", "client-output-buffer-limit replica 16kb 0 0")
		do(t, source, "SET", "k", "v")
		_, err := g.Bed.Program("writer", g.Bed.Programs.CLI, "-u", "redis://default:other@"+source.Addr(), "-r", "-1", "-i", "0.02", "SET", "k", fmt.Sprintf("%50000s", ""))
		require.NoError(t, err)
		g.fails("repeats its full sync.*stopped following", importOf(source)...)
		require.Equal(t, "0", h.Info()["master_port"])
		g.run(importOf(source, "--abort")...)
		g.AwaitHealthy()
	})
}
