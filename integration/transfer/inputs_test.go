package transfer

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/resp"
)

// eachSingleHost runs a test on a group of one host of each server, including Redis 6.2.
func eachSingleHost(t *testing.T, lines []string, test func(t *testing.T, g group, h *site.Host)) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		s := site.Start(t, fixture.BedOf(t, server), site.Options{IPs: []string{"127.0.0.1"}, NoTLS: true, ServerLines: slices.Concat(debugLinesOf(server), lines)})
		test(t, group{s, t}, s.Hosts[0])
	})
}

func read(t testing.TB, path string) []byte {
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return content
}

// restoreOf returns the command that restores a file with this content.
func (g group) restoreOf(content []byte, flags ...string) []string {
	require.NoError(g.t, os.WriteFile(g.path("input"), content, 0o600))
	return append([]string{"restore", site.Name, g.path("input"), "--yes"}, flags...)
}

func compressed(content []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(content) // a buffer cannot fail
	w.Close()
	return out.Bytes()
}

func commands(lines ...string) (file []byte) {
	for _, line := range lines {
		file = resp.AppendCommand(file, strings.Fields(line)...)
	}
	return file
}

// Rule: M-40, M-49.
func TestEveryDataTypeSurvivesABackup(t *testing.T) {
	tier.Quick(t)
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		long := strings.Repeat("x", 9000) // too long for the compact encodings
		run := func(lines ...string) (replies []string) {
			for _, line := range lines {
				words := strings.Split(line, ",")
				v, err := h.Do(h.ServerAddr, "admin", words...)
				if err != nil {
					require.ErrorContains(t, err, "unknown command")
					t.Log("this server lacks", words[0])
				}
				replies = append(replies, fmt.Sprint(v))
			}
			return replies
		}
		run("SET,string,v,EX,9999", "SETBIT,bitmap,99,1", "PFADD,hll,a", "GEOADD,geo,1,2,a", "SADD,integers,1",
			"XADD,stream,1-1,f,v", "XGROUP,CREATE,stream,g,0", "XREADGROUP,GROUP,g,c,STREAMS,stream,>",
			"VADD,vectors,VALUES,2,1,0,a", "ARSET,array,70000,v",
			"FUNCTION,LOAD,#!lua name=l\nredis.register_function{function_name='f';callback=function() return 7 end}")
		for k, value := range []string{"v", long} {
			for _, format := range []string{"RPUSH,list%d,%s", "SADD,set%d,%s", "ZADD,zset%d,1,%s", "HSET,hash%d,f,%s", "HSET,fields%d,f,%s", "HEXPIRE,fields%[1]d,9999,FIELDS,1,f"} {
				run(fmt.Sprintf(format, k, value))
			}
		}
		state := func() []string {
			return run("DEBUG,DIGEST", "XPENDING,stream,g", "VEMB,vectors,a", "ARGET,array,70000", "FCALL,f,0", "HPEXPIRETIME,fields0,FIELDS,1,f", "HPEXPIRETIME,fields1,FIELDS,1,f")
		}
		before := state()
		require.Contains(t, g.run("backup", site.Name, g.path("all.rdb")), fmt.Sprintf("(%d keys)", h.Admin("DBSIZE").Int))
		for _, flag := range []string{"--low-memory=false", "--low-memory"} {
			run("DEL,string,fields0", "FUNCTION,FLUSH")
			g.run("restore", site.Name, g.path("all.rdb"), "--yes", flag)
			require.Equal(t, before, state())
		}
	})
}

// Rule: M-41.
func TestRestoreLoadsAllOfItsInputOrNothing(t *testing.T) {
	eachSingleHost(t, nil, func(t *testing.T, g group, h *site.Host) {
		source := g.server("source")
		do(t, source, "DEBUG", "SET-ACTIVE-EXPIRE", "0")
		do(t, source, "SET", "a", "1")
		do(t, source, "SET", "expired", "1", "PX", "1")
		snapshot := read(t, snapshotOf(t, source))
		unchecked := slices.Concat(snapshot[:len(snapshot)-8], make([]byte, 8))
		mark, tail := bytes.Repeat([]byte("5f"), 20), commands("SET b 1", "MULTI", "SET c 1", "EXEC")
		holds := func(keys string) {
			t.Helper()
			require.ElementsMatch(t, strings.Fields(keys), testbed.Texts(h.Admin("KEYS", "*")))
		}
		for _, tc := range []struct {
			content      []byte
			keys, output string
		}{
			{slices.Concat(snapshot, mark), "a", "was made at 20.* 2 keys, of which 1 has expired"},
			{[]byte("REDIS0004\xfe\x00\x00\x03old\x01v\xff"), "old", "was last modified"},
			{compressed(slices.Concat(snapshot, tail)), "a b c", "4 keys, of which 1 has expired"},
			{slices.Concat(unchecked, mark), "a", "Restored 1 key"},
			{tail, "b c", "Restored 2 keys"},
		} {
			require.Regexp(t, tc.output, g.run(g.restoreOf(tc.content)...))
			holds(tc.keys)
		}
		for reason, content := range map[string][]byte{
			"has a second snapshot": slices.Concat(snapshot, snapshot),
			"only the first":        slices.Concat(unchecked, mark, unchecked),
			"unknown data":          slices.Concat(snapshot, []byte("junk")),
			"unexpected EOF":        compressed(tail)[:40],
			"add --partial":         tail[:len(tail)-1],
			"rejects 1 command":     commands("SELECT 99", "SET a 1"),
			"(?i)unknown command":   commands("CONFIG SET hz 11"),
		} {
			g.fails(reason+".*The data is unchanged", g.restoreOf(content)...)
		}
		holds("b c")
		require.Contains(t, g.run(g.restoreOf(tail[:len(tail)-1], "--partial")...), "leaving out")
		holds("b")

		// The files that a restore keeps are a valid input, and their base alone is not.
		h.Admin("SET", "today", "1")
		require.Contains(t, g.run("restore", site.Name, h.Data, "--dry-run"), "It has 2 keys")
		_, kept, _ := strings.Cut(g.run(g.restoreOf(snapshot)...), "append-only files are in ")
		kept = strings.Fields(kept)[0]
		g.run("restore", site.Name, kept, "--yes")
		holds("b today")
		bases, _ := filepath.Glob(kept + "/*.rdb")
		if !g.Bed.Programs.Release.Before(7, 0) {
			g.fails("only one part", "restore", site.Name, bases[0], "--yes")
			require.NoError(t, os.Remove(bases[0]))
			g.fails("no such file", "restore", site.Name, kept, "--yes")
		}
	})
}

// Rule: M-41, M-49.
func TestGroupAcceptsWhatItsServerLoads(t *testing.T) {
	eachSingleHost(t, []string{"maxmemory 8mb", "hash-max-ziplist-entries 1024"}, func(t *testing.T, g group, h *site.Host) {
		g.Await(func() error {
			_, err := h.Do(h.ServerAddr, "admin", "EVAL", "local f = {} for i = 1, 1040 do f[i] = i end "+
				"for i = 1, 50 do redis.call('HSET', redis.call('INCR', 'n'), unpack(f)) end", "0")
			if h.Admin("DBSIZE").Int < 400 {
				return errors.Join(err, errors.New("still filling"))
			}
			return nil
		})
		g.run("backup", site.Name, g.path("own.rdb"))
		own := read(t, g.path("own.rdb"))
		require.NotContains(t, g.run(g.restoreOf(own, "--dry-run")...), "Not verified")
		require.Contains(t, g.run(g.restoreOf(own, "--dry-run", "--low-memory")...), "Not verified")

		foreign := []byte("REDIS0079\xfe\x00\x00\x01k\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00")
		g.fails("format version", g.restoreOf(foreign, "--low-memory")...)
		if g.Bed.Programs.Release.Is("valkey") {
			h.Admin("CONFIG", "SET", "rdb-version-check", "relaxed")
			g.run(g.restoreOf(foreign)...)
			require.Equal(t, "v", h.Admin("GET", "k").Str)
		}
	})
}
