package restarts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const setCommand = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4\r\nlost\r\n"

var lostBlock = strings.Repeat("\x00", 700)

// everyEncoding creates a small and a large value of each type, and a stream with a pending entry.
const everyEncoding = `
for _, n in ipairs{1, 600} do
	for i = 1, n do
		redis.call('SADD', 'set' .. n, i * i)
		redis.call('HSET', 'hash' .. n, i, i)
		redis.call('ZADD', 'zset' .. n, i, i)
		redis.call('RPUSH', 'list' .. n, i)
		redis.call('XADD', 'stream', '*', 'i', i)
	end
end
redis.call('XGROUP', 'CREATE', 'stream', 'group', 0)
redis.call('XREADGROUP', 'GROUP', 'group', 'consumer', 'COUNT', 2, 'STREAMS', 'stream', '>')
redis.call('SETEX', 'compressed', 9999, string.rep('x', 99999))`

func lastAppendOnly(t *testing.T, dir string) string {
	parts, err := filepath.Glob(filepath.Join(dir, "appendonlydir", "*.incr.aof"))
	require.NoError(t, err)
	if len(parts) == 0 {
		return filepath.Join(dir, "appendonly.aof")
	}
	return parts[len(parts)-1]
}

// appendTo returns the file's previous content.
func appendTo(t *testing.T, path, text string) string {
	before, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, append(before, text...), 0o600))
	return string(before)
}

// Rule: M-27.
func TestZeroTailIsTrimmed(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		bed := fixture.BedOf(t, server)
		s := superviseStored(t, bed, bed.Port(), "yes")
		s.Argv = append(s.Argv, "--rdbchecksum", "no", "--maxmemory-policy", "allkeys-lfu")
		multiPart := !server.Release.Before(7, 0)
		if multiPart {
			s.Argv = append(s.Argv, "--aof-timestamp-enabled", "yes")
		}
		value := ""
		requireTrimmed := func(path, tail string) {
			s.crash(s.pid())
			before := appendTo(t, path, tail)
			s.startAndExpect(value)
			require.Equal(t, before, appendTo(t, path, ""))
		}
		s.awaitInfo("loading", "0")
		requireTrimmed(lastAppendOnly(t, s.dir), lostBlock) // the file has only zeros
		value = "\xff\x00\x00"
		s.set(value)
		s.do("EVAL", everyEncoding, "0")
		requireTrimmed(lastAppendOnly(t, s.dir), lostBlock)

		s.do("BGREWRITEAOF")
		s.awaitInfo("aof_rewrite_in_progress", "0")
		last := lastAppendOnly(t, s.dir)
		requireTrimmed(last, "") // the snapshot's own zeros stay
		for _, torn := range []string{"", setCommand[:25], "*1\r\n$5\r\nMULTI\r\n" + setCommand, "#TS:17"} {
			requireTrimmed(last, torn+lostBlock)
			s.set(value)
		}
		s.do("CONFIG", "SET", "rdb-key-save-delay", stalledSave)
		s.do("BGREWRITEAOF")
		requireTrimmed(last, setCommand[:25]+lostBlock)

		s.set(value)
		s.crash(s.pid())
		requireRejected := func(path, tail, remaining string) {
			before := appendTo(t, path, tail)
			require.NoError(t, s.Start())
			require.True(t, s.Wait(patience))
			require.Equal(t, before+remaining, appendTo(t, path, ""))
			require.NoError(t, os.Truncate(path, int64(len(before))))
		}
		if multiPart {
			requireRejected(last, lostBlock, lostBlock) // the next file has commands now
		}
		last = lastAppendOnly(t, s.dir)
		requireRejected(last, lostBlock+setCommand+lostBlock, lostBlock+setCommand+lostBlock)
		s.Argv = append(s.Argv, "--aof-load-truncated", "no")
		requireRejected(last, setCommand[:25]+lostBlock, setCommand[:25])
		appendTo(t, last, lostBlock)
		s.startAndExpect(value)
	})
}
