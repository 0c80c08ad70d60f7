package bestcopy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// Rule: D-5.
func TestBest(t *testing.T) {
	logged := func(base, size, keys int64) Entry {
		return Entry{Info: &replication.Info{AOFBaseSize: base, AOFSize: size}, Copy: Copy{Keys: keys}, Source: Continuous}
	}
	placed := func(source Source, offset, keys int64) Entry {
		return Entry{Info: &replication.Info{}, Copy: Copy{Era: 1, Offset: offset, Keys: keys}, Source: source}
	}
	blank := Entry{Info: &replication.Info{}}
	for _, tc := range []struct {
		name     string
		entries  []Entry // the former master first
		want     int
		estimate bool
	}{
		{"the newest state is empty", []Entry{placed(Undated, 10, 500), placed(Undated, 20, 0)}, 1, false},
		{"the only data", []Entry{blank, logged(89, 900, 5)}, 1, false},
		{"a running member", []Entry{logged(89, 900, 500), placed(Running, 10, 1)}, 1, true},
		{"a snapshot ahead of a running member", []Entry{logged(89, 900, 500), placed(Running, 10, 1), placed(Undated, 11, 1)}, 2, true},
		{"an append-only file against a snapshot", []Entry{placed(Undated, 10, 500), logged(89, 900, 1)}, 1, true},
		{"the master was killed after a replica's clean stop", []Entry{logged(89, 900, 1), placed(Continuous, 10, 500)}, 0, true},
		{"deletions in flight", []Entry{logged(500, 900, 997), logged(600, 990, 1000), logged(700, 990, 1000)}, 0, true},
		{"one replica has missed deletions", []Entry{logged(500, 900, 10), logged(600, 990, 1000), logged(700, 990, 10)}, 0, true},
		{"the master's file is damaged", []Entry{logged(500, 900, 100), logged(600, 9000, 999), logged(700, 9000, 1000)}, 2, true},
		{"it is shorter than one with the same base", []Entry{logged(89, 900, 999), logged(89, 930, 1000)}, 1, true},
	} {
		for k := range tc.entries {
			tc.entries[k].Server, tc.entries[k].WasMaster = k, k == Master
		}
		server, estimate := Best(tc.entries, func(int, int) bool { return false })
		require.Equal(t, tc.want, server, tc.name)
		require.Equal(t, tc.estimate, estimate, tc.name)
	}
}

// Rule: D-6, D-8.
func TestServersThatStartFromTheSnapshotOfACleanStop(t *testing.T) {
	runDecisions(t, []decisionCase{
		{"a replica waits for the master", "wait 3m0s for r1", func(g *testGroup) {
			g.allReturn(file{offset: 1000, keys: 100, aofSize: 5000})
		}},
		{"the master is writing its append-only file", "wait 3m0s for m", func(g *testGroup) {
			g.allReturn(snapshot(900, 90))
			g.startsAsReplica(Master, None, snapshot(1000, 100))
			g.info(Master).Priority = membership.PreparingPriority
		}},
		{"it has finished", "promote best m", func(g *testGroup) {
			g.stops(r1, r2, r3)
			g.startsAsReplica(Master, None, file{offset: 1000, keys: 100, aofSize: 5000})
		}},
	})
}
