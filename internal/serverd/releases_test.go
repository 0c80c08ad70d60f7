package serverd

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/acl"
	"gosentinel/internal/wire/syntax"
)

// Rule: M-10, M-14.
func TestServerFilesOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob("../../testdata/releases/*/group/*/server.conf")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		dir := filepath.Dir(path)
		o := Options{Argv: []string{"redis-server", path}}
		for _, user := range []string{"admin", "app", "replica", "sentinel"} {
			o.Passwords = append(o.Passwords, PasswordFile{User: user, Path: filepath.Join(dir, user+".pass")})
		}
		s, err := newSupervisor(o)
		require.NoError(t, err, path)
		require.Equal(t, syntax.Address{Host: strings.ReplaceAll(filepath.Base(dir), "_", ":"), Port: 6379}, s.address)
		require.Len(t, s.config.tlsFiles(), 3)
		_, rules := s.config.findUser("default")
		require.False(t, acl.ReadServerUser(rules).CanLogIn())
		require.True(t, acl.ReadServerUser(rules).Unrestricted(), "the server could not replay its transactions")
	}
}

// Rule: M-15, M-16, M-25.
func TestSnapshotRecordsOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob("../../testdata/releases/*/data")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		argv := []string{"redis-server", "--dir", copyData(t, path), "--appendonly", "yes", "--replica-announce-ip", "127.0.0.1"}
		s, err := newSupervisor(Options{Argv: argv, Log: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		require.NoError(t, s.chooseData())
		require.Contains(t, strings.Join(s.config.options, " "), "--appendonly no", "the server must load the final snapshot")
		require.True(t, s.data.record.SyncMaster)
	}
}

// copyData restores the modification times of a recorded data directory, which git does not keep.
func copyData(t *testing.T, fixture string) (dir string) {
	dir = t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(fixture)))
	text, err := os.ReadFile(fixture + "-times.json")
	require.NoError(t, err)
	var times map[string]int64
	require.NoError(t, json.Unmarshal(text, &times))
	for name, nanoseconds := range times {
		require.NoError(t, os.Chtimes(filepath.Join(dir, name), time.Time{}, time.Unix(0, nanoseconds)))
	}
	return dir
}

// Rule: M-55.
func TestRevisionsOfReleasesOpen(t *testing.T) {
	paths, err := filepath.Glob("../../testdata/releases/*/applied/host/server.conf")
	require.NoError(t, err)
	require.NotEmpty(t, paths)
	for _, path := range paths {
		s := &supervisor{Options: Options{Argv: []string{"redis-server", path}}}
		require.Equal(t, "2", s.revision(), path)
	}
}

// eachReleasedNode runs test on a private copy of the data directory of each release's cluster node.
func eachReleasedNode(t *testing.T, test func(t *testing.T, s *supervisor)) {
	fixtures, err := filepath.Glob("../../testdata/releases/*/node")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, fixture := range fixtures {
		t.Run(filepath.Base(filepath.Dir(fixture)), func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(fixture)))
			c := &serverConfig{values: map[string][]string{"dir": {dir}, "appendonly": {"yes"}}}
			test(t, &supervisor{Options: Options{Log: slog.New(slog.DiscardHandler)}, config: c, data: dataState{files: c.dataFiles()}})
		})
	}
}

// Rule: M-102.
func TestTableCopiesOfReleasesOpen(t *testing.T) {
	eachReleasedNode(t, func(t *testing.T, s *supervisor) {
		require.NoError(t, os.Truncate(s.config.tablePath(), 0))
		require.NoError(t, s.restoreTable())
		table, err := os.ReadFile(s.config.tablePath())
		require.NoError(t, err)
		require.Regexp(t, `myself,master .* 0-16383\nvars currentEpoch `, string(table))
	})
}

// Rule: M-102.
func TestSyncedLengthsOfReleasesOpen(t *testing.T) {
	eachReleasedNode(t, func(t *testing.T, s *supervisor) {
		require.True(t, s.hasNodeData())
		path := s.config.resolve("appendonlydir/appendonly.aof.1.incr.aof")
		require.NoError(t, os.Truncate(path, stampOf(path).Size-1))
		require.False(t, s.hasNodeData(), "the file has lost a synced byte")
	})
}

// A server that is too full to get a first limit keeps the one that a release has derived.
//
// Rule: M-141.
func TestDerivedLimitsOfReleasesOpen(t *testing.T) {
	fixtures, err := filepath.Glob("../../testdata/releases/*/limit")
	require.NoError(t, err)
	require.NotEmpty(t, fixtures)
	for _, dir := range fixtures {
		config, err := readServerConfig([]string{"redis-server", filepath.Join(dir, "server.conf"), "--dir", dir})
		require.NoError(t, err)
		config.addHostLimit(config.recordedLimit())
		want, err := os.ReadFile(filepath.Join(dir, "in-effect"))
		require.NoError(t, err)
		require.Equal(t, string(want), config.value("maxmemory"), dir)
	}
}

// Each release has recorded a shard that was recreated in epoch 7.
//
// Rule: M-105.
func TestRecreationRecordsOfReleasesOpen(t *testing.T) {
	records, err := filepath.Glob("../../testdata/releases/*/recreated.s1")
	require.NoError(t, err)
	require.NotEmpty(t, records)
	for _, record := range records {
		s := &supervisor{Options: Options{Master: "shop/s1", FormingFile: filepath.Join(filepath.Dir(record), "forming")}}
		require.True(t, s.hasOlderEpoch([]byte("\nvars currentEpoch 6 lastVoteEpoch 0\n")), record)
		require.False(t, s.hasOlderEpoch([]byte("\nvars currentEpoch 7 lastVoteEpoch 0\n")), record)
	}
}
