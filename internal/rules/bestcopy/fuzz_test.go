package bestcopy

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// requireWellFormed checks what holds for every decision.
func requireWellFormed(t *testing.T, g *Group, request Request, d Decision) {
	t.Helper()
	require.Len(t, d.Reports, len(g.Servers))
	require.GreaterOrEqual(t, d.Server, Outside)
	require.Less(t, d.Server, len(g.Servers))
	require.Equal(t, d.Action == Adopt, d.Basis >= Handover)
	if d.Action != Wait {
		require.Equal(t, Forever, d.Deadline)
	}
	switch d.Action {
	case Keep:
		require.False(t, g.Down || request.Manual || d.Unfit, "the master must be replaced")
	case Adopt:
		require.True(t, d.Server > Master || d.Server == Outside && d.Basis == Upstream)
	case Wait:
		require.Greater(t, d.Deadline, g.Now)
		require.True(t, d.Deadline == Forever || d.Server >= Master && d.Reason.Exists(), "a deadline needs a server and a reason")
	case Promote:
		requirePromotable(t, g, request, d)
	}
	for _, k := range slices.Concat(d.Protect, d.Urgent) {
		require.Equal(t, Asynchronous, g.Mode)
		require.Equal(t, Present, g.Servers[k].Presence)
	}
	if d.Accept {
		require.Empty(t, d.Loss)
		require.NotZero(t, g.History.Pending)
		// A server that has left the group need not be compared.
		hasLeft := slices.ContainsFunc(g.Servers, func(s Server) bool { return s.Disowned })
		require.True(t, !d.Comparing || hasLeft, "a restart is accepted while a member has yet to be compared")
	}
}

func requirePromotable(t *testing.T, g *Group, request Request, d Decision) {
	t.Helper()
	require.True(t, g.Down || request.Manual || d.Unfit, "a healthy master is replaced")
	require.GreaterOrEqual(t, d.Server, Master)
	s := g.Servers[d.Server]
	require.Empty(t, s.Candidate.Barred)
	require.LessOrEqual(t, s.Presence, Unreported)
	if d.Server == Master {
		require.Equal(t, replication.Replica, s.Info.Role)
		require.False(t, request.Promoting)
		return
	}
	require.NotZero(t, s.Candidate.Priority)
	require.False(t, s.Candidate.Tried)
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// randomEvent changes one server. Some events produce combinations that no real server reports.
func (g *testGroup) randomEvent(r *rand.Rand) {
	k, other := r.IntN(len(g.Servers)), r.IntN(len(g.Servers))
	s := &g.Servers[k]
	offset, keys := pick[int64](r, 0, 1, 900, 1000, 1<<62), pick[int64](r, 0, 1, 100, 1000)
	f := pick(r, noFile, snapshot(offset, keys), aof(offset, keys))
	source := pick(r, other, Master, None, Outside)
	pick(r,
		g.masterFails,
		g.markDown,
		g.sentinelRestarts,
		g.History.Accept,
		g.History.Switch,
		func() { g.stops(k) },
		func() { g.startsAsMaster(k, f) },
		func() { g.startsAsMaster(Master, f) },
		func() { g.startsAsReplica(k, source, f) },
		func() { g.follows(k, source) },
		func() { g.promoted(k) },
		func() { g.syncs(k, g.info(other)) },
		func() { g.joinsOtherGroup(k) },
		func() { g.holds(offset, keys, k) },
		func() { g.acceptsWrites(100, keys) },
		func() { g.after(pick(r, time.Second, time.Minute, time.Hour)) },
		func() { g.History.SetVolatile(s.Name, true) },
		func() { g.LossFound = g.Now },
		func() { s.Presence = pick(r, Unreported, Unreachable) },
		func() { s.Info.ReplID2, s.Info.SecondOffset = g.info(other).ReplID, offset },
		func() { s.Info.Priority = r.IntN(2) },
		func() { s.Candidate.Barred = bar("excluded") },
		func() { *pick(r, &s.Info.Loading, &s.Info.Syncing, &s.Owner, &s.Promoted, &s.Followed) = true },
		func() { *pick(r, &s.Disowned, &s.OtherShard, &s.Candidate.Tried, &s.Candidate.Node) = true },
	)()
}

// checkRandomGroup applies random events, and checks the decision after each.
func checkRandomGroup(t *testing.T, seed uint64) (actions []Action) {
	r := rand.New(rand.NewPCG(seed, 0))
	g := newGroup()
	g.only(r.IntN(len(g.Servers)))
	g.Mode = pick(r, Asynchronous, Asynchronous, Asynchronous, Synchronous, Cluster)
	g.OnLoss = pick(r, FailOverIfCertain, ReportOnly, FailOverIfPossible)
	g.Wait = pick(r, 0, testWait, Forever)
	g.Upstream = pick(r, nil, &replication.Info{}, otherMaster())
	g.Listing = pick(r, Unlisted, Remembered, Permitted)
	for range 12 {
		g.randomEvent(r)
		g.request = pick(r, Request{}, Request{}, Request{Promoting: true}, Request{Manual: true}, Request{Manual: true, Force: true})
		history := g.History.Format("m")
		d := g.decide(t)
		require.Equal(t, d, Decide(&g.Group, g.request), "the decision is not repeatable")
		require.Equal(t, history, g.History.Format("m"), "the decision has changed the history")
		actions = append(actions, d.Action)
	}
	return actions
}

// Rule: D-1.
func TestRandomDecisionsAreWellFormed(t *testing.T) {
	var seed uint64
	t.Cleanup(func() { t.Log("last seed:", seed) })
	seen := map[Action]bool{}
	for seed = range 2000 {
		for _, action := range checkRandomGroup(t, seed) {
			seen[action] = true
		}
	}
	require.Len(t, seen, 4, "the events must reach every action")
}

// Rule: D-1.
func FuzzDecide(f *testing.F) {
	f.Add(uint64(1))
	f.Fuzz(func(t *testing.T, seed uint64) { checkRandomGroup(t, seed) })
}
