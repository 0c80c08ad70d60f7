package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/outage"
	"gosentinel/sentinel/status"
)

// Rule: O-24a.
func TestSwitchTimeIsConstant(t *testing.T) {
	w := alone(t, 1)
	m := w.promote()
	want := status.Moment(w.now.Wall)
	require.Equal(t, 7000, m.addr.Port)

	// The two clocks are rounded differently, and the wall clock can be set.
	for _, shiftMS := range []int64{0, 1, -1, 3_600_000} {
		w.advance(300 * time.Microsecond)
		w.now.Wall += shiftMS
		w.put(Tick{})
		require.Equal(t, want, w.c.overview(m).SwitchedAt)
	}
}

// Prometheus treats a decrease as a restart, and then counts the whole value again.
//
// Rule: O-24a.
func TestTiltTimeIncludesARestartedTilt(t *testing.T) {
	w := newWires(t, watched("mm", "10.0.0.1", 6379, 2))
	w.advance(3 * time.Second)
	w.put(Tick{})
	w.pass(5 * time.Second)
	w.advance(3 * time.Second)
	w.put(Tick{})
	v := w.c.Vitals()
	require.EqualValues(t, 2, v.Tilts)
	require.Equal(t, 8*time.Second, v.TiltTime+v.TiltSince)
}

// Rule: O-24b.
func TestFailedPromotionCountsWhileTheMasterIsDown(t *testing.T) {
	w := alone(t, 1)
	m := w.c.masters[0]
	w.saved()
	require.Equal(t, stateWaitPromotion, m.failover.state)
	require.Zero(t, w.c.overview(m).Failovers)

	w.c.abandonPromotion(m, "it rejected the command")
	require.True(t, m.sdown)
	require.Equal(t, status.FailoverCounts{Failed: 1}, w.c.overview(m).Failovers)
}

// Rule: O-24b.
func TestFirstElectionOfANewGroupIsNoFailedFailover(t *testing.T) {
	w := alone(t, 1)
	m := w.c.masters[0]
	m.openReport = outage.Open(w.c.now.Mono, outage.Start{IsStartup: true})
	w.c.abortWithoutReplica(m)
	require.Zero(t, w.c.overview(m).Failovers)
}

// Rule: O-24b.
func TestSplitVoteIsNoFailedFailover(t *testing.T) {
	w := alone(t, 1)
	m := w.c.masters[0]
	w.c.endLostElection(m)
	require.Zero(t, w.c.overview(m).Failovers)
}

// Rule: O-24b.
func TestSwitchByAPeerOutdatesTheOwnDuration(t *testing.T) {
	w := alone(t, 1)
	w.advance(40 * time.Millisecond)
	m := w.promote()
	led := w.c.overview(m).Failovers
	require.EqualValues(t, 1, led.Switched)
	require.True(t, led.LedLast)
	require.True(t, led.Measured)
	require.GreaterOrEqual(t, led.Duration, 40*time.Millisecond)

	w.c.publishPeerSwitch(m, endpointText{"10.0.0.1", 6379})
	require.Equal(t, status.FailoverCounts{Switched: 2, Unplanned: 1, Measured: true, Duration: led.Duration}, w.c.overview(m).Failovers)
}

// The Sentinels also hold an election without an outage, to record a switch that a cluster has made.
//
// Rule: O-24b.
func TestSplitVoteWithoutAnOutageFailsOnlyARequest(t *testing.T) {
	for kind, want := range map[attempt.Kind]uint64{attempt.Automatic: 0, attempt.Adoption: 0, attempt.Dispute: 0, attempt.Manual: 1, attempt.Coordinated: 1} {
		w := alone(t, 1)
		m := w.c.masters[0]
		m.sdown, m.failover.kind = false, kind
		w.c.endLostElection(m)
		require.Equal(t, want, w.c.overview(m).Failovers.Failed, kind)
	}
}

// Rule: O-37.
func TestMissedSwitchHasNoTime(t *testing.T) {
	for name, tc := range map[string]struct {
		before  func(w *wires, m *master)
		hasTime bool
	}{
		"restarted":          {func(*wires, *master) {}, false},
		"saw the old master": {func(w *wires, m *master) { m.copies.servedAt = w.now.Mono }, true},
		"voted":              {func(_ *wires, m *master) { m.ballot.Epoch = 3 }, true},
	} {
		w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
		m := w.c.byName["mm"]
		tc.before(w, m)
		w.do("PUBLISH", helloChannel, helloOf(0, 3, "10.0.0.2,7000", 3))
		require.Equal(t, 7000, m.addr.Port, name)
		require.Equal(t, tc.hasTime, w.c.overview(m).SwitchedAt != 0, name)

		w.do("PUBLISH", helloChannel, helloOf(0, 4, "10.0.0.1,6379", 4))
		require.NotZero(t, w.c.overview(m).SwitchedAt, name)
	}
}

// Rule: O-37a.
func TestReportingPeers(t *testing.T) {
	w := newWires(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 3))
	peers := w.c.byName["mm"].peers // the third runs Redis Sentinel
	peers[0].link.isGosentinel, peers[1].link.isGosentinel, peers[1].sdown = true, true, true
	want := map[string]string{peers[0].runID: "10.0.0.3:26379"}
	require.Equal(t, want, w.c.ReportingPeers("mm"))
	require.Equal(t, want, w.c.ReportingPeers(""))
	require.Empty(t, w.c.ReportingPeers("other"))
}
