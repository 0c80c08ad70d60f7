package transfer

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/reply"
)

// interruptRestore stops a restore of the key "restored" just before its promotion.
func (l *lab) interruptRestore() (Input, Restore) {
	in := l.aof("SET restored 1")
	l.at("Saved the present data", func() { l.script("MASTER", reply.Fields{"port": "1"}) })
	interrupted, err := l.restoreWith(l.t.Context(), matching(""), in)
	require.ErrorContains(l.t, err, "The restore is incomplete")
	l.script("MASTER", l.master().entry())
	return in, interrupted
}

// Rule: M-42.
func TestUndoOfARepeatHasTheWritesInBetween(t *testing.T) {
	l := newGroup(t, 0)
	l.options.CommandOptions = " --profile prod"
	for _, isDownAgain := range []bool{false, true} {
		in, interrupted := l.interruptRestore()
		l.master().do("REPLICAOF", "NO", "ONE")
		l.master().do("SET", "between", "1")
		if isDownAgain {
			l.master().do("REPLICAOF", "127.0.0.1", "1")
		}
		repeated := l.restores(in.Path, matching(""))
		require.Equal(t, interrupted.Backup, repeated.EarlierBackup)
		require.Equal(t, "gosentinel restore m "+repeated.Backup+" --profile prod", repeated.Undo)
		l.restores(repeated.Backup, matching("*"))
		require.Contains(t, l.master().keys(), "between")
	}
}

// Rule: M-42, M-43.
func TestOperatorsMaintenanceContinues(t *testing.T) {
	l := newGroup(t, 0)
	begin := func(remaining time.Duration) {
		l.script("MAINTENANCE", reply.Fields{"maintenance": "yes", "remaining-ms": strconv.FormatInt(remaining.Milliseconds(), 10)})
	}
	requireContinued := func() {
		t.Helper()
		require.True(t, strings.HasSuffix(l.takeCalls(), "MAINTENANCE OFF, MAINTENANCE ON"))
		l.mu.Lock()
		defer l.mu.Unlock()
		require.InDelta(t, time.Hour.Seconds(), l.maintenanceSeconds, 5*patience.Seconds())
	}
	begin(time.Hour)
	l.restores(l.aof("SET a 1").Path, matching(""))
	requireContinued()

	source := Source{Address: l.start("old").Addr(), Replace: true}
	l.imports(source, start)
	l.imports(source, finish)
	requireContinued()

	in, _ := l.interruptRestore()
	require.Contains(t, l.output(), "your maintenance mode ends early")
	// The first is what an import leaves on a group that is down, and the second what a restore leaves.
	for _, remaining := range []time.Duration{importLease, restoreLease} {
		begin(remaining)
		l.restores(in.Path, matching(""))
		require.True(t, strings.HasSuffix(l.takeCalls(), "MAINTENANCE OFF"))
	}
}

// Rule: M-43.
func TestAbortAfterAllServersHaveRestarted(t *testing.T) {
	l := newGroup(t, 0)
	old := l.start("old", "min-replicas-to-write 1000000")
	source := Source{Address: old.Addr()}
	l.script("MAINTENANCE", reply.Fields{"maintenance": "yes"})
	l.refusesImport("run: gosentinel maintenance off m", source, abort)
	require.Empty(t, l.takeCalls())

	l.master().do("REPLICAOF", "127.0.0.1", "1")
	l.script("MASTER", reply.Fields{"flags": "s_down,o_down,master"})
	l.at("waiting for the Sentinels", func() { l.script("MASTER", l.master().entry()) })
	require.Equal(t, Aborted, l.imports(source, abort).State)
	require.Equal(t, "MAINTENANCE OFF", l.takeCalls())
	require.Contains(t, l.output(), "CONFIG SET min-replicas-to-write 0")
}

// Rule: M-43.
func TestReplicaWaitsForAFewSavesOfItsSource(t *testing.T) {
	for _, field := range []string{"rdb_bgsave_in_progress", "aof_rewrite_in_progress"} {
		now := time.Now()
		c, replica, source := copying{activeAt: now}, &server{}, &server{address: "source:1"}
		poll := func(isSaving string, after time.Duration) (string, error) {
			source.info, now = reply.Fields{field: isSaving}, now.Add(after)
			return c.step(replica, source, position{replID: "new"}, now)
		}
		for range maxAttempts {
			doing, err := poll("1", 10*stallLimit)
			require.NoError(t, err)
			require.Contains(t, doing, "source:1 has saved")
			_, err = poll("0", time.Second)
			require.NoError(t, err)
		}
		_, err := poll("1", stallLimit)
		require.ErrorIs(t, err, errNotReplicating)
	}
}

// Rule: M-41.
func TestTemporaryServerIsTheRunningProgramAfterAnUpgrade(t *testing.T) {
	if runtime.GOOS != "linux" {
		return // the program of a process is read from /proc
	}
	l := newLab(t)
	program, err := exec.LookPath(l.bed.Programs.Redis)
	require.NoError(t, err)
	content, err := os.ReadFile(program)
	require.NoError(t, err)
	installed := l.file("bin/redis-server", content)
	require.NoError(t, os.Chmod(installed, 0o700))
	// A relocatable build finds its libraries beside its directory.
	require.NoError(t, os.Symlink(filepath.Join(filepath.Dir(program), "..", "lib"), filepath.Join(l.bed.Dir, "lib")))
	// A concurrent fork can briefly keep the new file open for writing.
	l.until(func() bool { return exec.Command(installed, "--version").Run() == nil })
	l.bed.Programs.Redis = installed
	l.startGroup(0)

	require.NoError(t, os.Rename(l.file("upgrade", []byte("not this server")), installed))
	l.restores(l.aof("SET a 1").Path, matching("*"))
	require.Equal(t, []string{"a"}, l.master().keys())
}
