package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: CL-64.
func TestPlanCompletions(t *testing.T) {
	const slot = 7
	master := func(name string, owns bool, open ...Migration) MasterReport {
		m := MasterReport{Node: Node{ID: name, Master: true}, Open: open}
		if owns {
			m.Node.Slots = []Range{{slot, slot}}
		}
		return m
	}
	to := func(peer string) Migration { return Migration{Slot: slot, Peer: peer} }
	from := func(peer string) Migration { return Migration{Slot: slot, Peer: peer, Importing: true} }
	whole, lastStep := []Completion{{slot, "a", "b", true}}, []Completion{{slot, "a", "b", false}}
	for name, tc := range map[string]struct {
		masters           []MasterReport
		want              []Completion
		problem           string
		hasDead, isValkey bool
	}{
		"nothing is open":           {masters: []MasterReport{master("a", true), master("b", false)}, hasDead: true, isValkey: true},
		"both ends":                 {masters: []MasterReport{master("a", true, to("b")), master("b", false, from("a"))}, want: whole},
		"replaced source":           {masters: []MasterReport{master("a", true), master("b", false, from("dead"))}, want: whole, hasDead: true},
		"source without an heir":    {masters: []MasterReport{master("b", false, from("dead"))}, problem: "may be its owner", hasDead: true},
		"Valkey's former target":    {masters: []MasterReport{master("a", true, to("b")), master("b", false, from("a"))}, problem: "could erase its shard", hasDead: true, isValkey: true},
		"replaced target":           {masters: []MasterReport{master("a", true, to("former b")), master("b", false)}, want: whole},
		"dead target with an heir":  {masters: []MasterReport{master("a", true, to("dead")), master("b", false, from("a"))}, want: whole, hasDead: true},
		"the target has finished":   {masters: []MasterReport{master("a", false, to("b")), master("b", true)}, want: lastStep},
		"the source does not know":  {masters: []MasterReport{master("a", true, to("b")), master("b", true)}, want: lastStep},
		"the source has finished":   {masters: []MasterReport{master("a", false), master("b", false, from("a"))}, want: []Completion{{Slot: slot, Target: "b"}}},
		"dead target":               {masters: []MasterReport{master("a", true, to("dead")), master("b", false)}, problem: "SETSLOT 7 IMPORTING a", hasDead: true},
		"two targets":               {masters: []MasterReport{master("a", true, to("c")), master("b", false, from("a")), master("c", false)}, problem: "from [a] to [b c]"},
		"a third node is the owner": {masters: []MasterReport{master("a", false, to("b")), master("b", false), master("c", true)}, problem: "from [a c] to [b]"},
		"a node is its own target":  {masters: []MasterReport{master("b", true, to("former b"))}, problem: "from [b] to [b]"},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := []Node{{ID: "former b", Of: "b"}}
			if tc.hasDead {
				nodes = append(nodes, Node{ID: "dead", Master: true, Failed: true})
			}
			tc.masters[0].IsValkey = tc.isValkey
			plan, err := PlanCompletions(tc.masters, nodes)
			require.Equal(t, tc.want, plan)
			if tc.problem == "" {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, tc.problem)
		})
	}
}
