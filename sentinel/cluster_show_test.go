package sentinel

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/rules/cluster"
	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/diagnose"
	"gosentinel/sentinel/status"
)

// nodeNumber is the id of the n-th node of a test.
func nodeNumber(n int) string { return strings.Repeat(string(rune('0'+n)), 40) }

// nodesOf is what a node answers of three shards on three hosts, where the third host has
// the masters of two of them: the layout of docs/guides/cluster.md after the first host has been away.
const nodesOf = `%[1]s 10.0.0.51:6381@16381 slave %[6]s 0 1 7 connected
%[2]s 10.0.0.51:6382@16382 slave %[3]s 0 1 2 connected
%[3]s 10.0.0.52:6382@16382 master - 0 1 2 connected 5461-10922
%[4]s 10.0.0.52:6383@16383 slave %[5]s 0 1 3 connected
%[5]s 10.0.0.53:6383@16383 myself,master - 0 1 3 connected 10923-16383
%[6]s 10.0.0.53:6381@16381 master - 0 1 7 connected 0-5460
`

// newShards watches that cluster with two other Sentinels, on the second and third host.
func newShards(t *testing.T, change func(o *conf.Options)) *rig {
	t.Helper()
	drx := &conf.Cluster{Name: "drx", Seeds: []conf.Endpoint{{Host: "10.0.0.53", Port: 6383}}, Options: conf.DefaultOptions(2)}
	if change != nil {
		change(&drx.Options)
	}
	for k, at := range []conf.Endpoint{{Host: "10.0.0.53", Port: 6381}, {Host: "10.0.0.52", Port: 6382}, {Host: "10.0.0.53", Port: 6383}} {
		label := fmt.Sprintf("m%d", k+1)
		drx.Options.ClusterShards = append(drx.Options.ClusterShards, conf.Pair{Key: fmt.Sprintf("%s:%d", at.Host, at.Port), Value: label})
		drx.Shards = append(drx.Shards, &conf.Master{Name: "drx/" + label, Addr: at, Options: drx.Options, Sentinels: []conf.Peer{
			{Addr: conf.Endpoint{Host: "10.0.0.52", Port: 26379}, RunID: peerID(0)}, {Addr: conf.Endpoint{Host: "10.0.0.53", Port: 26379}, RunID: peerID(1)},
		}})
	}
	boot := watchedNone()
	boot.Clusters = []*conf.Cluster{drx}
	r := newRig(t, boot)
	r.answerSeed(fmt.Sprintf(nodesOf, nodeNumber(1), nodeNumber(2), nodeNumber(3), nodeNumber(4), nodeNumber(5), nodeNumber(6)))
	return r
}

// answerSeed waits until a seed is asked for the cluster, and has it answer.
func (r *rig) answerSeed(nodes string) {
	r.t.Helper()
	for range 100 {
		for _, e := range r.wait(100 * time.Millisecond) {
			if s, ok := e.Action.(*Send); ok && strings.Join(s.Cmds[0], " ") == "CLUSTER NODES" {
				r.step(Answer{Tag: s.Tag, Value: resp.Str(nodes)})
				return
			}
		}
	}
	require.Fail(r.t, "no seed is asked")
}

// knowSettings has all nodes connected, and require full coverage.
func (r *rig) knowSettings() {
	rc := r.c.clusters[0]
	for _, id := range slices.Sorted(maps.Keys(r.c.conns)) {
		r.step(LinkUp{Link: id, Local: "10.0.9.1"})
	}
	rc.eachNode(func(i *instance) { rc.Members.Writable(i.addr).MayServePartially = false })
}

// fell is an instance that is down.
func (r *rig) fell(i *instance) {
	i.markDown(true)
	if i.kind != kindPeer {
		r.c.handleNodeSDownChange(i)
	}
	r.c.touch(i)
	r.c.touch(&i.of.node)
}

// loseSentinel takes the one on the second host down.
func (r *rig) loseSentinel() {
	for _, m := range r.c.masters {
		r.fell(&m.peers[0].instance)
	}
}

// field is one of a map of the reply.
func field(t *testing.T, v resp.Value, name string) resp.Value {
	t.Helper()
	v = v.Unfold()
	for k := 0; k+1 < len(v.Elems); k += 2 {
		if v.Elems[k].Str == name {
			return v.Elems[k+1]
		}
	}
	require.Fail(t, "no such field", name)
	return resp.Value{}
}

// Rule: CL-6, CL-7, CL-80, CL-81.
func TestClusterCommand(t *testing.T) {
	r := newShards(t, nil)
	require.Equal(t, "*1\r\n$3\r\ndrx", r.line("SENTINEL", "CLUSTERS"))
	require.Equal(t, "-ERR No such cluster with that name", r.line("SENTINEL", "CLUSTER", "none"))
	require.Equal(t, "-ERR Unknown subcommand or wrong number of arguments for SENTINEL CLUSTER", r.line("SENTINEL", "CLUSTER", "drx", "x"))
	v := r.ask("SENTINEL", "CLUSTER", "drx")
	require.Equal(t, "up", field(t, v, "state").Str)
	for name, want := range map[string]int64{"size": 3, "masters-up": 3, "masters-needed": 2, "slots-covered": 16384, "slots-open": 0, "sentinels": 3, "sentinels-needed": 2} {
		require.Equal(t, want, field(t, v, name).Int, name)
	}
	hosts := func() (rows []string) {
		for _, h := range field(t, r.ask("SENTINEL", "CLUSTER", "drx"), "hosts").Elems {
			rows = append(rows, fmt.Sprintf("%s %d %d %s", field(t, h, "host").Str, field(t, h, "masters").Int, field(t, h, "sentinels").Int, field(t, h, "if-lost").Str))
		}
		return rows
	}
	r.knowSettings()
	require.Equal(t, []string{"10.0.0.51 0 0 nothing", "10.0.0.52 1 1 self", "10.0.0.53 2 1 rescue"}, hosts())
	r.c.localIPs["10.0.0.51"] = true
	r.loseSentinel()
	require.Equal(t, []string{"10.0.0.51 0 1 nothing", "10.0.0.52 1 1 self", "10.0.0.53 2 1 " + string(cluster.LossNobody)}, hosts())

	require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "other", "MONITOR", "10.0.1.1", "7000", "2"))
	require.Equal(t, "*2\r\n$3\r\ndrx\r\n$5\r\nother", r.line("SENTINEL", "CLUSTERS"))
	require.Equal(t, "unknown", field(t, r.ask("SENTINEL", "CLUSTER", "other"), "state").Str)
}

// The monitoring data agrees with the command's reply.
//
// Rule: CL-81, CL-84.
func TestClusterOverviews(t *testing.T) {
	r := newShards(t, nil)
	m := r.c.byName["drx/m1"]
	overview := func() status.ClusterOverview { return r.c.ClusterOverviews(0, 9)[0] }
	x := overview()
	require.Equal(t, []string{"drx/m1", "drx/m2", "drx/m3"}, x.Shards)
	require.Equal(t, []any{"up", 3, 2, 16384, 0, 6, 6}, []any{x.State, x.Up, x.Needed, x.Covered, x.Open, x.Nodes, x.NodesUp})
	r.fell(&m.instance)
	x = overview()
	require.Equal(t, []any{"degraded", 2, 5}, []any{x.State, x.Up, x.NodesUp})
	m = r.c.byName["drx/m3"]
	r.fell(&m.instance)
	require.Equal(t, "down", overview().State)
	require.Empty(t, r.c.ClusterOverviews(1, 9))
}

// Rule: CL-6, CL-83.
func TestExplainCluster(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	markServersReached(r.c)
	text := r.ask("SENTINEL", "EXPLAIN", "drx").Str
	lines := strings.Split(text, "\n")
	require.Equal(t, "drx: up; 3 of 3 masters up, 2 needed; 16384 of 16384 slots assigned", lines[0])
	for k, start := range []string{"drx/m1: up; not ready to fail over: ", "drx/m2: up; ", "drx/m3: up; ", "without 10.0.0.51: the host has no master", "without 10.0.0.52: the cluster would elect", "without 10.0.0.53: the cluster could not hold an election, so Sentinels would take over"} {
		require.True(t, strings.HasPrefix(lines[k+1], start), "%q: %s", start, text)
	}
	var all []status.Explanation
	require.NoError(t, json.Unmarshal([]byte(r.ask("SENTINEL", "EXPLAIN", "drx", "JSON").Str), &all))
	require.Len(t, all, 3)
	require.Equal(t, "drx/m2", all[1].Master)
	require.Equal(t, "-ERR syntax error", r.line("SENTINEL", "EXPLAIN", "drx", "x"))

	m := r.c.byName["drx/m1"]
	r.fell(&m.instance)
	m.sdownSince = r.c.now.Mono
	one := r.ask("SENTINEL", "EXPLAIN", "drx/m1").Str
	require.Contains(t, one, "  + 2 of 3 masters of drx up, 2 needed for a cluster election\n    - drx/m1 is unresponsive and may still be serving clients; last reply: ")
	require.Contains(t, one, "    - no cluster node is responding\n")
}

// Help is promised only where it would come, and what is missing is named.
//
// Rule: CL-81.
func TestWhatTheLossOfAHostMeans(t *testing.T) {
	for _, tc := range []struct {
		host, want string
		change     func(r *rig, rc *redisCluster)
	}{
		{"10.0.0.52", "the cluster would elect a replica for each master on the host", func(*rig, *redisCluster) {}},
		{"10.0.0.53", "the cluster could not hold an election, so Sentinels would take over", func(*rig, *redisCluster) {}},
		{"10.0.0.53", "drx/m1 is in maintenance: run `SENTINEL MAINTENANCE drx OFF`", func(r *rig, _ *redisCluster) {
			require.Equal(t, "+OK", r.line("SENTINEL", "MAINTENANCE", "drx", "ON", "60", "FORCE"))
		}},
		{"10.0.0.52", "the cluster would elect a replica for each master on the host", func(r *rig, _ *redisCluster) {
			require.Equal(t, "+OK", r.line("SENTINEL", "MAINTENANCE", "drx", "ON", "60", "FORCE"))
		}},
		{"10.0.0.53", "cluster-failover is watch: run `SENTINEL SET drx gosentinel-cluster-failover rescue` on each Sentinel", func(_ *rig, rc *redisCluster) { rc.template.options.ClusterFailover = "watch" }},
		{"10.0.0.53", "1 of 3 Sentinels would remain, 2 needed: start the Sentinel at 10.0.0.52:26379", func(r *rig, _ *redisCluster) { r.loseSentinel() }},
		{"10.0.0.53", "1 of 2 Sentinels would remain, 2 needed: add a Sentinel on another host", func(_ *rig, rc *redisCluster) {
			for _, m := range rc.shards {
				m.peers = m.peers[1:]
			}
		}},
		{"10.0.0.53", "all other nodes of drx/m1 are down: start 10.0.0.51:6381", func(r *rig, rc *redisCluster) { r.fell(&rc.shards[0].replicas[0].instance) }},
		{"10.0.0.53", "all nodes of drx/m1 are on that host: add a replica on another host with `redis-cli --cluster add-node NEW_HOST:PORT 10.0.0.53:6381 --cluster-slave --cluster-master-id ", func(_ *rig, rc *redisCluster) { rc.shards[0].replicas = nil }},
		{"10.0.0.52", "no other node of drx/m2 could be promoted (10.0.0.51:6382: it is a master, but not of this shard): add a replica on another host with `redis-cli --cluster add-node NEW_HOST:PORT 10.0.0.52:6382 --cluster-slave --cluster-master-id ", func(r *rig, rc *redisCluster) {
			was := rc.shards[1].replicas[0] // CLUSTER RESET HARD
			was.role, was.infoAt = replication.Master, r.c.now.Mono+1
		}},
	} {
		r := newShards(t, nil)
		r.knowSettings()
		tc.change(r, r.c.clusters[0])
		require.Regexp(t, regexp.QuoteMeta("\nwithout "+tc.host+": "+tc.want)+"(\\w+`)?\n", r.ask("SENTINEL", "EXPLAIN", "drx").Str)
	}
}

// A cluster that no node has described is not reported as healthy.
//
// Rule: CL-82, CL-83.
func TestUnknownCluster(t *testing.T) {
	r := newRig(t, watchedNone())
	require.Equal(t, "+OK", r.line("SENTINEL", "CLUSTER", "drx", "MONITOR", "10.0.1.1", "7000", "2"))
	require.Equal(t, "drx: unknown; no node has replied yet\n", r.ask("SENTINEL", "EXPLAIN", "drx").Str)
	for _, args := range [][]string{{"SENTINEL", "FINDINGS"}, {"SENTINEL", "FINDINGS", "drx"}} {
		all := r.ask(args...).Elems
		require.Len(t, all, 1)
		require.Equal(t, []string{"cluster-unknown", "drx"}, []string{field(t, all[0], "code").Str, field(t, all[0], "master").Str})
		require.Contains(t, field(t, all[0], "text").Str, "Check that 10.0.1.1:7000 is reachable")
	}
}

// The findings of a cluster are those of its shards, once each.
//
// Rule: CL-6, CL-55, CL-81, CL-82.
func TestClusterFindings(t *testing.T) {
	r := newShards(t, func(o *conf.Options) { o.ClusterTakeover = "always" })
	codes := func(name string) map[string]int {
		n := map[string]int{}
		for _, f := range r.ask("SENTINEL", "FINDINGS", name).Elems {
			n[field(t, f, "code").Str]++
		}
		return n
	}
	r.loseSentinel()
	all := codes("drx")
	require.Equal(t, []int{1, 1}, []int{all["host-loss"], all["takeover-always"]}, "%v", all)
	require.Equal(t, "-ERR No such master with that name", r.line("SENTINEL", "FINDINGS", "none"))
	m := r.c.byName["drx/m2"]
	m.replicas = nil
	require.Equal(t, 1, codes("drx/m2")["no-replica"])
}

// Unassigned, disputed and long-open slots are reported, and left to an operator.
//
// Rule: CL-64, CL-82.
func TestSlotsInTrouble(t *testing.T) {
	r := newShards(t, nil)
	rc := r.c.clusters[0]
	texts := func() (all []string) {
		for _, f := range r.ask("SENTINEL", "FINDINGS", "drx").Elems {
			if field(t, f, "code").Str == "slots-lost" {
				all = append(all, field(t, f, "text").Str)
			}
		}
		return all
	}
	require.Empty(t, texts())
	r.c.noteOpenSlots(rc, &rc.shards[0].instance, []cluster.Migration{{Slot: 0, Peer: rc.shards[1].shard.Owner}})
	require.Empty(t, texts(), "it is being moved")
	r.now.Mono += diagnose.StaleAfter + time.Minute
	r.c.now = r.now
	rc.View.Covered, rc.View.Disputed = cluster.Slots-5, []int{7}
	found := texts()
	require.Len(t, found, 3)
	for k, begin := range []string{"5 slots not assigned to any node. ", "1 slot claimed by two nodes in the same epoch, starting at slot 7. ", "1 slot in migration for more than 10 minutes. "} {
		require.True(t, strings.HasPrefix(found[k], begin), found[k])
	}
}

// Read-only queries run concurrently, so they must change nothing.
//
// Rule: CL-80, O-7.
func TestLooksLeaveAClusterAsItWas(t *testing.T) {
	r := newShards(t, nil)
	rc := r.c.clusters[0]
	m := rc.shards[0]
	r.fell(&m.instance)
	m.odown = true
	clear(rc.Members)
	before := *m.shard
	require.Greater(t, r.c.clusterHold(m), r.now.Mono, "the cluster can help itself")
	require.Len(t, r.c.ClusterOverviews(0, 1), 1)
	require.Equal(t, before, *m.shard)
	require.Empty(t, rc.Members)
}

// A client that waits for FORGET gets a reply if the cluster is removed meanwhile.
//
// Rule: CL-60.
func TestRemovedWhileANodeIsForgotten(t *testing.T) {
	r := newShards(t, nil)
	r.knowSettings()
	rc := r.c.clusters[0]
	r.fell(rc.instanceAt(rc.View.Node(nodeNumber(1)).Addr))
	r.do("sentinel", "cluster", "drx", "FORGET", nodeNumber(1), "FORCE")
	asked := r.last
	require.NotNil(t, rc.pendingForget)
	var answers []string
	for _, e := range r.do("sentinel", "remove", "drx") {
		if a, ok := e.Action.(Respond); ok && a.ID == asked {
			answers = append(answers, wire(a.Value))
		}
	}
	require.Equal(t, []string{"-" + textNoCluster}, answers)
	r.wait(2 * forgetTimeout)
	require.Empty(t, r.c.masters)
}
