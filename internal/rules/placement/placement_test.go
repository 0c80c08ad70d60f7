package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/cluster"
)

func hostsUpTo(n int) (hosts []string) {
	for k := range n {
		hosts = append(hosts, fmt.Sprint("h", k))
	}
	return hosts
}

func requireBalanced(t *testing.T, s Shards, hosts []string) {
	t.Helper()
	require.NoError(t, s.Check(hosts))
	for _, host := range hosts {
		require.InDelta(t, float64(Copies*len(s))/float64(len(hosts)), len(s.On(host)), 0.999, "%v", s)
	}
}

// Rule: M-100.
func TestPlacementIsBalanced(t *testing.T) {
	require.Equal(t, Shards{{"h0", "h1"}, {"h1", "h2"}, {"h2", "h0"}}, New(3, hostsUpTo(3)))
	for _, count := range []int{3, 4, 5, 6, 7, 16, MaxShards} {
		s := New(count, hostsUpTo(3))
		for n := 4; n <= min(Copies*count, 12); n++ {
			hosts := hostsUpTo(n)
			requireBalanced(t, New(count, hosts), hosts)
			grown := s.Rebalance(hosts)
			requireBalanced(t, grown, hosts)
			for _, host := range hosts[:n-1] {
				require.Subset(t, s.On(host), grown.On(host), "only the new host gains nodes")
			}
			requireBalanced(t, grown.Rebalance(hosts[1:]), hosts[1:])
			s = grown
		}
	}
}

// Rule: M-100.
func TestSlotsAreCoveredOnce(t *testing.T) {
	for count := MinShards; count <= MaxShards; count++ {
		next := 0
		for shard := range count {
			require.Equal(t, next, Slots(shard, count).First)
			next = Slots(shard, count).Last + 1
		}
		require.Equal(t, cluster.Slots, next)
	}
}

// Rule: M-100.
func TestInvalidPlacements(t *testing.T) {
	hosts := hostsUpTo(3)
	for _, own := range [][]string{{"h0", "h0"}, {"h0"}, {"h0", "h1", "h2"}, {"h0", "other"}, {"other", "h0"}} {
		require.ErrorContains(t, append(New(3, hosts), own).Check(hosts), "shard s4 must list two different hosts")
	}
	require.ErrorContains(t, New(3, hosts).Check(hostsUpTo(4)), "no shard lists the host h3")
	require.ErrorContains(t, CheckSize(2, 3), "3 to 64")
	require.ErrorContains(t, CheckSize(65, 3), "3 to 64")
	require.ErrorContains(t, CheckSize(3, 2), "three hosts")
	require.ErrorContains(t, CheckSize(3, 7), "only 6 nodes")
}

// node builds a table from lines such as "a 7001 master 0-5", of which the first is the node's own.
func node(t *testing.T, shard int, lines ...string) Node {
	var text string
	for k, line := range lines {
		f := strings.Fields(line + " ")
		flags, link := f[2], "connected"
		if k == 0 {
			flags = "myself," + flags
		}
		if strings.Contains(flags, "unlinked") {
			link = "disconnected"
		}
		text += fmt.Sprintf("%s ip:%s %s - 0 0 0 %s %s\n", strings.Repeat(f[0], 40), f[1], flags, link, strings.Join(f[3:], " "))
	}
	table, err := cluster.ParseNodes(text)
	require.NoError(t, err)
	return Node{Shard: shard, IP: "ip", Table: table}
}

// Rule: M-103.
func TestFormGivesSlotsOnce(t *testing.T) {
	nodes := []Node{
		node(t, 0, "a 7001 master"), node(t, 0, "b 7001 master"),
		node(t, 1, "c 7002 master", "a 7001 master"),
		node(t, 2, "d 7003 slave", "e 7003 master"), node(t, 2, "e 7003 master 10922-16383", "d 7003 slave"), // a failover has followed the first attempt
	}
	nodes[0].IsFirst, nodes[2].IsFirst, nodes[3].IsFirst = true, true, true
	require.Equal(t, "[{0 [CLUSTER SET-CONFIG-EPOCH 6]} {0 [CLUSTER ADDSLOTSRANGE 0 5460]} {1 [CLUSTER SET-CONFIG-EPOCH 2]} {2 [CLUSTER ADDSLOTSRANGE 5461 10921]}]", fmt.Sprint(Form(nodes, 3)))
	require.False(t, nodes[0].HasOtherSlots(3) || nodes[4].HasOtherSlots(3))
	require.True(t, nodes[4].HasOtherSlots(6))
}

// Rule: M-103.
func TestJoin(t *testing.T) {
	const master, other, added = "a 7001 master 0-5", "b 7002 master 6-9", "c 7001 master"
	stranger, acquainted := node(t, 0, master, other), node(t, 0, master, other, added)
	for name, c := range map[string]struct {
		contact, joining Node
		isForming        bool
		want             Progress
		command          string
	}{
		"empty":           {stranger, node(t, 0, added), false, Meets, "CLUSTER MEET ip 7001 17001"},
		"in handshake":    {acquainted, node(t, 0, added, "a 7001 handshake"), false, Meets, "CLUSTER MEET ip 7001 17001"},
		"not yet known":   {stranger, node(t, 0, added, master), false, Meets, "CLUSTER MEET ip 7001 17001"},
		"met":             {acquainted, node(t, 0, added, other, master), false, Replicates, "CLUSTER REPLICATE " + strings.Repeat("a", 40)},
		"failed master":   {acquainted, node(t, 0, added, "a 7001 master,fail 0-5"), false, LacksMaster, ""},
		"no master":       {node(t, 0, "a 7001 master"), node(t, 0, added), false, LacksMaster, ""},
		"replica":         {acquainted, node(t, 0, "c 7001 slave", master), false, Joined, ""},
		"forgotten":       {stranger, node(t, 0, "c 7001 slave", master), false, Foreign, ""},
		"another cluster": {stranger, node(t, 0, "c 7001 master 0-5"), false, Foreign, ""},
		"forming":         {stranger, node(t, 2, "c 7003 master 10-15"), true, Meets, "CLUSTER MEET ip 7001 17001"},
	} {
		progress, command := Join([]Node{c.contact, c.joining}, 1, c.isForming)
		require.Equal(t, c.want, progress, name)
		require.Equal(t, c.command, strings.Join(command, " "), name)
	}
	progress, _ := Join([]Node{stranger}, 0, false)
	require.Equal(t, Joined, progress)
}

// Rule: M-105.
func TestReclaim(t *testing.T) {
	// The first and the third shard are lost, and slots have been moved since the cluster was formed.
	const intact = "b 7002 master 6-7"
	nodes := []Node{
		node(t, 1, intact, "c 0 master,fail 8-9", "a 0 master,fail 0-5 12", "d 7001 master", "e 7003 master"),
		node(t, 0, "d 7001 master"), node(t, 2, "f 7003 master"), node(t, 2, "e 7003 master", intact),
	}
	nodes[1].IsFirst, nodes[3].IsFirst = true, true
	next := func(shard, shards int) string { return fmt.Sprint(Reclaim(nodes, shard, shards)) }
	const waits = "[] <nil>"
	require.Equal(t, "[] &{1 [CLUSTER MEET ip 7002 17002]}", next(0, 3))
	nodes[1].Table = node(t, 0, "d 7001 master", intact).Table
	require.Equal(t, "[] &{1 [CLUSTER BUMPEPOCH]}", next(0, 3))
	nodes[1].self().Epoch, nodes[3].self().Epoch = 1, 2
	require.Equal(t, "[] &{1 [CLUSTER ADDSLOTSRANGE 0 5 12 12]}", next(0, 3))
	require.Equal(t, "[] &{3 [CLUSTER ADDSLOTSRANGE 8 9]}", next(2, 3))
	require.Equal(t, waits, next(0, 4), "another shard is down")
	require.Equal(t, waits, fmt.Sprint(Reclaim(nodes[:2], 0, 3)), "the third shard may only be stopped")

	nodes[1].self().Slots = nodes[0].Table[2].Slots
	slots, step := Reclaim(nodes, 0, 3)
	require.Equal(t, nodes[1].self().Slots, slots)
	require.Nil(t, step)
	require.Equal(t, waits, next(2, 3), "the cluster has yet to learn of the first claim")
	nodes[0].Table[2].Slots = nil
	require.Equal(t, "[] &{3 [CLUSTER ADDSLOTSRANGE 8 9]}", next(2, 3))
	nodes[2].self().Master, nodes[2].self().Of = false, nodes[0].Table[1].ID
	require.Equal(t, waits, next(2, 3), "a replica has returned with the data")
}

// Rule: M-103.
func TestStale(t *testing.T) {
	table := []string{"a 7001 master 0-5", "b 7001 slave,unlinked", "c 7001 slave,unlinked", "d 7002 master,fail", "e 7002 master,fail 6-9", "f 7002 slave", "0 7002 handshake,unlinked"}
	nodes := []Node{node(t, 0, table...), node(t, 0, slices.Concat(table[1:], table[:1])...)}
	require.Equal(t, []string{strings.Repeat("c", 40), strings.Repeat("d", 40)}, Stale(nodes))
}

// Rule: M-100.
func TestReplacementTakesTheNodesOfTheRemovedHost(t *testing.T) {
	for _, count := range []int{3, 4, 5, 6, 7, 16} {
		for n := 3; n <= min(Copies*count, 9); n++ {
			s := New(count, hostsUpTo(n))
			for k, removed := range hostsUpTo(n) {
				hosts := append(slices.Delete(hostsUpTo(n), k, k+1), "new")
				require.Equal(t, strings.ReplaceAll(fmt.Sprint(s), removed, "new"), fmt.Sprint(s.Rebalance(hosts)))
			}
		}
	}
}
