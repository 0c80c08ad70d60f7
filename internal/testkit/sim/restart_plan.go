package sim

import (
	"fmt"
	"slices"
	"time"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
)

// RestartSeeds is the first seed of the runs in which servers restart with their own files.
const RestartSeeds = 4 * ClusterWorlds

// restartGroup is the name of the only master of such a run.
const restartGroup = "m1"

// RestartPlan is the part of a Plan that is specific to restart runs.
type RestartPlan struct {
	Servers     []ServerPlan // the first begins as the master
	Redis6      bool
	Failovers   int  // before the faults
	Outages     int  // each stops some processes and starts them again
	KeepWriting bool // the client also writes during the outages
}

// ServerPlan is the configuration of one server in a restart run.
type ServerPlan struct {
	Persistence Persistence
	SaveEvery   time.Duration
	FixedStart  bool
}

func drawServer(r *rng.Rand) ServerPlan {
	s := ServerPlan{Persistence: pick(r, NoPersistence, Snapshots, Snapshots, AppendOnly), FixedStart: r.Chance(0.5)}
	if s.Persistence == Snapshots {
		s.SaveEvery = pick(r, 20*time.Second, time.Minute, time.Hour)
	}
	return s
}

func newRestartPlan(seed uint64) *Plan {
	r := rng.New(seed)
	defaults := conf.DefaultOptions(2)
	p := &Plan{
		Seed: seed, Masters: 1, Sentinels: 3, Replicas: pick(r, 1, 2, 2, 2, 3),
		Quorum: defaults.Quorum, DownAfter: defaults.DownAfter, Timeout: defaults.FailoverTimeout, Parallel: defaults.ParallelSyncs,
	}
	p.Options = Options{
		Seed:     r.Uint64(),
		Latency:  pick(r, 50*time.Microsecond, 250*time.Microsecond, time.Millisecond, 5*time.Millisecond),
		Fsync:    pick(r, 100*time.Microsecond, time.Millisecond, 4*time.Millisecond),
		TickLate: pick(r, 0, time.Millisecond),

		ExactReplication: true,
		DeletesKeys:      true,
	}
	p.Options.Jitter = r.Duration(p.Options.Latency)
	p.Restarts = &RestartPlan{Redis6: r.Chance(0.15), Failovers: pick(r, 0, 0, 1, 1, 2), Outages: pick(r, 1, 1, 2, 3), KeepWriting: r.Chance(0.5)}
	mixed := r.Chance(0.3)
	server := drawServer(r)
	for range p.Replicas + 1 {
		p.Restarts.Servers = append(p.Restarts.Servers, server)
		if mixed {
			server = drawServer(r)
		}
	}
	return p
}

func (p *Plan) makeRestarts(w *World) {
	first := memberAddr(0, 0)
	w.CheckCopies(restartGroup, p.DownAfter, p.Timeout)
	// Since Redis 7.0, a master waits five seconds by default before it sends a snapshot.
	syncDelay := pick(w.rng, 0, 5*time.Second)
	for k, s := range p.Restarts.Servers {
		o := InstanceOptions{
			Addr: memberAddr(0, k), Group: restartGroup, Empty: true, SyncTakes: syncDelay + w.rng.Duration(time.Second),
			Persistence: s.Persistence, SaveEvery: s.SaveEvery, FixedStart: s.FixedStart, Redis6: p.Restarts.Redis6,
		}
		if k > 0 {
			o.Master = first
		}
		w.AddInstance(o)
	}
	for k := range p.Sentinels {
		m := &conf.Master{Name: restartGroup, Addr: conf.Endpoint{Host: first.IP, Port: first.Port}, Options: conf.DefaultOptions(p.Quorum)}
		st := conf.State{Port: conf.DefaultPort, MyID: w.hex40(), DenyScriptsReconfig: true, Masters: []*conf.Master{m}}
		w.AddSentinel(SentinelOptions{Name: fmt.Sprintf("s%d", k+1), Addr: Addr{fmt.Sprintf("10.0.9.%d", k+1), conf.DefaultPort}, Boot: st, Make: p.Core})
	}
}

// restartRun injects the faults of a restart run.
type restartRun struct {
	p *Plan
	w *World
	r *rng.Rand

	writing   bool
	lastWrite uint64
}

// playRestarts plays a restart run, and returns how long the last recovery took.
func (p *Plan) playRestarts(w *World) time.Duration {
	f := &restartRun{p: p, w: w, r: rng.New(p.Seed ^ 0x5eed), writing: true}
	w.after(0, f, 0)
	w.Run(discovery + infoRound)
	w.allKnown = w.acquainted()
	for range p.Restarts.Failovers {
		f.failover()
		took, serving := f.recover()
		if !serving {
			return took
		}
		w.Run(infoRound + f.r.Duration(30*time.Second))
	}
	f.writing = p.Restarts.KeepWriting
	w.Run(f.r.Duration(2 * infoRound))
	for range p.Restarts.Outages {
		f.outage()
		w.Run(f.delay())
	}
	took, _ := f.recover()
	return took
}

func (f *restartRun) note(format string, args ...any) {
	f.p.Faults = append(f.p.Faults, stampText(f.w.now)+" "+fmt.Sprintf(format, args...))
}

// fire sends one write to the server that a random Sentinel names.
func (f *restartRun) fire(uint64) {
	f.w.after(f.r.Duration(2*time.Second), f, 0)
	n := pick(f.r, f.w.nodes...)
	at, named := n.View(restartGroup)
	if f.writing && n.up && named {
		f.write(f.w.Instance(at))
	}
}

func (f *restartRun) write(i *Instance) bool {
	f.lastWrite++
	return i != nil && i.Write(f.lastWrite)
}

// master is the server that most Sentinels name.
func (f *restartRun) master() *Instance {
	i := f.w.Instance(f.w.namedMost(restartGroup))
	if i == nil {
		return f.w.insts[0]
	}
	return i
}

// failover moves the master's role in a healthy group, manually or by a crash.
func (f *restartRun) failover() {
	if f.r.Chance(0.5) {
		n := pick(f.r, f.w.nodes...)
		f.note("%s: SENTINEL FAILOVER", n.name)
		n.Command(nil, "SENTINEL", "FAILOVER", restartGroup)
		f.w.Run(infoRound)
		return
	}
	master := f.master()
	master.Crash()
	f.note("kill %s", master.Copies())
	f.w.Run(f.p.DownAfter + infoRound)
	f.start(master)
}

// delay is the time between two steps of an outage. Its ranges end below the reaction time, below
// down-after, below the bounded wait and above it.
func (f *restartRun) delay() time.Duration {
	limit := pick(f.r, 0, 0, time.Second, time.Second, 10*time.Second, 10*time.Second, 2*f.p.DownAfter, 2*f.p.DownAfter, 2*f.p.Timeout)
	return f.r.Duration(limit)
}

// outage stops a random set of processes, together or one by one, and starts them in another order.
func (f *restartRun) outage() {
	victims := f.victims()
	staggered := f.r.Chance(0.4)
	cleanShare := pick(f.r, 0, 0.5, 1)
	for _, v := range f.shuffled(victims) {
		f.stop(v, f.r.Chance(cleanShare))
		if staggered {
			f.w.Run(f.delay())
		}
	}
	for _, v := range f.shuffled(victims) {
		f.w.Run(f.delay())
		f.start(v)
	}
}

func (f *restartRun) victims() []process {
	var victims []process
	master := f.master()
	serverShare := pick(f.r, 0, 0.5, 1, 1)
	for _, i := range f.w.insts {
		share := serverShare
		if i == master {
			share = 0.9
		}
		if f.r.Chance(share) {
			victims = append(victims, i)
		}
	}
	sentinelShare := pick(f.r, 0, 0, 0.5, 1)
	for _, n := range f.w.nodes {
		if f.r.Chance(sentinelShare) {
			victims = append(victims, n)
		}
	}
	return victims
}

func (f *restartRun) shuffled(of []process) []process {
	out := slices.Clone(of)
	for k := range out {
		other := f.r.IntN(k + 1)
		out[k], out[other] = out[other], out[k]
	}
	return out
}

func (f *restartRun) stop(v process, clean bool) {
	i, isServer := v.(*Instance)
	switch {
	case !isServer:
		v.base().Crash()
		f.note("kill %s", v.base().name)
	case f.r.Chance(0.15):
		i.Wipe()
		f.note("wipe %s", i.Copies())
	case clean:
		i.Stop()
		f.note("stop %s", i.Copies())
	default:
		i.Crash()
		f.note("kill %s", i.Copies())
	}
}

func (f *restartRun) start(v process) {
	switch v := v.(type) {
	case *Node:
		v.Start()
		f.note("start %s", v.name)
	case *Instance:
		v.LoadTakes = f.r.Duration(pick(f.r, 0, 0, 2*time.Second))
		v.Start(false)
		f.note("start %s with %d writes", v.State(), len(v.writes))
	}
}

// recover waits until all Sentinels name one master that accepts writes and that all other servers
// replicate from. Every process is running by then.
//
// Rule: I-61.
func (f *restartRun) recover() (took time.Duration, serving bool) {
	took, why := f.w.Settle(f.p.settleWithin())
	if why == "" {
		f.w.Run(max(0, f.master().loadUntil-f.w.now))
		accepted := f.write(f.master())
		if accepted {
			return took, true
		}
		why = f.master().name + " refuses writes"
	}
	f.w.check.fail(restartGroup, "I-61", "no serving master %v after the faults ended: %s", took.Round(time.Second), why)
	return took, false
}
