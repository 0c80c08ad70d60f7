package daemon

import (
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/testkit/memdisk"
)

const testDraft = testConf + ".gosentinel-draft"

// predicting returns a voting core that predicts its first vote while the flag is set.
func predicting() (*testCore, *atomic.Bool) {
	core, imminent := &testCore{}, &atomic.Bool{}
	voting(core)
	core.expected = func() (conf.State, bool) {
		return conf.State{MyID: strings.Repeat("a", 40), CurrentEpoch: 1}, imminent.Load() && core.seq == 0
	}
	return core, imminent
}

// Rule: E-40, R-27.
func TestDraftedVoteWaitsOnlyForTheDirectory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, imminent := predicting()
		w := newWorld(t, core, nil)
		w.start(t)
		imminent.Store(true)
		time.Sleep(2 * draftPeriod)
		synctest.Wait()
		require.Contains(t, w.disk.Synced(testDraft), "sentinel current-epoch 1\n")
		require.Equal(t, "port 1\n", w.disk.Content(testConf))
		require.Empty(t, core.seen(), "a draft is not a completed write")

		flushes, release := w.disk.Count("sync"), make(chan struct{})
		w.disk.SetFault(func(op, _ string) error {
			if op == "syncdir" {
				<-release
			}
			return nil
		})
		w.request(1, "VOTE")
		synctest.Wait()
		require.Empty(t, w.front.take(), "the rename is not durable yet")
		close(release)
		synctest.Wait()
		require.Equal(t, []string{"respond 1 yes"}, w.front.take())
		require.Contains(t, w.disk.Synced(testConf), "sentinel current-epoch 1\n")
		require.Equal(t, flushes, w.disk.Count("sync"))
	})
}

// Rule: R-27.
func TestUnusedDraftIsRemoved(t *testing.T) {
	for name, end := range map[string]func(w *world, imminent *atomic.Bool){
		"master recovers": func(_ *world, imminent *atomic.Bool) { imminent.Store(false) },
		"shutdown":        func(w *world, _ *atomic.Bool) { w.stop() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				core, imminent := predicting()
				imminent.Store(true)
				w := newWorld(t, core, nil)
				w.start(t)
				require.Equal(t, []string{testConf, testDraft}, w.disk.Names())
				end(w, imminent)
				time.Sleep(2 * draftPeriod)
				synctest.Wait()
				require.Equal(t, []string{testConf}, w.disk.Names())
				require.Equal(t, "port 1\n", w.disk.Content(testConf))
			})
		})
	}
	t.Run("start after a crash", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, &testCore{}, func(o *nodeOptions) {
				_, err := o.disk.(*memdisk.Disk).Open(testDraft, os.O_CREATE, 0o644)
				require.NoError(t, err)
			})
			w.start(t)
			require.Equal(t, []string{testConf}, w.disk.Names())
		})
	})
}

// Rule: R-27.
func TestStalledDraftDoesNotBlockTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, imminent := predicting()
		w := newWorld(t, core, nil)
		w.start(t)
		release := make(chan struct{})
		w.disk.SetFault(func(op, _ string) error {
			if op == "sync" {
				<-release
			}
			return nil
		})
		imminent.Store(true)
		time.Sleep(10 * draftPeriod)
		w.request(1, "VOTE")
		ticks := core.ticked()
		time.Sleep(time.Second)
		synctest.Wait()
		stalledTicks, stalledReplies := core.ticked()-ticks, w.front.take()
		close(release)
		synctest.Wait()
		require.GreaterOrEqual(t, stalledTicks, 9)
		require.Empty(t, stalledReplies)
		require.Equal(t, []string{"respond 1 yes"}, w.front.take())
	})
}
