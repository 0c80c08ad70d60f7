package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// This file has the faults that make a promotion in a cluster unsafe, and the checks that no Sentinel orders one.

// hazardKinds are drawn in runs whose plan has Hazards, alongside the other faults.
var hazardKinds = []clusterFault{
	{8, (*clusterFaults).restartWithLess},
	{8, (*clusterFaults).staleReplica},
	{6, (*clusterFaults).moveReplica},
	{10, (*clusterFaults).migrate},
}

// someData draws what a node finds on its disk.
func (f *clusterFaults) someData() (Data, string) {
	d := pick(f.r, AllData, NoData, SavedData, LoggedData)
	return d, [...]string{AllData: "its memory image", NoData: "no data", SavedData: "an old snapshot", LoggedData: "its AOF"}[d]
}

// restartWithLess crashes any node, which restarts with old data or none.
func (f *clusterFaults) restartWithLess() string {
	i := pick(f.r, f.of.nodes...)
	i.Crash()
	data, what := f.someData()
	d := f.r.Duration(10 * time.Second)
	f.delayed(d, func() { i.StartWith(data) })
	return fmt.Sprintf("crash %s for %v, restart with %s", i.name, d, what)
}

// replicaAndMaster draws a replica that is in sync, and its master; nil if there is none.
func (f *clusterFaults) replicaAndMaster() (r, m *Instance) {
	replicas := slices.DeleteFunc(slices.Clone(f.of.nodes), func(i *Instance) bool { return !i.Synced() || i.paused })
	if len(replicas) == 0 {
		return nil, nil
	}
	r = pick(f.r, replicas...)
	return r, f.w.Instance(r.Master())
}

// crashWith crashes some masters after a delay, and usually enough others to cost the cluster its majority.
func (f *clusterFaults) crashWith(d time.Duration, first ...*Instance) {
	f.delayed(d, func() {
		masters := f.masters()
		lost := len(masters) - half(len(masters)) + b2i(f.r.Chance(0.8))
		others := slices.DeleteFunc(masters, func(i *Instance) bool { return slices.Contains(first, i) })
		for _, i := range slices.Concat(first, others[:min(max(lost-len(first), 0), len(others))]) {
			i.Crash()
			back := 5*time.Second + f.r.Duration(20*time.Second)
			f.w.At(f.w.now+back, func() { i.Start(false) })
			f.p.Faults = append(f.p.Faults, fmt.Sprintf("%s crash %s for %v", stampText(f.w.now), i.name, back))
		}
	})
}

// staleReplica stops a replica while its master accepts writes, and restarts it when the master has crashed.
func (f *clusterFaults) staleReplica() string {
	r, m := f.replicaAndMaster()
	if m == nil {
		return "no replica to stop"
	}
	r.Crash()
	data, what := f.someData()
	d := f.r.Duration(15 * time.Second)
	f.crashWith(d, m)
	f.delayed(d+f.r.Duration(2*time.Second), func() { r.StartWith(data) })
	return fmt.Sprintf("crash %s for %v, restart with %s", r.name, d, what)
}

// passesForMaster reports whether a node or a Sentinel has missed that a former master is a replica. Such a replica is
// not moved: if it were promoted in its new shard, that node would credit it with the slots of both, and that
// Sentinel would have two masters at one address, whose votes the checkers cannot tell apart.
func (f *clusterFaults) passesForMaster(r *Instance) bool {
	return slices.ContainsFunc(f.of.nodes, func(i *Instance) bool {
		p := i.node.peer(r.NodeID())
		return p != nil && p.slots != 0
	}) || slices.ContainsFunc(f.w.nodes, func(n *Node) bool {
		d := masterIn(n.Disk.saved, r.opt.Group)
		return d != nil && (Addr{d.Addr.Host, d.Addr.Port}) == r.addr
	})
}

// moveReplica assigns a replica to another shard, whose master may crash before the full sync ends.
func (f *clusterFaults) moveReplica() string {
	r, old := f.replicaAndMaster()
	masters := slices.DeleteFunc(f.masters(), func(i *Instance) bool { return i == old || !slices.Contains(f.of.holders(), i) })
	if old == nil || len(masters) == 0 || r.opt.Group == masters[0].opt.Group || f.passesForMaster(r) {
		return "no replica to move"
	}
	m, takes := masters[0], r.opt.SyncTakes
	if reply := r.Command("CLUSTER", "REPLICATE", m.NodeID()).Str; reply != "OK" {
		return r.name + ": CLUSTER REPLICATE " + reply
	}
	r.opt.SyncTakes = 10 * time.Second
	f.w.At(f.w.now+2*time.Second, func() { r.opt.SyncTakes = takes })
	if f.r.Chance(0.7) {
		// Its other replicas would be promoted instead.
		for _, i := range f.of.nodes {
			if i != r && i.node.me.master == m.NodeID() && f.r.Chance(0.8) {
				i.Crash()
			}
		}
		f.crashWith(f.r.Duration(8*time.Second), m)
	}
	return fmt.Sprintf("move %s from %s to %s", r.name, old.name, m.name)
}

// migrate half moves a slot. The source, the target or both may crash before the migration is rolled back.
func (f *clusterFaults) migrate() string {
	shard, masters := f.r.IntN(f.of.opt.Shards), f.masters()
	if len(masters) == 0 {
		return "no migration"
	}
	m := f.of.OpenSlot(shard, masters[0])
	if m == nil {
		return "no migration"
	}
	if ends := pick(f.r, nil, []*Instance{m.from}, []*Instance{m.to}, []*Instance{m.from, m.to}); ends != nil {
		f.crashWith(f.r.Duration(pick(f.r, 100*time.Millisecond, 8*time.Second)), ends...)
	}
	var rollBack func()
	rollBack = func() {
		if m.from.up && m.to.up {
			f.of.closeSlot(m)
			return
		}
		f.w.At(f.w.now+time.Second, rollBack)
	}
	return fmt.Sprintf("migrate slot %d from %s to %s for at least %v", m.slot, m.from.name, m.to.name, f.later(rollBack))
}

// polledWithin is more than a Sentinel needs to poll a node that it reaches (CL-11).
const polledWithin = 4 * time.Second

// noteMigrations records which Sentinels must have learnt of each migration from a routine poll.
func (s *shardWatch) noteMigrations(c *RedisCluster) {
	for _, m := range c.migrations {
		for _, n := range s.w.nodes {
			if !n.up {
				continue // its life already counts the next process, which has polled nothing
			}
			for _, end := range []*Instance{m.from, m.to} {
				if r := s.of(n, end); r.hears > 0 && r.named > 0 && s.w.now-max(r.hears, r.named, m.openedAt) > polledWithin {
					m.seenBy[n] = n.life + 1
				}
			}
		}
	}
}

// knows reports whether a Sentinel has polled an end of a migration, or can still learn of it: from an end that it
// reaches while the other is dead, or from a replica of the target that has executed the import.
func (s *shardWatch) knows(n *Node, m *Migration) bool {
	return m.seenBy[n] == n.life+1 || slices.ContainsFunc(m.to.node.of.nodes, func(i *Instance) bool {
		shows := slices.ContainsFunc(i.node.open, func(o openSlot) bool { return o.of == m }) // a demotion clears it
		witness := shows && (!m.to.up || !m.from.up) ||
			!m.from.up && !m.to.up && i.node.me.master == m.to.NodeID() && i.node.imported > 0
		return witness && s.answers(n, i)
	})
}

// promotesSafely checks an automatic CLUSTER FAILOVER FORCE or TAKEOVER that a Sentinel sends to a replica.
func (s *shardWatch) promotesSafely(n *Node, i *Instance, cmd []string) {
	m, c := i.node.master(), i.node.of
	conf := clusterIn(n.Disk.saved, c.opt.Name)
	if len(cmd) != 3 || !strings.EqualFold(cmd[1], "FAILOVER") || m == nil || conf == nil || s.w.check.of(n, i.opt.Group).byHand {
		return
	}
	holders := c.holders()
	// A takeover restores the majority, so it also causes elections in all other failed shards.
	affected := func(end *Instance) bool {
		r := s.of(n, end)
		failed := !end.up && r.silent > 0 && r.named > 0 && s.w.now-max(r.silent, r.named) > conf.DownAfter+pingPeriod
		if end.NodeID() == m.id {
			return !s.restartedBehind(end, i)
		}
		return isTakeover(cmd) && failed
	}
	// Rule: I-58.
	for _, x := range c.migrations {
		if slices.Contains(holders, x.from) && slices.Contains(holders, x.to) && (affected(x.from) || affected(x.to)) && s.knows(n, x) {
			s.w.check.fail(n.name, "I-58", "sends %s to %s while slot %d is being migrated from %s to %s", cmd[2], i.name, x.slot, x.from.name, x.to.name)
		}
	}
	// Rule: I-59.
	if k := slices.IndexFunc(holders, func(h *Instance) bool { return h.NodeID() == m.id }); k >= 0 {
		if missed := s.missedWrites(n, i, holders[k], conf.DownAfter); missed > 0 {
			s.w.check.fail(n.name, "I-59", "sends %s to %s, which has not synchronised since it was restarted or moved and lacks %d writes of %s", cmd[2], i.name, missed, holders[k].name)
		}
	}
}

// restartedBehind reports whether a running master has restarted without the last write that its replica holds.
//
// Rule: CL-45.
func (s *shardWatch) restartedBehind(m, r *Instance) bool {
	if !m.up || m.node.startedAt <= 0 || len(r.writes) == 0 || s.holdsOtherShard(r) {
		return false
	}
	return !slices.Contains(m.writes, r.writes[len(r.writes)-1])
}

// missedWrites counts the writes that a master holds and a restarted or moved replica lacks. Writes of the last
// seconds in which the Sentinel reached the master do not count: no poll can show whether they were replicated.
func (s *shardWatch) missedWrites(n *Node, r, m *Instance, downAfter time.Duration) (missed int) {
	x, seen := entry(s.nodes, r), s.of(n, m)
	life := r.life
	if !r.up {
		life-- // the order is addressed to the process that has just ended
	}
	if x.syncedIn == life && x.syncedWith == m.opt.Group {
		return 0
	}
	// The documented exception of CL-43: this Sentinel has never seen the master, and no node that it reaches
	// shows that the moved replica's replication ID belongs to another shard.
	if r.link.downSince >= 0 && seen.heardIn != n.life+1 && !slices.ContainsFunc(r.node.of.nodes, func(o *Instance) bool {
		return o.opt.Group != r.opt.Group && o.replID == r.replID && s.answers(n, o)
	}) {
		return 0
	}
	until := s.w.now
	if seen.silent > 0 {
		until = seen.silent
	}
	if replied, ok := s.w.check.node(n).oks[m.addr]; ok { // a master that has just restarted is reachable, but has not replied
		until = min(until, replied)
	}
	// A demoted master that kept running is judged like a replica whose link is down (B-711).
	if x.ownedIn == life {
		until -= 10 * downAfter
	}
	lacks := map[uint64]bool{}
	for _, id := range m.writes {
		lacks[id] = true
	}
	for _, id := range r.writes {
		delete(lacks, id)
	}
	for _, l := range m.node.of.Clients() {
		for _, a := range l.acked {
			missed += b2i(lacks[a.id] && a.at < until-polledWithin)
		}
	}
	return missed
}

// holdsOtherShard reports whether a replica was moved and has not synchronized with its new master.
func (s *shardWatch) holdsOtherShard(r *Instance) bool {
	synced := entry(s.nodes, r).syncedWith
	return synced != "" && synced != r.opt.Group
}

// joinMastersShard updates the group of a replica whose master was moved to another shard and promoted there.
func (i *Instance) joinMastersShard() {
	master := i.w.Instance(i.Master())
	ownsSlots := master != nil && master.node != nil && master.node.votes()
	if ownsSlots && master.opt.isShard() {
		i.opt.Group = master.opt.Group
	}
}
