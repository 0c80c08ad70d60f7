package bestcopy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: D-5.
func TestCompare(t *testing.T) {
	tests := []struct {
		name    string
		a, b    Copy
		order   int
		certain bool
	}{
		{"later era", Copy{Era: 2, Offset: 1}, Copy{Era: 1, Offset: 900, Keys: 90}, 1, true},
		{"higher offset", Copy{Era: 1, Offset: 11}, Copy{Era: 1, Offset: 10, Extra: 900, Keys: 90}, 1, true},
		{"same offset", Copy{Era: 1, Offset: 10, Keys: 1}, Copy{Era: 1, Offset: 10, Keys: 90}, 0, true},
		{"continued under its own ID", Copy{Era: 1, Offset: 10, Extra: 1}, Copy{Era: 1, Offset: 10, Keys: 90}, 1, true},
		{"shared stream", Copy{Stream: "s", Offset: 11}, Copy{Stream: "s", Offset: 10, Keys: 90}, 1, true},
		{"different streams", Copy{Stream: "s", Offset: 1, Keys: 2}, Copy{Stream: "t", Offset: 900, Keys: 1}, 0, false},
		{"different streams, same keys", Copy{Stream: "s", Offset: 1, Keys: 2}, Copy{Stream: "t", Offset: 900, Keys: 2}, 0, false},
		{"unplaced with more keys", Copy{Stream: "s", Keys: 2}, Copy{Era: 1, Offset: 900, Keys: 1}, 0, false},
		{"placed with the same keys", Copy{Era: 1, Keys: 2}, Copy{Stream: "s", Offset: 900, Keys: 2}, 0, false},
		{"no replication IDs", Copy{Keys: 2}, Copy{Offset: 900, Keys: 1}, 0, false},
		{"no copies", Copy{}, Copy{}, 0, false},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			order, certain := Compare(tc.a, tc.b)
			require.Equal(t, tc.order, order)
			require.Equal(t, tc.certain, certain)

			order, certain = Compare(tc.b, tc.a)
			require.Equal(t, -tc.order, order)
			require.Equal(t, tc.certain, certain)
		})
	}
}

// Rule: D-5.
func TestOffsetIn(t *testing.T) {
	in := continued("b", "a", 100)
	in.MasterOffset = 150
	for id, want := range map[string]int64{"b": 150, "a": 100, "c": -1, "": -1} {
		require.Equal(t, want, OffsetIn(id, in), id)
	}
	require.EqualValues(t, -1, OffsetIn(replication.NoReplID, started("a")))
	require.EqualValues(t, -1, OffsetIn("", &replication.Info{}))
}

// The master restarted without an ID after "old". It was then replaced at offset 500 of "a".
//
// Rule: D-4.
func TestCopiesArePlaced(t *testing.T) {
	const earlierEra, latestEra = 2, 3
	at := func(offset int64, in *replication.Info) *replication.Info {
		in.MasterOffset, in.Keys = offset, 7
		return in
	}
	loading := at(600, started("b"))
	loading.Loading = true
	discarded := &replication.Info{Role: replication.Replica, ReplID: "b", MasterOffset: 600, Offset: 1}
	syncing62 := &replication.Info{Role: replication.Replica, ReplID: "b", MasterOffset: 600, Offset: 1, Keys: 7}
	tests := []struct {
		name string
		in   *replication.Info
		want Copy
	}{
		{"newest ID", at(600, started("b")), Copy{Era: latestEra, Offset: 600, Keys: 7}},
		{"before the failover", at(400, started("a")), Copy{Era: latestEra, Offset: 400, Keys: 7}},
		{"writes that the failover discarded", at(900, started("a")), Copy{Era: latestEra, Offset: 500, Keys: 7}},
		{"before the restart", at(9000, started("old")), Copy{Era: earlierEra, Offset: 9000, Keys: 7}},
		{"continued under its own ID", at(650, continued("own", "b", 600)), Copy{Era: latestEra, Offset: 600, Extra: 50, Keys: 7}},
		{"unknown ID", at(600, started("other")), Copy{Stream: "other", Offset: 600, Keys: 7}},
		{"continued from an unknown ID", at(650, continued("own", "other", 600)), Copy{Stream: "other", Offset: 600, Extra: 50, Keys: 7}},
		{"Redis 6.2 at the start of a full sync", syncing62, Copy{Era: latestEra, Offset: 600, Keys: 7}},
		{"loading", loading, Copy{}},
		{"discarded for a full sync", discarded, Copy{}},
	}
	for _, tc := range tests {
		t.Run(tc.name, func(t *testing.T) {
			g := newGroup()
			g.History.Branches = []Branch{{ID: "old"}, {ID: "a"}, {"b", "a", 500}}
			g.Servers[r1].Info = tc.in
			require.Equal(t, tc.want, g.decide(t).Reports[r1].Copy)
		})
	}
}
