package commit

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func replicaInfo(offset int64) string {
	return fmt.Sprintf("role:slave\r\nmaster_link_status:up\r\nslave_repl_offset:%d\r\nmaster_replid:%s\r\n", offset, replID)
}

// read returns the probe of a read that the master has just executed after a write.
func (g *group) read() *Probe {
	g.offset += 30
	p := g.NewProbe(g.now, true)
	g.Measure(p, g.now, g.infoText(), false)
	return p
}

func (g *group) query() Query {
	q, isDue := g.QueryDue(g.now, true)
	require.True(g.t, isDue)
	return q
}

// Rule: SY-30.
func TestWhichReplicaConfirmsARead(t *testing.T) {
	good := replicaInfo(1030)
	for name, c := range map[string]struct {
		runID, info string
		confirms    bool
	}{
		"a member":            {"a", good, true},
		"one byte behind":     {"a", replicaInfo(1029), false},
		"not a member":        {"b", good, false},
		"the master":          {"m", good, false},
		"another history":     {"a", strings.Replace(good, replID, otherReplID, 1), false},
		"during a full sync":  {"a", strings.Replace(good, ":up", ":down", 1), false},
		"no longer a replica": {"a", strings.Replace(good, "role:slave", "role:master", 1), false},
		"an error":            {"a", "-LOADING", false},
	} {
		g := newGroup(t)
		p := g.read()
		g.Attest(g.query(), c.runID, g.now, c.info)
		require.Equal(t, c.confirms, g.Covers(p), name)
	}
}

// Rule: SY-30.
func TestAReadNeedsKReplicasUnderOneRecord(t *testing.T) {
	g := newGroup(t)
	g.Follow(recordOf(2, 2, "a", "b", "c"))
	p, old := g.read(), g.query()
	attest := func(q Query, runID string) bool { return g.Attest(q, runID, g.now, replicaInfo(g.offset)) }
	require.False(t, attest(old, "a"))
	require.False(t, attest(old, "a"), "the same replica again")

	g.Follow(recordOf(3, 2, "a", "b", "c"))
	require.False(t, attest(old, "c"))
	g.read()
	q := g.query()
	require.False(t, attest(q, "b"), "a and c were queried under the previous record")
	require.False(t, g.Covers(p))
	require.True(t, attest(q, "a"))
	require.Equal(t, AwaitLease, g.Release(1, p, false))
	require.Equal(t, Pass, g.Release(1, p, true))
}

// Rule: SY-30.
func TestWhenAReadNeedsAQueryOrABarrier(t *testing.T) {
	g := newGroup(t)
	g.offset += 30
	early := g.NewProbe(g.now, false)
	g.Measure(early, g.now, g.infoText(), false)
	_, isDue := g.QueryDue(g.now, true)
	require.False(t, isDue, "a barrier has left with that probe")
	require.Zero(t, g.BarrierAt(early, true))
	require.Zero(t, g.BarrierAt(nil, true))
	require.Greater(t, g.BarrierAt(g.NewProbe(g.now, true), false), g.now, "its reply is on the way")

	p := g.read()
	g.query()
	_, isDue = g.QueryDue(g.now, true)
	require.False(t, isDue, "one is in flight")
	for repeat := range maxRepeats + 1 {
		_, isDue = g.QueryDue(g.now, false)
		require.Equal(t, repeat < maxRepeats, isDue)
	}
	require.Equal(t, g.now+retryPause, g.BarrierAt(p, true))
	require.Zero(t, g.BarrierAt(p, false))
}

// Rule: SY-30.
func TestARemoteProxyKeepsItsBarriers(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		toMaster, toReplicas time.Duration
		alone                bool
	}{{ms / 2, ms / 10, true}, {ms / 10, 10 * ms, true}, {10 * ms, 10 * ms, true}, {60 * ms, ms, false}} {
		g := newGroup(t)
		g.timing.finish(c.toMaster + c.toReplicas)
		g.Measure(g.NewProbe(g.now, false), g.now+c.toMaster, g.infoText(), false)
		require.Equal(t, c.alone, g.ReadsAlone(g.now, 1), c)
		require.False(t, g.ReadsAlone(g.now, 0))
	}
}

// Rule: SY-30.
func TestAProbeOfAnotherHistoryNeedsABarrier(t *testing.T) {
	g := newGroup(t)
	g.run()
	g.replID, g.offset = otherReplID, 0
	p := g.read()
	require.False(t, g.Covers(p))
	require.Zero(t, g.BarrierAt(p, false))
}

// Rule: SY-30.
func TestDistantReplicasThatLagGetBarriersForAWhile(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		roundTrip time.Duration
		written   int64
		alone     bool
	}{{2 * ms, 200_000, true}, {20 * ms, 100, true}, {20 * ms, 200_000, false}} {
		g := newGroup(t)
		g.timing.finish(c.roundTrip)
		g.offset += c.written
		g.read()
		g.query()
		require.True(t, g.ReadsAlone(g.now, 1))
		g.QueryDue(g.now, false)
		require.Equal(t, c.alone, g.ReadsAlone(g.now, 1), c)
		require.True(t, g.ReadsAlone(g.now+time.Second, 1))
	}
}

// Rule: SY-30.
func TestQueriesHaveTimeForARouteThatHasGrown(t *testing.T) {
	g := newGroup(t)
	g.timing.finish(time.Millisecond)
	g.timing.finish(100 * time.Millisecond)
	require.Greater(t, g.BarrierAt(g.read(), true), g.now+100*time.Millisecond)
}
