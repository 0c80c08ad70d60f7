package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/sentinel/status"
)

// SyncSeeds is the first seed of the runs in synchronous mode.
const SyncSeeds = 3 * ClusterWorlds

// syncGroup is the name of the only master of such a run.
const syncGroup = "m1"

// SyncPlan is the part of a Plan that is specific to synchronous mode.
type SyncPlan struct {
	// K is sync-replicas. With 0 the mode stays off and the checker still demands its guarantee.
	K           int
	FirstStart  bool // all servers begin empty, as replicas of no server
	HasData     bool // with FirstStart, they begin with the files of an asynchronous group instead
	FsyncAlways bool // servers restart in their former role, with appendfsync always
	Backup      bool // there is a replica with priority 0, which WAIT counts
	Reckless    bool // more than K servers may restart before the group is repaired
	Membership  bool // servers are added and forgotten
	Toggles     bool // operators change sync-replicas, also to 0
	Unreachable bool // unreachable-after is set
}

func newSyncPlan(seed uint64) *Plan {
	r := rng.New(seed)
	p := &Plan{
		Seed: seed, Masters: 1,
		Sentinels: pick(r, 1, 3, 3, 3, 3, 3, 4, 5),
		Replicas:  pick(r, 1, 2, 2, 2, 2, 2, 3, 4, 4),
		DownAfter: pick(r, 500*time.Millisecond, time.Second, 2*time.Second),
		Timeout:   pick(r, 3*time.Second, 6*time.Second, 20*time.Second),
		Parallel:  pick(r, 1, 1, 2, 5),
		Hurt:      10*time.Second + r.Duration(40*time.Second),
		Gap:       pick(r, 300*time.Millisecond, time.Second, time.Second, 3*time.Second),
		Proxies:   pick(r, 1, 2, 2),
		Strict:    r.Chance(0.2), Machines: r.Chance(0.15), Handover: r.Chance(0.3), Force: r.Chance(0.1),
	}
	p.Handover = p.Handover && !p.Force
	if p.Quorum = p.Sentinels/2 + 1; r.Chance(0.2) {
		p.Quorum = 1 + r.IntN(p.Sentinels)
	}
	p.Options = Options{
		Seed:     r.Uint64(),
		Latency:  pick(r, 50*time.Microsecond, 250*time.Microsecond, time.Millisecond, 5*time.Millisecond, 25*time.Millisecond),
		Fsync:    pick(r, 100*time.Microsecond, time.Millisecond, 4*time.Millisecond, 50*time.Millisecond),
		TickLate: pick(r, 0, time.Millisecond, 5*time.Millisecond),

		ExactReplication: true,
		DeletesKeys:      true,
	}
	p.Options.Jitter = r.Duration(p.Options.Latency)
	p.Sync = &SyncPlan{
		K: 1, FsyncAlways: r.Chance(0.15), Backup: r.Chance(0.2),
		Reckless: r.Chance(0.3), Membership: r.Chance(0.3), Toggles: r.Chance(0.2),
	}
	p.Sync.FirstStart = !p.Sync.FsyncAlways && r.Chance(0.3)
	if p.Replicas > 2 && r.Chance(0.7) {
		p.Sync.K = 2
	}
	p.Sync.HasData = p.Sync.FirstStart && r.Chance(0.4)
	p.Sync.Unreachable = r.Chance(0.3)
	return p
}

// addServer adds a server of a synchronous run.
func (p *Plan) addServer(w *World, o InstanceOptions) *Instance {
	o.Addr, o.Group, o.SyncTakes = memberAddr(0, len(w.insts)), syncGroup, w.rng.Duration(time.Second)
	o.FsyncAlways, o.StartsAsReplica = p.Sync.FsyncAlways, !p.Sync.FsyncAlways
	return w.AddInstance(o)
}

func (p *Plan) makeSync(w *World) {
	w.CheckSync()
	w.check.sync.trustsAsync = p.Sync.K == 0
	first := memberAddr(0, 0)
	m := conf.Master{Name: syncGroup, Addr: conf.Endpoint{Host: first.IP, Port: first.Port}, Options: conf.DefaultOptions(p.Quorum)}
	m.DownAfter, m.FailoverTimeout, m.ParallelSyncs, m.SyncReplicas = p.DownAfter, p.Timeout, p.Parallel, p.Sync.K
	if p.Sync.Unreachable {
		m.UnreachableAfter = p.unreachableAfter()
	}
	for k := range p.Replicas + 1 {
		o := InstanceOptions{Priority: pick(w.rng, 100, 100, 10)}
		if p.Sync.FirstStart && !p.Sync.HasData {
			o.Master, o.Empty = noMaster, true
		} else if k > 0 {
			o.Master = first
		}
		if i := p.addServer(w, o); p.Sync.FirstStart && k > 0 { // no master lists it
			m.Replicas = append(m.Replicas, conf.Endpoint{Host: i.addr.IP, Port: i.addr.Port})
		}
	}
	if p.Sync.HasData {
		w.restartWithData()
	}
	if p.Sync.Backup {
		p.addServer(w, InstanceOptions{Master: first, Priority: -1, Empty: true})
	}
	for k := range p.Sentinels {
		own := m
		own.Replicas = slices.Clone(m.Replicas)
		st := conf.State{Port: conf.DefaultPort, MyID: w.hex40(), DenyScriptsReconfig: true, StrictDurability: p.Strict, Masters: []*conf.Master{&own}}
		w.AddSentinel(SentinelOptions{Name: fmt.Sprintf("s%d", k+1), Addr: Addr{fmt.Sprintf("10.0.9.%d", k+1), conf.DefaultPort}, Boot: st, Make: p.Core})
	}
	for k := range p.Proxies {
		w.AddSyncProxy(syncGroup, fmt.Sprintf("10.0.7.%d", k+1), p.Seed+uint64(k)).queriesReplicas = (p.Seed+uint64(k))%4 != 0
	}
}

// restartWithData writes to the first server, and restarts all servers with their files.
func (w *World) restartWithData() {
	for range 5 {
		w.insts[0].Write(w.rng.Uint64() >> 1)
	}
	w.Run(time.Second)
	data := pick(w.rng, AllData, LoggedData)
	for _, i := range w.insts {
		i.Crash()
		i.StartWith(data)
	}
}

// playSync injects the faults of a synchronous run, and returns how long the recovery took.
func (p *Plan) playSync(w *World) time.Duration {
	w.check.handover = p.Handover
	f := &syncFaults{faults: faults{p: p, w: w, r: rng.New(p.Seed ^ 0x5eed), priorities: map[*Instance]int{}}, k: p.Sync.K}
	if why := f.await(p.settleWithin()); why != "" {
		w.check.fail(syncGroup, "SY-11", "the group does not start: %s", why)
		return 0
	}
	w.RunUntil(discovery, w.acquainted)
	w.allKnown = w.acquainted()
	for f.end = w.now + p.Hurt; w.now < f.end; {
		w.Run(f.r.Duration(2 * p.Gap))
		w.check.sync.poll(f.node(), syncGroup)
		f.one()
	}
	took := f.recover()
	if p.Sync.K > 0 && f.unhealthy() == "" {
		f.checkPreview()
	}
	return took
}

// recover ends the faults. The group must then serve again, unless it has lost more than k
// members. In that case it must say that it is blocked, and serve again after FORCE.
//
// Rule: SY-5, SY-12, SY-14.
func (f *syncFaults) recover() time.Duration {
	w, s, start := f.w, f.w.check.sync, f.w.now
	w.point = nil
	w.HealFaults()
	for _, p := range w.proxies {
		w.HostUp(p.host.ip)
		p.Resume()
	}
	if f.p.Sync.Toggles {
		w.Run(time.Second)
		f.set(f.p.Sync.K, w.nodes)
	}
	why := f.await(f.p.settleWithin())
	// A Sentinel refuses a higher k until it knows enough promotable replicas, so the operator repeats it.
	if why != "" && f.p.Sync.Toggles {
		f.attachUnknownServers()
		f.set(f.p.Sync.K, w.nodes)
		why = f.await(f.p.settleWithin())
	}
	if record := s.newest(); why != "" && w.mustStop(&record, f.p.DownAfter) {
		if sync := w.nodes[0].syncStatus(syncGroup); sync["state"] == string(status.SyncActive) || sync["reason"] == "" {
			w.check.fail(w.nodes[0].name, "SY-14", "reports %q for a group that has stopped", sync["state"])
		}
		s.Stopped++
		// An operator repeats a FORCE that meets an automatic attempt.
		for range 10 {
			if f.note(f.force()); !f.inProgress {
				break
			}
			w.Run(time.Second)
		}
		why = f.await(f.p.settleWithin())
	}
	if why != "" {
		w.check.fail(syncGroup, "I-44", "the group has not recovered: %s", why)
	}
	return w.now - start
}

// attachUnknownServers points the servers that no Sentinel has discovered at the master, as an
// operator does who has added them during an outage.
func (f *syncFaults) attachUnknownServers() {
	master := f.leader()
	for _, i := range f.w.insts {
		if i.up && i != master && !f.w.isKnown(i) {
			i.Follow(master.addr.IP, master.addr.Port)
		}
	}
	f.w.Run(2 * infoRound) // one round to discover them, and one to see them in sync
}

// mustStop reports whether the group may wait for an operator: it has lost its master and more
// than k members, and neither the master's append-only file nor a cold start can replace them.
// It also waits if only a member with priority 0 can replace the master.
//
// Rule: SY-10, SY-11.
func (w *World) mustStop(record *syncrep.Record, downAfter time.Duration) bool {
	if !record.On() {
		return w.lacksCandidate(downAfter)
	}
	master := w.member(record.Members[0])
	if !w.runs(record.Members[0]) && w.newestMemberIsBarred(record) {
		return true
	}
	if w.runs(record.Members[0]) && master.hasHistory(record) || w.lost(record) <= record.Replicas || master.opt.FsyncAlways && master.keys > 0 {
		return false
	}
	return w.restarted(record) < len(record.Members) || w.bestFileIsBarred(record)
}

// newestMemberIsBarred reports whether a running member with priority 0 is ahead of every running
// member that may be promoted. Its priority has changed too late for it to leave the group.
func (w *World) newestMemberIsBarred(record *syncrep.Record) bool {
	var barred, promotable int64
	for _, m := range record.Members[1:] {
		switch i := w.member(m); {
		case !w.runs(m):
		case i.opt.Priority <= 0:
			barred = max(barred, i.offset)
		default:
			promotable = max(promotable, i.offset)
		}
	}
	return barred > promotable
}

// bestFileIsBarred reports whether a member replica with priority 0 has keys, and no member has more.
func (w *World) bestFileIsBarred(record *syncrep.Record) bool {
	most := w.member(record.Members[0]).keys
	for _, m := range record.Members {
		most = max(most, w.member(m).keys)
	}
	return most > 0 && slices.ContainsFunc(record.Members[1:], func(m syncrep.Member) bool {
		return w.member(m).opt.Priority <= 0 && w.member(m).keys == most
	})
}

// lacksCandidate reports whether, with the mode off, the master has restarted as an empty replica
// and another server has keys, but no promotable replica had a link within 10 x down-after before
// the last start of the master or of a Sentinel.
//
// Rule: E-81, B-711.
func (w *World) lacksCandidate(downAfter time.Duration) bool {
	master, rival := w.Instance(w.namedMost(syncGroup)), false
	lastStart := master.startedAt
	for _, n := range w.nodes {
		lastStart = max(lastStart, n.startedAt)
	}
	for _, i := range w.insts {
		if i == master || !w.isKnown(i) {
			continue
		}
		if i.opt.Priority > 0 && (i.Synced() || i.link.downSince >= max(0, lastStart-10*downAfter)) {
			return false
		}
		rival = rival || i.keys > 0
	}
	return master.Master() == noMaster && master.keys == 0 && rival
}

// await runs until the group has been healthy for a while, or returns why it is not.
func (f *syncFaults) await(limit time.Duration) (why string) {
	const step = 250 * time.Millisecond
	w := f.w
	for end, good := w.now+limit, w.now; w.now < good+time.Second; w.Run(step) {
		if why = f.unhealthy(); why != "" {
			if good = w.now + step; w.now > end {
				return why
			}
		}
	}
	return ""
}

// unhealthy says what keeps the group from serving with all of its servers, or returns "".
func (f *syncFaults) unhealthy() string {
	w := f.w
	master, record := w.namedMost(syncGroup), w.check.sync.newest()
	for _, n := range w.nodes {
		if f.p.Sync.K > 0 {
			w.check.sync.poll(n, syncGroup)
			if s := n.syncStatus(syncGroup); s["state"] != string(status.SyncActive) || s["replicas"] != strconv.Itoa(f.k) {
				return fmt.Sprintf("%s reports %q with sync-replicas %s: %s", n.name, s["state"], s["replicas"], s["reason"])
			}
		}
		if at, _ := n.View(syncGroup); at != master {
			return fmt.Sprintf("%s has the master %s, and others have %s", n.name, at, master)
		}
	}
	for _, i := range w.insts {
		if i.addr != master && w.isKnown(i) && (i.Master() != master || !i.Synced()) {
			return i.State()
		}
	}
	for _, m := range record.Members {
		if !w.runs(m) {
			return m.Name() + " has not rejoined"
		}
	}
	for _, p := range w.proxies {
		if p.Acked == 0 || w.now-p.ackedAt > time.Second {
			return fmt.Sprintf("%s has acknowledged no write since %s", p.name, stampText(p.ackedAt))
		}
	}
	return ""
}
