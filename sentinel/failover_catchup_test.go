package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/attempt"
	"gosentinel/sentinel/internal/switchover"
)

// When the master is lost during the wait, a replica that has its last writes is
// promoted instead of a preferred one that lacks them, unless the operator named
// that one. A restarted master is not waited for: its data would replace the replica's.
//
// Rule: G-29.
func TestCatchUpWithoutTheMaster(t *testing.T) {
	for _, tc := range []struct {
		name    string
		fault   func(*master)
		waits   bool
		promote int
	}{
		{"master is up", func(*master) {}, true, 0},
		{"master is down", func(m *master) { m.sdown = true }, false, 1},
		{"master restarted", func(m *master) { m.runID = "another" }, false, 1},
		{"master is down, replica named", func(m *master) { m.sdown, m.failover.manualOptions.to = true, m.replicas[0].addr }, false, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			w := alone(t, 2)
			m, now := w.c.masters[0], w.now.Mono
			m.sdown, m.link.refusals.LastAt, m.proxiedUntil = false, never, now+time.Minute
			m.failover = failover{state: stateSelectSlave, kind: attempt.Manual, stateSince: now}
			m.failover.catchUp = switchover.CatchUp{Target: replication.Position{ReplID: "a", Offset: 100}, RunID: m.runID}
			for k, r := range m.replicas {
				r.info.ReplID, r.info.Offset, r.info.Priority, r.info.LinkUp = "a", int64(50+50*k), 1+k, false
			}
			tc.fault(m)
			require.Equal(t, tc.waits, w.c.awaitCatchUp(m))
			require.Same(t, m.replicas[tc.promote], w.c.decision(m).replica())
		})
	}
}

// Rule: G-28, E-50.
func TestSelectionWaitsLongerForSlowServers(t *testing.T) {
	w := alone(t, 1)
	m, now := w.c.masters[0], w.now.Mono
	m.failover = failover{state: stateSelectSlave, stateSince: now, forced: true}
	wait, r := &m.failover.catchUp, m.replicas[0]
	wait.Target = replication.Position{ReplID: "a", Offset: 100}
	r.info.ReplID, r.info.Offset = "a", 50
	wait.RecordProgress(&r.info, now)
	wait.RecordProgress(&r.info, now+time.Second)
	require.Equal(t, now+2*time.Second, w.c.selectEnd(m), "replication has stalled")

	r.info.Offset++
	wait.RecordProgress(&r.info, now+time.Second)
	require.Equal(t, now+3*time.Second, w.c.selectEnd(m), "the replica is catching up")

	*wait = switchover.CatchUp{}
	m.sdown = true
	w.c.markFailed(m, w.c.self())
	require.Equal(t, now+4*time.Second, w.c.selectEnd(m), "an earlier attempt has failed")
}
