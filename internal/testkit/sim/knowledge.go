package sim

import (
	"slices"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/replication"
	"gosentinel/sentinel"
)

// heard is the last INFO that a Sentinel got from an instance.
type heard struct {
	at    time.Duration
	asked time.Duration // when it was asked for
	since time.Duration // since when it comes without long gaps
	text  string
}

// steadyInfo is a gap that INFO does not have while an instance is in reach.
const steadyInfo = 11 * time.Second

// freshInfo is how old an INFO may be that a choice must have looked at.
const freshInfo = time.Second

// okAge is how old the last good reply to PING of a replica may be.
//
// Rule: B-711, five ping periods.
const okAge = 5 * time.Second

// heardOK notes a good reply to PING.
//
// Rule: B-303.
func (k *checker) heardOK(n *Node, from Addr, v resp.Value) {
	if v.Kind == resp.Simple && v.Str == "PONG" || v.Kind == resp.Error && strings.HasPrefix(v.Str, "LOADING") {
		k.node(n).oks[from] = k.w.now
	}
}

// heardInfo notes what an instance tells a Sentinel, before the core reads it.
// What comes on a connection that it wants closed, once its write is done, it
// does not read.
func (k *checker) heardInfo(n *Node, l *link, asked time.Duration, text string) {
	if k.node(n).hung[l.id] {
		return
	}
	from := l.to
	if _, ok := k.node(n).ours[from]; !ok && strings.Contains(text, "gosentinel_version:") {
		k.node(n).ours[from] = k.w.now
	}
	if l.peer {
		return // an instance where a forged hello named a Sentinel
	}
	h := heard{k.w.now, asked, k.w.now, text}
	if old, ok := k.node(n).infos[from]; ok && k.w.now-old.at < steadyInfo {
		h.since = old.since
	}
	k.node(n).infos[from] = h
	k.noteHistory(n, from)
}

// stepped looks at what a core wants done, at the moment it wants it: events
// are told only when their write is done, choices are judged by when they were
// made.
func (k *checker) stepped(n *Node, es []sentinel.Effect) {
	if o, ok := n.core.(*original); ok {
		k.originalWins(n, o, es)
		return
	}
	for i := range es {
		switch a := es[i].Action.(type) {
		case sentinel.Show:
			k.wantsShown(n, a, es[i].After)
		case *sentinel.Send:
			k.spares(n, a)
		case sentinel.Hangup:
			k.node(n).hung[a.Link] = true
		case sentinel.Emit:
			k.sync.event(n, a.Event)
			k.outageOf(n, a.Event)
			k.intends(n, a.Event)
			k.discovery(n, a.Event)
			switch a.Event.Name {
			case "+switch-master":
				to := addrOf(a.Event)
				k.wantsShown(n, sentinel.Show{Master: a.Event.Master, Host: to.IP, Port: to.Port}, es[i].After)
			case "+tilt":
				k.node(n).woke = k.w.now // what it did before is long ago by its clock only
			case "-tilt":
				k.node(n).awake = k.w.now
			case "+reset-master":
				k.forgotKinds(n, a.Event.Master)
			case "+selected-slave":
				at := addrOf(a.Event)
				k.chosen(n, Addr{k.w.meant(at.IP), at.Port}, a.Event.Master)
			}
		}
	}
}

// forgotKinds: a Sentinel that was made to forget its peers has to learn their
// kind on a new link, except where another master shares the old one.
//
// Rule: E-5, B-104, B-122.
func (k *checker) forgotKinds(n *Node, master string) {
	shared := map[Addr]bool{}
	for _, m := range mastersIn(n.Disk.saved) {
		for _, p := range m.Sentinels {
			a := Addr{p.Addr.Host, p.Addr.Port}
			shared[a] = shared[a] || m.Name != master
		}
	}
	for a := range k.node(n).ours { // any order: each for itself
		if !shared[a] {
			delete(k.node(n).ours, a)
		}
	}
}

// durableElsewhere reports whether another Sentinel has announced the address
// in a newer config epoch than the file of n has. It survives in that one's
// file, so n may tell clients of it at once, but not announce it.
//
// Rule: E-40, I-10.
func (k *checker) durableElsewhere(n *Node, master string, epoch uint64, at Addr) bool {
	for a := range k.announced { // any order: one is enough
		if a.master == master && a.epoch > epoch && a.by != n && k.sameHost(a.at, at) {
			return true
		}
	}
	for _, o := range k.w.nodes { // a forged hello may say what is in a file before its owner does
		d := masterIn(o.Disk.saved, master)
		if o != n && d != nil && d.ConfigEpoch > epoch && k.sameHost(Addr{d.Addr.Host, d.Addr.Port}, at) {
			return true
		}
	}
	return false
}

// wantsShown: what clients are told at once is in the file already, or in that
// of a peer that announces it (I-10).
func (k *checker) wantsShown(n *Node, a sentinel.Show, after sentinel.Seq) {
	d := masterIn(n.Disk.saved, a.Master)
	if after != 0 || a.Gone || d == nil || n.Disk.excused() || k.reset {
		return
	}
	if (!strings.EqualFold(d.Addr.Host, a.Host) || d.Addr.Port != a.Port) && !k.durableElsewhere(n, a.Master, d.ConfigEpoch, Addr{a.Host, a.Port}) {
		k.fail(n.name, "I-10", "shows %s:%d for %s before it is written", a.Host, a.Port, a.Master)
	}
}

// justHeard is how long a node of a cluster may take that is in reach again until all is known that decides on it.
const justHeard = 300 * time.Millisecond

// chosen compares the replica selected for promotion with all others that its Sentinel knew to be
// eligible. None may be better, or have the master's data set if the selected one lacks it. A replica
// that was already promoted by another party takes precedence (E-54).
//
// Rule: B-711, E-51, E-54, ADR 0004.
func (k *checker) chosen(n *Node, at Addr, name string) {
	if k.copies != nil {
		k.copies.noteSelection(k.w.Instance(at))
	}
	if k.of(n, name).byHand {
		k.manuallyChosenAt[k.w.Instance(at)] = k.w.now
	}
	r, ok := k.knows(n, at)
	if k.w.now-max(k.node(n).awake, k.node(n).woke) < freshInfo { // the Sentinel is re-evaluating which servers are down, or its information is stale
		return
	}
	if back := k.of(n, name).backTo; back != "" {
		if back != at.String() {
			k.fail(n.name, "CL-50", "chooses %s for %s, whose role goes back to %s", at, name, back)
		}
		return
	}
	if m := k.of(n, name); m.byHand && m.targetAsked == at { // the operator named it (G-22)
		return
	}
	// Asked to hand over, the master decides who can (G-16).
	if !ok || r.Role != replication.Replica || k.handover && k.of(n, name).byHand {
		return
	}
	ours, sure := k.dataSets(n, name)
	if k.copies != nil {
		ours, sure = nil, false // I-60 compares the writes themselves, where replication IDs only suggest them
	}
	if !k.waitedForMaster(n, name, minEmptyWait) {
		k.unsynced(n, at, name, &r, ours)
		k.emptied(n, at, name)
	}
	foreign := func(in *replication.Info) bool { return len(ours) > 0 && !ours[in.ReplID] && !ours[in.ReplID2] }
	least := k.leastOffset(n, name, foreign)
	if r.Offset < least {
		k.fail(n.name, "G-45", "chooses %s for %s, offset %d, where %d is the least", at, name, r.Offset, least)
	}
	for _, i := range k.w.insts {
		if i.opt.Group != name || i.addr == at || !k.sound(n, i) {
			continue
		}
		o, ok := k.knows(n, i.addr)
		d := masterIn(n.Disk.saved, name)
		if !ok || d == nil || k.w.now-k.node(n).oks[i.addr] > d.DownAfter {
			continue // it may be SDOWN there
		}
		if i.node != nil && k.w.now-k.shards.of(n, i).hears < justHeard {
			continue // it has told INFO, perhaps, and not yet whom it follows (CL-36)
		}
		if i.node != nil && k.shards.holdsOtherShard(i) {
			continue // CL-43 rejects it
		}
		if k.node(n).infos[i.addr].at <= k.node(n).outages[name].movedAt || o.Role != replication.Replica || o.Priority == 0 || o.LinkDown > d.DownAfter || !k.follows(n, name, o) {
			continue
		}
		// With lost-master report, a manual failover is how an operator gets the data back (D-13).
		prefersLostData := d.LostMaster != "report" || k.of(n, name).byHand
		switch {
		case k.sync.bars(n, i, &o, &r):
		case o.RunID != i.runID: // it has restarted since that INFO, and its next one is awaited only briefly (E-50)
		case i.IsMaster(): // another leader has just promoted it, which has closed n's connection
		case prefersLostData && k.w.Instance(at).keys > i.keys: // it still has what the master came back without (G-42)
		case d.LostMaster != "report" && k.copiesRestartedMaster(n, name, &o) && o.ReplID != r.ReplID: // D-10
		case k.undoesFailedRestart(n, name, k.w.Instance(at), i):
			k.countExemption("restarted-and-failed")
		case k.of(n, name).byHand && r.LinkUp && !o.LinkUp: // a healthy master is replaced only by a linked replica (D-13)
		case o.Offset < least || o.LinkDown < 0 || o.Loading || i.flushedAt > 0: // may lack the evidence that a promotion needs
		case o.LastIO > 10*time.Second && o.Offset < r.Offset: // its link has stalled and it is behind (ADR 0004)
		case o.ReplID2 == r.ReplID && o.Offset <= r.Offset && o.SecondOffset > o.Offset: // a new ID for the same data
		case o.ReplID2 == r.ReplID && r.Priority < o.Priority && k.restartedSinceSwitch(n, name): // both IDs are the master's (D-6)
		case sure && foreign(&r) && !foreign(&o):
			k.fail(n.name, "B-711", "chooses %s for %s, of another data set than %s", at, name, i.addr)
		case foreign(&o) && !foreign(&r): // comes after it, whatever its priority
		case o.ReplID != r.ReplID: // offsets of two histories tell nothing
		case o.Priority < r.Priority, o.Priority == r.Priority && o.Offset > r.Offset:
			k.fail(n.name, "B-711", "chooses %s for %s, priority %d offset %d, before %s, %d %d",
				at, name, r.Priority, r.Offset, i.addr, o.Priority, o.Offset)
		}
	}
}

// minEmptyWait is the shortest wait before an empty server replaces one that may have data.
const minEmptyWait = 30 * time.Second

// waitedForMaster reports whether the wait of an asynchronous group has ended on n, and has lasted at least minWait.
//
// Rule: D-8.
func (k *checker) waitedForMaster(n *Node, name string, minWait time.Duration) bool {
	o, saved := k.node(n).outages[name], masterIn(n.Disk.saved, name)
	if !o.down || saved == nil || saved.SyncReplicas > 0 {
		return false
	}
	return k.w.now-o.downAt >= max(saved.FailoverTimeout, minWait)
}

// copiesRestartedMaster reports whether an INFO shows the data of a master that is running after a restart.
func (k *checker) copiesRestartedMaster(n *Node, name string, in *replication.Info) bool {
	at := n.view[name]
	master := k.w.Instance(Addr{k.w.meant(at.IP), at.Port})
	return master != nil && master.up && master.startedAt > 0 && master.replID == in.ReplID
}

// undoesFailedRestart reports whether other has copied a master that restarted and failed again,
// and chosen holds a write that this copy lacks. It is the exemption restarted-and-failed.
//
// Rule: D-10.
func (k *checker) undoesFailedRestart(n *Node, name string, chosen, other *Instance) bool {
	at := n.view[name]
	master := k.w.Instance(Addr{k.w.meant(at.IP), at.Port})
	switch {
	case master == nil, master.up, master.startedAt == 0:
		return false
	case k.w.now-master.startedAt > restartWindow:
		return false // the restart has been accepted
	case other.replID != master.replID:
		return false
	case chosen.replID != master.replID2 && other.keys > 0:
		return false // the master has continued another history than the chosen copy's
	case masterIn(n.Disk.saved, name).LostMaster == "report" && hasExtraWrite(other, chosen):
		return false // that policy keeps what the restarted master has written
	}
	return hasExtraWrite(chosen, other)
}

// hasExtraWrite reports whether a holds a write that b lacks.
func hasExtraWrite(a, b *Instance) bool {
	return slices.ContainsFunc(a.writes, func(write uint64) bool { return !slices.Contains(b.writes, write) })
}

// restartedSinceSwitch reports whether the master that n monitors has restarted since n switched to it.
func (k *checker) restartedSinceSwitch(n *Node, name string) bool {
	at := n.view[name]
	master := k.w.Instance(Addr{k.w.meant(at.IP), at.Port})
	switchedAt := k.node(n).outages[name].movedAt
	return master != nil && switchedAt > 0 && master.startedAt > switchedAt
}

// leastOffset is what a replica must have that an automatic failover promotes, as
// far as n has heard since it took the master's address for its own.
//
// Rule: G-45.
func (k *checker) leastOffset(n *Node, name string, foreign func(*replication.Info) bool) (least int64) {
	d := masterIn(n.Disk.saved, name)
	if d == nil || d.MaxLag == 0 || k.of(n, name).byHand {
		return 0
	}
	for _, i := range k.w.insts {
		h := k.node(n).infos[i.addr]
		if in := replication.ParseInfo([]byte(h.text)); i.opt.Group == name && h.at > k.node(n).outages[name].movedAt && !foreign(&in) {
			least = max(least, in.Offset-int64(d.MaxLag), in.MasterOffset-int64(d.MaxLag))
		}
	}
	return least
}

// orders: nothing that would change it is sent to a node of a cluster.
//
// Rule: E-83, I-55, CL-21.
func (k *checker) orders(n *Node, to Addr, cmds [][]string) {
	i := k.w.Instance(to)
	if i == nil || i.node == nil || n.opt.Original {
		return
	}
	rule := "E-83"
	if i.opt.isShard() {
		rule = "I-55"
	}
	for _, c := range cmds {
		k.shards.orders(n, i, c)
		if len(c) > 1 && c[0] == "CLUSTER" && c[1] == "FAILOVER" {
			k.node(n).tried[to] = k.w.now
		}
		if c[0] == "SLAVEOF" || c[0] == "REPLICAOF" || c[0] == "CONFIG" && !strings.EqualFold(c[1], "GET") || c[0] == "CLIENT" && c[1] == "KILL" {
			k.fail(n.name, rule, "sends %s to %s, a node of a cluster", c[0], to)
		}
	}
}

// unsynced: a replica that has nothing of the master's data, nor of what that
// grew from, is promoted by hand only.
//
// Rule: B-711, ADR 0004.
func (k *checker) unsynced(n *Node, at Addr, name string, r *replication.Info, ours map[string]bool) {
	if k.of(n, name).byHand || !neverSynced(r, ours) || k.sync.ranks(n, at) {
		return
	}
	chosen := k.w.Instance(at)
	if k.repeatsManualChoice(chosen) {
		k.countExemption("operator-choice")
		return
	}
	if k.hasEveryWrite(chosen) {
		return // it is empty because its keys were deleted
	}
	mayHaveData := func(i *Instance) bool {
		switch {
		case i.opt.Group != name:
			return false
		case i.up:
			return i.keys > 0
		case k.waitedForEmptyServer(n, i):
			k.countExemption("empty-group")
			return false
		case !k.anySentinelLists(i): // no Sentinel can wait for it
			k.countExemption("undiscovered")
			return false
		}
		return true
	}
	if !slices.ContainsFunc(k.w.insts, mayHaveData) { // no copy is left to protect (D-8)
		return
	}
	if k.node(n).outages[name].parentID == r.ReplID {
		return // a master that has restarted as a replica no longer reports what it continued
	}
	for a, h := range k.node(n).infos { // any order: one is enough
		if i := k.w.Instance(a); i != nil && i.opt.Group == name && strings.Contains(h.text, "master_replid2:"+r.ReplID) {
			return
		}
	}
	k.fail(n.name, "B-711", "chooses %s for %s, which has never synchronised", at, name)
}

// hasEveryWrite reports whether a server has writes, and no server of its group has any other.
func (k *checker) hasEveryWrite(server *Instance) bool {
	hasMore := func(i *Instance) bool { return i.opt.Group == server.opt.Group && hasExtraWrite(i, server) }
	return len(server.writes) > 0 && !slices.ContainsFunc(k.w.insts, hasMore)
}

// waitedForEmptyServer reports whether a stopped server has no data, and n has waited the ordinary
// time for it. It is the exemption empty-group.
//
// Rule: D-8.
func (k *checker) waitedForEmptyServer(n *Node, i *Instance) bool {
	if i.keys > 0 || i.onDisk().keys > 0 {
		return false
	}
	return k.waitedForMaster(n, i.opt.Group, 0)
}

// repeatsManualChoice reports whether a manual failover has just selected the same process. The
// operator has then accepted its data. It is the exemption operator-choice.
//
// Rule: D-13.
func (k *checker) repeatsManualChoice(i *Instance) bool {
	at := k.manuallyChosenAt[i]
	return at > i.startedAt && k.w.now-at <= restartWindow
}

// anySentinelLists reports whether a Sentinel's file names a server as its group's master or replica.
func (k *checker) anySentinelLists(i *Instance) bool {
	for _, n := range k.w.nodes {
		saved := masterIn(n.Disk.saved, i.opt.Group)
		if saved == nil {
			continue
		}
		for _, listed := range append(slices.Clone(saved.Replicas), saved.Addr) {
			if k.sameHost(Addr{listed.Host, listed.Port}, i.addr) {
				return true
			}
		}
	}
	return false
}

// emptied checks that an automatic failover does not choose a replica that had already
// discarded its data, from a stream that had reached a write, when it last replied to INFO.
//
// Rule: B-711, ADR 0004.
func (k *checker) emptied(n *Node, at Addr, name string) {
	i := k.w.Instance(at)
	if !k.of(n, name).byHand && i.flushedAt > 0 && i.flushedAt < k.node(n).infos[at].asked && i.offset > 1 {
		k.fail(n.name, "B-711", "chooses %s for %s, which discarded its data at %s", at, name, stampText(i.flushedAt))
	}
}

// neverSynced reports whether a replica has nothing of the data sets in ours, and no
// link to anybody since its start.
func neverSynced(r *replication.Info, ours map[string]bool) bool {
	return r.LinkDown < 0 && r.Empty && len(ours) > 0 && !ours[r.ReplID] && !ours[r.ReplID2]
}

// knows is what a Sentinel heard last from an instance, if neither that nor its
// last good reply to PING is old.
func (k *checker) knows(n *Node, at Addr) (replication.Info, bool) {
	h := k.node(n).infos[at]
	if h.text == "" || k.w.now-h.at > freshInfo || h.at-h.since < freshInfo || k.w.now-k.node(n).oks[at] > okAge {
		return replication.Info{}, false
	}
	return replication.ParseInfo([]byte(h.text)), true
}

// sound reports whether an instance is well in itself and in reach, and was
// not tried in vain.
func (k *checker) sound(n *Node, i *Instance) bool {
	w := k.w
	if !i.up || i.paused || w.now < i.loadUntil || i.Busy || w.blocked(n.host, i.host) || w.blocked(i.host, n.host) {
		return false
	}
	if last, ok := k.node(n).tried[i.addr]; ok && w.now-last < triedFor {
		return false
	}
	if k.forged[i.addr] {
		return false // a link to there may be that to a Sentinel which is none
	}
	for _, l := range n.links { // any order: one is enough
		if l.to == i.addr && !l.pubsub && l.c != nil && l.c.open && l.c.ends[0].open && l.c.ends[1].open {
			return true
		}
	}
	return false
}

// triedFor is how long a replica that was told to be the master may be passed over by
// who told it.
const triedFor = time.Minute
