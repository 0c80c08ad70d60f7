package transfer

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/internal/wire/reply"
)

// standInChecker reads files of the form "VCS <aof-base> END". Like Valkey's, it ignores what follows.
const standInChecker = `#!/bin/sh
at='[logical offset 900, physical offset 9]'
grep -q END "$1" || { printf -- '--- RDB ERROR DETECTED ---\n%s Compressed RDB stream did not end cleanly\n' "$at"; exit 1; }
echo "$at AUX FIELD ctime = '1700000000'"
echo "$at AUX FIELD aof-base = '$(head -c 5 "$1" | tail -c 1)'"
printf '%s\n' "$at Selecting DB ID 3" '[offset 900] \o/ RDB looks OK! \o/' '[info] 1 keys read' '[info] 0 already expired'
`

// Rule: M-41.
func TestCheckerJudgesACompressedSnapshot(t *testing.T) {
	const snapshot, base = "VCS 0 END", "VCS 1 END"
	dir, increment := t.TempDir(), string(commands("SET k v"))
	write := func(name, text string) string {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700))
		return filepath.Join(dir, name)
	}
	local := &localServer{
		server: &server{info: reply.Fields{"executable": write("checker", standInChecker)}},
		config: reply.Fields{"dir": dir}, uid: os.Geteuid(), gid: os.Getegid(),
	}
	g := &Group{Options: Options{Progress: func(string) {}, Notice: func(string) {}}}
	for content, reason := range map[string]string{
		snapshot + snapshot: "more data after", snapshot + increment: "more data after", snapshot + "x": "more data after",
		"VCS 0 EN": "truncated, or damaged near byte 9", base: "only one part",
	} {
		_, err := g.stage(t.Context(), local, &Input{Path: write("input", content)})
		require.ErrorContains(t, err, reason, content)
	}

	s, err := g.stage(t.Context(), local, &Input{Path: "-", Stdin: strings.NewReader(snapshot)})
	require.NoError(t, err)
	require.Equal(t, snapshot, string(s.peek(0)))
	require.EqualValues(t, 1700000000, s.madeAt.Unix())
	report, err := local.scan(t.Context(), s.path(spoolName))
	require.NoError(t, err)
	require.EqualValues(t, 4, report.databases)
	s.close()

	write("a.1.base.rdb", base)
	write("a.1.incr.aof", increment)
	write("a.manifest", "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\n")
	s, err = g.stage(t.Context(), local, &Input{Path: dir})
	require.NoError(t, err)
	defer s.close()
	require.Equal(t, increment, string(s.peek(s.commandsAt)))
}

// The server on the PATH cannot read these files, and must be the one that says so.
//
// Rule: M-41, M-48, M-83.
func TestCompressionThatTheServerLacks(t *testing.T) {
	l := newGroup(t, 0, append([]string{"rdbcompression no"}, journalLines...)...)
	unknown := []byte("VCS" + strings.Repeat("\x7f", 40))
	l.refuses("(needs Valkey 9.2|unsupported RDB stream)", Selection{}, Input{Path: l.file("input.rdb", unknown)})

	local, err := findLocal(t.Context(), l.open().servers)
	require.NoError(t, err)
	require.NoError(t, local.refresh(t.Context()))
	local.config[compressionSetting] = "future"
	require.NoError(t, local.copySnapshot(t.Context(), &snapshotWriter{Writer: io.Discard}))
	require.Equal(t, "yes", l.master().do("CONFIG", "GET", compressionSetting).Elems[1].Str)

	require.NoError(t, os.WriteFile(l.master().path("appendonlydir/appendonly.aof.1.base.rdb"), unknown, 0o600))
	l.options.Moment = &Moment{At: l.master().record(func() { l.master().do("SET", "k", "v") })[0]}
	l.refuses("cannot load the file: .*(signature|envelope)", Selection{}, Input{})
}

// Rule: M-40, M-41, M-48, M-49, M-83.
func TestCompressedSnapshotsOfValkey(t *testing.T) {
	for name, test := range map[string]func(*testing.T, *lab){"files": restoreCompressedFiles, "backups": backUpCompressingServer} {
		for _, load := range []string{"disabled", "swapdb"} {
			t.Run(name+"/"+load, func(t *testing.T) {
				programs, found := testbed.FindAtLeast(testbed.ProductValkey, 9, 2)
				if !found {
					tier.NotApplicable(t, "GOSENTINEL_TEST_SERVERS has no Valkey 9.2 or later")
				}
				l := newLabOf(t, programs)
				l.startGroup(1, append([]string{"rdbcompression lz4", "repl-compression yes", "repl-diskless-load " + load}, journalLines...)...)
				l.master().do("DEBUG", "POPULATE", "20000")
				l.master().do("BGREWRITEAOF")
				l.until(func() bool { return l.master().info()["aof_rewrite_in_progress"] == "0" })
				test(t, l)
			})
		}
	}
}

func restoreCompressedFiles(t *testing.T, l *lab) {
	master := l.master()
	seconds := master.record(func() { master.do("SET", "order", "1") }, func() {})
	digest, snapshot := master.do("DEBUG", "DIGEST").Str, master.snapshot()
	require.True(t, isCompressed(snapshot))
	directory := filepath.Join(l.bed.Dir, "copy")
	require.NoError(t, os.CopyFS(directory, os.DirFS(master.path("appendonlydir"))))
	bases, _ := filepath.Glob(directory + "/*.base.rdb") // the pattern is valid
	base, err := os.ReadFile(bases[0])
	require.NoError(t, err)
	damaged := bytes.Clone(snapshot)
	damaged[len(damaged)/2]++
	for reason, content := range map[string][]byte{
		"more data after": slices.Concat(snapshot, commands("SET k v")), "truncated": snapshot[:len(snapshot)-1], "Corrupt": damaged, "only one part": base,
	} {
		l.refuses(reason, Selection{}, Input{Path: l.file("bad.rdb", content)})
	}
	file := l.file("good.rdb", snapshot)
	l.options.Moment = &Moment{At: seconds[0]}
	for _, in := range []Input{{}, {Path: file}, {Path: file, LowMemory: true}, {Path: directory}} {
		master.do("DEL", "order")
		r, err := l.restoreWith(t.Context(), Selection{}, in)
		require.NoError(t, err, in.Path)
		require.EqualValues(t, 20001, r.Keys, in.Path)
		require.Equal(t, in.Path == "", r.MadeAt.IsZero(), in.Path)
		for _, n := range l.servers {
			require.Equal(t, digest, n.do("DEBUG", "DIGEST").Str, in.Path)
		}
		l.options.Moment = nil
	}
	master.do("DEL", "order")
	require.EqualValues(t, 1, l.restores(file, matching("order")).Keys)
}

func backUpCompressingServer(t *testing.T, l *lab) {
	master := l.master()
	l.servers = l.servers[:1] // the replica lacks the populated keys
	requireBackup := func(b Backup, err error) {
		t.Helper()
		require.NoError(t, err)
		require.True(t, b.Verified)
		require.EqualValues(t, 20000, b.Keys)
	}
	for _, isDiskless := range []string{"yes", "no"} {
		master.do("CONFIG", "SET", "repl-diskless-sync", isDiskless)
		requireBackup(l.open().BackUp(t.Context(), io.Discard))
	}
	g := l.open()
	local, err := findLocal(t.Context(), g.servers)
	require.NoError(t, err)
	require.NoError(t, local.refresh(t.Context()))
	requireBackup(g.verified(io.Discard, func(out *snapshotWriter, _ *Backup) error { return local.copySnapshot(t.Context(), out) }))
	require.Equal(t, "lz4", master.do("CONFIG", "GET", compressionSetting).Elems[1].Str)
	l.options.Moment = &Moment{At: master.record(func() { master.do("SET", "key:0", "v") })[0]}
	requireBackup(l.open().BackUp(t.Context(), io.Discard))
}
