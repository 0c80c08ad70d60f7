package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/refusal"
)

func nodeID(n int) string { return fmt.Sprintf("%040x", n) }

// nodesText is what node self says of a cluster of three masters, 1 to 3, with a replica
// each, 4 to 6; owners are the masters that have others' places.
func nodesText(self int, owners ...int) string {
	var b strings.Builder
	of := []int{1, 2, 3}
	copy(of, owners)
	for n := 1; n <= 6; n++ {
		flags, master, slots := "slave", "", ""
		shard := (n - 1) % 3
		if of[shard] == n {
			flags, master, slots = "master", "-", fmt.Sprintf(" %d-%d", shard*5461, min(shard*5461+5460+shard/2, 16383))
		} else {
			master = nodeID(of[shard])
		}
		if n == self {
			flags = "myself," + flags
		}
		fmt.Fprintf(&b, "%s 10.0.0.%d:6379@16379 %s %s 0 0 %d connected%s\n", nodeID(n), n, flags, master, of[shard], slots)
	}
	return b.String()
}

// clusterOf watches a cluster, whose seed is a node that has answered.
func clusterOf(t *testing.T) *rig {
	r := newRig(t, watched("mymaster", "127.0.0.1", 6379, 2))
	require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.0.1", "6379", "2"))
	r.step(Persisted{Seq: r.c.seq})
	r.answerSeed(nodesText(1))
	return r
}

// A cluster becomes known by one node, and each of its shards is a master.
//
// Rule: CL-1, CL-3, CL-4, CL-5, CL-7.
func TestAClusterIsWatched(t *testing.T) {
	r := clusterOf(t)
	require.Equal(t, "*1\r\n$3\r\ndrx", r.line("SENTINEL", "CLUSTERS"))
	require.Equal(t, "*2\r\n$8\r\n10.0.0.2\r\n$4\r\n6379", r.line("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "drx/5461"))
	_, replica := pairs(t, r.ask("SENTINEL", "REPLICAS", "drx/10922").Elems[0])
	require.Equal(t, "10.0.0.6:6379", replica["name"])
	names := []string{}
	for _, m := range r.ask("SENTINEL", "MASTERS").Elems {
		_, values := pairs(t, m)
		names = append(names, values["name"])
	}
	require.Equal(t, []string{"mymaster", "drx/0", "drx/5461", "drx/10922"}, names)

	// As operators call them, from the moment on that they say so.
	require.Equal(t, "+OK", r.line("SENTINEL", "SET", "drx", "gosentinel-cluster-shard", "10.0.0.4:6379", "m1"))
	r.step(Persisted{Seq: r.c.seq})
	r.wait(2 * cluster.SettlePeriod)
	require.Equal(t, "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n6379", r.line("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "drx/m1"))
	require.Equal(t, "*-1", r.line("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "drx/0"))

	require.Equal(t, "+OK", r.line("SENTINEL", "REMOVE", "drx"))
	require.Equal(t, "*0", r.line("SENTINEL", "CLUSTERS"))
	require.Len(t, r.ask("SENTINEL", "MASTERS").Elems, 1)
	r.wait(time.Minute)
}

// What is kept of a cluster is enough to begin with it again.
//
// Rule: CL-10.
func TestAClusterIsKept(t *testing.T) {
	r := clusterOf(t)
	require.Equal(t, "+OK", r.line("SENTINEL", "SET", "drx", "down-after-milliseconds", "1500", "gosentinel-cluster-failover", "crash"))
	st, _ := r.c.Durable()
	require.Len(t, st.Masters, 1)
	require.Len(t, st.Clusters, 1)
	require.Equal(t, "drx/5461", st.Clusters[0].Shards[1].Name)
	again := newRig(t, st)
	kept, _ := again.c.Durable()
	require.Equal(t, st.Clusters[0].Shards[1].Replicas, kept.Clusters[0].Shards[1].Replicas)
	require.Equal(t, "crash", kept.Clusters[0].ClusterFailover)
	require.Equal(t, 1500*time.Millisecond, again.c.byName["drx/0"].downAfter)
}

// Rule: CL-2, CL-5, CL-6, CL-7, CL-60.
func TestErrorsOfClusters(t *testing.T) {
	r := clusterOf(t)
	for _, c := range []struct{ request, reply string }{
		{"CLUSTER nosuch", "ERR No such cluster with that name"},
		{"CLUSTER mymaster", "ERR No such cluster with that name"},
		{"CLUSTER drx WHAT", textBadCluster},
		{"CLUSTER drx FORGET", textBadCluster},
		{"CLUSTER drx MONITOR 10.0.0.1 6379 2", cmdargs.DuplicateName},
		{"CLUSTER mymaster MONITOR 10.0.0.1 6379 2", cmdargs.DuplicateName},
		{"CLUSTER a/b MONITOR 10.0.0.1 6379 2", cmdargs.InvalidName},
		{"CLUSTER a MONITOR 10.0.0.1 0 2", cmdargs.PortOutOfRange},
		{"CLUSTER a MONITOR 10.0.0.1 x 2", cmdargs.PortNotNumber},
		{"CLUSTER a MONITOR nohost 6379 2", cmdargs.InvalidAddress},
		{"CLUSTER a MONITOR 10.0.0.1 6379 0", cmdargs.QuorumTooLow},
		{"CLUSTER a MONITOR 10.0.0.1 6379 x", cmdargs.InvalidQuorum},
		{"MONITOR drx 10.0.0.1 6379 2", cmdargs.DuplicateName},
		{"MONITOR drx/new 10.0.0.1 6379 2", cmdargs.DuplicateName},
		{"SET drx/0 quorum 1", "ERR drx/0 is a shard of cluster drx"},
		{"REMOVE drx/0", "ERR drx/0 is a shard of cluster drx"},
		{"SET drx parallel-syncs 2", "ERR Option 'parallel-syncs' does not apply to a cluster"},
		{"SET drx gosentinel-cluster-failover never", "ERR Invalid argument 'never' for SENTINEL SET 'gosentinel-cluster-failover'"},
		{"SET mymaster gosentinel-cluster-failover crash", "ERR Unknown option or number of arguments for SENTINEL SET 'gosentinel-cluster-failover'"},
		{"CLUSTER drx FORGET " + nodeID(9), "ERR Unknown node " + nodeID(9)},
		{"CLUSTER drx FORGET " + nodeID(1), "ERR Node " + nodeID(1) + " owns slots. Fail it over or reassign its slots first"},
	} {
		before, _ := r.c.Durable()
		require.Equal(t, "-"+c.reply, r.line(append([]string{"SENTINEL"}, strings.Fields(c.request)...)...), c.request)
		after, _ := r.c.Durable()
		require.Equal(t, before, after, c.request)
	}
}

// A reply is ignored if it is truncated, or comes from another cluster or from a server outside any cluster.
//
// Rule: CL-3, CL-12.
func TestWhoTellsOfAnotherCluster(t *testing.T) {
	r := clusterOf(t)
	rc := r.c.clusters[0]
	for _, text := range []string{
		strings.ReplaceAll(nodesText(1), nodeID(0)[:30], strings.Repeat("a", 30)),
		nodesText(1)[:200], "", "OK",
		nodeID(1) + " 10.0.0.1:6379@16379 myself,master - 0 0 9 connected 0-16383\n", // it was reset, and made a cluster of its own
	} {
		r.c.handleClusterNodes(rc, nil, resp.Str(text))
		require.Len(t, rc.View.Shards, 3, "%q", text)
		require.Equal(t, nodeID(1), rc.View.Shards[0].Owner)
	}
	r.c.finishStep()
	for range 100 {
		r.c.handleClusterNodes(rc, nil, resp.Err("NOPERM this user has no permissions to run the 'cluster|nodes' command"))
		r.c.handleClusterNodes(rc, nil, resp.Str(nodeID(9)+" 10.0.0.1:6379@16379 myself,master - 0 0 0 connected\n"))
	}
	lines := 0
	for _, e := range r.c.finishStep() {
		if a, ok := e.Action.(Emit); ok && strings.Contains(a.Event.Line(), "cannot use the topology") {
			lines++
		}
	}
	require.Equal(t, 1, lines, "the other reason has been told already")
}

// Shards that go, come, and get the nodes of others.
//
// Rule: CL-4.
func TestShardsFollowTheirSlots(t *testing.T) {
	r := clusterOf(t)
	rc := r.c.clusters[0]
	// The slots of the third have gone to the second, and its replica with them.
	text := strings.Replace(nodesText(2), " 10922-16383", "", 1)
	text = strings.Replace(text, "5461-10921", "5461-16383", 1)
	text = strings.Replace(text, nodeID(6)+" 10.0.0.6:6379@16379 slave "+nodeID(3), nodeID(6)+" 10.0.0.6:6379@16379 slave "+nodeID(2), 1)
	for range 20 {
		r.advance(time.Second)
		r.c.now = r.now
		r.c.handleClusterNodes(rc, nil, resp.Str(text))
		r.c.finishStep()
	}
	require.Nil(t, r.c.byName["drx/10922"])
	require.Len(t, r.c.byName["drx/5461"].replicas, 2)
	r.c.handleClusterNodes(rc, nil, resp.Str(strings.ReplaceAll(nodesText(3), " 3 connected 10", " 9 connected 10")))
	r.c.finishStep()
	require.NotNil(t, r.c.byName["drx/10922"])
}

// A replica that has missed its master's switchover would take over that node's slots, of which there are none.
// It would remain a master without slots.
//
// Rule: CL-36.
func TestWhoFollowsAnotherThanTheOwnerIsNotChosen(t *testing.T) {
	r := clusterOf(t)
	text := strings.Replace(nodesText(1), "slave "+nodeID(2), "slave "+nodeID(1), 1) // 5 has been the master
	text = strings.Replace(text, "slave "+nodeID(1), "slave "+nodeID(5), 1)          // 4 still follows it
	r.c.handleClusterNodes(r.c.clusters[0], nil, resp.Str(text))
	r.c.finishStep()
	m := r.c.byName["drx/0"]
	require.Len(t, m.replicas, 2)
	for _, x := range m.replicas {
		why := r.c.exclusionOf(x, &failoverRequest{})
		require.Equal(t, x.addr.IP == "10.0.0.4", why == refusal.FollowsOtherNode, "%s: %s", x.addr, why)
	}
}

// Redis Sentinel and older versions write a name that has none of these options.
func TestAClusterHasNoOptionsOfMasters(t *testing.T) {
	for _, o := range conf.AllOptions() {
		require.True(t, o.IsOf(conf.OfMasters) || o.IsOf(conf.OfClusters), o.Name)
	}
}

// The Sentinel subscribes on two nodes on different hosts, and publishes a shard's hello on that shard's master.
// A peer's label for a shard does not matter.
//
// Rule: CL-8, CL-9.
func TestHellosOfShards(t *testing.T) {
	r := clusterOf(t)
	r.wait(3 * time.Second)
	rc, listening := r.c.clusters[0], []string{}
	rc.eachNode(func(i *instance) {
		if i.link.hasPubSub {
			listening = append(listening, i.addr.IP)
		}
	})
	require.Equal(t, []string{"10.0.0.1", "10.0.0.4"}, listening)
	m := r.c.byName["drx/5461"]
	require.True(t, r.c.carriesShardHellos(&m.instance))
	require.False(t, r.c.carriesShardHellos(&m.replicas[0].instance))
	m.markDown(true)
	require.True(t, r.c.carriesShardHellos(&m.replicas[0].instance))
	m.markDown(false)

	r.c.receiveHello(fmt.Appendf(nil, "10.0.1.1,26379,%s,0,drx/theirs,10.0.0.5,6379,0", peerID(1)), nil, false)
	require.NotNil(t, m.findPeer(peerID(1)), "that of the shard whose replica it names")
	r.c.receiveHello(fmt.Appendf(nil, "10.0.1.1,26379,%s,0,other/0,10.0.0.3,6379,0", peerID(1)), nil, false)
	require.Nil(t, r.c.byName["drx/10922"].findPeer(peerID(1)))
}

// Rule: CL-36.
func TestANodeThatMayNotTakeOver(t *testing.T) {
	r := clusterOf(t)
	m := r.c.byName["drx/0"]
	require.Empty(t, r.c.exclusionOf(m.replicas[0], &failoverRequest{}))
	m.sdown = true
	require.Equal(t, refusal.SourceUnreported, r.c.exclusionOf(m.replicas[0], &failoverRequest{}))
	r.c.clusters[0].Members.Writable(m.replicas[0].addr).NodesReportedAt = m.replicas[0].link.cmd.dialedAt + 1
	require.Empty(t, r.c.exclusionOf(m.replicas[0], &failoverRequest{}))
	r.c.handleClusterNodes(r.c.clusters[0], nil, resp.Str(strings.Replace(nodesText(1), "slave "+nodeID(1), "slave,nofailover "+nodeID(1), 1)))
	require.Equal(t, refusal.NodeOptedOut, r.c.exclusionOf(m.replicas[0], &failoverRequest{}))
}
