package sentinel

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The ping clocks pause during this Sentinel's own stall, so that it causes no timeout.
//
// Rule, W-20.
func TestOwnStallCausesNoTimeout(t *testing.T) {
	w := newWires(t, down(watched("mm", "10.0.0.1", 6379, 2), time.Second))
	w.pass(tickPeriod)
	w.up(6379, false)
	w.pong(6379)
	w.pass(200 * time.Millisecond)
	m := w.c.masters[0]
	require.True(t, m.link.pings.IsPending)
	w.advance(1500 * time.Millisecond)
	w.put(Tick{})
	require.False(t, m.sdown)
	require.False(t, w.c.tilt)
	w.pong(6379)
	w.pass(900 * time.Millisecond)
	require.False(t, m.sdown)
}

// A Sentinel that stalls repeatedly, as on an overloaded host, still detects failures. Rule: R-18.
func TestStallsDoNotBlind(t *testing.T) {
	w := newWires(t, down(watched("mm", "10.0.0.1", 6379, 2), time.Second))
	w.pass(tickPeriod)
	m := w.c.masters[0]
	for range 20 {
		w.advance(500 * time.Millisecond)
		w.put(Tick{})
	}
	require.True(t, m.sdown)
}

// INFO counts every +tilt, including one that restarts a TILT.
//
// Rule: B-801, K-3.
func TestTiltsAreCounted(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
	for n, wait := range []time.Duration{3 * time.Second, 3 * time.Second, time.Minute} {
		w.advance(wait)
		require.Contains(t, told(w.step(Tick{})), "# +tilt #tilt mode entered")
		require.Contains(t, w.c.infoText(), fmt.Sprintf("\r\nsentinel_total_tilt:%d\r\n", n+1))
	}
}

// Votes that are counted after a TILT, when the election has expired, elect no leader. The next attempt may start
// soon. Rule: E-31, E-34, S-4.
func TestVotesThatComeTooLate(t *testing.T) {
	w := alone(t, 1)
	m := w.c.masters[0]
	require.Equal(t, stateWaitStart, m.failover.state)
	w.advance(15 * time.Second)
	w.put(Tick{})
	require.True(t, w.c.tilt)
	w.saved()
	var events []string
	for w.c.tilt {
		w.advance(tickPeriod)
		events = append(events, told(w.step(Tick{}))...)
	}
	require.Contains(t, events, "# -failover-abort-not-elected master mm 10.0.0.1 6379")
	require.NotContains(t, events, "# +elected-leader master mm 10.0.0.1 6379")
	require.Equal(t, stateNone, m.failover.state)
	require.LessOrEqual(t, m.election.PauseUntil, w.now.Mono+time.Second)
}
