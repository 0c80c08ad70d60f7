package scenario

import (
	"fmt"
	"strconv"
	"strings"

	"gosentinel/conf"
	"gosentinel/internal/testkit/sim"
)

// shardsSpec is a Redis Cluster, and how Sentinels watch it; nil: they do not.
type shardsSpec struct {
	opt     sim.ClusterOptions
	watched *conf.Cluster
}

func (r *runner) redisCluster(c *command) {
	partial, unwatched, repair := c.flag("partial"), c.flag("unwatched"), c.flag("repair")
	if !c.want(2, -1) {
		return
	}
	name, shards, labels := c.args[0], c.args[1:], c.list("labels")
	s := shardsSpec{opt: sim.ClusterOptions{Name: name, Shards: len(shards), NodeTimeout: c.duration("nt", 0), Partial: partial}}
	w := &conf.Cluster{Name: name, Options: conf.DefaultOptions(c.number("quorum", r.defaults.Quorum))}
	w.DownAfter = c.duration("down-after", r.defaults.DownAfter)
	w.FailoverTimeout = c.duration("failover-timeout", r.defaults.FailoverTimeout)
	w.ClusterFailover, w.ClusterTakeover = c.text("failover", w.ClusterFailover), c.text("takeover", w.ClusterTakeover)
	w.ClusterRoles, w.ClusterRepair = c.text("roles", w.ClusterRoles), repair
	syncs := c.duration("sync", 0)
	var replicas []instanceSpec
	for k, shard := range shards {
		var master sim.Addr
		for n, text := range strings.Split(shard, ",") {
			at := c.addr(text)
			o := sim.InstanceOptions{Addr: at, Cluster: name, Group: fmt.Sprintf("%s/%d", name, s.opt.FirstSlot(k)), SyncTakes: syncs}
			if k < len(labels) {
				o.Group = name + "/" + labels[k]
				w.ClusterShards = append(w.ClusterShards, conf.Pair{Key: text, Value: labels[k]})
			}
			if n == 0 {
				master = at
				r.instances = append(r.instances, instanceSpec{opt: o})
				w.Seeds = append(w.Seeds, conf.Endpoint{Host: at.IP, Port: at.Port})
				continue
			}
			o.Master = master
			replicas = append(replicas, instanceSpec{opt: o})
		}
	}
	r.instances = append(r.instances, replicas...)
	if !unwatched {
		s.watched = w
	}
	r.shards = append(r.shards, s)
}

// monitorsNode reports whether a master is a node of a cluster that is there already.
// The instances of its shard then count as those of the master.
func (r *runner) monitorsNode(m *conf.Master, at sim.Addr) bool {
	found := false
	for k := range r.instances {
		s := &r.instances[k]
		if s.opt.Cluster != "" && (s.opt.Addr == at || s.opt.Master == at) {
			found, s.opt.Group = true, m.Name
			if s.opt.Addr != at {
				s.master = m
			}
		}
	}
	return found
}

func (r *runner) reshard(c *command) {
	if !c.want(3, 3) {
		return
	}
	of := r.w.Cluster(c.args[0])
	shard, err := strconv.Atoi(c.args[1])
	_, i := r.process(c.args[2])
	if of == nil || err != nil || i == nil {
		c.bad("a cluster, a shard and a node are needed")
		return
	}
	of.MoveShard(shard, i)
}

// migrate runs `migrate NAME SHARD ADDR`, which half moves a slot of a shard to another master, and `migrate NAME stable`.
func (r *runner) migrate(c *command) {
	if !c.want(2, 3) {
		return
	}
	of := r.w.Cluster(c.args[0])
	if of != nil && c.args[1] == "stable" {
		of.CloseSlots()
		return
	}
	shard, err := strconv.Atoi(c.args[1])
	_, i := r.process(c.args[len(c.args)-1])
	if of == nil || err != nil || i == nil || of.OpenSlot(shard, i) == nil {
		c.bad("a cluster, a shard and another master are needed, and both masters must be serving")
	}
}

func (r *runner) readdress(c *command) {
	if !c.want(2, 2) {
		return
	}
	_, i := r.process(c.args[0])
	if to := c.addr(c.args[1]); i != nil && c.err == nil {
		i.Readdress(to)
		return
	}
	c.bad("an instance and an address are needed")
}

// dumpCluster tells who owns what, and what has become of the writes of clients.
func (r *runner) dumpCluster(of *sim.RedisCluster) {
	for k := range of.Shards() {
		first, last := of.Slots(k)
		owner := "nobody"
		if i := of.Owner(k); i != nil {
			owner = fmt.Sprintf("%s in epoch %d", i.Name(), i.ConfigEpoch())
			if !i.Serves(k) {
				owner += ", which takes no writes"
			}
		}
		fmt.Fprintf(&r.out, "%d-%d %s", first, last, owner)
		acked, lost := 0, 0
		for _, l := range of.Clients() {
			a, n := l.Acked(k, 0)
			acked, lost = acked+a, lost+n
		}
		if acked > 0 {
			fmt.Fprintf(&r.out, "; %d writes acknowledged, %d lost", acked, lost)
		}
		r.out.WriteByte('\n')
	}
}
