package cluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/replication"
)

func twoShards() *View {
	var m Map
	m.Hear([]Node{node("a", 1, Range{0, 99}).myself(), node("b", 2, Range{100, Slots - 1}), node("c", 0).follows("a", 1)}, 0)
	return m.View()
}

// Rule: CL-4.
func TestMatch(t *testing.T) {
	a, b, low := node("a", 1), node("b", 2), []Range{{0, 99}}
	for name, test := range map[string]struct {
		monitored Monitored
		want      []int
	}{
		"same owner":               {Monitored{Owner: b.ID}, []int{NoMatch, 0}},
		"address":                  {Monitored{Name: "x/0", Addr: b.Addr}, []int{NoMatch, 0}},
		"name before saved nodes":  {Monitored{Name: "x/100", Nodes: []string{a.ID}}, []int{NoMatch, 0}},
		"known node":               {Monitored{Owner: id("d"), Nodes: []string{a.ID}, Slots: low}, []int{0, NoMatch}},
		"replica's address":        {Monitored{Owner: id("d"), Replicas: []replication.Addr{b.Addr}}, []int{NoMatch, 0}},
		"replica that was moved":   {Monitored{Owner: id("d"), Nodes: []string{b.ID}, Slots: low}, []int{0, NoMatch}},
		"replica of the new owner": {Monitored{Owner: id("d"), Nodes: []string{id("c")}}, []int{0, NoMatch}},
		"unrelated":                {Monitored{Owner: id("d")}, []int{NoMatch, NoMatch}},
	} {
		require.Equal(t, test.want, twoShards().Match([]Monitored{test.monitored}, Naming{Cluster: "x"}), name)
	}
}

// Rule: CL-5, CL-51.
func TestNaming(t *testing.T) {
	v := twoShards()
	for where, want := range map[string]string{"10.0.0.1:97": "x/m1", "*:99": "x/m1", "10.0.0.1:98": "x/0"} {
		require.Equal(t, want, Naming{"x", []conf.Pair{{Key: where, Value: "m1"}}}.Name(v, &v.Shards[0]), where)
	}
	labels := []conf.Pair{{Key: "a:1", Value: "m1"}, {Key: "b:1", Value: "m1"}, {Key: "b:2", Value: "m2"}}
	require.Equal(t, []string{"a:1", "b:2"}, Naming{Labels: labels}.Preferred())
}
