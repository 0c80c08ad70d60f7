package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func id(c string) string { return strings.Repeat(c, 40) }

// As redis-server 7.0.15 and 7.2, Valkey 8 and a node that has lost its address write them.
//
// Rule: CL-3.
func TestParseNodes(t *testing.T) {
	nodes, err := ParseNodes(strings.Join([]string{
		id("a") + " 10.0.0.1:6381@16381 myself,master - 0 1797851842000 3 connected 0-5460 5462 [5461->-" + id("b") + "]",
		id("b") + " 10.0.0.2:6382@16382,redis2.example slave,nofailover " + id("a") + " 0 1797851842511 3 connected",
		id("c") + " fe80::1:6383@16383,redis3,shard-id=" + id("9") + " master,fail - 1797851842511 1797851841000 12 disconnected 5463-16383 [7-<-" + id("b") + "]",
		id("d") + " :0@0 master,noaddr - 1 1 0 disconnected",
		id("e") + " 10.0.0.5:6379@16379,,tls-port=0,shard-id=x handshake - 1 1 0 connected",
		id("f") + " 10.0.0.6:6379 slave,fail? " + id("c") + " 1 1 12 connected",
	}, "\n") + "\n")
	require.NoError(t, err)
	require.Equal(t, []Node{
		{ID: id("a"), Addr: replication.Addr{Host: "10.0.0.1", IP: "10.0.0.1", Port: 6381}, Bus: 16381, Myself: true, Master: true, Epoch: 3, Linked: true, Slots: []Range{{0, 5460}, {5462, 5462}}, Open: 1},
		{ID: id("b"), Addr: replication.Addr{Host: "10.0.0.2", IP: "10.0.0.2", Port: 6382}, Bus: 16382, Name: "redis2.example", NoFailover: true, Of: id("a"), Epoch: 3, Linked: true},
		{ID: id("c"), Addr: replication.Addr{Host: "fe80::1", IP: "fe80::1", Port: 6383}, Bus: 16383, Name: "redis3", Master: true, Failed: true, Epoch: 12, Slots: []Range{{5463, 16383}}, Open: 1},
		{ID: id("d"), Master: true, Lost: true},
		{ID: id("e"), Addr: replication.Addr{Host: "10.0.0.5", IP: "10.0.0.5", Port: 6379}, Bus: 16379, Unknown: true, Linked: true},
		{ID: id("f"), Addr: replication.Addr{Host: "10.0.0.6", IP: "10.0.0.6", Port: 6379}, Suspected: true, Of: id("c"), Epoch: 12, Linked: true},
	}, nodes)
}

// Nothing of a reply that is torn or makes no sense is used.
//
// Rule: CL-3.
func TestTornNodes(t *testing.T) {
	good := id("a") + " 10.0.0.1:6381@16381 myself,master - 0 0 3 connected 0-5460\n"
	_, err := ParseNodes(good)
	require.NoError(t, err)
	for _, bad := range []string{
		"", "\n", strings.TrimSuffix(good, "\n"), good[:30] + "\n", good + good, strings.Replace(good, "myself,", "", 1),
		strings.Replace(good, "0-5460", "0-16384", 1), strings.Replace(good, "0-5460", "9-1", 1), strings.Replace(good, "0-5460", "-1", 1), strings.Replace(good, "0-5460", "x", 1),
		strings.Replace(good, ":6381", ":70000", 1), strings.Replace(good, " 3 ", " -3 ", 1), strings.Replace(good, " - ", " me ", 1),
		good + strings.Repeat("\n", MaxNodes+1), "ERR This instance has cluster support disabled\n",
	} {
		_, err := ParseNodes(bad)
		require.Error(t, err, "%.200q", bad)
	}
}

// Rule: CL-11.
func TestParseInfo(t *testing.T) {
	in, ok := ParseInfo("cluster_state:ok\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:16384\r\ncluster_slots_pfail:0\r\ncluster_slots_fail:0\r\n" +
		"cluster_known_nodes:6\r\ncluster_size:3\r\ncluster_current_epoch:6\r\ncluster_my_epoch:1\r\ncluster_stats_messages_sent:12\r\n")
	require.True(t, ok)
	require.Equal(t, Info{OK: true, Size: 3, Known: 6, Covered: 16384, CurrentEpoch: 6, MyEpoch: 1}, in)
	in, ok = ParseInfo("cluster_state:fail\r\n")
	require.True(t, ok)
	require.False(t, in.OK)
	_, ok = ParseInfo("# Replication\r\nrole:master\r\n")
	require.False(t, ok)
}

// Rule: CL-93.
func FuzzParseNodes(f *testing.F) {
	f.Add(id("a") + " 10.0.0.1:6381@16381,x,shard-id=1 myself,master - 0 0 3 connected 0-5460 [1->-" + id("b") + "]\n")
	f.Add(id("a") + " ::1:1@2 slave,fail? " + id("b") + " 0 0 3 disconnected\n")
	f.Fuzz(func(t *testing.T, text string) {
		nodes, err := ParseNodes(text)
		if err != nil {
			require.Nil(t, nodes)
			return
		}
		var m Map
		m.Hear(nodes, 0)
		v := m.View()
		require.LessOrEqual(t, v.Covered, Slots)
		for _, s := range v.Shards {
			require.NotNil(t, v.Node(s.Owner))
			require.Equal(t, s.Owner, v.ShardOf(s.Owner).Owner)
		}
	})
}

// BenchmarkView is a table of 300 nodes that is read, merged and made a view of.
func BenchmarkView(b *testing.B) {
	var text strings.Builder
	for k := range 300 {
		self, master, of, slots := "", "slave", fmt.Sprintf("%040x", k%100), ""
		if k == 0 {
			self = "myself,"
		}
		if k < 100 {
			master, of, slots = "master", "-", fmt.Sprintf(" %d-%d", k*163, k*163+162)
		}
		fmt.Fprintf(&text, "%040x 10.0.0.%d:6379@16379 %s%s %s 0 1797851842000 %d connected%s\n", k, k%250, self, master, of, k%100, slots)
	}
	var m Map
	b.ReportAllocs()
	for b.Loop() {
		nodes, err := ParseNodes(text.String())
		if err != nil {
			b.Fatal(err)
		}
		m.Hear(nodes, 0)
		m.View()
	}
}
