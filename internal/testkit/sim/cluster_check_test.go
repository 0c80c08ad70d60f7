package sim

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel"
)

// A Sentinel that does all that it must not is seen.
//
// Rule: I-50, I-52, I-55, CL-21.
func TestWrongOrdersAreSeen(t *testing.T) {
	f := newShards3(t, 1, ClusterOptions{NodeTimeout: time.Second})
	r := f.w.AddInstance(InstanceOptions{Addr: Addr{"10.0.0.4", 6381}, Cluster: "drx", Group: "drx/0"})
	r.keys = 0
	f.order(t, f.m[2], "MEET", r.addr.IP, "6381")
	f.w.Run(2 * time.Second)
	f.order(t, r, "REPLICATE", f.m[0].node.me.id)
	n := addFake(f.w, "s1", "10.0.9.1")
	n.Disk.saved.Clusters = []*conf.Cluster{{Name: "drx", Options: conf.DefaultOptions(1)}}
	f.w.Run(10 * time.Second)
	for k, to := range []*Instance{f.s[0], r} {
		to.opt.Group = "drx/0"
		n.does(dialTo(sentinel.LinkID(k+1), to, false), sends(sentinel.LinkID(k+1), 7, "CLUSTER FAILOVER TAKEOVER"))
		f.w.Run(4 * time.Second)
	}
	n.does(sends(1, 8, "SLAVEOF NO ONE"))
	all := strings.Join(f.w.Violations(), "\n")
	require.Contains(t, all, "I-50: takes over at 10.0.0.3:6382, though 3 of 3 masters answer")
	require.Contains(t, all, "I-52: takes over at 10.0.0.4:6381, though 10.0.0.3:6382 has taken over")
	require.Contains(t, all, "I-55: sends SLAVEOF to 10.0.0.3:6382, a node of a cluster")
}

// From 10 shards on, Sentinels decide in batches. A rescue must still end in time and break no rule.
//
// Rule: CL-44, I-54.
func TestRescueOfManyShards(t *testing.T) {
	tier.Slow(t)
	p := NewPlan(ClusterWorlds)
	p.Sentinels, p.Quorum, p.DownAfter = 3, 2, time.Second
	*p.Cluster = ClusterPlan{Shards: 12, Replicas: 1, Hosts: 3, NodeTimeout: 2 * time.Second, Level: "rescue", Takeover: "always", Outage: true}
	o := p.Play(nil)
	require.Empty(t, o.Violations)
	require.Contains(t, strings.Join(p.Faults, "\n"), "served again: true")
}
