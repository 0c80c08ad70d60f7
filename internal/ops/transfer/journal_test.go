package transfer

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/data/journal"
	"gosentinel/internal/rules/timeline"
)

// Rule: M-83, M-86.
func TestOnlyAFlushGetsACommand(t *testing.T) {
	l := newGroup(t, 0, append([]string{"rename-command FLUSHDB wipe"}, journalLines...)...)
	master := l.master()
	_, err := l.open().List(t.Context(), "", 1)
	require.ErrorContains(t, err, "has no journal")
	inTwo := func(script string) { master.do("EVAL", "redis.call('SELECT', 2) "+script, "0") }
	seconds := master.record(
		func() { inTwo("redis.call('MSET', 'cart:1', 1, 'cart:2', 1, 'cart:3', 1)") },
		func() {
			inTwo("redis.call('DEL', 'cart:1') redis.call('wipe')")
			master.do("SET", "cart:later", "1")
			master.do("SWAPDB", "5", "6")
		},
	)
	listing, err := l.open().List(t.Context(), "cart:*", 1)
	require.NoError(t, err)
	var rows []string
	at := map[string]time.Time{} // on a busy machine, a step can span two seconds
	before := map[string]string{}
	for _, e := range listing.Events {
		before[e.Command] = e.Before
		at[e.Command] = e.At
		rows = append(rows, strings.TrimSpace(e.Command+" "+e.Undo))
	}
	undo := fmt.Sprintf("FLUSHDB gosentinel restore m --at %s --keys 'cart:*' --db 2", before["DEL"]) // the script begins with it
	require.ElementsMatch(t, []string{"MSET", "DEL", undo, "SET", "SWAPDB"}, rows)
	require.Len(t, listing.Deletions, 1)
	require.Equal(t, DeletionRun{at["DEL"], at["DEL"], 1, before["DEL"], listing.Deletions[0].first}, listing.Deletions[0])

	for k, want := range []int64{3, 1} {
		l.options.Moment = &Moment{At: seconds[k]}
		b, err := l.backUp(l.bed.Dir, 0)
		require.NoError(t, err)
		require.Equal(t, want, b.Keys)
		require.Contains(t, b.File, "m-at-")
	}
	l.options.Moment = &Moment{At: seconds[0] - 60}
	l.refuses("does not have.*first second after", matching("*"), Input{})
	master.Kill()
	_, err = l.backUp(l.bed.Dir, 0)
	require.ErrorContains(t, err, "this host's server must be running")
}

// The rewrite puts the end of the second into a period whose base file follows the flushes.
//
// Rule: M-82, M-83, M-86.
func TestPositionsSeparateTheCommandsOfOneSecond(t *testing.T) {
	l := newGroup(t, 0, journalLines...)
	master := l.master()
	master.record(func() {
		master.do("MSET", "a", "1", "b", "1", "c", "1", "d", "1")
		master.do("DEL", "d")
		master.do("FLUSHALL")
		master.do("MSET", "e", "1", "f", "1")
		master.do("EVAL", "redis.call('SET', 'g', 1) redis.call('FLUSHALL')", "0")
		master.do("BGREWRITEAOF")
	})
	listing, err := l.open().List(t.Context(), "d", 5)
	require.NoError(t, err)
	positions := []string{listing.Deletions[0].Before}
	for _, e := range listing.Events {
		if e.IsFlush {
			require.Equal(t, "gosentinel restore m --at "+e.Before+" --keys d", e.Undo+e.Advice)
			positions = append(positions, e.Before)
		}
	}
	require.Len(t, positions, 3)
	files := map[string]bool{}
	for k, want := range []int64{4, 3, 2} {
		position, err := timeline.ParsePosition(positions[k], time.Now())
		require.NoError(t, err)
		l.options.Moment = &Moment{At: position.At, Before: &position}
		b, err := l.backUp(l.bed.Dir, 0)
		require.NoError(t, err)
		require.Equal(t, want, b.Keys)
		require.Equal(t, positions[k], b.Before)
		files[b.File] = true
	}
	require.Len(t, files, 3)
	l.options.Moment.At -= 60 // a recent position is awaited
	l.options.Moment.Before.At -= 60
	l.refuses("does not have the position.*only on the host that has printed it", matching("*"), Input{})
}

// Rule: M-86.
func TestRunOfDeletionsKeepsItsBeginning(t *testing.T) {
	var l Listing
	for _, at := range []timeline.Second{1, 10, 11, 11, 12, 20} {
		l.addDeletion(journal.Event{At: at, Command: "UNLINK", Count: 100}, 2)
		l.addDeletion(journal.Event{At: at + 1, Command: "INCR", Count: 1}, 2)
	}
	require.Equal(t, []DeletionRun{
		{From: time.Unix(10, 0), To: time.Unix(12, 0), Keys: 400, first: journal.Event{At: 10, Command: "UNLINK", Count: 100}},
		{From: time.Unix(20, 0), To: time.Unix(20, 0), Keys: 100, first: journal.Event{At: 20, Command: "UNLINK", Count: 100}},
	}, l.Deletions)
}

// Rule: M-82.
func TestOnlyTheConfirmedMasterIsExact(t *testing.T) {
	master := timeline.Period{Master: true, From: 1e6, Until: 9e6, Confirmed: 9e6}
	unconfirmed, replica := timeline.Period{Master: true, From: 1e6, Until: 9e6}, timeline.Period{From: 1e6, Until: 9e6}
	elsewhere := map[string]timeline.Summary{"other": timeline.Summarize([]timeline.Period{master})}
	for reason, tc := range map[string]struct {
		period   timeline.Period
		journals map[string]timeline.Summary
	}{
		"was a replica.*on the host of other": {replica, elsewhere},
		"did not confirm.*No other server":    {unconfirmed, nil},
		"both own and other":                  {master, elsewhere},
	} {
		g, periods := &Group{Options: Options{Name: "m"}, journals: tc.journals}, []timeline.Period{tc.period}
		_, _, err := g.judge("own", periods, Moment{At: 4})
		require.Error(t, err)
		require.Regexp(t, reason, err.Error())
		undo, advice := g.undoOf("own", periods, journal.Event{At: 5, Command: "FLUSHALL"}, Moment{At: 4, Approximate: true}, "")
		require.Equal(t, fmt.Sprintf("gosentinel restore m --at %s --keys '*' --approximate", timeline.Second(4)), undo)
		require.Contains(t, advice, "lacks the earlier writes of that second")
	}
	undo, advice := (&Group{}).undoOf("own", nil, journal.Event{At: 5, Command: "FLUSHALL"}, Moment{At: 4, Approximate: true}, "")
	require.Empty(t, undo)
	require.Contains(t, advice, "does not have")
}
