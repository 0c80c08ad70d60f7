package sim

import (
	"math/bits"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/base/invariant"
)

// ClusterOptions say what a Redis Cluster is. Name must be given.
type ClusterOptions struct {
	Name        string
	Shards      int           // into how many parts its slots are divided, at most 64; 0 = 1
	NodeTimeout time.Duration // cluster-node-timeout; 0 = 15 s, the server's default
	Partial     bool          // cluster-require-full-coverage no
}

// RedisCluster is a Redis Cluster. Its nodes are instances; those that are there when
// the world begins know each other, later ones have to be introduced by CLUSTER MEET.
// What a node does is what redis-server 7.0.15 was seen to do.
//
// Rule: CL-90.
type RedisCluster struct {
	w     *World
	opt   ClusterOptions
	nodes []*Instance
	given int // shards that have got their first master
	spare []*delivery

	migrations []*Migration // that are open
}

// AddCluster makes a cluster that has no nodes yet: AddInstance adds them.
func (w *World) AddCluster(o ClusterOptions) *RedisCluster {
	o.Shards = max(o.Shards, 1)
	if o.NodeTimeout == 0 {
		o.NodeTimeout = 15 * time.Second
	}
	invariant.That(o.Shards <= 64, "CL-90", "%d shards", o.Shards)
	c := &RedisCluster{w: w, opt: o}
	w.clusters = append(w.clusters, c)
	if w.check.shards == nil {
		w.check.shards = newShardWatch(w)
	}
	return c
}

// Clusters are all clusters in the order of their making.
func (w *World) Clusters() []*RedisCluster { return w.clusters }

// Cluster is the cluster of that name, or nil.
func (w *World) Cluster(name string) *RedisCluster {
	for _, c := range w.clusters {
		if c.opt.Name == name {
			return c
		}
	}
	return nil
}

// Nodes are its nodes in the order of their making.
func (c *RedisCluster) Nodes() []*Instance { return c.nodes }

// Owner is the node that owns a shard by its own word, under the highest config epoch
// if there are several; nil if there is none that runs.
func (c *RedisCluster) Owner(shard int) (owner *Instance) {
	for _, i := range c.nodes {
		if i.up && i.node.me.slots.has(shard) && (owner == nil || i.node.me.epoch > owner.node.me.epoch) {
			owner = i
		}
	}
	return owner
}

// totalSlots is how many slots a cluster has.
const totalSlots = 16384

// FirstSlot is the first slot of a shard, as redis-cli --cluster create divides them.
func (o ClusterOptions) FirstSlot(shard int) int {
	n := max(o.Shards, 1)
	return (2*totalSlots*shard + n) / (2 * n)
}

// Slots are the first and the last slot of a shard.
func (c *RedisCluster) Slots(shard int) (first, last int) {
	return c.opt.FirstSlot(shard), c.opt.FirstSlot(shard+1) - 1
}

// Shards is into how many parts its slots are divided.
func (c *RedisCluster) Shards() int { return c.opt.Shards }

// Clients are those that write to it.
func (c *RedisCluster) Clients() (out []*ClusterClient) {
	for _, l := range c.w.writers {
		if l.of == c {
			out = append(out, l)
		}
	}
	return out
}

// shardOf is the shard that a write belongs to.
func (c *RedisCluster) shardOf(write uint64) int { return int(write % uint64(c.opt.Shards)) }

// half is how many of size masters are a majority.
func half(size int) int { return size/2 + 1 }

// shardSet is a set of shards by their numbers: slots that only move together.
type shardSet uint64

func (s shardSet) has(k int) bool { return s>>k&1 == 1 }

// peer is what a node knows of a node, itself included.
type peer struct {
	id     string
	addr   Addr
	master string // whom it follows; "" = it is a master
	epoch  uint64 // its config epoch
	slots  shardSet
	offset int64

	linked   bool          // there is a connection to it
	sentAt   time.Duration // the last ping
	waits    bool          // a ping is unanswered …
	since    time.Duration // … since then
	pongAt   time.Duration
	heardAt  time.Duration
	pfail    bool // it does not answer here
	fail     bool // a majority of the masters says so
	failedAt time.Duration
	reports  []report
	votedAt  time.Duration // when a replica of it last got a vote from here
}

// report is the word of a master that a node does not answer.
type report struct {
	by string
	at time.Duration
}

// isUp reports whether nothing is held against a node.
func (p *peer) isUp() bool { return !p.pfail && !p.fail }

// member is an instance as a node of a cluster: its nodes.conf, and what it has in
// memory only.
type member struct {
	i         *Instance
	of        *RedisCluster
	me        *peer
	table     []*peer // itself first
	current   uint64  // the highest epoch that it has heard of
	voted     uint64  // the epoch of its last vote
	votedOwn  bool    // … which went to a candidate that started its election without being told to
	forgotten []forgotten
	open      []openSlot
	movedFrom Addr // its previous address, if any
	imported  int  // keys received through MIGRATE since the process started

	ok         bool // cluster_state
	startedAt  time.Duration
	minorityAt time.Duration             // when it last saw no majority of the masters
	regainedAt time.Duration             // when a master that it had missed last answered again; 0 = never
	pingedAt   time.Duration             // when it last pinged one of its own accord
	arrives    map[*member]time.Duration // when the last packet to a node gets there
	greeted    []greeting
	race       race
	manual     manual
}

// greeting is a CLUSTER MEET that has not been answered.
type greeting struct {
	to    Addr
	until time.Duration
}

// forgotten is a node that may not be learnt of again for some time.
type forgotten struct {
	id    string
	until time.Duration
}

const (
	forgetFor   = time.Minute            // after CLUSTER FORGET
	busCron     = 100 * time.Millisecond // how often a node looks after its links and elections
	startsAfter = 2 * time.Second        // for how long a master that starts takes no queries
)

// join makes an instance a node: a replica of its master, the master of the next shard
// that has none, or an empty one.
func (c *RedisCluster) join(i *Instance) {
	b := &member{i: i, of: c, arrives: map[*member]time.Duration{}, startedAt: -time.Hour, minorityAt: -time.Hour, ok: c.w.now == 0}
	i.node = b
	b.me = &peer{id: c.w.hex40(), addr: i.addr, offset: i.offset, linked: true, votedAt: -time.Hour}
	b.table = []*peer{b.me}
	if m := c.w.Instance(i.opt.Master); m != nil {
		invariant.That(m.node != nil && m.node.of == c, "CL-90", "%s cannot follow %s", i.name, m.name)
		b.me.master = m.node.me.id
	} else if c.given < c.opt.Shards {
		b.me.slots = 1 << c.given
		c.given++
	}
	if c.w.now == 0 {
		b.me.epoch = uint64(len(c.nodes) + 1)
		for _, o := range c.nodes {
			o.node.know(b.me)
			b.know(o.node.me)
			o.node.current = b.me.epoch
		}
	}
	b.current = b.me.epoch
	c.nodes = append(c.nodes, i)
}

// know adds a node to the table as another one knows it, or as it tells itself.
func (b *member) know(of *peer) *peer {
	now := b.i.w.now
	p := &peer{id: of.id, addr: of.addr, master: of.master, epoch: of.epoch, slots: of.slots, offset: of.offset,
		linked: true, pongAt: now, heardAt: now, votedAt: -time.Hour}
	b.table = append(b.table, p)
	return p
}

// peer is the node of that id in the table, or nil.
func (b *member) peer(id string) *peer {
	for _, p := range b.table {
		if p.id == id {
			return p
		}
	}
	return nil
}

// master is whom it follows, nil if it is a master itself.
func (b *member) master() *peer {
	if b.me.master == "" {
		return nil
	}
	return b.peer(b.me.master)
}

// owner is who owns a shard as far as this node knows, or nil.
func (b *member) owner(shard int) *peer {
	for _, p := range b.table {
		if p.slots.has(shard) {
			return p
		}
	}
	return nil
}

// size counts the masters that own slots, and how many of them answer here.
func (b *member) size() (all, up int) {
	for _, p := range b.table {
		if p.slots != 0 {
			all++
			up += b2i(p.isUp())
		}
	}
	return all, up
}

// votes reports whether this node has a say: it is a master that owns slots.
func (b *member) votes() bool { return b.me.master == "" && b.me.slots != 0 }

// boot begins a life of the process: nodes.conf has what it knew.
func (b *member) boot() {
	now := b.i.w.now
	b.me.addr = b.i.addr
	for _, p := range b.table {
		p.linked, p.waits, p.pongAt, p.heardAt, p.reports = p == b.me, false, now, now, nil
		p.failedAt = now
	}
	if now > 0 {
		b.ok, b.startedAt = false, now
	}
	b.greeted, b.race, b.manual, b.imported = nil, race{}, manual{}, 0
	b.i.w.after(b.i.w.rng.Duration(busCron), b, b.i.life)
}

// fire is the cron.
func (b *member) fire(life uint64) {
	if life != b.i.life {
		return
	}
	b.i.w.after(busCron, b, life)
	if b.i.paused {
		return
	}
	b.greet()
	b.tend()
	b.stand()
	b.judge()
}

// judge finds cluster_state: ok needs a majority of the masters and, unless the cluster
// may be partial, an owner of each slot who has not failed. A master that was in a
// minority, or has just started, waits before it takes queries again, to hear of
// who may have taken its place.
func (b *member) judge() {
	now := b.i.w.now
	all, up := b.size()
	majority := up >= half(all)
	if !majority {
		b.minorityAt = now
	}
	ok := majority
	for k := range b.of.opt.Shards {
		if p := b.owner(k); !b.of.opt.Partial && (p == nil || p.fail) {
			ok = false
		}
	}
	if ok && !b.ok && b.me.master == "" && (now-b.startedAt < startsAfter || now-b.minorityAt < b.of.rejoin()) {
		return
	}
	b.ok = ok
	if !ok {
		entry(b.i.w.check.shards.nodes, b.i).ok = 0 // it may be well again before anybody looks
	}
}

// rejoin is for how long a master takes no queries that has been in a minority.
func (c *RedisCluster) rejoin() time.Duration {
	return min(max(c.opt.NodeTimeout, 500*time.Millisecond), 5*time.Second)
}

// refuses is the error that a write gets, "" if it is taken as far as the cluster is
// concerned.
func (b *member) refuses(write uint64) string {
	k := b.of.shardOf(write)
	p := b.owner(k)
	switch {
	case p == nil:
		return "CLUSTERDOWN Hash slot not served"
	case !b.ok:
		return "CLUSTERDOWN The cluster is down"
	case p != b.me:
		first, _ := b.of.Slots(k)
		return "MOVED " + strconv.Itoa(first) + " " + p.addr.String()
	}
	return ""
}

// follow makes it a replica of another node.
func (b *member) follow(p *peer) {
	b.me.master, b.me.slots, b.open = p.id, 0, nil
	b.manual = manual{}
	b.i.reassign(p.addr)
}

// reassign gives a node another role as its cluster has it, which a restart finds.
func (i *Instance) reassign(master Addr) {
	i.slaveOf(master.IP, master.Port)
	i.config.masterHost, i.config.masterPort = i.masterHost, i.masterPort
	i.unpark()
}

// Serves reports whether a node takes writes of a shard.
func (i *Instance) Serves(shard int) bool {
	return i.up && !i.paused && i.node != nil && i.node.refuses(uint64(shard)) == "" && i.masterHost == "" && i.w.now >= i.loadUntil && !i.lacksReplicas()
}

// isShard reports whether an instance belongs to a shard of a cluster, and not to a
// master of its own.
func (o *InstanceOptions) isShard() bool {
	return o.Cluster != "" && strings.HasPrefix(o.Group, o.Cluster+"/")
}

// NodeID is the id of a node, "" of an instance that is none.
func (i *Instance) NodeID() string {
	if i.node == nil {
		return ""
	}
	return i.node.me.id
}

// OwnWrite is the n-th write of those that belong to the first shard that a node owns; of
// an instance that is none, n.
func (i *Instance) OwnWrite(n uint64) uint64 {
	if i.node == nil {
		return n
	}
	return n*uint64(i.node.of.opt.Shards) + uint64(bits.TrailingZeros64(uint64(i.node.me.slots))&63)
}

// ConfigEpoch is under which epoch a node owns its slots; 0 of an instance that is no node.
func (i *Instance) ConfigEpoch() uint64 {
	if i.node == nil {
		return 0
	}
	return i.node.me.epoch
}

// Readdress ends the process and gives it another address, where Start starts it.
func (i *Instance) Readdress(to Addr) {
	i.Crash()
	delete(i.w.procs, i.addr)
	if i.node != nil {
		i.node.movedFrom = i.addr
	}
	i.addr, i.name, i.host = to, to.String(), i.w.host(to.IP)
	i.w.procs[to] = i
}

// ownerMovedFrom reports whether the running owner of a shard has left that address.
func (w *World) ownerMovedFrom(shard string, addr Addr) bool {
	for _, c := range w.clusters {
		for _, i := range c.holders() {
			if i.up && i.opt.Group == shard && i.node.movedFrom == addr {
				return true
			}
		}
	}
	return false
}

// MoveShard gives a shard to another master with its data, as resharding does.
func (c *RedisCluster) MoveShard(shard int, to *Instance) {
	b := to.node
	from := c.Owner(shard)
	if from == nil || from == to || !to.up || b.me.master != "" {
		return
	}
	for _, id := range from.writes {
		if c.shardOf(id) == shard {
			to.offset++
			to.hold(id)
			to.stream(msg{kind: msgStream, num: int64(id)})
		}
	}
	b.current++
	b.me.epoch = b.current
	b.take(b.me, 1<<shard)
	b.broadcast(busPong)
}

// take notes who owns shards from now on.
func (b *member) take(by *peer, shards shardSet) {
	for _, p := range b.table {
		p.slots &^= shards
	}
	by.slots |= shards
}
