package sim

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/conf"
)

// shardWatch follows what Sentinels do to clusters, with the truth at hand.
//
// Rule: I-50 to I-59.
type shardWatch struct {
	w       *World
	nodes   map[*Instance]*condition
	owned   map[*Instance]ownership     // of which shards it was last the owner, by its own word
	ordered map[*Instance]time.Duration // when it was last sent a TAKEOVER
	taken   []takeover
	rose    map[*RedisCluster]time.Duration // when one of its nodes last became a master
	byHand  map[*RedisCluster]time.Duration // when a person last had one take over without a vote
	// collided is when a node was last refused a vote because another had requested one in the same
	// epoch, and one of the two had started its election without being told to.
	collided time.Duration
	gaveUp   time.Duration // when a leader last gave up
}

// relation tells since when something is so between a Sentinel and a node; 0 = it is not.
type relation struct {
	hears  time.Duration // they reach each other
	silent time.Duration // … or do not
	named  time.Duration // it takes the node for the master of its shard, …
	views  uint64        // … as was found after so many changes of its view

	heardIn uint64 // the life of the Sentinel, from 1, in which it last had replies of the node
}

// condition tells since when something is so of a node; 0 = it is not.
type condition struct {
	dead   time.Duration // it has no process
	ok     time.Duration // it says that the cluster is ok
	ill    time.Duration // … or does not
	illAt  time.Duration // when it last did not, for so long that Sentinels have heard it
	master time.Duration // it owns slots

	syncedIn   uint64 // the life in which it last had a link to its master
	syncedWith string // the shard of that master
	ownedIn    uint64 // the life in which it last owned slots

	seenBy []relation // in the order of the Sentinels
}

type ownership struct {
	shards shardSet
	at     time.Duration
}

// takeover is a CLUSTER FAILOVER TAKEOVER that a Sentinel sent and a node carried out.
type takeover struct {
	at     time.Duration
	by     *Node
	of     *RedisCluster
	shards shardSet
	to     *Instance
	apart  map[*Instance]cutOff // nodes that run and that it has not reached since
	before map[*Instance]int    // how often each node had been promoted till then
	undone bool                 // its sender has since reached a master that has those slots under a higher epoch
}

// cutOff is the state of a node at the time when others could not reach it. A node that restarts there
// accepts writes until it has missed the others for a node-timeout, which the Sentinels cannot know.
type cutOff struct {
	epoch, life uint64
	from        []*Instance // the nodes that it did not reach
}

func cutOffNow(i *Instance) cutOff {
	return cutOff{i.node.me.epoch, i.life, slices.DeleteFunc(slices.Clone(i.node.of.nodes), i.node.reaches)}
}

// isOver reports whether i reaches one of those again: what it does then is a matter of its return.
func (c cutOff) isOver(i *Instance) bool { return slices.ContainsFunc(c.from, i.node.reaches) }

func (b *member) reaches(i *Instance) bool { return b.onBus(i.addr) != nil }

const (
	watchEvery = 20 * time.Millisecond
	// steady is for how long something must have been so that a Sentinel has heard of it: nodes are
	// asked each second.
	steady = 1500 * time.Millisecond
	// lately is for how long a node that lost its slots may still be announced.
	lately = 5 * time.Second
	// refusedFor is for how long a Sentinel takes a process for dead after it has started again, which
	// takes no queries for two seconds.
	refusedFor = 2500 * time.Millisecond
	// stateEvery is more than passes till a node is asked again how the cluster does (CL-11).
	stateEvery = 12 * time.Second
	// attemptTakes is how long a Sentinel waits for the replica that it has chosen.
	attemptTakes = 2 * time.Second
	// pingPeriod is that of Sentinels.
	pingPeriod = time.Second
	// wokenUp is how long a resumed node replies to what waits in its sockets before it sends new
	// pings. It does not know that it is isolated until it has missed a majority for a node-timeout.
	wokenUp = 1200 * time.Millisecond
)

func newShardWatch(w *World) *shardWatch {
	s := &shardWatch{w: w, nodes: map[*Instance]*condition{},
		owned: map[*Instance]ownership{}, ordered: map[*Instance]time.Duration{}, rose: map[*RedisCluster]time.Duration{}, byHand: map[*RedisCluster]time.Duration{}}
	w.after(watchEvery, s, 0)
	return s
}

func (s *shardWatch) fire(uint64) {
	s.w.after(watchEvery, s, 0)
	s.look()
}

// look notes how all nodes are.
func (s *shardWatch) look() {
	w := s.w
	for k := range s.taken {
		t := &s.taken[k]
		t.undone = t.undone || slices.ContainsFunc(t.of.nodes, func(i *Instance) bool {
			return i.node.me.slots&t.shards != 0 && i.node.me.epoch > t.to.node.me.epoch && s.of(t.by, i).hears > t.at
		})
		for i, was := range t.apart { // any order: each for itself
			if was.isOver(i) {
				delete(t.apart, i)
			}
		}
	}
	for _, c := range w.clusters {
		s.noteMigrations(c)
		for _, i := range c.nodes {
			ok := i.up && !i.paused && !i.Busy && w.now >= i.loadUntil && i.node.ok
			c := entry(s.nodes, i)
			note(&c.ok, w.now, ok)
			note(&c.ill, w.now, !ok)
			if !ok && w.now-c.ill >= stateEvery {
				c.illAt = w.now
			}
			note(&c.master, w.now, i.up && i.node.me.slots != 0)
			note(&c.dead, w.now, !i.up)
			i.joinMastersShard()
			if i.Synced() {
				c.syncedIn, c.syncedWith = i.life, i.opt.Group
			}
			if i.up && i.node.votes() {
				c.ownedIn = i.life
			}
			s.owns(i)
			for k, n := range w.nodes {
				hears := n.up && !n.paused && i.up && !i.paused && !w.blocked(n.host, i.host) && !w.blocked(i.host, n.host)
				r := c.relation(k)
				note(&r.hears, w.now, hears && i.well())
				note(&r.silent, w.now, !hears)
				if isSteady(r.hears, w.now) {
					r.heardIn = n.life + 1
				}
				if r.views != n.views {
					r.views = n.views
					note(&r.named, w.now, n.names(i))
				}
			}
		}
	}
}

// owns notes whether a node has slots. One that rose too low may have lost them before anybody looks.
func (s *shardWatch) owns(i *Instance) {
	if i.up && i.node.me.slots != 0 {
		s.owned[i] = ownership{i.node.me.slots, s.w.now}
	}
}

func (s *shardWatch) of(n *Node, i *Instance) *relation {
	return entry(s.nodes, i).relation(slices.Index(s.w.nodes, n))
}

// relation is that to the k-th Sentinel of the world.
func (c *condition) relation(k int) *relation {
	for len(c.seenBy) <= k {
		c.seenBy = append(c.seenBy, relation{})
	}
	return &c.seenBy[k]
}

// entry is what a map has for a key, made if there is nothing yet.
func entry[K comparable, V any](all map[K]*V, key K) *V {
	if all[key] == nil {
		all[key] = new(V)
	}
	return all[key]
}

// note keeps since when something is so.
func note(since *time.Duration, now time.Duration, so bool) {
	if !so {
		*since = 0
	} else if *since == 0 {
		*since = now
	}
}

func isSteady(since, now time.Duration) bool { return since > 0 && now-since >= steady }

// answers reports whether a Sentinel must have had answers of a node for some time.
func (s *shardWatch) answers(n *Node, i *Instance) bool {
	return isSteady(s.of(n, i).hears, s.w.now) && s.w.now-i.node.startedAt > 2*steady
}

// holders are the masters of a cluster, dead ones included: who owned each shard last under the
// highest epoch.
func (c *RedisCluster) holders() []*Instance {
	var out []*Instance
	for k := range c.opt.Shards {
		var best *Instance
		for _, i := range c.nodes {
			if i.node.me.slots.has(k) && (best == nil || i.node.me.epoch > best.node.me.epoch) {
				best = i
			}
		}
		if best != nil && !slices.Contains(out, best) {
			out = append(out, best)
		}
	}
	return out
}

// clusterIn is what a Sentinel's file says of a cluster, or nil.
func clusterIn(s conf.State, name string) *conf.Cluster {
	for _, c := range s.Clusters {
		if c.Name == name {
			return c
		}
	}
	return nil
}

// isOfOtherCluster reports whether i is a node of a cluster that n does not monitor.
func (n *Node) isOfOtherCluster(i *Instance) bool {
	return i.opt.isShard() && clusterIn(n.Disk.saved, i.opt.Cluster) == nil
}

// isTakeover reports whether a command is CLUSTER FAILOVER TAKEOVER.
func isTakeover(cmd []string) bool {
	return len(cmd) == 3 && strings.EqualFold(cmd[0], "CLUSTER") && strings.EqualFold(cmd[2], "TAKEOVER")
}

// orders looks at what a Sentinel sends to a node.
func (s *shardWatch) orders(n *Node, i *Instance, cmd []string) {
	s.promotesSafely(n, i, cmd)
	if !isTakeover(cmd) {
		return
	}
	m, conf := i.node.master(), clusterIn(n.Disk.saved, i.node.of.opt.Name)
	if m == nil || conf == nil {
		return
	}
	s.look() // who has just answered is not dead any more
	s.ordered[i] = s.w.now
	t := takeover{at: s.w.now, by: n, of: i.node.of, shards: m.slots, to: i}
	if !s.w.check.of(n, i.opt.Group).byHand { // a person is told what speaks against it, and obeyed
		s.needed(t, conf)
		s.single(t)
	}
}

// runs checks such a command when the node is about to execute it. A command that was delayed in
// transit is not checked, because its sender could not know of the delay.
func (s *shardWatch) runs(i *Instance, from process, cmd []string) {
	n, ours := from.(*Node)
	m := i.node.master()
	if !ours || m == nil || !isTakeover(cmd) {
		return
	}
	t := takeover{at: s.w.now, by: n, of: i.node.of, shards: m.slots, to: i, apart: map[*Instance]cutOff{}, before: i.node.of.promotions()}
	conf := clusterIn(n.Disk.saved, t.of.opt.Name)
	byHand := s.w.check.of(n, i.opt.Group).byHand
	if byHand {
		s.byHand[t.of] = s.w.now
	}
	if conf != nil && conf.ClusterTakeover != "always" && !byHand && s.w.now-s.ordered[i] < heldUp && !s.tookUnheard(n, t.of) {
		// Who has lost its slots to another before has not lost them to this order.
		for _, o := range t.of.holders() {
			// Who is cut off for less counts as up there, and its shard is not for us to take.
			since := s.of(n, o).silent
			// Those whose master a person has replaced since may take that one for a master, and themselves for a majority.
			forced, replaced := s.byHand[t.of]
			if replaced && forced >= since {
				continue
			}
			// Its cut has just ended, and nodes have not been asked since: that is a return, as one a moment later is.
			if at := o.node.regainedAt; at > 0 && !isSteady(at, s.w.now) {
				continue
			}
			if since > 0 && s.w.now-since > conf.DownAfter && o.up && !s.regrouped(o.node, since-refusedFor) && o != i && i.node.onBus(o.addr) != o.node {
				t.apart[o] = cutOffNow(o)
			}
		}
	}
	s.taken = append(s.taken, t)
}

// tookUnheard reports whether a node has taken over that a Sentinel has not heard since: what is cut off with it may be a
// majority for that.
func (s *shardWatch) tookUnheard(n *Node, c *RedisCluster) bool {
	return slices.ContainsFunc(s.taken, func(t takeover) bool {
		since := s.of(n, t.to).silent
		return t.of == c && t.to.node.me.slots != 0 && since > 0 && since < t.at+steady
	})
}

// regrouped reports whether a node, or one that it reaches, has started since the given time, or a
// master there has died. A node that has just started has missed no peer yet, and a dead one no longer
// reports failures, so they may disagree for long about which nodes have failed.
func (s *shardWatch) regrouped(b *member, since time.Duration) bool {
	return slices.ContainsFunc(b.of.nodes, func(i *Instance) bool {
		died := entry(s.nodes, i).dead
		return i.node.startedAt >= since && b.reaches(i) ||
			died > 0 && died >= since && i.node.me.slots != 0 && !s.w.blocked(b.i.host, i.host)
	})
}

// heldUp is more than an order takes to a node that is in reach.
const heldUp = 100 * time.Millisecond

// needed checks that no takeover happens while the cluster can vote, or may still do so.
//
// Rule: I-50, CL-31.
func (s *shardWatch) needed(t takeover, conf *conf.Cluster) {
	up, silent := 0, ""
	masters := t.of.holders()
	for _, i := range masters {
		r, since := s.of(t.by, i), entry(s.nodes, i).master
		if r.named == 0 && since > 0 {
			since += attemptTakes // it may wait for another one to be promoted there
		}
		switch {
		case s.answers(t.by, i) && isSteady(since, s.w.now) && !i.node.isDisputed():
			up++
		// A Sentinel knows nothing of a switch that it was cut off from, and gives a new master its down-after, which
		// begins with the next PING.
		case r.silent > 0 && r.named > 0 && s.w.now-max(r.silent, r.named) > conf.DownAfter+pingPeriod && i.up && s.w.now-i.node.startedAt > refusedFor:
			silent = i.name
		}
	}
	if up >= half(len(masters)) {
		s.w.check.fail(t.by.name, "I-50", "takes over at %s, though %d of %d masters answer", t.to.name, up, len(masters))
	}
	if silent == "" && (conf.ClusterFailover == "crash" || conf.ClusterFailover == "fast") {
		return
	}
	for _, i := range t.of.nodes {
		if s.answers(t.by, i) && i.node.ok && isSteady(entry(s.nodes, i).ok, s.w.now) {
			s.w.check.fail(t.by.name, "I-50", "takes over at %s, though %s says that the cluster is ok, and %q is not dead", t.to.name, i.name, silent)
		}
	}
}

// isDisputed reports whether another node claims slots of b in the same epoch, so that their owner is
// undefined.
func (b *member) isDisputed() bool {
	return slices.ContainsFunc(b.of.nodes, func(i *Instance) bool {
		return i.node != b && i.node.me.slots&b.me.slots != 0 && i.node.me.epoch == b.me.epoch
	})
}

// hasCompany reports whether b reaches a node on another host.
func (b *member) hasCompany() bool {
	return slices.ContainsFunc(b.of.nodes, func(i *Instance) bool { return i.host != b.i.host && b.reaches(i) })
}

// names reports whether a Sentinel takes i for the master of its shard.
func (n *Node) names(i *Instance) bool {
	at, ok := n.View(i.opt.Group)
	return ok && (Addr{n.w.ip(at.IP), at.Port}) == i.addr
}

// single: while the node that was last told to take a shard over has it, no other one is told so in the same outage.
//
// Rule: I-52.
func (s *shardWatch) single(t takeover) {
	for _, old := range s.taken {
		if old.of == t.of && old.to != t.to && old.shards&t.shards != 0 && old.to.up && old.to.node.me.slots&t.shards != 0 &&
			s.answers(t.by, old.to) && !old.isOver() && !old.undone {
			s.w.check.fail(t.by.name, "I-52", "takes over at %s, though %s has taken over", t.to.name, old.to.name)
		}
	}
}

// wrote: once a node has taken over, those that it cannot reach acknowledge nothing any more, unless a
// person has wanted it so.
//
// Rule: I-51.
func (s *shardWatch) wrote(i *Instance) {
	for _, t := range s.taken {
		was, apart := t.apart[i]
		if !apart || i.node.me.epoch > was.epoch || i.life != was.life || was.isOver(i) {
			continue
		}
		// No node learns of the takeover while the new master is fully isolated, so the old master
		// serves again with the masters that have not learned of it.
		if !t.to.node.hasCompany() {
			continue
		}
		// Masters that start, die or go on there make the rest of it serve for a while.
		if t.to.up && !i.node.besideWoken() && !s.regrouped(i.node, t.at) {
			s.w.check.fail(t.by.name, "I-51", "took over at %s at %s, and %s still takes writes", t.to.name, stampText(t.at), i.name)
		}
	}
}

// besideWoken reports whether b, or a master that it reaches, was stopped and cannot have missed anybody yet.
func (b *member) besideWoken() bool {
	return slices.ContainsFunc(b.of.nodes, func(i *Instance) bool {
		return i.resumed > 0 && i.w.now-i.resumed <= wokenUp+b.of.opt.NodeTimeout && (i == b.i || i.node.votes() && b.reaches(i))
	})
}

// promotes: a Sentinel says that a node has become the master of a shard only if it owns the slots.
//
// Rule: I-57.
func (s *shardWatch) promotes(n *Node, at Addr, name string) {
	i := s.w.Instance(at)
	if i == nil || i.node == nil || !i.opt.isShard() || n.opt.Original {
		return
	}
	if n.resumed > 0 && s.w.now-n.resumed < steady {
		return // it has read what was said before it was stopped
	}
	if o := s.owned[i]; i.node.me.slots == 0 && (o.shards == 0 || s.w.now-o.at > lately) {
		s.w.check.fail(n.name, "I-57", "announces %s for %s, which owns no slots", at, name)
	}
}

// disorder says what keeps the clusters from being in order, or "": each shard has one owner, whom all
// who watch it name, and whom all others of the shard follow.
//
// Rule: I-53.
func (w *World) disorder() string {
	for _, c := range w.clusters {
		if !slices.ContainsFunc(w.nodes, func(n *Node) bool { return clusterIn(n.Disk.saved, c.opt.Name) != nil }) {
			continue
		}
		for k := range c.opt.Shards {
			o := c.Owner(k)
			if o == nil || !o.Serves(k) {
				return c.opt.Name + ": no node serves shard " + strconv.Itoa(k)
			}
			for _, i := range c.nodes {
				if i != o && i.node.me.slots.has(k) {
					return i.name + " owns a shard of " + o.name
				}
			}
			for _, n := range w.nodes {
				at, ok := n.View(o.opt.Group)
				if ok && (Addr{w.ip(at.IP), at.Port}) != o.addr {
					return n.name + " has " + at.String() + " as " + o.opt.Group + ", whose owner is " + o.name
				}
			}
		}
		for _, i := range c.nodes {
			switch {
			case !i.node.ok:
				return i.name + " says that the cluster is down"
			case i.IsMaster() && i.node.me.slots == 0:
				return i.name + " is a master without slots"
			case !i.IsMaster() && !i.Synced():
				return i.name + " has no link to its master"
			}
		}
	}
	return ""
}

// rescueOf is a shard that one node has taken over and serves alone, with the data that it took over.
type rescueOf struct {
	of         *RedisCluster
	shard      int
	writes     []uint64
	promotions map[*Instance]int
}

// raisedBy is how long after a takeover the epochs of the masters have been raised above what the old
// ones may have.
const raisedBy = 20 * time.Second

// rescued are the shards that were taken over long ago: who comes back does not undo it.
//
// Rule: I-53, CL-37.
func (s *shardWatch) rescued() (out []rescueOf) {
	for _, t := range s.taken {
		// Of two nodes none is left whose epoch could be raised while the other is away.
		if s.w.now-t.at < raisedBy || t.isOver() || len(t.of.nodes) == 2 {
			continue
		}
		for k := range t.of.opt.Shards {
			others := slices.ContainsFunc(t.of.nodes, func(i *Instance) bool { return i != t.to && i.Serves(k) })
			if !t.shards.has(k) || !t.to.Serves(k) || others {
				continue
			}
			out = append(out, rescueOf{t.of, k, slices.Clone(t.to.writes), t.of.promotions()})
		}
	}
	return out
}

// promotions is how often each node has become a master.
func (c *RedisCluster) promotions() map[*Instance]int {
	out := map[*Instance]int{}
	for _, i := range c.nodes {
		out[i] = i.Promotions
	}
	return out
}

// isOver reports whether another node of the shard has been promoted since: who took over then may come
// back and serve for a moment, till it hears of that.
func (t *takeover) isOver() bool {
	return slices.ContainsFunc(t.of.nodes, func(i *Instance) bool {
		return i != t.to && i.opt.Group == t.to.opt.Group && i.Promotions != t.before[i]
	})
}

// keeps fails where the owner of such a shard lacks writes, and has not been elected since, which may
// cost some.
func (s *shardWatch) keeps(were []rescueOf) {
	for _, r := range were {
		o := r.of.Owner(r.shard)
		if o.Promotions != r.promotions[o] {
			continue
		}
		lost := 0
		for _, id := range r.writes {
			lost += b2i(r.of.shardOf(id) == r.shard && !slices.Contains(o.writes, id))
		}
		if lost > 0 {
			s.w.check.fail(o.name, "I-53", "owns shard %d without %d writes that were taken after its takeover", r.shard, lost)
		}
	}
}
