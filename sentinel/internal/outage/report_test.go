package outage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

const ms = time.Millisecond

func open(cause string) *Report {
	return Open(0, Start{Wall: 1000, SentinelID: "abcdef01", Master: "m", Address: "a:1", Cause: cause})
}

// Rule: O-38.
func TestPhases(t *testing.T) {
	type phases = map[string]int64
	for _, tc := range []struct {
		name       string
		afterODown func(r *Report)
		want       phases // in ms, besides detect_us and agree_us
	}{
		{"ordinary failover", func(r *Report) {
			r.Elected(5*ms, 2, 3, 2)
			r.Promoted(9*ms, Promotion{Address: "b:1"})
			r.Announced(10*ms, "s:2")
			r.Announced(11*ms, "s:2")
			r.EnoughReplicas(12 * ms)
			r.Reconfigured(15 * ms)
		}, phases{"elect_us": 3, "promote_us": 4, "writable_us": 9, "announce_us": 1, "reconfigure_us": 6}},
		{"a hold counts until it expires", func(r *Report) {
			r.StartHold(2*ms, 5*ms, "maintenance")
			r.MoveHold(12 * ms)
			r.EndHold(14 * ms)
			r.Elected(15*ms, 2, 3, 2)
		}, phases{"held_us": 10, "elect_us": 3}},
		{"min-replicas-to-write", func(r *Report) {
			r.Elected(5*ms, 2, 3, 2)
			r.Promoted(9*ms, Promotion{LacksReplica: true})
			r.EnoughReplicas(20 * ms)
		}, phases{"elect_us": 3, "promote_us": 4, "first_replica_us": 11, "writable_us": 20}},
		{"synchronous mode without members", func(r *Report) {
			r.Elected(5*ms, 2, 3, 2)
			r.Promoted(9*ms, Promotion{IsSynchronous: true, SyncReplicas: 1})
		}, phases{"elect_us": 3, "promote_us": 4}},
		{"a second election discards the first promotion", func(r *Report) {
			r.Elected(5*ms, 2, 3, 2)
			r.Promoted(9*ms, Promotion{})
			r.Elected(30*ms, 2, 3, 2)
			r.Reconfigured(31 * ms)
		}, phases{"elect_us": 28}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r := open(CauseDown)
			r.SDown(0, Down{Unresponsive: 100 * ms})
			r.ODown(2*ms, 2, 3, 2)
			tc.afterODown(r)
			want := phases{"detect_us": 100_000, "agree_us": 2000}
			for name, millis := range tc.want {
				want[name] = millis * 1000
			}
			require.Equal(t, want, r.Snapshot().Phases)
		})
	}
}

// Rule: O-36.
func TestCauseAndRoleOfASwitch(t *testing.T) {
	for _, tc := range []struct {
		name        string
		story       func(r *Report)
		isOwn       bool
		cause, role string
	}{
		{"announced by a peer", func(*Report) {}, false, CauseLearnt, "observer"},
		{"led by this Sentinel", func(r *Report) { r.RefineCause(CauseDown); r.RefineCause(CauseManual) }, true, CauseDown, "leader"},
		{"another candidate was first", func(r *Report) { r.VotedForSelf(0, 1) }, false, CauseLearnt, "voter"},
		{"promoted by the cluster", func(r *Report) { r.CreditCluster(0, "b:1") }, true, status.CauseCluster, "observer"},
		{"ordered by this Sentinel", func(r *Report) { r.ClusterFailoverSent(0, "b:1"); r.CreditCluster(0, "b:1") }, true, CauseLearnt, "leader"},
		{"possibly ordered by a peer", func(r *Report) { r.PeerMayPromote(); r.CreditCluster(0, "b:1") }, false, CauseLearnt, "observer"},
		{"the cluster's choice fails too", func(r *Report) { r.CreditCluster(0, "c:1"); r.Selected(0, "b:1", nil) }, true, CauseDown, "leader"},
	} {
		r := open(CauseLearnt)
		tc.story(r)
		r.MasterSwitched(0, "b:1", 1, tc.isOwn)
		require.Equal(t, tc.cause, r.Snapshot().Cause, tc.name)
		require.Equal(t, tc.role, r.Snapshot().Role, tc.name)
	}
}

// Rule: O-122.
func TestMemberChangeIsNotStored(t *testing.T) {
	for _, tc := range []struct {
		name     string
		story    func(r *Report)
		isStored bool
	}{
		{"only members", func(r *Report) { r.AttemptStarted(true) }, false},
		{"a failover attempt", func(r *Report) { r.AttemptStarted(false) }, true},
		{"SDOWN", func(r *Report) { r.SDown(0, Down{}) }, true},
		{"a switch", func(r *Report) { r.MasterSwitched(0, "b:1", 1, false) }, true},
	} {
		r := Open(0, Start{MayChangeMembers: true})
		tc.story(r)
		require.Equal(t, tc.isStored, r.ClaimFirstStore(), tc.name)
		require.False(t, r.ClaimFirstStore(), tc.name)
	}
}

// Rule: O-36.
func TestTimeLimits(t *testing.T) {
	r := open(CauseDown)
	require.True(t, r.IsNegligible(99*ms))
	require.False(t, r.IsNegligible(100*ms))
	r.ODown(ms, 2, 3, 2)
	require.False(t, r.IsNegligible(99*ms))

	require.False(t, r.IsAbandoned(25*time.Second, 5*time.Second))
	require.True(t, r.IsAbandoned(25*time.Second+1, 5*time.Second))
}

// Rule: O-11, O-37.
func TestSnapshotIsBoundedAndIndependent(t *testing.T) {
	r := open(CauseDown)
	r.Aborted(0, 1, NotElected)
	first := r.Snapshot()

	r.SDown(0, Down{})
	r.Selected(0, "b:1", make([]status.Standing, 100))
	for range 300 {
		r.VoteReply(0, status.CountedVote{})
		r.ReconfSent(0, "c:1")
	}
	r.Close(50*ms, Recovered)
	last := r.Snapshot()

	require.Equal(t, "1000-abcdef01", first.ID)
	require.Equal(t, "unfinished", first.Result)
	require.Empty(t, first.Phases)
	require.Equal(t, []int{256, 64, 64, 112}, []int{len(last.Marks), len(last.Votes), len(last.Candidates), last.Dropped})
	require.Equal(t, "m: a:1 recovered after 50 ms, observed by this Sentinel", last.Headline())
}
