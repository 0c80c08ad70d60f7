package transfer

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// set writes a set in which both shards have the same file.
func (l *lab) set(name string, snapshot []byte) string {
	m := setManifest{Version: completeSetVersion, Cluster: "m"}
	for k, slots := range [][2]int{{0, 99}, {100, 16383}} {
		file := fmt.Sprint(k, ".rdb")
		l.file(filepath.Join(name, file), snapshot)
		m.Shards = append(m.Shards, shardFile{File: file, Slots: [][2]int{slots}, SHA256: fmt.Sprintf("%x", sha256.Sum256(snapshot))})
	}
	text, _ := json.Marshal(m)
	return filepath.Dir(l.file(filepath.Join(name, setManifestName), text))
}

func (l *lab) backUpCluster(dir string) (ClusterBackup, error) {
	return l.open().BackUpCluster(l.t.Context(), dir, 1, patience)
}

// Rule: M-47, M-88.
func TestClusterBackupsOnABadDay(t *testing.T) {
	l := newLab(t)
	l.startCluster()
	dir, first, second := t.TempDir(), l.servers[0], l.servers[1]
	first.do("MSET", "{b}1", "1", "{b}2", "1", "{b}3", "1")
	second.do("SET", "a", "1")
	saves := func(keys int64) ClusterBackup {
		t.Helper()
		b, err := l.backUpCluster(dir)
		require.NoError(t, err)
		require.Equal(t, keys, b.Keys)
		return b
	}
	fails := func(reason, path string) {
		t.Helper()
		_, err := l.backUpCluster(path)
		require.ErrorContains(t, err, reason)
	}
	fails("not a directory", filepath.Join(dir, "missing"))
	older, complete := saves(4), saves(4)
	require.Equal(t, []string{older.Directory}, complete.Pruned)
	second.do("FLUSHALL")
	require.Equal(t, []string{complete.Directory}, saves(3).Protected, "one shard has been flushed")

	first.do("CLUSTER", "SETSLOT", "0", "MIGRATING", second.do("CLUSTER", "MYID").Str)
	fails("migration is in progress", dir)
	first.do("CLUSTER", "SETSLOT", "0", "STABLE")
	l.at("waiting for the nodes", func() { first.do("CLUSTER", "DELSLOTS", "0") })
	fails("has other slots now", dir)
	first.do("CLUSTER", "ADDSLOTS", "0")

	second.Kill()
	partial := saves(3)
	require.Contains(t, partial.MayLack, "lacks the slots 8192-16383")
	require.Equal(t, partialSetVersion, partial.Version)
	require.Len(t, namesIn(t, dir), 3, "a partial set replaces no other")
	sets, err := setShelf(dir, "m").list()
	require.NoError(t, err)
	require.Len(t, sets, 2)

	g := l.open()
	for _, path := range []string{partial.Directory, filepath.Join(partial.Directory, "shard-1.rdb")} {
		_, err = g.expandSets([]*Input{{Path: path}}, true)
		require.ErrorContains(t, err, "add --partial")
		inputs, err := g.expandSets([]*Input{{Path: path, Partial: true}}, true)
		require.NoError(t, err)
		require.Len(t, inputs, 1)
	}
	l.options.ClusterSeeds, l.options.Sentinels, l.options.Server = nil, nil, first.Addr()
	one, err := l.backUp(filepath.Join(dir, "shard.rdb"), 0)
	require.NoError(t, err)
	require.Contains(t, one.MayLack, "only one shard")
}

// Rule: M-89.
func TestClusterTakesOnlyOneWholeBackup(t *testing.T) {
	l := newLab(t)
	l.startCluster()
	const library = "#!lua name=shop\nredis.register_function('greet', function() return %d end)"
	all, first, second := matching(""), l.servers[0], l.servers[1]
	source := l.start("source")
	source.do("MSET", "a", "1", "b", "1")
	source.do("FUNCTION", "LOAD", fmt.Sprintf(library, 1))
	snapshot := source.snapshot()
	file, set := Input{Path: l.file("dump.rdb", snapshot)}, Input{Path: l.set("set", snapshot)}
	l.refuses("both have keys of slot", all, file, file)
	l.refuses("missing from the command", all, Input{Path: filepath.Join(set.Path, "0.rdb")})
	l.refuses("unfinished restore", all, l.aof("SET "+fillMarker+" 1"))
	l.file("set/1.rdb", withChecksum("REDIS0009\xff"))
	l.refuses("1.rdb.*SHA-256", all, set)
	require.NoError(t, os.Remove(filepath.Join(set.Path, "1.rdb")))
	l.refuses("shard file of the set is missing", all, set)

	second.do("FUNCTION", "LOAD", fmt.Sprintf(library, 2))
	l.refuses("another version of the function library", all, file)
	second.do("FUNCTION", "FLUSH")
	l.at("This copies", func() { second.do("SET", "a", "meanwhile") })
	l.refuses("not empty", all, file)
	second.do("DEL", "a")

	second.do("ACL", "SETUSER", "default", "-restore")
	_, err := l.restoreWith(t.Context(), all, file)
	require.ErrorContains(t, err, "incomplete")
	second.do("ACL", "SETUSER", "default", "+restore")
	b, err := l.backUpCluster(t.TempDir())
	require.NoError(t, err)
	require.Contains(t, b.MayLack, "has not finished")
	l.refuses("other files was interrupted", all, l.aof("SET a 2"))
	require.Equal(t, 1, l.restores(file.Path, all).Libraries)
	require.EqualValues(t, 1, second.do("FCALL", "greet", "0").Int)
	require.ElementsMatch(t, []string{"a", "b"}, append(first.keys(), second.keys()...))

	first.do("CLUSTER", "DELSLOTS", "0")
	l.refuses("slot 0 has no master", matching("*"), file)
	l.options.ClusterSeeds, l.replies["MASTER"] = nil, first.entry()
	l.refuses("single node of a Redis Cluster", matching("*"), file)
}

// The inputs have other shards than the cluster, and the intact shard is full.
//
// Rule: M-105.
func TestClusterTakesOnlyItsLostSlots(t *testing.T) {
	l := newLab(t)
	l.startCluster()
	const library = "#!lua name=shop\nredis.register_function('greet', function() return %d end)"
	all, first, second := matching(""), l.servers[0], l.servers[1]
	source := l.start("source")
	source.do("MSET", "a", "deleted", "d", "deleted", "{b}old", "1", "{b}rewritten", "1")
	source.do("FUNCTION", "LOAD", fmt.Sprintf(library, 1))
	snapshot := source.snapshot()
	second.do("FUNCTION", "LOAD", fmt.Sprintf(library, 2))
	first.do("SET", "{b}rewritten", "2")
	second.do("CONFIG", "SET", "maxmemory", "1")
	for _, input := range []Input{{Path: l.file("dump.rdb", snapshot)}, {Path: l.set("set", snapshot)}} {
		first.do("DEL", "{b}old")
		for range 2 { // as by a repeated apply
			first.do(MarkLost()...)
		}
		marked, err := l.backUpCluster(t.TempDir())
		require.NoError(t, err)
		require.Contains(t, marked.MayLack, "FUNCTION DELETE "+lostLibrary+" to "+first.Addr())
		l.refuses("choose an earlier one", all, Input{Path: marked.Directory})
		l.refuses("choose an earlier one", all, l.aof("SET "+fillMarker+" 1"))
		first.do("ACL", "SETUSER", "default", "-restore")
		_, err = l.restoreWith(t.Context(), all, input)
		require.ErrorContains(t, err, "incomplete")
		first.do("ACL", "SETUSER", "default", "+restore")

		require.EqualValues(t, 1, l.restores(input.Path, all).Keys)
		require.ElementsMatch(t, []string{"{b}old", "{b}rewritten"}, append(first.keys(), second.keys()...))
		require.Equal(t, "2", first.do("GET", "{b}rewritten").Str)
		require.EqualValues(t, 2, first.do("FCALL", "greet", "0").Int)
		l.refuses("not empty", all, input)
	}
}

// A cache has evicted all its keys, and a second shard is lost before the first is restored.
//
// Rule: M-105.
func TestLostShardsStayMarkedInACache(t *testing.T) {
	l := newLab(t)
	l.startCluster()
	for _, master := range l.servers[:2] {
		master.do(MarkLost()...)
		master.do("CONFIG", "SET", "maxmemory-policy", "allkeys-lru", "maxmemory", "1")
		master.do("CONFIG", "SET", "maxmemory", "0")
	}
	l.servers[0].do("SET", "{b}new", "1")
	require.EqualValues(t, 2, l.restores(l.aof("MSET a 1 b 1").Path, matching("")).Keys)
	b, err := l.backUpCluster(t.TempDir())
	require.NoError(t, err)
	require.Empty(t, b.MayLack)
}

// Rule: M-88.
func TestDamagedManifestIsRefused(t *testing.T) {
	shard := func(file string, last int) string {
		return fmt.Sprintf(`{"version":1,"shards":[{"file":%q,"sha256":"0","slots":[[0,%d]]}]}`, file, last)
	}
	for reason, text := range map[string]string{
		"has version 3":       `{"version":3}`,
		"is damaged: invalid": `nonsense`,
		"not the manifest":    `{"version":1}`,
		"is invalid":          shard("../a.rdb", 16383),
		"for slot 16383":      shard("a.rdb", 16382),
		"more entries":        `{"version":1,"shards":[` + strings.Repeat("{},", 1<<20) + `{}]}`,
	} {
		dir := t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, setManifestName), []byte(text), 0o600))
		_, err := readSet(dir)
		require.ErrorContains(t, err, reason)
	}
}

// Rule: M-88.
func TestSetIsRefusedIfAShardHasWrittenDuringThePause(t *testing.T) {
	l := newGroup(t, 1)
	master := l.open().master()
	begin := func(ctx context.Context, write func()) error {
		c := &capture{shard: &shard{master: master}}
		require.NoError(t, master.refresh(t.Context()))
		require.NoError(t, c.connect(t.Context()))
		defer c.conn.Close()
		require.NoError(t, c.pause(t.Context(), patience))
		write()
		return c.begin(ctx)
	}
	require.ErrorIs(t, begin(t.Context(), func() {
		l.master().do("CLIENT", "UNPAUSE")
		l.master().do("SET", "late", "1")
	}), errPauseMissed)
	expired, expire := context.WithCancel(t.Context())
	require.ErrorContains(t, begin(expired, expire), "has not forked in time")
}
