package transfer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/ops/retention"
	"gosentinel/internal/survey"
	"gosentinel/internal/wire/reply"
)

func (l *lab) backUp(path string, keep int) (Backup, error) {
	return l.open().BackUpTo(l.t.Context(), path, keep)
}

// Rule: M-40, M-47, M-48.
func TestOnlyACurrentBackupPrunes(t *testing.T) {
	l := newGroup(t, 1)
	dir, master, replica := t.TempDir(), l.master(), l.servers[1]
	master.do("EVAL", "redis.call('MSET', 'a', 1, 'b', 1) redis.call('SELECT', 3) redis.call('SET', 'c', 1)", "0")
	saves := func(server node, files int) Backup {
		t.Helper()
		b, err := l.backUp(dir, 1)
		require.NoError(t, err)
		require.Equal(t, server.Addr(), b.Server)
		require.EqualValues(t, 3, b.Keys)
		require.Len(t, namesIn(t, dir), files)
		return b
	}
	first := saves(replica, 1)
	require.Equal(t, []string{first.File}, saves(replica, 1).Pruned)
	replica.do("ACL", "SETUSER", "default", "-psync")
	require.Empty(t, saves(master, 1).MayLack)
	replica.do("ACL", "SETUSER", "default", "+psync")

	master.Kill()
	l.until(func() bool { return replica.info()["master_link_status"] == "down" })
	require.Contains(t, saves(replica, 2).MayLack, "it lost its master")
	require.NoError(t, os.Remove(replica.path("dump.rdb")))
	require.NoError(t, os.Mkdir(replica.path("dump.rdb"), 0o700))
	_, err := l.backUp(dir, 1)
	require.ErrorContains(t, err, "has not saved a snapshot")

	replica.do("REPLICAOF", "NO", "ONE")
	l.options.Server, l.options.Sentinels = replica.Addr(), nil
	require.Contains(t, saves(replica, 3).MayLack, "has used no Sentinel")
	replica.do("FLUSHALL")
	_, err = l.backUp(dir, 1)
	require.ErrorContains(t, err, "has no keys")
	require.Len(t, namesIn(t, dir), 3)
}

// Redis 7.0 gives a snapshot that begins in the first milliseconds of a second the previous second.
//
// Rule: M-48.
func TestSnapshotAtTheStartOfASecondIsCurrent(t *testing.T) {
	second := time.Unix(1_800_000_000, 0)
	require.False(t, predates(second.Unix()-1, second.Add(time.Millisecond)))
	require.False(t, predates(second.Unix(), second.Add(999*time.Millisecond)))
	require.True(t, predates(second.Unix()-1, second.Add(500*time.Millisecond)))
}

// Rule: M-40.
func TestBackupRefusesBadPathsAndLogins(t *testing.T) {
	l := newGroup(t, 0)
	for reason, path := range map[string]string{"not a directory": filepath.Join(l.bed.Dir, "missing") + "/", "not a regular file": os.DevNull} {
		_, err := l.backUp(path, 0)
		require.ErrorContains(t, err, reason)
	}
	_, err := l.open().BackUp(t.Context(), failingWriter{})
	require.ErrorIs(t, err, io.ErrClosedPipe)
	l.master().do("CONFIG", "SET", "requirepass", "secret")
	_, err = l.backUp(l.bed.Dir, 0)
	require.ErrorContains(t, err, "--instance-user")
	l.options.ServerLogin.Password = "secret"
	_, err = l.backUp(l.bed.Dir, 0)
	require.NoError(t, err)
}

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// With ip_nonlocal_bind, every address can be bound.
//
// Rule: M-48.
func TestLastCopyIsThatOfThisHostsServer(t *testing.T) {
	l := newGroup(t, 0)
	require.False(t, (&server{address: "192.0.2.1:6379"}).hasLocalIP())
	g := l.open()
	local, err := findLocal(t.Context(), g.servers)
	require.NoError(t, err)
	require.NoError(t, local.refresh(t.Context()))
	local.config["dbfilename"] = l.file("unrelated.rdb", withChecksum("REDIS0009\xff"))
	require.ErrorContains(t, local.copySnapshot(t.Context(), &snapshotWriter{Writer: io.Discard}), "older than the snapshot")
}

// Rule: M-40.
func TestCountDescribesTheFile(t *testing.T) {
	info := reply.Fields{"db0": "keys=1000", "db2": "keys=900", "db5": "keys=7"}
	for file, want := range map[string]int64{"\xff": 0, "\xfe\x02\xfb\x03\x00": 10, "\xf0": 1907} {
		var c checker
		_, _ = c.Write([]byte("REDIS0010" + file))
		require.Equal(t, want, c.keys(info), "%q", file)
	}
}

// Rule: M-40.
func TestDamagedSnapshotIsNotABackup(t *testing.T) {
	good := withChecksum("REDIS0009\x00\x01k\x01v\xff")
	g := &Group{Options: Options{Progress: func(string) {}}}
	for reason, content := range map[string][]byte{
		"is empty": nil, "not an RDB": bytes.ToLower(good), "is truncated": good[:len(good)-1], "is corrupt": bytes.Replace(good, []byte("k"), []byte("x"), 1),
	} {
		_, err := g.verified(io.Discard, func(out *snapshotWriter, _ *Backup) error {
			_, err := out.Write(content)
			return err
		})
		require.ErrorContains(t, err, reason)
	}
}

// Rule: M-47.
func TestFullDiskCostsOnlyOldBackups(t *testing.T) {
	for _, tc := range []struct {
		name    string
		keep    int
		attempt written
		failure error
		left    string
	}{
		{"full disk", 9, written{isComplete: true}, errDiskSpace, "c d"},
		{"without --keep", 0, written{isComplete: true}, errDiskSpace, "a b c d"},
		{"last copy", 9, written{}, errDiskSpace, "a b c d"},
		{"other failure", 1, written{isComplete: true}, io.EOF, "a b c d"},
		{"larger than the disk", 9, written{bytes: 1 << 60, isComplete: true}, errDiskSpace, "a b c d"},
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq("a b c d") {
			require.NoError(t, os.Mkdir(filepath.Join(dir, name), 0o700))
		}
		list := func() (all []retention.Backup, _ error) {
			for _, name := range namesIn(t, dir) {
				all = append(all, retention.Backup{Path: filepath.Join(dir, name)})
			}
			return all, nil
		}
		g := &Group{Options: Options{Notice: func(string) {}}}
		_, err := g.store(shelf{dir, list}, tc.keep, func() (written, error) { return tc.attempt, tc.failure })
		require.ErrorIs(t, err, tc.failure, tc.name)
		require.Equal(t, tc.left, strings.Join(namesIn(t, dir), " "), tc.name)
	}
}

// Rule: M-40, M-41.
func TestWritersLeaveRoomForTheServer(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	defer file.Close()
	const larger = 1 << 60
	_, err = (&sparingWriter{file: file, written: larger}).Write([]byte("x"))
	require.ErrorIs(t, err, errDiskSpace)
	require.ErrorIs(t, (&spool{data: file, size: larger}).checkRoom(), errDiskSpace)
}

// Rule: M-42.
func TestCopyEndsOnlyWhenItIsStored(t *testing.T) {
	target, now := position{"new", 10}, time.Now()
	for changes, want := range map[string]string{
		"":                          "",
		"master_repl_offset:9":      "behind",
		"master_replid:old":         "does not replicate",
		"loading:1":                 "is loading",
		"master_sync_in_progress:1": "repeats its full sync",
		"aof_rewrite_in_progress:1": "is writing",
		"aof_rewrite_scheduled:1":   "about to write",
		"aof_enabled:1 aof_last_bgrewrite_status:err": "cannot write",
	} {
		info := "master_link_status:up master_replid:new master_repl_offset:10 " + changes
		c := copying{activeAt: now.Add(-2 * stallLimit), attempts: maxAttempts}
		s := &server{info: reply.Fields{}}
		for field := range strings.FieldsSeq(info) {
			name, value, _ := strings.Cut(field, ":")
			s.info[name] = value
		}
		doing, err := c.step(s, nil, target, now)
		got := strings.TrimSuffix(fmt.Sprint(doing, errors.Join(err)), "<nil>")
		require.Contains(t, got, want)
		require.Equal(t, want == "", got == "", got)
	}
}

// Rule: M-40, M-48.
func TestBackupAvoidsAnOutdatedReplica(t *testing.T) {
	l := newGroup(t, 2)
	master, detached := l.master(), l.servers[1]
	master.do("SET", "a", "1")
	l.until(func() bool { return len(detached.keys()) == 1 })
	detached.do("REPLICAOF", "NO", "ONE")
	master.do("SET", "b", "1")
	g := l.open()
	require.NoError(t, g.master().refresh(t.Context()))
	err := g.servers[1].download(t.Context(), g.master().position(), &snapshotWriter{Writer: io.Discard})
	require.ErrorIs(t, err, errOlderSnapshot)
	syncs := detached.info()["sync_full"]
	b, err := g.BackUp(t.Context(), io.Discard)
	require.NoError(t, err)
	require.Equal(t, l.servers[2].Addr(), b.Server)
	require.Equal(t, syncs, detached.info()["sync_full"], "it has not been made to fork")

	master.Kill()
	l.until(func() bool { return l.servers[2].info()["master_link_status"] == "down" })
	b, err = l.open().BackUp(t.Context(), io.Discard)
	require.NoError(t, err)
	require.Contains(t, b.MayLack, "may be newer")
}

// Rule: M-42.
func TestOnlyThisHostsServerIsLocal(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "s")
	l := newGroup(t, 0, "unixsocket "+socket)
	// A pod's server announces the address of a Service.
	login := survey.Options{Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, l.master().Addr())
	}}
	pod := newServer("192.0.2.1:6379", login)
	defer pod.client.Close()
	require.NoError(t, pod.refresh(t.Context()))
	_, err := findLocal(t.Context(), []*server{pod})
	require.NoError(t, err)
	pod.info["run_id"] = "another"
	_, err = findLocal(t.Context(), []*server{pod})
	require.ErrorContains(t, err, "run this command on the host")
}
