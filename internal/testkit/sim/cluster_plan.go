package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
)

// ClusterWorlds is the first seed of the worlds whose Sentinels watch a Redis Cluster.
const ClusterWorlds = 1_000_000_000_000

// HazardWorlds is the first seed of those among them with ClusterPlan.Hazards.
const HazardWorlds = 2 * ClusterWorlds

// ClusterPlan is what a cluster of a random world is made of.
type ClusterPlan struct {
	Shards, Replicas int // of each
	Hosts            int // on which its nodes are
	Beside           bool
	NodeTimeout      time.Duration
	Partial          bool
	Level, Takeover  string
	Outage           bool // in place of faults, a majority of the masters is lost at once
	Restore          bool // masters go back to where they belong, and the world goes on till they are there
	Hazards          bool // nodes also restart with old data or none, replicas move between shards, and slots are migrated
}

const clusterName = "drx"

// newClusterPlan draws a world with a cluster.
func newClusterPlan(seed uint64) *Plan {
	r := rng.New(seed)
	p := &Plan{
		Seed:      seed,
		Sentinels: pick(r, 3, 3, 3, 4, 5),
		DownAfter: pick(r, 500*time.Millisecond, time.Second, 2*time.Second),
		Timeout:   pick(r, 3*time.Second, 10*time.Second, 60*time.Second),
		Parallel:  1,
		Hurt:      20*time.Second + r.Duration(60*time.Second),
		Gap:       pick(r, time.Second, 3*time.Second, 10*time.Second),
	}
	p.Quorum = p.Sentinels/2 + 1
	p.Options = Options{
		Seed:    r.Uint64(),
		Latency: pick(r, 100*time.Microsecond, 250*time.Microsecond, time.Millisecond, 5*time.Millisecond),
		Fsync:   pick(r, 100*time.Microsecond, time.Millisecond, 4*time.Millisecond),
	}
	p.Options.Jitter = r.Duration(p.Options.Latency)
	p.Cluster = &ClusterPlan{
		Shards: pick(r, 1, 2, 3, 3, 3, 3, 4, 5), Replicas: pick(r, 1, 1, 2), Hosts: pick(r, 3, 3, 3, 4, 6), Beside: r.Chance(0.5),
		NodeTimeout: pick(r, 500*time.Millisecond, time.Second, 2*time.Second, 5*time.Second),
		Partial:     r.Chance(0.2),
		Level:       pick(r, "rescue", "rescue", "crash", "crash", "fast", "watch"),
		Takeover:    pick(r, "safe", "safe", "safe", "safe", "always"),
		Outage:      r.Chance(0.3),
		Restore:     r.Chance(0.1),
		Hazards:     seed >= HazardWorlds,
	}
	p.Cluster.Outage = p.Cluster.Outage && !p.Cluster.Hazards
	return p
}

// makeCluster fills the world. Shard k has its master on one host and its replicas on the next.
func (p *Plan) makeCluster(w *World) {
	c := p.Cluster
	of := w.AddCluster(ClusterOptions{Name: clusterName, Shards: c.Shards, NodeTimeout: c.NodeTimeout, Partial: c.Partial})
	o := conf.DefaultOptions(p.Quorum)
	o.DownAfter, o.FailoverTimeout = p.DownAfter, p.Timeout
	o.ClusterFailover, o.ClusterTakeover = c.Level, c.Takeover
	if c.Restore {
		o.ClusterRoles = "restore"
	}
	watched := conf.Cluster{Name: clusterName, Options: o}
	at := func(shard, replica int) Addr {
		return Addr{fmt.Sprintf("10.0.0.%d", (shard+replica)%c.Hosts+1), 6380 + shard*10 + replica}
	}
	for replica := range c.Replicas + 1 {
		for k := range c.Shards {
			i := InstanceOptions{Addr: at(k, replica), Cluster: clusterName, Group: fmt.Sprintf("%s/%d", clusterName, of.opt.FirstSlot(k)),
				SyncTakes: w.rng.Duration(500 * time.Millisecond)}
			if replica > 0 {
				i.Master = at(k, 0)
			} else {
				watched.Seeds = append(watched.Seeds, conf.Endpoint{Host: i.Addr.IP, Port: i.Addr.Port})
			}
			w.AddInstance(i)
		}
	}
	for k := range p.Sentinels {
		ip := fmt.Sprintf("10.0.9.%d", k+1)
		if c.Beside {
			ip = fmt.Sprintf("10.0.0.%d", k%c.Hosts+1)
		}
		port := conf.DefaultPort + k
		st := conf.State{Port: port, MyID: w.hex40(), DenyScriptsReconfig: true, Clusters: []*conf.Cluster{new(watched)}}
		w.AddSentinel(SentinelOptions{Name: fmt.Sprintf("s%d", k+1), Addr: Addr{ip, port}, Boot: st, Make: p.Core})
	}
	for k := range c.Hosts {
		w.AddClusterClient(of, fmt.Sprintf("10.0.8.%d", k+1), clientPeriod, p.Seed+uint64(k))
	}
}

// playCluster hurts the cluster and wants it in order again.
func (p *Plan) playCluster(w *World) (settled time.Duration) {
	f := &clusterFaults{faults{p: p, w: w, r: rng.New(p.Seed ^ 0xc105), priorities: map[*Instance]int{}}, w.clusters[0]}
	w.Run(discovery)
	w.allKnown = w.acquainted()
	if p.Cluster.Outage {
		f.outage()
	} else {
		f.end = w.now + p.Hurt
		kinds := clusterFaultKinds
		if p.Cluster.Hazards {
			kinds = slices.Concat(kinds, hazardKinds)
		}
		for w.now < f.end {
			w.Run(f.r.Duration(2 * p.Gap))
			f.oneOf(kinds)
		}
	}
	were := w.check.shards.rescued()
	w.HealFaults()
	start := w.now
	for goodSince := start; w.now-goodSince < settleHold; w.Run(settleStep) {
		if why := w.disorder(); why != "" {
			goodSince = w.now + settleStep
			if w.now-start > p.settleWithin() {
				w.check.fail(clusterName, "I-53", "not in order after %v: %s", w.now-start, why)
				return w.now - start
			}
		}
	}
	w.check.shards.keeps(were)
	settled = w.now - start - settleHold
	if p.Cluster.Restore && p.Cluster.Level != "watch" {
		f.restore()
	}
	return settled
}

// clusterFaults are those of worlds with a cluster.
type clusterFaults struct {
	faults
	of *RedisCluster
}

type clusterFault struct {
	weight int
	do     func(f *clusterFaults) string
}

var clusterFaultKinds = []clusterFault{
	{6, func(f *clusterFaults) string { return f.crashInstance() }},
	{10, (*clusterFaults).crashMasters},
	{6, (*clusterFaults).crashHost},
	{3, func(f *clusterFaults) string { return f.pauseInstance() }},
	{4, func(f *clusterFaults) string { return f.crashSentinel() }},
	{3, func(f *clusterFaults) string { return f.pauseSentinel() }},
	{3, func(f *clusterFaults) string { return f.powerCut() }},
	{3, func(f *clusterFaults) string { return f.cutPair() }},
	{4, func(f *clusterFaults) string { return f.isolate() }},
	{4, func(f *clusterFaults) string { return f.split() }},
	{2, (*clusterFaults).cutBus},
	{2, func(f *clusterFaults) string { return f.breakLinks() }},
	{2, func(f *clusterFaults) string { return f.slowDisk() }},
	{1, func(f *clusterFaults) string { return f.failDisk() }},
	{1, func(f *clusterFaults) string { return f.stepClock() }},
	{1, func(f *clusterFaults) string { return f.slowInfo() }},
	{2, (*clusterFaults).byHand},
	{2, (*clusterFaults).bump},
	{2, (*clusterFaults).ask},
	{1, (*clusterFaults).reset},
}

func (f *clusterFaults) oneOf(kinds []clusterFault) {
	total := 0
	for _, k := range kinds {
		total += k.weight
	}
	n := f.r.IntN(total)
	for _, k := range kinds {
		if n -= k.weight; n < 0 {
			f.p.Faults = append(f.p.Faults, stampText(f.w.now)+" "+k.do(f))
			return
		}
	}
}

// masters are those that run, in random order.
func (f *clusterFaults) masters() []*Instance {
	out := slices.DeleteFunc(slices.Clone(f.of.nodes), func(i *Instance) bool { return !i.up || i.node.me.slots == 0 })
	for k := range out {
		o := k + f.r.IntN(len(out)-k)
		out[k], out[o] = out[o], out[k]
	}
	return out
}

// crashMasters ends some masters at once.
func (f *clusterFaults) crashMasters() string {
	var did []string
	for _, i := range f.masters() {
		if len(did) == 0 || f.r.Chance(0.5) {
			did = append(did, f.crash(i))
		}
	}
	return strings.Join(did, ", ")
}

// crashHost ends all nodes of a host, and leaves its Sentinels.
func (f *clusterFaults) crashHost() string {
	ip := pick(f.r, f.of.nodes...).host.ip
	for _, i := range f.of.nodes {
		if i.host.ip == ip {
			i.Crash()
		}
	}
	return fmt.Sprintf("crash the nodes on %s for %v", ip, f.later(func() { f.w.HostRestart(ip, AllData) }))
}

func (f *clusterFaults) cutBus() string {
	a, b := pick(f.r, f.of.nodes...).host.ip, pick(f.r, f.of.nodes...).host.ip
	f.w.CutBus(a, b)
	return fmt.Sprintf("cut the bus between %s and %s for %v", a, b, f.later(func() { f.w.HealBus(a, b) }))
}

// byHand is an operator who moves masters.
func (f *clusterFaults) byHand() string {
	i := pick(f.r, f.of.nodes...)
	return i.name + ": CLUSTER FAILOVER " + i.Command("CLUSTER", "FAILOVER").Str
}

// bump raises a node's epoch, which its peers may not learn before it dies.
func (f *clusterFaults) bump() string {
	i := pick(f.r, f.of.nodes...)
	if i.node.me.master == "" && i.node.me.slots == 0 {
		// The other nodes do not know that it was reset. They would tell the owner of its former slots
		// that it has taken them, and no node would serve those slots again.
		return "no epoch"
	}
	if i.node.me.slots != 0 && !slices.Contains(f.of.holders(), i) {
		return "no epoch" // who was the owner before, and is cut off, would take the slots back by it
	}
	said := i.name + ": CLUSTER BUMPEPOCH " + i.Command("CLUSTER", "BUMPEPOCH").Str
	if f.r.Chance(0.7) {
		said += ", " + f.crash(i)
	}
	return said
}

// ask has a Sentinel fail a shard over.
func (f *clusterFaults) ask() string {
	n, i := f.node(), pick(f.r, f.of.nodes...)
	n.Command(nil, "SENTINEL", "FAILOVER", i.opt.Group)
	return n.name + ": SENTINEL FAILOVER " + i.opt.Group
}

// reset makes a replica forget the cluster, till an operator brings it back.
func (f *clusterFaults) reset() string {
	i := pick(f.r, f.of.nodes...)
	m := i.node.master()
	// Who was the owner once, and whose epoch was raised since, would take the slots back in the eyes of those that
	// have not heard that it is a replica.
	if m == nil || m.epoch < i.node.me.epoch || !i.up || i.paused || i.Command("CLUSTER", "RESET").Str != "OK" {
		return "no reset"
	}
	return fmt.Sprintf("%s: CLUSTER RESET for %v", i.name, f.later(func() { f.bringBack(i) }))
}

// bringBack has a node that was reset follow the owner of its shard again.
func (f *clusterFaults) bringBack(i *Instance) {
	home := slices.IndexFunc(f.of.nodes, func(o *Instance) bool { return o != i && o.opt.Group == i.opt.Group && o.up && o.node.me.slots != 0 })
	if home < 0 || i.node.me.master != "" {
		if i.node.me.master == "" {
			f.w.At(f.w.now+time.Second, func() { f.bringBack(i) })
		}
		return
	}
	m := f.of.nodes[home]
	if i.up && i.node.me.slots == 0 {
		i.writes, i.keys = nil, 0 // FLUSHALL: a node that has loaded an old snapshot refuses REPLICATE
	}
	i.Command("CLUSTER", "MEET", m.addr.IP, fmt.Sprint(m.addr.Port))
	i.Command("CLUSTER", "REPLICATE", m.node.me.id)
	f.w.At(f.w.now+time.Second, func() { f.bringBack(i) })
}

// outage takes a majority of the masters away, and nothing else: all of them dead, or all silent. Each
// shard has a replica in reach, so Sentinels that may act must have all served again soon.
//
// Rule: I-54.
func (f *clusterFaults) outage() {
	c, w := f.p.Cluster, f.w
	masters, silent := f.masters(), f.r.Chance(0.4)
	lost := half(len(masters)) + f.r.IntN(len(masters)-half(len(masters))+1)
	if lost < len(masters)-half(len(masters))+1 {
		lost = len(masters) - half(len(masters)) + 1
	}
	for _, i := range masters[:lost] {
		if silent {
			i.Pause()
		} else {
			i.Crash()
		}
	}
	f.p.Faults = append(f.p.Faults, fmt.Sprintf("%s %d of %d masters are lost, silent=%t", stampText(w.now), lost, len(masters), silent))
	limit := f.p.DownAfter + outageSlack
	switch {
	case c.Level == "watch", silent && c.Takeover == "safe" && (c.Partial || lost == len(masters)):
		w.Run(30 * time.Second)
		return
	case c.Level == "rescue" || silent:
		limit += 2*c.NodeTimeout + time.Second + f.of.rejoin()
	case c.NodeTimeout < f.p.DownAfter+time.Second:
		// By then nodes say that the cluster is down, and with a majority again a replica may have begun an
		// election of its own, which an order does not hurry.
		limit += max(f.of.rejoin(), 2*shortDelay)
	}
	start := w.now
	served := w.RunUntil(limit, func() bool { return f.allServed() })
	if !served && w.check.shards.gaveUp >= start {
		served = w.RunUntil(heldVotes, func() bool { return f.allServed() })
	}
	f.p.Faults = append(f.p.Faults, fmt.Sprintf("%s served again: %t", stampText(w.now), served))
	if !served && w.check.shards.collided < start { // who is not elected may ask again after four node-timeouts only (CL-38)
		w.RunUntil(time.Minute, func() bool { return f.allServed() })
		w.check.fail(clusterName, "I-54", "%d of %d masters were lost, silent=%t, and all is served after %v, not %v", lost, len(masters), silent, w.now-start, limit)
	}
	w.Run(f.r.Duration(time.Minute))
}

// heldVotes is the extra time needed if a leader was elected for a shard out of turn. The votes for it
// are bound for a while, and with an even number of Sentinels the rest may tie.
const heldVotes = 1500 * time.Millisecond

// outageSlack is what detection, an election, and the cluster's own cron take beyond down-after.
const outageSlack = 500 * time.Millisecond

func (f *clusterFaults) allServed() bool {
	for k := range f.of.opt.Shards {
		if !slices.ContainsFunc(f.of.nodes, func(i *Instance) bool { return i.Serves(k) }) {
			return false
		}
	}
	return true
}
