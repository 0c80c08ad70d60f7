package transfer

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/reply"
	"gosentinel/replication"
)

// The table's data has more keys than one batch, so that an interruption leaves some out.
const tableKeys, tableValueBytes = 600, 8000

// The condition changes the target of a restore.
//
// Rule: M-41, M-42, M-87, M-89.
func TestEveryInputIntoEveryTarget(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, input := range []string{"file", "directory", "journal", "set"} {
		for _, target := range []string{"group", "keys", "cluster"} {
			for _, condition := range []string{"healthy", "full cache", "dead server", "interruption"} {
				// A cluster has no journal, and a set replaces no group.
				isImpossible := input+target == "journalcluster" || input+target == "setgroup"
				isQuick := input == "file" || (condition == "healthy" && target == "keys")
				if isImpossible || (!isQuick && !tier.Includes(t, tier.SlowTier)) {
					continue
				}
				t.Run(input+"/"+target+"/"+condition, func(t *testing.T) { restoreUnder(newLab(t), input, target, condition) })
			}
		}
	}
}

func restoreUnder(l *lab, input, target, condition string) {
	t, selection := l.t, matching("")
	if target == "cluster" {
		l.startCluster()
	} else {
		l.startGroup(1, journalLines...)
	}
	if target == "keys" {
		selection.Pattern = "key:*"
	}
	in := l.tableInput(input)
	masters := l.servers[:max(1, len(l.options.ClusterSeeds))]
	switch condition {
	case "full cache":
		for _, n := range masters {
			room := tableKeys * tableValueBytes * 98 / 100 / int64(len(masters))
			// The startup memory leaves out buffers, whose size depends on the input and on timing.
			n.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lfu", "maxmemory", fmt.Sprint(n.info().Number("used_memory_startup")+room))
		}
	case "dead server":
		l.servers[1].Kill()
		l.until(func() bool { return l.master().info()["connected_slaves"] == "0" })
		l.refuses("every server must be running|0 replicas connected|needs a running master", selection, in)
		return
	case "interruption":
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		l.at(map[bool]string{true: "Saved the present data", false: "copied"}[target == "group"], interrupt)
		_, err := l.restoreWith(ctx, selection, in)
		require.ErrorContains(t, err, "The restore is incomplete")
	}
	r, err := l.restoreWith(t.Context(), selection, in)
	require.NoError(t, err)
	var present int
	for _, n := range masters {
		present += len(n.keys())
	}
	require.EqualValues(t, tableKeys, r.Keys+r.KeptKeys+r.EvictedKeys)
	if condition == "full cache" {
		require.Positive(t, r.EvictedKeys)
		require.InDelta(t, present, r.Keys, 40, "the buffers of later connections evict a few more")
		return
	}
	require.Equal(t, tableKeys, present)
	require.Zero(t, r.EvictedKeys)
	if target != "cluster" {
		require.Len(t, l.servers[1].keys(), tableKeys)
	}
}

func (l *lab) tableInput(kind string) Input {
	populate := func(n node) {
		n.do("EVAL", "for i = 1, ARGV[1] do redis.call('SET', 'key:' .. i, string.rep('x', ARGV[2])) end", "0", strconv.Itoa(tableKeys), strconv.Itoa(tableValueBytes))
	}
	if kind == "journal" {
		l.options.Moment = &Moment{At: l.master().record(func() { populate(l.master()) })[0]}
		l.master().do("FLUSHALL")
		return Input{}
	}
	source := l.start("source", journalLines...)
	populate(source)
	switch kind {
	case "directory":
		source.do("PING") // the server writes its file before it replies
		return Input{Path: source.path("")}
	case "set":
		// Each shard takes only the keys of its own slots from these equal files.
		return Input{Path: l.set("set", source.snapshot())}
	}
	return Input{Path: l.file("dump.rdb", source.snapshot())}
}

func compressed(content []byte) []byte {
	var out bytes.Buffer
	w := gzip.NewWriter(&out)
	_, _ = w.Write(content) // a buffer cannot fail
	w.Close()
	return out.Bytes()
}

// Rule: M-41.
func TestBadInputChangesNothing(t *testing.T) {
	l := newGroup(t, 0)
	l.master().do("SET", "a", "1")
	snapshot, tail := l.master().snapshot(), commands("SET b 1", "MULTI", "SET c 1", "EXEC")
	damaged := bytes.Replace(snapshot, []byte("\x01a"), []byte("\x01z"), 1)
	for reason, content := range map[string][]byte{
		"it is empty":                          nil,
		"not an RDB file":                      []byte("hello"),
		"unexpected EOF":                       compressed(tail)[:5],
		"second snapshot":                      slices.Concat(snapshot, snapshot),
		"unknown data":                         slices.Concat(snapshot, []byte("junk")),
		"checksum is wrong":                    damaged,
		"truncated":                            snapshot[:len(snapshot)-12],
		"no complete command":                  tail[:9],
		"add --partial":                        tail[:len(tail)-1],
		"DB index":                             commands("SELECT 99", "SET a 2"),
		"unknown command .MODULE":              commands("MODULE LIST"),
		"unknown command .CONFIG":              commands("CONFIG SET hz 11"),
		"cannot load the file":                 append(withChecksum("REDIS0009\xfe\x00\x63\x01k\x01v\xff"), tail...),
		"Valkey 9 or later|cannot (read|load)": []byte("VALKEY999\xff"),
	} {
		l.refuses(reason, matching(""), Input{Path: l.file("input", content)})
	}
	manifest := l.file("dir/a.manifest", []byte("file a.1.incr.aof seq 1 type i\n"))
	l.refuses("no such file", matching(""), Input{Path: manifest})
	l.refuses("only one part", matching(""), Input{Path: l.file("dir/a.1.incr.aof", tail)})
	l.refuses("not a valid manifest", matching(""), Input{Path: l.file("dir/b.manifest", []byte("# nothing\n"))})
	l.refuses("several manifests", matching(""), Input{Path: filepath.Dir(manifest)})
	l.refuses("neither a readable manifest", matching(""), Input{Path: l.master().path("")})
	l.refuses("backup of a Redis Cluster", matching(""), Input{Path: l.set("set", snapshot)})
	l.refuses("only by loading it", matching(""), Input{Path: manifest, LowMemory: true})
	require.Empty(t, l.takeCalls())
}

func withChecksum(snapshot string) []byte {
	var c checker
	_, _ = c.Write([]byte(snapshot))
	file := []byte(snapshot)
	for shift := 0; shift < 64; shift += 8 {
		file = append(file, byte(c.crc>>shift))
	}
	return file
}

// Rule: M-41, M-49.
func TestDryRunCountsEveryKindOfFile(t *testing.T) {
	l := newGroup(t, 0)
	errDryRun := errors.New("dry run")
	l.options.Confirm = func(string) error { return errDryRun }
	source := l.start("source")
	source.do("DEBUG", "SET-ACTIVE-EXPIRE", "0")
	source.do("SET", "a", "1")
	source.do("SET", "expired", "1", "PX", "1")
	snapshot, tail := source.snapshot(), commands("SET b 1", "SET old 1 PXAT 1", "MULTI", "SET c 1", "EXEC")
	unchecked := slices.Concat(snapshot[:len(snapshot)-8], make([]byte, 8), bytes.Repeat([]byte("5f"), 20))
	for want, in := range map[string]Input{
		"(?s)was made at.*2 keys, of which 1 has":  {Path: l.file("1", unchecked)},
		"(?s)Not verified.*2 keys, of which 1 has": {Path: l.file("2", snapshot), LowMemory: true},
		"last modified.*5 keys, of which 2 have":   {Path: l.file("3", compressed(slices.Concat(snapshot, tail)))},
		"(?s)leaving out.*2 keys, of which 1 has":  {Path: l.file("4.1.incr.aof", tail[:len(tail)-1]), Partial: true},
		"made at 2001.* 3 keys":                    {Path: "-", Stdin: bytes.NewReader(append([]byte("#TS:1000000000\r\n"), tail...))},
	} {
		_, err := l.restoreWith(t.Context(), matching(""), in)
		require.ErrorIs(t, err, errDryRun)
		require.Regexp(t, want, l.output())
	}
	require.Empty(t, l.master().keys())
}

// Rule: M-41.
func TestGroupMustBeAbleToTakeTheData(t *testing.T) {
	l := newGroup(t, 1)
	l.master().do("SET", "present", "1")
	in := l.aof("SETRANGE large 4000000 x")
	l.servers[1].do("CONFIG", "SET", "maxmemory", "3mb")
	l.refuses("too little memory", matching(""), in)
	l.servers[1].do("CONFIG", "SET", "maxmemory", "0")

	other, err := l.open().newSpool(&localServer{config: reply.Fields{"dir": l.master().path("")}}, nil)
	require.NoError(t, err)
	l.refuses("another restore is running", matching(""), in)
	other.close()

	l.script("MAINTENANCE", reply.Fields{"refuses": "yes"})
	l.refuses("cannot turn maintenance mode on", matching(""), in)
	require.Equal(t, "MAINTENANCE ON, MAINTENANCE OFF", l.takeCalls())
	l.script("MAINTENANCE", nil)
	l.refuses("needs maintenance mode", matching(""), in)
	l.script("MASTER", reply.Fields{"port": "1"})
	l.refuses("no master is confirmed.*wait for the failover", matching(""), in)
}

// Rule: M-42.
func TestUndoReturnsToTheDataBeforeTheFirstAttempt(t *testing.T) {
	l := newGroup(t, 0, journalLines...)
	l.master().do("SET", "original", "1")
	in := l.aof("SET restored 1")
	// The Sentinels name another master just before the promotion.
	l.at("Saved the present data", func() { l.script("MASTER", reply.Fields{"port": "1"}) })
	first, err := l.restoreWith(t.Context(), matching(""), in)
	require.ErrorContains(t, err, "replaced the master meanwhile. The restore is incomplete")
	require.ErrorContains(t, err, first.Undo)
	require.Equal(t, "slave", l.master().info()["role"])
	require.Equal(t, "MAINTENANCE ON", l.takeCalls())

	l.script("MASTER", l.master().entry())
	second := l.restores(in.Path, matching(""))
	require.Equal(t, first.Undo, second.Undo)
	require.Equal(t, "MAINTENANCE ON, MAINTENANCE OFF", l.takeCalls())
	require.Equal(t, []string{"restored"}, l.master().keys())
	require.Equal(t, "", l.master().do("CONFIG", "GET", "masterauth").Elems[1].Str)
	require.NoFileExists(t, l.master().path(attemptFile))
	for _, path := range []string{strings.TrimPrefix(second.Undo, "gosentinel restore m "), second.AppendOnly} {
		l.master().do("DEL", "original")
		l.restores(path, matching("*"))
		require.ElementsMatch(t, []string{"original", "restored"}, l.master().keys())
	}
}

// Rule: M-41.
func TestTemporaryServerHasNothingFromTheLogin(t *testing.T) {
	t.Setenv("TMPDIR", os.TempDir())
	t.Setenv("LC_ALL", "missing")
	unrelated := &localServer{server: &server{info: reply.Fields{"process_id": strconv.Itoa(os.Getpid()), "executable": "/missing/redis-server"}}, config: reply.Fields{"dir": "/"}}
	require.Equal(t, "redis-server", unrelated.program(), "that process has another directory")
	require.Equal(t, "LC_ALL=C", unrelated.environment()[len(unrelated.environment())-1])
	require.NotContains(t, strings.Join(unrelated.environment(), " "), " TMPDIR=")

	_, err := os.Stat("/proc/self/cwd")
	if err != nil {
		return
	}
	// The test's process stands for a server, and its parent for the supervisor.
	own := &localServer{server: unrelated.server, config: reply.Fields{"dir": "."}, uid: os.Geteuid()}
	program, err := os.Executable()
	require.NoError(t, err)
	require.Equal(t, program, own.program())
	// The parent lacks the variable that this test has set. If it is another user's, the C locale overrides that.
	variables := own.environment()
	require.True(t, !slices.Contains(variables, "LC_ALL=missing") || variables[len(variables)-1] == "LC_ALL=C")
}

// Rule: M-42.
func TestWaitEndsIfTheMasterRestartsOrLacksAModule(t *testing.T) {
	g := newGroup(t, 0).open()
	require.NoError(t, g.master().refresh(t.Context()))
	err := g.checkReplaceable(t.Context(), dataNeeds{version: replication.VersionOf(g.master().info), modules: []reply.Fields{{"name": "absent"}}})
	require.ErrorContains(t, err, "lacks the module absent")
	g.master().info["run_id"] = "before"
	err = g.awaitServers(t.Context(), g.servers, func() (position, error) { return position{}, errors.New("the wait continues") })
	require.ErrorContains(t, err, "has stopped or restarted")
}
