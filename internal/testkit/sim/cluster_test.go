package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
)

// stays requires that not all shards are served within half a minute.
func (f *shards3) stays(t *testing.T, shards ...int) {
	require.False(t, f.w.RunUntil(30*time.Second, func() bool { return f.serves(shards...) }))
}

// clients adds one on each of some hosts, which writes every ten ms.
func (f *shards3) clients(hosts ...string) (out []*ClusterClient) {
	for k, ip := range hosts {
		out = append(out, f.w.AddClusterClient(f.c, ip, 10*time.Millisecond, uint64(k+1)))
	}
	f.w.Run(time.Second)
	f.from = f.w.now
	return out
}

// cut separates the hosts 10.0.0.x of one list from those of the other, those of clients too.
func (f *shards3) cut(left, right []string) {
	for _, a := range left {
		for _, b := range right {
			f.w.Cut(a, b)
			f.w.Cut(b, a)
		}
	}
}

// Rule: CL-90. Facts 1.
func TestClusterThatCannotHelpItself(t *testing.T) {
	for seed := range uint64(5) {
		f := newShards3(t, seed, ClusterOptions{NodeTimeout: time.Second})
		f.killTwo()
		f.stays(t, 0)
		require.True(t, f.m[2].node.table[1].pfail && f.m[2].node.table[2].pfail && !f.serves(2), "masters stay fail?, and the survivor refuses")
		f.order(t, f.s[0], "FAILOVER", "FORCE")
		f.w.Run(time.Second)
		require.Equal(t, resp.OK, f.s[1].Command("CLUSTER", "FAILOVER", "FORCE"))
		f.stays(t, 0)
	}
}

func TestSmallClusters(t *testing.T) {
	for _, size := range []int{1, 2} {
		w := New(Options{Seed: uint64(size)})
		c := w.AddCluster(ClusterOptions{Name: "drx", Shards: size, NodeTimeout: time.Second})
		for k := range size {
			w.AddInstance(InstanceOptions{Addr: Addr{"10.0.0.1", 6381 + k}, Cluster: "drx"})
		}
		r := w.AddInstance(InstanceOptions{Addr: Addr{"10.0.0.2", 6381}, Cluster: "drx", Master: c.nodes[0].addr})
		w.Run(10 * time.Second)
		c.nodes[0].Crash()
		require.False(t, w.RunUntil(20*time.Second, func() bool { return r.Serves(0) }), "the others are no majority")
		require.Equal(t, resp.OK, r.Command("CLUSTER", "FAILOVER", "FORCE"))
		require.False(t, w.RunUntil(10*time.Second, func() bool { return r.Serves(0) }), "it says OK and does nothing")
		require.Equal(t, resp.OK, r.Command("CLUSTER", "FAILOVER", "TAKEOVER"))
		start := w.now
		require.True(t, w.RunUntil(1200*time.Millisecond, func() bool { return r.Serves(0) }))
		require.Greater(t, w.now-start, 800*time.Millisecond, "measured: 970 and 991 ms")
	}
}

// redis1 dies and comes back; redis3 then has two of the three masters, and dies.
//
// Rule: CL-90. Facts 1.
func TestSecondHostOfTheSeed(t *testing.T) {
	for _, tc := range []struct {
		name, before, after string
		most                time.Duration // 0 = never
	}{
		{"unattended", "", "", 0},
		{"the layout was restored", "FAILOVER", "", 6 * time.Second},
		{"one TAKEOVER", "", "TAKEOVER", 2300 * time.Millisecond},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newShards3(t, 7, ClusterOptions{NodeTimeout: 2 * time.Second})
			f.w.HostDown("10.0.0.1")
			require.True(t, f.w.RunUntil(10*time.Second, func() bool { return f.serves(0, 1, 2) }))
			f.w.HostRestart("10.0.0.1", AllData)
			f.w.Run(20 * time.Second)
			require.False(t, f.m[0].IsMaster(), "it is a replica now")
			if tc.before != "" {
				f.order(t, f.m[0], "FAILOVER")
				require.Less(t, f.takes(f.m[0].IsMaster), 10*time.Millisecond)
				f.w.Run(10 * time.Second)
			}
			f.w.HostDown("10.0.0.3")
			if tc.after != "" {
				f.w.Run(6 * time.Second)
				f.order(t, f.m[0], "FAILOVER", tc.after)
			}
			if tc.most == 0 {
				f.stays(t, 0)
				return
			}
			took := f.takes(func() bool { return f.serves(0, 1, 2) })
			require.True(t, took > 0 && took < tc.most, "%v", took)
		})
	}
}

// Rule: CL-90. Facts 2.
func TestTakeovers(t *testing.T) {
	for _, tc := range []struct {
		name string
		nt   time.Duration
		run  func(t *testing.T, f *shards3)
	}{
		{"all masters dead: two TAKEOVERs, then the third is elected", 15 * time.Second, func(t *testing.T, f *shards3) {
			f.killTwo()
			f.m[2].Crash()
			f.w.Run(time.Second)
			f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
			f.order(t, f.s[1], "FAILOVER", "FORCE")
			f.w.Run(time.Second)
			require.False(t, f.serves(1), "one of three masters cannot elect a replica")
			f.order(t, f.s[1], "FAILOVER", "TAKEOVER")
			f.w.Run(20 * time.Millisecond)
			require.True(t, f.serves(0, 1))
			f.order(t, f.s[2], "FAILOVER", "FORCE")
			f.w.Run(200 * time.Millisecond)
			require.True(t, f.serves(0, 1, 2))
		}},
		{"a replica that is too old does not stand, but obeys", 500 * time.Millisecond, func(t *testing.T, f *shards3) {
			f.killTwo()
			f.w.Run(25 * time.Second)
			f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
			f.w.Run(10 * time.Second)
			require.True(t, f.s[0].IsMaster() && !f.s[1].IsMaster())
			f.order(t, f.s[1], "FAILOVER", "FORCE")
			f.w.Run(150 * time.Millisecond)
			require.True(t, f.serves(0, 1, 2))
		}},
		{"a shard that is gone keeps the others down", time.Second, func(t *testing.T, f *shards3) {
			f.killTwo()
			f.s[1].Crash()
			f.w.Run(3 * time.Second)
			f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
			f.w.Run(10 * time.Second)
			require.False(t, f.serves(0) || f.serves(2))
			f.c.opt.Partial = true
			f.w.Run(time.Second)
			require.True(t, f.serves(0, 2))
		}},
	} {
		t.Run(tc.name, func(t *testing.T) { tc.run(t, newShards3(t, 3, ClusterOptions{NodeTimeout: tc.nt})) })
	}
}

// Two watchers send TAKEOVER to both replicas of one shard: they get equal epochs, and one gives way.
//
// Rule: CL-90. Facts 2.
func TestTwoTakeoversOfOneShard(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: time.Second})
	r := f.w.AddInstance(InstanceOptions{Addr: Addr{"10.0.0.4", 6381}, Cluster: "drx"})
	f.order(t, f.m[2], "MEET", r.addr.IP, fmt.Sprint(r.addr.Port))
	f.w.Run(2 * time.Second)
	r.keys = 0
	f.order(t, r, "REPLICATE", f.m[0].node.me.id)
	f.w.Run(15 * time.Second)
	require.True(t, f.allOK() && r.Synced())
	f.killTwo()
	f.w.Run(3 * time.Second)
	clients := f.clients("10.0.9.1", "10.0.9.2")
	f.order(t, r, "FAILOVER", "TAKEOVER")
	f.order(t, f.s[0], "FAILOVER", "TAKEOVER")
	require.Equal(t, r.node.me.epoch, f.s[0].node.me.epoch)
	f.w.Run(10 * time.Second)
	require.NotEqual(t, r.IsMaster(), f.s[0].IsMaster())
	for _, l := range clients {
		acked, lost := l.Acked(0, 0)
		require.True(t, acked > 100 && lost == 0, "%d lost of %d", lost, acked)
	}
}

// Rule: CL-90. Facts 3.
func TestHandOverOfAShard(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{})
	l := f.clients("10.0.9.1")[0]
	f.order(t, f.s[0], "FAILOVER")
	require.Less(t, f.takes(f.s[0].IsMaster), 10*time.Millisecond)
	f.w.Run(20 * time.Millisecond)
	f.order(t, f.m[0], "FAILOVER")
	f.w.Run(6 * time.Second)
	require.False(t, f.m[0].IsMaster(), "its master did not know yet that it follows")
	require.True(t, f.allOK() && f.s[0].Serves(0))
	acked, lost := l.Acked(0, f.from)
	require.True(t, acked > 500 && lost == 0, "%d lost of %d", lost, acked)

	f.m[1].Pause()
	f.order(t, f.s[1], "FAILOVER")
	f.w.Run(6 * time.Second)
	f.m[1].Resume()
	f.w.Run(time.Second)
	require.True(t, f.m[1].IsMaster(), "a hung master never hands over, and the replica gives up")
}

// A replica that won an election less than two node timeouts ago, and is told to take over again,
// counts its old votes as new ones. It is briefly a master in an outdated epoch, and the writes that
// it accepts meanwhile are lost. redis-server 7.0.15 behaves this way.
//
// Rule: CL-90.
func TestOldVotesCountOnceMore(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: 4 * time.Second})
	for _, i := range []*Instance{f.s[0], f.m[0]} {
		f.order(t, i, "FAILOVER")
		f.w.Run(3 * time.Second)
		require.True(t, i.IsMaster())
	}
	epoch := f.m[0].node.me.epoch
	f.order(t, f.s[0], "FAILOVER")
	require.True(t, f.w.RunUntil(100*time.Millisecond, f.s[0].IsMaster))
	require.Less(t, f.s[0].node.me.epoch, epoch)
	f.w.Run(100 * time.Millisecond)
	require.False(t, f.s[0].IsMaster())
	require.True(t, f.m[0].IsMaster())
	require.True(t, f.m[0].holdsWrites(), "and its writers wait for five seconds")
}

// A node whose address changes tells the others itself. If all change, none finds another until one is
// given their addresses. A replica that has only indirectly learned its master's new address keeps
// dialling the old one.
//
// Rule: CL-90, CL-62, CL-63. Facts 6.
func TestAddressesChange(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: 2 * time.Second})
	move := func(all ...*Instance) {
		for k, i := range all {
			i.Readdress(Addr{fmt.Sprintf("10.%d.0.%d", len(all), k+1), i.addr.Port})
		}
		for _, i := range all {
			i.Start(false)
		}
	}
	f.m[0].Readdress(Addr{"10.2.0.1", 6381})
	f.m[0].Start(false)
	f.w.Run(5500 * time.Millisecond)
	require.True(t, f.allOK() && f.serves(0, 1, 2) && f.s[0].Synced(), "measured: 5.1 s")

	move(f.c.nodes...)
	f.w.Run(25 * time.Second)
	require.False(t, f.serves(0) || f.serves(1) || f.serves(2))
	for _, i := range f.c.nodes[1:] {
		f.order(t, f.c.nodes[0], "MEET", i.addr.IP, fmt.Sprint(i.addr.Port))
	}
	f.w.Run(5500 * time.Millisecond)
	require.True(t, f.allOK() && f.serves(0, 1, 2), "measured: 5.05 s")
	move(f.c.nodes[1:]...) // … and the first one stays
	f.w.Run(10 * time.Second)
	dead := 0
	for _, i := range f.c.nodes {
		if !i.IsMaster() && !i.Synced() {
			dead++
			f.order(t, i, "REPLICATE", i.node.me.master)
		}
	}
	require.NotZero(t, dead)
	f.w.Run(2 * time.Second)
	for _, i := range f.c.nodes {
		require.True(t, i.IsMaster() || i.Synced(), i.State())
	}
}

// What clients of a node get. The texts are those of redis-server 7.0.15.
//
// Rule: CL-90.
func TestClusterReplies(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: time.Second})
	ids := map[string]string{"M1": f.m[0].node.me.id, "M2": f.m[1].node.me.id, "S1": f.s[0].node.me.id, "S2": f.s[1].node.me.id}
	for _, tc := range []struct {
		to       *Instance
		cmd, say string
	}{
		{f.m[0], "FAILOVER", "ERR You should send CLUSTER FAILOVER to a replica"},
		{f.s[0], "FAILOVER x", "ERR syntax error"},
		{f.m[0], "BUMPEPOCH", "BUMPED 7"},
		{f.m[0], "BUMPEPOCH", "STILL 7"},
		{f.m[0], "REPLICATE", "ERR wrong number of arguments for 'cluster|replicate' command"},
		{f.m[0], "REPLICATE abc", "ERR Unknown node abc"},
		{f.m[0], "REPLICATE M1", "ERR Can't replicate myself"},
		{f.m[0], "REPLICATE S1", "ERR I can only replicate a master, not a replica."},
		{f.m[0], "REPLICATE M2", "ERR To set a master the node must be empty and without assigned slots."},
		{f.s[0], "REPLICATE M1", "OK"},
		{f.m[0], "MEET 10.0.0.9 x", "ERR Invalid TCP base port specified: x"},
		{f.m[0], "FORGET abc", "ERR Unknown node abc"},
		{f.m[0], "FORGET M1", "ERR I tried hard but I can't forget myself..."},
		{f.s[0], "FORGET M1", "ERR Can't forget my master!"},
		{f.m[0], "RESET", "ERR CLUSTER RESET can't be called with master nodes containing keys"},
		{f.m[0], "SET-CONFIG-EPOCH 5", "ERR The user can assign a config epoch only when the node does not know any other node."},
		{f.m[0], "SET-CONFIG-EPOCH x", "ERR value is not an integer or out of range"},
		{f.m[0], "nope", "ERR unknown subcommand 'nope'. Try CLUSTER HELP."},
	} {
		words := strings.Fields(tc.cmd)
		for k, w := range words {
			if ids[w] != "" {
				words[k] = ids[w]
			}
		}
		require.Equal(t, tc.say, tc.to.Command(append([]string{"CLUSTER"}, words...)...).Str, tc.cmd)
	}
	require.Equal(t, "MOVED 5461 10.0.0.2:6381", f.m[0].Command("SET", "k", "1").Str)
	f.m[1].Crash()
	f.m[2].Crash()
	f.w.Run(1800 * time.Millisecond)
	require.Equal(t, "ERR Master is down or failed, please use CLUSTER FAILOVER FORCE", f.s[1].Command("CLUSTER", "FAILOVER").Str)
	require.Equal(t, "CLUSTERDOWN The cluster is down", f.m[0].Command("SET", "k", "0").Str)
	require.Equal(t, "cluster_state:fail\r\ncluster_slots_assigned:16384\r\ncluster_slots_ok:5461\r\ncluster_slots_pfail:10923\r\ncluster_slots_fail:0\r\n"+
		"cluster_known_nodes:6\r\ncluster_size:3\r\ncluster_current_epoch:7\r\ncluster_my_epoch:7\r\n", f.m[0].Command("CLUSTER", "INFO").Str)
	nodes := f.m[0].Command("CLUSTER", "NODES").Str
	require.Regexp(t, "(?m)^"+ids["M1"]+" 10.0.0.1:6381@16381 myself,master - 0 [0-9]{13} 7 connected 0-5460$", nodes)
	require.Regexp(t, "(?m)^"+ids["M2"]+" 10.0.0.2:6381@16381 master,fail\\? - [0-9]{13} [0-9]{13} 2 disconnected 5461-10922$", nodes)
	require.Regexp(t, "(?m)^"+ids["S1"]+" 10.0.0.3:6382@16382 slave "+ids["M1"]+" 0 [0-9]{13} 7 connected$", nodes)

	require.Equal(t, "OK", f.s[0].Command("CLUSTER", "RESET").Str)
	require.Equal(t, "CLUSTERDOWN Hash slot not served", f.s[0].Command("SET", "k", "0").Str)
	require.Regexp(t, "^"+ids["S1"]+" 10.0.0.3:6382@16382 myself,master - 0 [0-9]{13} [0-9]+ connected\n$", f.s[0].Command("CLUSTER", "NODES").Str)
}
