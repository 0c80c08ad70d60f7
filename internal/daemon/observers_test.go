package daemon

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/daemon/history"
	"gosentinel/internal/daemon/metrics"
	"gosentinel/internal/daemon/observer"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/status"
)

// funcSink calls itself with the kind of each update.
type funcSink func(kind string)

func (f funcSink) Event(event.Event)     { f("event") }
func (f funcSink) Report(*status.Report) { f("report") }
func (f funcSink) Gap()                  { f("gap") }

// Rule: O-7a.
func TestObserverPanicsDoNotStopTheLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core := &testCore{step: func(_ sentinel.Stamp, in sentinel.Input) []sentinel.Effect {
			if _, ok := in.(sentinel.Request); !ok {
				return nil
			}
			return []sentinel.Effect{
				{Action: sentinel.Emit{Event: event.Event{Name: "+sdown", Level: event.LevelNotice}}},
				{Action: sentinel.KeepReport{Report: &status.Report{Result: "switched"}}},
				{Action: sentinel.SetLogLevel{Level: "debug"}},
			}
		}}
		w := newWorld(t, core, func(o *nodeOptions) {
			o.Watcher = funcSink(func(string) { panic("broken") })
			o.Metrics = &metrics.Process{} // has no counters, so every method panics
		})
		w.start(t)
		w.request(1, "X")
		synctest.Wait()
		require.Equal(t, "debug", w.level, "the effect after the panics was carried out")
		require.Equal(t, 1, strings.Count(strings.Join(w.log.Take(), "\n"), "Internal error in metrics or event reporting"))

		queries := newLookout(w.node, nil)
		require.ErrorIs(t, queries.Look(context.Background(), func(*sentinel.Core) { panic("broken") }), observer.ErrPanicked)
		require.NoError(t, queries.Look(context.Background(), func(*sentinel.Core) {}))
		w.level = ""
		w.request(2, "X")
		synctest.Wait()
		require.Equal(t, "debug", w.level)
		require.Empty(t, w.exits)
	})
}

// Rule: O-7a, O-28.
func TestStalledObserverDropsUpdatesAndReportsAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		var got []string
		feed := newEventFeed(funcSink(func(kind string) { <-release; got = append(got, kind) }), slog.New(slog.DiscardHandler))
		defer feed.queue.Close()
		feed.report(&status.Report{})
		synctest.Wait()
		for range maxPendingUpdates + 10 {
			feed.event(event.Event{})
		}
		close(release)
		synctest.Wait()
		require.Len(t, got, 1+maxPendingUpdates+1)
		require.Equal(t, "gap", got[len(got)-1])
	})
}

// Rule: O-7a, O-34.
func TestHistoryCommand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		feed := newHistoryFeed(history.New(), slog.New(slog.DiscardHandler))
		defer feed.close()
		ask := func(name string) resp.Value {
			return feed.command([][]byte{nil, nil, []byte(name)}, func(name string) bool {
				if name != "mm" {
					panic("broken")
				}
				return true
			})
		}
		feed.report(&status.Report{ID: "1", Master: "mm"})
		require.Len(t, ask("mm").Elems, 1)
		require.Equal(t, resp.Err("ERR internal error; see the Sentinel log"), ask("other"))
	})
}
