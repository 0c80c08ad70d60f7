package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/wire/resp"
)

// syncFaults are the faults of a synchronous run. They leave out what the mode's assumptions
// exclude: role changes by an operator, writes that bypass the proxies, and Sentinels that lose
// their state.
type syncFaults struct {
	faults
	k int // the sync-replicas that the operator set last

	added, forgotten int  // servers
	inProgress       bool // the last FORCE was refused with INPROG
}

type syncFault struct {
	weight int
	do     func() string
}

func (f *syncFaults) kinds() []syncFault {
	p := f.p
	return []syncFault{
		{6, func() string { return f.restart(f.instance()) }},
		{6, func() string { return f.restart(f.leader()) }},
		{8, f.stallReplication}, {5, f.restoreSnapshot}, {3, f.pauseMaster}, {3, f.pauseInstance}, {2, f.pauseProxy},
		{5, f.crashSentinel}, {5, f.crashAtWrite}, {3, f.pauseSentinel},
		{4, f.cutPair}, {4, f.isolate}, {4, f.split}, {3, f.breakLinks},
		{2, f.slowDisk}, {1, f.stallDisk}, {1, f.stepClock}, {2, f.slowInfo}, {1, f.busy},
		{4, f.failover}, {2, f.changePriority},
		{b2i(p.Strict || !p.Sync.Toggles), f.failDisk},
		{2 * b2i(p.Machines), f.suspendSentinel},
		{b2i(p.Sync.Reckless), f.restartAll},
		{4 * b2i(p.Sync.Membership), f.addServer}, {4 * b2i(p.Sync.Membership), f.forgetServer},
		{8 * b2i(p.Sync.Toggles), f.toggle},
	}
}

func (f *syncFaults) one() {
	kinds, total := f.kinds(), 0
	for _, k := range kinds {
		total += k.weight
	}
	n := f.r.IntN(total)
	for _, k := range kinds {
		if n -= k.weight; n < 0 {
			f.note(k.do())
			return
		}
	}
}

func (f *syncFaults) note(text string) { f.p.Faults = append(f.p.Faults, stampText(f.w.now)+" "+text) }

// leader is the server that most Sentinels name as the master.
func (f *syncFaults) leader() *Instance {
	if i := f.w.Instance(f.w.namedMost(syncGroup)); i != nil {
		return i
	}
	return f.instance()
}

// mayLose reports whether the plan allows another server to lose its data now.
func (f *syncFaults) mayLose() bool {
	record := f.w.check.sync.newest()
	return f.p.Sync.Reckless || !record.On() || f.w.lost(&record) < record.Replicas
}

var dataNames = [...]string{AllData: "a current snapshot", NoData: "no data", SavedData: "an old snapshot", LoggedData: "an append-only file", TornData: "a truncated append-only file"}

// restart kills a server or takes the power from its host. If the group must not lose another
// one, it isolates the server instead.
func (f *syncFaults) restart(i *Instance) string {
	ip := i.host.ip
	if !f.mayLose() {
		return fmt.Sprintf("isolate %s for %v", ip, f.cut([]string{ip}, f.hosts(), false))
	}
	how, data := "crash", pick(f.r, AllData, NoData, NoData, SavedData, LoggedData, TornData)
	if f.r.Chance(0.25) {
		how = "power off"
		f.w.HostDown(ip)
	}
	i.Crash()
	i.LoadTakes = f.r.Duration(pick(f.r, 0, 0, 2*time.Second))
	return fmt.Sprintf("%s %s for %v, then %s", how, i.name, f.later(func() { f.w.HostRestart(ip, data) }), dataNames[data])
}

func (f *syncFaults) restartAll() string {
	for _, i := range f.w.insts {
		f.note(f.restart(i))
	}
	return "all servers restart"
}

// stallReplication lets some replicas fall behind, and then usually restarts the master.
func (f *syncFaults) stallReplication() string {
	master := f.leader()
	var behind []string
	for _, i := range f.w.insts {
		if i != master && f.r.Chance(0.6) {
			behind = append(behind, i.host.ip)
		}
	}
	d := f.cut([]string{master.host.ip}, behind, true)
	if f.r.Chance(0.7) {
		f.delayed(f.r.Duration(min(d, 1500*time.Millisecond)), func() { f.note(f.restart(master)) })
	}
	return fmt.Sprintf("replication from %s to %v stalls for %v", master.name, behind, d)
}

// restoreSnapshot restarts a member from a snapshot that has the current replication ID but lacks
// acknowledged writes. Only its run ID shows that. The other servers with those writes are isolated
// meanwhile, so that a Sentinel that trusts its offset promotes a replica that is behind.
func (f *syncFaults) restoreSnapshot() string {
	master := f.leader()
	victim := pick(f.r, master, f.instance())
	if !victim.up {
		return "no snapshot is restored"
	}
	victim.Save()
	var behind, ahead []string
	for _, i := range f.w.insts {
		switch {
		case i == victim:
		case i == master || len(ahead) < f.k && f.r.Chance(0.6):
			ahead = append(ahead, i.host.ip)
		default:
			behind = append(behind, i.host.ip)
		}
	}
	stall := f.cut([]string{master.host.ip}, behind, true)
	f.delayed(f.r.Duration(min(stall, time.Second)), func() {
		if !f.mayLose() {
			return
		}
		victim.Crash()
		victim.StartWith(SavedData)
		f.note(fmt.Sprintf("restart %s from its snapshot, isolate %v for %v", victim.name, ahead, f.cut(ahead, f.hosts(), false)))
	})
	return fmt.Sprintf("%s saves a snapshot, replication from %s to %v stalls for %v", victim.name, master.name, behind, stall)
}

func (f *syncFaults) pauseProxy() string {
	p := pick(f.r, f.w.proxies...)
	p.Pause()
	return fmt.Sprintf("pause %s for %v", p.name, f.later(p.Resume))
}

// crashAtWrite crashes a Sentinel at one of its next writes, which usually belong to an election.
func (f *syncFaults) crashAtWrite() string {
	n := f.node()
	point := CrashPoint{Node: n.name, Write: n.Disk.Writes() + 1 + f.r.IntN(4), After: f.r.Chance(0.5), Back: f.r.Duration(3 * time.Second)}
	f.w.SetCrashPoint(point)
	return fmt.Sprintf("crash point %+v", point)
}

// suspendSentinel stops a Sentinel's machine while it may be leading a failover.
func (f *syncFaults) suspendSentinel() string {
	n, boot := f.node(), f.r.Chance(0.5)
	after, d := f.p.DownAfter+f.r.Duration(200*time.Millisecond), f.r.Duration(10*time.Second)
	f.delayed(after, func() { n.Sleep(boot) })
	f.w.At(f.w.now+after+d, n.Wake)
	return fmt.Sprintf("suspend %s in %v for %v, %s", n.name, after, d, f.restart(f.leader()))
}

func (f *syncFaults) addServer() string {
	if f.added++; f.added > 2 {
		return "no server is added"
	}
	master := f.leader()
	return "add " + f.p.addServer(f.w, InstanceOptions{Master: master.addr, Empty: true}).name + " as a replica of " + master.name
}

// forgetServer stops a replica and runs SENTINEL FORGET for it.
func (f *syncFaults) forgetServer() string {
	i, n := f.instance(), f.node()
	if i == f.leader() || !f.mayLose() || len(f.w.insts)-f.forgotten <= f.p.Sync.K+2 {
		return "no server is forgotten"
	}
	f.forgotten++
	i.Crash()
	f.delayed(f.r.Duration(time.Second), func() {
		n.Command(nil, "SENTINEL", "FORGET", syncGroup, "REPLICA", i.addr.IP, strconv.Itoa(i.addr.Port))
	})
	return fmt.Sprintf("stop %s, and %s forgets it", i.name, n.name)
}

// toggle sets another sync-replicas on all Sentinels, or on some.
func (f *syncFaults) toggle() string {
	k, nodes := pick(f.r, 0, 0, 1, f.p.Sync.K, min(2, f.p.Replicas)), f.w.nodes
	if f.r.Chance(0.3) {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(*Node) bool { return f.r.Chance(0.5) })
	}
	f.set(k, nodes)
	return fmt.Sprintf("sync-replicas %d on %d Sentinels", k, len(nodes))
}

func (f *syncFaults) set(k int, nodes []*Node) {
	s := f.w.check.sync
	f.k, s.turnedOff = k, s.turnedOff || k == 0
	for _, n := range nodes {
		n.Command(nil, "SENTINEL", "SET", syncGroup, "gosentinel-sync-replicas", strconv.Itoa(k))
	}
}

func (f *syncFaults) force() string {
	n := f.node()
	f.inProgress = false
	n.Command(func(v resp.Value) { f.inProgress = strings.HasPrefix(v.Str, "INPROG") }, "SENTINEL", "FAILOVER", syncGroup, "FORCE")
	return n.name + ": SENTINEL FAILOVER " + syncGroup + " FORCE"
}
