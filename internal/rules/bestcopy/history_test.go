package bestcopy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// started is the INFO of a master whose replication ID continues no other.
func started(id string) *replication.Info {
	return &replication.Info{Role: replication.Master, RunID: "run", ReplID: id, ReplID2: replication.NoReplID, SecondOffset: -1}
}

// continued is the INFO of a master that shares parent's stream up to the given offset.
func continued(id, parent string, offset int64) *replication.Info {
	in := started(id)
	in.ReplID2, in.SecondOffset, in.MasterOffset = parent, offset+1, offset
	return in
}

func branchIDs(h *History) string {
	var ids []string
	for _, b := range h.Branches {
		ids = append(ids, b.ID)
	}
	return strings.Join(ids, " ")
}

// Rule: D-2.
func TestObserve(t *testing.T) {
	a, b, p := Branch{ID: "a"}, Branch{"b", "a", 100}, Branch{ID: "p"}
	written := started("b")
	written.MasterOffset = 100
	tests := []struct {
		name        string
		before      []Branch
		pending     int
		in          *replication.Info
		origin      Origin
		want        []Branch
		wantPending int
	}{
		{"first master", nil, 0, started("a"), Promotion, []Branch{a}, 0},
		{"first master has just started", nil, 0, started("a"), Restart, []Branch{a}, 1},
		{"promotion", []Branch{a}, 0, continued("b", "a", 100), Promotion, []Branch{a, b}, 0},
		{"restart from a snapshot", []Branch{a}, 0, continued("b", "a", 100), Restart, []Branch{a, b}, 1},
		{"restart without an ID", []Branch{a}, 0, started("p"), Restart, []Branch{a, p}, 1},
		{"second restart", []Branch{a, p}, 1, started("q"), Restart, []Branch{a, p, {ID: "q"}}, 2},
		{"running master changes its ID", []Branch{a}, 0, written, SameProcess, []Branch{a, b}, 0},
		{"restarted master changes its ID", []Branch{a, p}, 1, started("q"), SameProcess, []Branch{a, p, {"q", "p", 0}}, 2},
		{"promotion drops a pending restart", []Branch{a, p}, 1, continued("b", "a", 100), Promotion, []Branch{a, b}, 0},
		{"former master returns", []Branch{a, p}, 0, started("a"), Promotion, []Branch{p, a}, 0},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			h := History{Branches: slices.Clone(tc.before), Pending: tc.pending}
			require.True(t, h.Observe(tc.in, tc.origin))
			want := History{Branches: tc.want, Pending: tc.wantPending, RunID: "run"}
			require.Equal(t, want, h)

			require.False(t, h.Observe(tc.in, tc.origin), "the same reply must not cause another write")
			require.Equal(t, want, h)
		})
	}
}

// Rule: D-2.
func TestObserveRecordsRunID(t *testing.T) {
	h := History{Branches: []Branch{{ID: "a"}}}
	require.True(t, h.Observe(started("a"), Promotion))
	require.Equal(t, History{Branches: []Branch{{ID: "a"}}, RunID: "run"}, h)
}

// Rule: D-2, D-3.
func TestObserveIgnoresIDsThatCannotBeStored(t *testing.T) {
	for _, id := range []string{"", replication.NoReplID, strings.Repeat("a", 41), "a b", "a;b", "a,b", "a@1", "a\n", "é"} {
		var h History
		require.False(t, h.Observe(started(id), Promotion), "%q", id)
		require.Zero(t, h, "%q", id)

		require.True(t, h.Observe(continued("b", id, 100), Promotion), "%q", id)
		require.Equal(t, []Branch{{ID: "b"}}, h.Branches, "%q", id)
	}
}

// Rule: D-2.
func TestHistoryKeepsLastEightIDs(t *testing.T) {
	var h History
	for k := range 8 {
		h.Observe(started(fmt.Sprint("id", k)), Promotion)
	}
	require.Equal(t, "id0 id1 id2 id3 id4 id5 id6 id7", branchIDs(&h))
	h.Observe(started("id8"), Promotion)
	require.Equal(t, "id1 id2 id3 id4 id5 id6 id7 id8", branchIDs(&h))
}

// Rule: D-2.
func TestCrashLoopKeepsAcceptedID(t *testing.T) {
	var h History
	h.Observe(started("a"), Promotion)
	for k := range 20 {
		h.Observe(started(fmt.Sprint("p", k)), Restart)
	}
	require.Equal(t, "a p16 p17 p18 p19", branchIDs(&h))
	require.Equal(t, 4, h.Pending)
	require.True(t, h.Recent("a"))
}

// Rule: D-2, D-9.
func TestAcceptAndSwitch(t *testing.T) {
	restarted := func() *History {
		return &History{Branches: []Branch{{ID: "old"}, {ID: "a"}, {ID: "p"}}, Pending: 1, RunID: "run", Keys: 64, Volatile: []string{"r1"}}
	}
	recent := func(h *History) []bool { return []bool{h.Recent("old"), h.Recent("a"), h.Recent("p")} }
	require.Equal(t, []bool{false, true, true}, recent(restarted()))

	accepted := restarted()
	accepted.Accept()
	require.Equal(t, []bool{false, false, true}, recent(accepted))
	require.Equal(t, "run", accepted.RunID)

	switched := restarted()
	switched.Switch()
	require.Equal(t, &History{Branches: []Branch{{ID: "old"}, {ID: "a"}}, Keys: 64, Volatile: []string{"r1"}}, switched)
}

// Rule: D-2.
func TestPendingRestartIsNotKnown(t *testing.T) {
	var h History
	require.False(t, h.Known())
	require.False(t, h.Recent(""))
	h.Observe(started("a"), Restart)
	require.False(t, h.Known())
	h.Accept()
	require.True(t, h.Known())
}

// Rule: D-2.
func TestVolatileServersAreLimited(t *testing.T) {
	var h History
	require.False(t, h.SetVolatile("r0", false))
	for k := range 32 {
		require.True(t, h.SetVolatile(fmt.Sprint("r", k), true))
	}
	require.False(t, h.SetVolatile("r0", true))
	require.False(t, h.SetVolatile("r32", true))
	require.Len(t, h.Volatile, 32)
	require.NotContains(t, h.Volatile, "r32")

	require.True(t, h.SetVolatile("r0", false))
	require.True(t, h.SetVolatile("r32", true))
	require.NotContains(t, h.Volatile, "r0")
	require.Contains(t, h.Volatile, "r32")
}
