package daemon

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/memdisk"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
)

// onDisk has a world begin on a disk that fails so.
func onDisk(fail func(op, name string) error) func(*nodeOptions) {
	return func(o *nodeOptions) { o.disk.(*memdisk.Disk).SetFault(fail) }
}

// Rule: E-45: a start that cannot write its file tells the core so before all
// else, and when it can; a start that can tells nothing. C-91: the file is not
// touched. R-8: it tries again every ten seconds at the latest.
func TestProbeAtStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, &testCore{}, onDisk(memdisk.Failing("create", syscall.ENOSPC)))
		w.start(t)
		require.Equal(t, []sentinel.Input{sentinel.Persisted{Reason: "No space left on device"}}, w.core.seen())
		require.True(t, w.ready)
		time.Sleep(time.Hour)
		w.disk.SetFault(nil)
		time.Sleep(10 * time.Second) // however long it has failed
		require.Equal(t, sentinel.Persisted{}, w.core.seen()[len(w.core.seen())-1])
		require.Equal(t, "port 1\n", w.disk.Content(testConf))
		n := len(w.core.seen())
		time.Sleep(time.Hour)
		require.Len(t, w.core.seen(), n)
	})
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, &testCore{}, nil)
		w.start(t)
		require.Empty(t, w.core.seen())
		require.Equal(t, "port 1\n", w.disk.Content(testConf))
	})
}

// Rule: E-45, E-43: a start on a disk that hangs waits for a second, and goes on
// as one that cannot write its file, also if it has something to write; that waits
// for the disk.
func TestStartOnAHangingDisk(t *testing.T) {
	for _, fresh := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			core := &testCore{}
			voting(core)
			if fresh {
				core.start = []sentinel.Effect{core.change(), {After: 1, Action: sentinel.Respond{ID: 7, Value: resp.Str("ID")}}}
			}
			free, began := make(chan struct{}), time.Now()
			w := newWorld(t, core, onDisk(func(op, _ string) error {
				if op == "sync" {
					<-free
				}
				return nil
			}))
			require.Equal(t, probeTime, time.Since(began))
			w.start(t)
			require.True(t, w.ready)
			require.Equal(t, []sentinel.Input{sentinel.Persisted{Took: probeTime, Reason: errNoAnswer.Error()}}, core.seen())
			w.request(1, "VOTE")
			time.Sleep(time.Minute)
			require.Empty(t, w.front.take())
			close(free)
			synctest.Wait()
			require.Contains(t, w.front.take(), "respond 1 yes")
			require.Contains(t, w.disk.Content(testConf), "sentinel current-epoch")
			// The first result is of a write that has waited for all that time.
			require.Greater(t, core.seen()[2].(sentinel.Persisted).Took, 59*time.Second)
		})
	}
}
