package bestcopy

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// restartedAt is a server that has started without a role, and has loaded keys up to a position.
func restartedAt(replID string, offset int64) *replication.Info {
	return &replication.Info{Role: replication.Replica, ReplID: replID, MasterOffset: offset, Offset: 1, LinkDown: -1}
}

// Rule: G-100.
func TestContainsNeedsAPosition(t *testing.T) {
	promoted := &replication.Info{Role: replication.Master, ReplID: "b", MasterOffset: 900, ReplID2: "a", SecondOffset: 101}
	for name, test := range map[string]struct {
		holder, other *replication.Info
		want          bool
	}{
		"same position":                  {restartedAt("a", 100), restartedAt("a", 100), true},
		"one byte behind":                {restartedAt("a", 99), restartedAt("a", 100), false},
		"append-only file":               {restartedAt("a", 100), restartedAt("x", 0), false},
		"up to the promotion":            {promoted, restartedAt("a", 100), true},
		"beyond the promotion":           {promoted, restartedAt("a", 101), false},
		"the master's own stream":        {promoted, restartedAt("b", 950), true},
		"empty":                          {promoted, &replication.Info{ReplID: "x", Empty: true}, true},
		"no keys yet, because it loads":  {promoted, &replication.Info{ReplID: "x", Empty: true, Loading: true}, false},
		"emptied by a later command":     {restartedAt("a", 99), &replication.Info{ReplID: "a", MasterOffset: 100, Empty: true}, false},
		"emptied by an interrupted sync": {&replication.Info{Role: replication.Replica, ReplID: "a", MasterOffset: 100, Empty: true}, restartedAt("a", 100), false},
	} {
		require.Equal(t, test.want, Contains(test.holder, test.other), name)
	}
}

// Rule: G-100.
func TestContainsAllNeedsEveryServer(t *testing.T) {
	ahead := Server{Presence: Present, Info: restartedAt("a", 100)}
	behind := Server{Presence: Present, Info: restartedAt("a", 99)}
	stopped := Server{Presence: Stopped}
	require.True(t, new(History).ContainsAll([]Server{behind, ahead}, 1))
	require.False(t, new(History).ContainsAll([]Server{behind, ahead}, 0))
	require.False(t, new(History).ContainsAll([]Server{ahead, stopped}, 0))
	require.False(t, new(History).ContainsAll([]Server{ahead, stopped}, 1))
}

// Rule: G-101.
func TestComebackNeedsAProof(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*Comeback)
		want   string
	}{
		"equal snapshots":    {func(*Comeback) {}, ""},
		"older master":       {func(c *Comeback) { c.Servers[0].Info.MasterOffset--; c.Chosen = 1 }, "a new master might lack data that r1 has"},
		"older candidate":    {func(c *Comeback) { c.Servers[1].Info.MasterOffset--; c.Chosen = 1 }, "a new master might lack data that m has"},
		"missing server":     {func(c *Comeback) { c.Servers[1].Presence = Stopped }, "r1 is down or loading, and may have newer data"},
		"another history":    {func(c *Comeback) { c.HasGroupID = false }, "nothing proves that it has loaded the group's latest data"},
		"durable master":     {func(c *Comeback) { c.HasGroupID, c.IsComplete = false, true }, ""},
		"superseded replica": {func(c *Comeback) { c.Servers[1].Info.ReplID, c.Superseded = "x", []int{1} }, ""},
		"import":             {func(c *Comeback) { c.WasImporting, c.IsComplete = true, true }, "an import or a restore has not finished"},
		"manual REPLICAOF":   {func(c *Comeback) { c.Moved, c.IsComplete = "r1", true }, "r1 has been reconfigured manually"},
	} {
		c := Comeback{History: new(History), Chosen: Master, HasGroupID: true, Servers: []Server{
			{Name: "m", Presence: Present, Info: restartedAt("a", 100)},
			{Name: "r1", Presence: Present, Info: restartedAt("a", 100)},
		}}
		test.change(&c)
		require.Equal(t, test.want, c.Obstacle().String(), name)
	}
}

// Rule: G-101.
func TestComebackKeepsARestoredBackup(t *testing.T) {
	member, blank := restartedAt("a", 100), &replication.Info{ReplID: "x", Empty: true}
	emptyMember := &replication.Info{ReplID: "a", MasterOffset: 100, Empty: true}
	for name, test := range map[string]struct {
		master, member *replication.Info
		waits          bool
	}{
		"final snapshot":            {restartedAt("a", 100), member, false},
		"older snapshot":            {restartedAt("a", 99), member, true},
		"another group's snapshot":  {restartedAt("x", 900), member, true},
		"backup for an empty group": {restartedAt("x", 900), emptyMember, true},
		"restored append-only file": {restartedAt("x", 0), member, true},
		"loading":                   {&replication.Info{Loading: true}, member, true},
		"deleted files":             {blank, member, true},
		"no data anywhere":          {blank, emptyMember, false},
	} {
		c := Comeback{
			Servers: []Server{{Info: test.master}, {Info: test.member}}, Chosen: 1,
			IsComplete: true, HasGroupID: test.master.ReplID == "a",
		}
		require.Equal(t, test.waits, c.Obstacle().Exists(), name)
	}
}

// Rule: G-100.
func TestHistoryContainsWhatPrecededAFailover(t *testing.T) {
	h := History{Branches: []Branch{{ID: "old"}, {ID: "a"}, {ID: "b", Parent: "a", Start: 100}}}
	holder := restartedAt("b", 900)
	require.True(t, h.Contains(holder, restartedAt("a", 100)))
	require.False(t, h.Contains(holder, restartedAt("a", 101)), "writes after the promotion")
	require.False(t, h.Contains(holder, restartedAt("old", 5)), "another era")
	require.False(t, h.Contains(restartedAt("a", 100), holder), "an older holder")
	require.False(t, h.Contains(restartedAt("x", 0), restartedAt("y", 0)), "no positions")
	holder.Loading = true
	require.False(t, h.Contains(holder, restartedAt("a", 100)), "loading")
}
