package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/promotion"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/attempt"
)

// leading is a Sentinel that is about to promote: its master is down for both, and
// it has the vote of its peer, both as of this moment.
func leading(t *testing.T) (*rig, *master, *peer) {
	r := newRig(t, around(watched("mm", "10.0.0.1", 6379, 2), 1, 1))
	r.wait(time.Second)
	c, m := r.c, r.c.masters[0]
	p := m.peers[0]
	m.sdown, m.sdownSince, m.odown, m.odownSince = true, r.now.Mono, true, r.now.Mono
	m.link.sdownUsers = 1
	c.startAttempt(m, attempt.Automatic)
	c.durableSeq = c.seq
	p.opinion.IsDown, p.opinion.RepliedInOutage, p.opinion.RepliedAt = true, true, r.now.Mono
	p.voteReply.Kind, p.voteReply.SentAt = quorum.VoteGranted, r.now.Mono
	m.infoAt = r.now.Mono
	m.failover.state = stateSelectSlave
	require.Equal(t, 2, c.freshVotes(m))
	require.True(t, p.reportsDown(c))
	return r, m, p
}

// The monotonic clock pauses while the host is suspended. Afterwards votes, opinions and INFO are requested again, and
// a pending PING gets a full down-after period. A long suspension causes TILT, like any long stall.
//
// Rule, E-34, S-4.
func TestSuspendedMachine(t *testing.T) {
	r, m, p := leading(t)
	r.c.handleSuspension(400 * time.Millisecond)
	require.Equal(t, 2, r.c.freshVotes(m), "shorter than the lease")

	r.c.handleSuspension(time.Second)
	require.False(t, r.c.tilt)
	require.Equal(t, 1, r.c.freshVotes(m))
	require.Equal(t, promotion.Unproven, r.c.checkLeadership(m))
	require.True(t, p.reportsDown(r.c), "it is not that old")
	require.Zero(t, p.link.silence(r.c), "its reply may have been lost meanwhile")

	r, m, p = leading(t)
	r.c.handleSuspension(time.Hour)
	out := told(r.c.finishStep())
	require.True(t, r.c.tilt)
	require.Contains(t, out, "# +tilt #tilt mode entered")
	require.False(t, p.reportsDown(r.c))
	require.Equal(t, r.now.Mono-time.Hour, m.infoAt)
	require.Equal(t, stateNone, m.failover.state, "its time is over")
}

// A jump of the wall clock in either direction may indicate a pause. Queries are repeated, and an attempt that would
// have expired is aborted. There is no TILT and the ping clocks keep running, so a clock that is set repeatedly does
// not prevent failure detection.
//
// Rule: R-9, W-21.
func TestWallClockIsSet(t *testing.T) {
	set := func(r *rig, ms int64, in Input) {
		from := r.c.now
		r.c.now.Wall += ms
		r.c.checkWallClock(from, in)
	}
	r, m, _ := leading(t)
	set(r, -1000, Tick{})
	require.Equal(t, 1, r.c.freshVotes(m), "set back")
	require.Equal(t, stateSelectSlave, m.failover.state)

	r, m, p := leading(t)
	silent := p.link.silence(r.c)
	require.Positive(t, silent)
	set(r, 1000, Tick{})
	require.Equal(t, 1, r.c.freshVotes(m))
	require.Equal(t, stateSelectSlave, m.failover.state)

	set(r, time.Hour.Milliseconds(), Tick{})
	require.False(t, r.c.tilt)
	require.False(t, p.reportsDown(r.c))
	require.Equal(t, silent, p.link.silence(r.c))
	require.Equal(t, stateNone, m.failover.state)

	r, m, _ = leading(t)
	set(r, time.Hour.Milliseconds(), Slept{For: time.Second})
	require.False(t, r.c.tilt, "it is known how long it slept")
	require.Equal(t, stateSelectSlave, m.failover.state)
}
