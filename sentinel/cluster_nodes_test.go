package sentinel

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
)

// hears delivers a CLUSTER NODES reply to the core, as if from a seed.
func (r *rig) hears(nodes string) {
	r.t.Helper()
	r.c.handleClusterNodes(r.c.clusters[0], nil, resp.Str(nodes))
	r.c.finishStep()
}

// A seed's name is resolved again for each query, because nodes may have moved.
//
// Rule: CL-3, CL-62, R-10.
func TestSeedsAreLookedUpAgain(t *testing.T) {
	boot := watchedNone()
	boot.ResolveHostnames = true
	boot.Clusters = []*conf.Cluster{{Name: "drx", Seeds: []conf.Endpoint{{Host: "redis-0.redis", Port: 6379}}, Options: conf.DefaultOptions(1)}}
	r := newRig(t, boot)
	calls := map[string]int{}
	for k := range 20 {
		for _, e := range r.wait(time.Second) {
			switch a := e.Action.(type) {
			case Resolve:
				r.step(Resolved{Host: a.Host, IPs: []string{fmt.Sprintf("10.0.0.%d", 1+k/10)}})
			case Dial:
				calls[a.Addr.IP]++
			}
		}
	}
	require.NotZero(t, calls["10.0.0.1"])
	require.NotZero(t, calls["10.0.0.2"])
	require.Contains(t, r.c.clusters[0].seedError, "timed out")
}

// A cluster may be a single node, which does not know its own address. A node that is queried before the cluster is
// created lists no slots, and may get another ID afterwards.
//
// Rule: CL-3.
func TestFirstNodeOfACluster(t *testing.T) {
	r := newRig(t, watchedNone())
	require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.0.1", "6379", "2"))
	r.answerSeed(nodeID(99) + " :6379@16379 myself,master - 0 0 0 connected\n")
	require.Empty(t, r.c.clusters[0].shards)
	r.answerSeed(nodeID(1) + " :6379@16379 myself,master - 0 0 0 connected 0-16383\n")
	require.Equal(t, "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n6379", r.line("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "drx/0"))
}

// An error reply to CLUSTER NODES is unusable even if it has no text. It neither creates a view nor refreshes one.
//
// Rule: CL-3.
func TestEmptyErrorReplyToClusterNodesIsUnusable(t *testing.T) {
	r := newRig(t, watchedNone())
	require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.0.1", "6379", "2"))
	r.saved()
	rc := r.c.clusters[0]
	r.c.handleSeedReply(rc, resp.Err(""))
	require.Contains(t, told(r.c.finishStep()), "# Cluster 'drx': cannot use the topology from 10.0.0.1:6379: ")
	require.Nil(t, rc.View)
	require.Equal(t, "10.0.0.1:6379: ", rc.seedError)

	r = clusterOf(t)
	rc = r.c.clusters[0]
	acceptedAt := rc.ViewAt
	r.c.now.Mono += time.Second
	r.c.handleClusterNodes(rc, &rc.shards[1].instance, resp.Err(""))
	require.Contains(t, strings.Join(told(r.c.finishStep()), "\n"), "cannot use the topology from 10.0.0.2:6379")
	require.Equal(t, acceptedAt, rc.ViewAt)
	require.Len(t, rc.View.Shards, 3)
}

// Labels may change places, and one that is given to several shards is that of the first.
//
// Rule: CL-5.
func TestLabelsOfShards(t *testing.T) {
	r := clusterOf(t)
	at := func(name string) string { return r.line("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name) }
	one, two := at("drx/0"), at("drx/5461")
	label := func(words ...string) {
		require.Equal(t, "+OK", r.line(append([]string{"SENTINEL", "SET", "drx"}, words...)...))
		r.step(Persisted{Seq: r.c.seq})
		r.wait(3 * time.Minute)
	}
	label("gosentinel-cluster-shard", "10.0.0.1:6379", "a", "gosentinel-cluster-shard", "10.0.0.2:6379", "b")
	require.Equal(t, []string{one, two}, []string{at("drx/a"), at("drx/b")})
	label("gosentinel-cluster-shard", "10.0.0.1:6379", "b", "gosentinel-cluster-shard", "10.0.0.2:6379", "a")
	require.Equal(t, []string{two, one}, []string{at("drx/a"), at("drx/b")})
	label("gosentinel-cluster-shard", "10.0.0.1:6379", "a")
	require.Equal(t, two, at("drx/a"), "it keeps its name")
	require.Equal(t, one, at("drx/b"))

	again := newRig(t, watchedNone())
	require.Equal(t, "+OK", again.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.0.1", "6379", "2"))
	for n := range 3 {
		require.Equal(t, "+OK", again.line("SENTINEL", "SET", "drx", "gosentinel-cluster-shard", fmt.Sprintf("10.0.0.%d:6379", n+1), "m"))
	}
	again.answerSeed(nodesText(1)) // ids that begin alike
	require.Len(t, again.c.clusters[0].shards, 3)
}

// The node that is to be a master may be called by the host name that it announces.
//
// Rule: CL-5, CL-51.
func TestNodesCalledByTheirNames(t *testing.T) {
	r := clusterOf(t)
	text := nodesText(1)
	for n := 1; n <= 6; n++ {
		text = strings.Replace(text, fmt.Sprintf("10.0.0.%d:6379@16379 ", n), fmt.Sprintf("10.0.0.%d:6379@16379,redis%d ", n, n), 1)
	}
	r.hears(text)
	rc := r.c.clusters[0]
	for _, m := range rc.shards {
		for _, x := range m.replicas {
			x.infoAt, x.link.pings.LastOK, x.link.cmd.state = r.c.now.Mono, r.c.now.Mono, connUp
			x.role, x.info.LinkUp, x.info.Offset = replication.Replica, true, 10
			x.info.MasterHost, x.info.MasterPort = m.addr.IP, m.addr.Port
		}
	}
	for _, at := range []string{"10.0.0.4:6379", "Redis4:6379"} {
		rc.template.options.ClusterShards = []conf.Pair{{Key: at, Value: "m1"}}
		require.Equal(t, rc.name+"/m1", rc.naming().Name(rc.View, &rc.View.Shards[0]))
		moves := r.c.placementMoves(rc)
		require.Len(t, moves, 1, at)
		require.Equal(t, "10.0.0.4:6379", moves[0].To)
	}

	// Neither failback nor the advice moves a master to a replica whose files or disk are not in order.
	m := rc.shards[0]
	target := m.replicas[0]
	target.info.RewritingAOF = true
	require.Len(t, r.c.placementMoves(rc), 1, "a routine rewrite keeps the files current")
	for _, code := range []string{membership.FilesOutdated, membership.DiskFull, membership.RewriteNeeded} {
		r.c.recordConditions(m, target.addr, "", map[string]string{code: "why"})
		require.Empty(t, r.c.placementMoves(rc), code)
	}
	r.c.recordConditions(m, target.addr, "", nil)
	require.Len(t, r.c.placementMoves(rc), 1)
}

// Only a node that is gone may be forgotten. Another node may reply at its address by now, and a master without slots
// is not a monitored replica.
//
// Rule: CL-60.
func TestWhoIsForgotten(t *testing.T) {
	r := clusterOf(t)
	refusal := func(n int, force bool) string {
		if err := r.c.checkForgetNode(r.c.clusters[0], nodeID(n), force); err != nil {
			return err.Error()
		}
		return ""
	}
	r.hears(nodesText(1) + nodeID(8) + " 10.0.0.8:6379@16379 master - 0 0 8 connected\n")
	require.Equal(t, "ERR Node "+nodeID(8)+" is running and would rejoin the cluster. Stop it or run CLUSTER RESET on it first", refusal(8, false))
	require.Empty(t, refusal(8, true), "it may just have died")
	r.hears(strings.Replace(nodesText(1), "10.0.0.4:6379@16379 slave", ":0@0 slave,fail,noaddr", 1) + nodeID(9) + " 10.0.0.4:6379@16379 slave " + nodeID(1) + " 0 0 1 connected\n")
	require.Empty(t, refusal(4, true), "it has no address, but is still listed")
	require.Equal(t, "-ERR No cluster node is reachable", r.line("SENTINEL", "CLUSTER", "drx", "FORGET", nodeID(4), "FORCE"))
}

// A shard hands over without being asked to wait, so that COORDINATED changes nothing. Without the votes it is refused.
//
// Rule: CL-40, G-15.
func TestFailoverOfAShardByHand(t *testing.T) {
	r := clusterOf(t)
	m := r.c.byName["drx/0"]
	x := m.replicas[0]
	x.infoAt, x.link.pings.LastOK, x.link.cmd.state = r.c.now.Mono, r.c.now.Mono, connUp
	x.info.LinkUp, x.info.Offset, x.role = true, 10, 2
	require.Equal(t, "-NOQUORUM", r.line("SENTINEL", "FAILOVER", "drx/0", "COORDINATED")[:9])
}

// A node that joins a shard and takes it over between two polls is not a new shard: clients still find it by its name.
//
// Rule: CL-4.
func TestOwnerThatWasNotKnown(t *testing.T) {
	node := func(n int, flags, rest string) string {
		return fmt.Sprintf("%s 10.0.0.%d:6379@16379 %s %s\n", nodeID(n), n, flags, rest)
	}
	for name, tc := range map[string]struct{ slots, follows string }{
		"by its name":    {"0-16383", nodeID(1)},
		"by its replica": {"1-16383", nodeID(3)},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, watchedNone())
			require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.0.2", "6379", "2"))
			r.answerSeed(node(1, "master", "- 0 0 1 connected 0-16383") + node(2, "myself,slave", nodeID(1)+" 0 0 1 connected"))
			r.hears(node(1, "master,fail", "- 0 0 1 connected") + node(2, "myself,slave", tc.follows+" 0 0 2 connected") +
				node(3, "master", "- 0 0 2 connected "+tc.slots))
			require.Len(t, r.ask("SENTINEL", "MASTERS").Elems, 1)
			require.Contains(t, r.line("SENTINEL", "REPLICAS", "drx/0"), "10.0.0.3:6379")
		})
	}
}
