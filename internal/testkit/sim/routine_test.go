package sim

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
)

// This file has the events that users cause or meet routinely. They select their targets by role, so
// that they hit two groups equally hard even if those have different masters.

// routineGroup has three servers, three Sentinels, a direct client and a proxy. The first server is preferred.
type routineGroup struct {
	p     *Plan
	w     *World
	added int
}

const routineDownAfter = 3 * time.Second

func newRoutineGroup(seed uint64, options []func(*conf.Options)) *routineGroup {
	return startRoutineGroup(routinePlan(seed, options...))
}

func routinePlan(seed uint64, options ...func(*conf.Options)) *Plan {
	setAll := func(o *conf.Options) {
		for _, set := range options {
			if set != nil {
				set(o)
			}
		}
	}
	p := smallPlan(seed, setAll)
	p.DownAfter, p.Timeout, p.Proxies = routineDownAfter, 20*time.Second, 1
	var o conf.Options
	setAll(&o)
	if o.SyncReplicas > 0 {
		p.Sync, p.Options.ExactReplication = &SyncPlan{K: o.SyncReplicas}, true
	}
	return p
}

func startRoutineGroup(p *Plan) *routineGroup {
	w := p.Make()
	w.AddClient("m1", "10.0.8.1", clientPeriod, ^p.Seed) // with the proxy's seed, their writes would share IDs
	for k, i := range w.insts {
		i.SetPriority(10 + 10*min(k, 1))
	}
	return &routineGroup{p: p, w: w}
}

func (g *routineGroup) master() *Instance { return g.w.Instance(g.w.namedMost("m1")) }

func (g *routineGroup) replicas() []*Instance {
	master := g.master()
	return slices.DeleteFunc(slices.Clone(g.w.insts), func(i *Instance) bool { return i == master })
}

// awaitWrites allows for a failed election, which is repeated after two failover timeouts.
func (g *routineGroup) awaitWrites() {
	w := g.w
	since := w.now
	w.RunUntil(3*g.p.Timeout, func() bool {
		acked := w.clients[0].acked
		return w.proxies[0].ackedAt > since && acked[len(acked)-1].at > since
	})
}

func (g *routineGroup) addSentinel() {
	g.added++
	addNewcomer(g.p, g.w, g.added)
}

// addServer returns once the new server is ready, as a rollout does.
func (g *routineGroup) addServer(priority int) {
	g.added++
	i := g.w.AddInstance(InstanceOptions{Addr: memberAddr(0, 10+g.added), Group: "m1", Master: g.w.namedMost("m1"), Priority: priority, Empty: true})
	g.w.RunUntil(g.p.Timeout, i.Synced)
}

func (g *routineGroup) removeServer(i *Instance) {
	g.w.HostDown(i.host.ip)
	g.w.insts = slices.DeleteFunc(g.w.insts, func(other *Instance) bool { return other == i })
}

// replaceSentinels starts surge new Sentinels before it stops the first old one.
func (g *routineGroup) replaceSentinels(count, surge int, gap time.Duration) {
	for range surge {
		g.addSentinel()
		g.w.Run(gap)
	}
	for k := range count {
		retire(g.w, g.w.nodes[0])
		if k+surge < count {
			g.addSentinel()
		}
		g.w.Run(gap)
	}
}

// replacePods replaces each server together with a Sentinel, and the master last.
func (g *routineGroup) replacePods(hasSurge bool, gap time.Duration) {
	for _, old := range append(g.replicas(), g.master()) {
		add := func() {
			g.addSentinel()
			g.addServer(old.opt.Priority)
			g.w.Run(gap)
		}
		if hasSurge {
			add()
		}
		g.removeServer(old)
		retire(g.w, g.w.nodes[0])
		g.awaitWrites()
		if !hasSurge {
			add()
		}
	}
}

func (g *routineGroup) crashMaster(downtime time.Duration) {
	master := g.master()
	master.Crash()
	g.w.Run(downtime)
	master.StartWith(LoggedData)
}

// reboot stops a Sentinel and a supervised server, which first has the master role moved away.
func (g *routineGroup) reboot(server *Instance, downtime time.Duration) {
	w, sentinel := g.w, g.w.nodes[0]
	if server.IsMaster() {
		sentinel.Command(nil, "SENTINEL", "FAILOVER", "m1", "COORDINATED")
		w.RunUntil(g.p.Timeout, func() bool { return !server.IsMaster() && server.Synced() })
		w.Run(time.Second) // a supervisor waits until the Sentinels have announced the new master
	}
	server.Crash()
	sentinel.Crash()
	w.Run(downtime)
	server.Start(false)
	sentinel.Start()
}

// fillDisk fills the disk that the master shares with a Sentinel.
func (g *routineGroup) fillDisk(lasts time.Duration) {
	master, disk := g.master(), &g.w.nodes[0].Disk
	master.DiskFull, disk.Failing = true, true
	g.w.Run(lasts)
	master.DiskFull, disk.Failing = false, false
}

// isolate leaves the writers with the rest of the group. What a direct client loses on an isolated master
// depends on which Sentinel it happens to query.
func (g *routineGroup) isolate(lasts time.Duration, ips ...string) {
	all := append((&faults{w: g.w}).hosts(), g.w.clients[0].host.ip)
	rest := slices.DeleteFunc(all, func(ip string) bool { return slices.Contains(ips, ip) })
	partition(g.w, ips, rest)
	g.w.Run(lasts)
	g.w.HealAll()
}

// flap isolates the master's host repeatedly, each time for longer than unreachable-after but not down-after.
func (g *routineGroup) flap(connected time.Duration) {
	ips := []string{g.master().host.ip, g.w.nodes[0].host.ip}
	for range 5 {
		g.isolate(routineDownAfter*2/3, ips...)
		g.w.Run(connected)
	}
}

// outlastReplicas crashes the master after the replicas have been off for over 10 times down-after.
func (g *routineGroup) outlastReplicas(downtime time.Duration) {
	replicas := g.replicas()
	for _, i := range replicas {
		i.Crash()
	}
	g.w.Run(12 * routineDownAfter)
	for _, i := range replicas {
		g.w.At(g.w.now+time.Second, func() { i.StartWith(LoggedData) })
	}
	g.crashMaster(downtime)
}

type routineEvent struct {
	name string
	do   func(*routineGroup)
	// calm follows the event. It can end before or after a failback, and before or after a member is forgotten.
	calm time.Duration
	// withoutCurrentCopy is how long no running server has the master's data.
	withoutCurrentCopy time.Duration
	// sparesMaster says that the master can serve throughout.
	sparesMaster bool
}

func (e routineEvent) String() string { return fmt.Sprintf("%s, then wait %v;", e.name, e.calm) }

func routineStory(seed uint64) (story []routineEvent) {
	r := rng.New(seed)
	for range 3 {
		event := drawRoutineEvent(r)
		event.calm = pick(r, 5*time.Second, 25*time.Second, 40*time.Second)
		story = append(story, event)
	}
	return story
}

func drawRoutineEvent(r *rng.Rand) routineEvent {
	gap, surge := pick(r, 4*time.Second, 4*time.Second, 35*time.Second), pick(r, 0, 1, 1, 3)
	lasts := pick(r, time.Second, 8*time.Second, 30*time.Second)
	event := func(name string, do func(*routineGroup)) routineEvent { return routineEvent{name: name, do: do} }
	rollout, period := fmt.Sprintf(" with a surge of %d, %v apart", surge, gap), fmt.Sprint(" for ", lasts)
	crash := event("crash the master"+period, func(g *routineGroup) { g.crashMaster(lasts) })
	return pick(r,
		crash, crash,
		event("replace the Sentinels"+rollout+", and crash the master"+period, func(g *routineGroup) {
			g.replaceSentinels(3, surge, gap)
			g.crashMaster(lasts)
		}),
		event("replace the pods"+rollout, func(g *routineGroup) { g.replacePods(surge > 0, gap) }),
		event("replace one Sentinel, and isolate another"+period, func(g *routineGroup) {
			g.replaceSentinels(1, min(surge, 1), 4*time.Second)
			g.isolate(lasts, g.w.nodes[0].host.ip)
		}),
		event("reboot the master's host"+period, func(g *routineGroup) { g.reboot(g.master(), lasts) }),
		event("reboot a replica's host"+period, func(g *routineGroup) { g.reboot(g.replicas()[0], lasts) }),
		event("fill the master's disk"+period, func(g *routineGroup) { g.fillDisk(lasts) }),
		event("isolate the master's host"+period, func(g *routineGroup) { g.isolate(lasts, g.master().host.ip, g.w.nodes[0].host.ip) }),
		event(fmt.Sprint("flap the master's host, ", lasts/4, " apart"), func(g *routineGroup) { g.flap(lasts / 4) }),
		routineEvent{name: "stop the replicas, and crash the master" + period, do: func(g *routineGroup) { g.outlastReplicas(lasts) }, withoutCurrentCopy: lasts},
	)
}
