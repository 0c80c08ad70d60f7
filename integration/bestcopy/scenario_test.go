package bestcopy

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// role identifies a server by what it is when the fault begins.
type role int

const (
	theMaster role = iota
	firstReplica
	secondReplica
)

func (r role) String() string { return [...]string{"master", "replica1", "replica2"}[r] }

// never is the absence of a server that does not return.
const never = time.Duration(math.MaxInt64)

// outage stops one server.
type outage struct {
	role     role
	absence  time.Duration // from the start of the fault until the server starts again
	wiped    bool          // it returns without its data files
	restored bool          // an operator has replaced its snapshot with the backup
}

// fault stops several processes at the same moment.
type fault struct {
	name           string
	outages        []outage // in the order in which the servers return
	stopsSentinels bool     // they return after the servers whose absence is 0
}

// layout is how the servers are configured and which of them is the master.
type layout struct {
	// fixed servers get their original options at each start, as in a Compose file.
	// Otherwise they keep the file that CONFIG REWRITE maintains.
	fixed bool
	// moved means that an earlier failover has made the first server a replica.
	moved bool
}

func (l layout) String() string {
	start := "rewritten"
	if l.fixed {
		start = "fixed"
	}
	if l.moved {
		return start + "/moved"
	}
	return start + "/first"
}

// sentinelFault is what happens to the Sentinels in addition to the fault.
type sentinelFault string

const (
	restartAtOnset sentinelFault = "restart"        // they stop with the servers
	restartMidway  sentinelFault = "restart_midway" // they restart just after they detect the outage
	oneLosesFile   sentinelFault = "one_loses_file" // as restartAtOnset, one with its original file
	allLoseFiles   sentinelFault = "all_lose_files" // as restartAtOnset, all with their original files
)

// scenario is one group and one fault. All servers hold all writes when the fault begins.
type scenario struct {
	set             string
	servers         int
	persistence     persistence
	layout          layout
	clean           bool   // processes get SIGTERM instead of SIGKILL
	snapshotWrites  [3]int // by role
	fault           fault
	sentinels       sentinelFault // empty if there is none
	failoverTimeout time.Duration
	// diskless gives Redis 6.2 the replication defaults of later versions. With its own, a replica
	// that starts is overwritten before a Sentinel can be expected to connect to it.
	diskless bool
	// synchronous turns on synchronous mode. The peer has no such mode, and runs the same fault without it.
	synchronous bool
	// redis6 says that the servers run Redis 6.2, which restores no position when it starts as a master.
	redis6 bool
	// retired adds a replica that is stopped permanently before the fault.
	retired bool
}

func (s scenario) name() string {
	signal := "kill"
	if s.clean {
		signal = "term"
	}
	parts := []string{s.set, string(s.persistence), s.layout.String(), signal, s.fault.name}
	if s.sentinels != "" {
		parts = append(parts, string(s.sentinels))
	}
	return strings.Join(parts, "/")
}

// outages returns the fault's outages of the servers that this group has.
func (s scenario) outages() []outage {
	return slices.DeleteFunc(slices.Clone(s.fault.outages), func(o outage) bool { return int(o.role) >= s.servers })
}

// survivingCopy returns how many writes a server has after the fault, and how long it is absent.
func (s scenario) survivingCopy(r role) (writes int, absence time.Duration) {
	index := slices.IndexFunc(s.fault.outages, func(o outage) bool { return o.role == r })
	if index < 0 {
		return allWrites, 0
	}
	o := s.fault.outages[index]
	switch {
	case o.absence == never, o.wiped, s.persistence == memoryOnly:
		return 0, o.absence
	case s.persistence == snapshots && !s.clean:
		return s.snapshotWrites[r], o.absence
	}
	return allWrites, o.absence
}

// bestWithin returns the writes of the best copy among the servers that are absent for at most limit.
func (s scenario) bestWithin(limit time.Duration) int {
	best := 0
	for r := range role(s.servers) {
		writes, absence := s.survivingCopy(r)
		if absence <= limit {
			best = max(best, writes)
		}
	}
	return best
}

// isRestore reports whether the operator wants the group to return to the backup.
func (s scenario) isRestore() bool {
	return slices.ContainsFunc(s.fault.outages, func(o outage) bool { return o.restored })
}

// best returns the writes of the best copy that survives the fault.
func (s scenario) best() int {
	if s.isRestore() {
		return s.snapshotWrites[theMaster]
	}
	return s.bestWithin(never)
}

// mayBeRestore reports whether the fault looks like a restore: the master returns as a master with
// older data, and no server with more kept running or was waiting while the master was down.
func (s scenario) mayBeRestore() bool {
	masterWrites, masterAbsence := s.survivingCopy(theMaster)
	startsAsReplica := s.synchronous || s.layout == fixedMoved
	if startsAsReplica || masterWrites == 0 {
		return false
	}
	if len(s.outages()) < s.servers {
		return false // a replica kept running
	}
	bestWaiting := s.bestWithin(masterAbsence - downAfter)
	return bestWaiting <= masterWrites && masterWrites < s.best()
}

// startingMaster is the server whose configuration makes it a master when it starts.
func (s scenario) startingMaster() role {
	if s.layout == fixedMoved {
		return firstReplica
	}
	return theMaster
}

// lacksPosition reports whether Redis 6.2 starts as a master from an older snapshot before a
// failover has replaced it. Nothing distinguishes that snapshot from a current one.
func (s scenario) lacksPosition() bool {
	if !s.redis6 || s.synchronous {
		return false
	}
	if s.layout == fixedMoved && len(s.outages()) < s.servers {
		return false // it is not the group's master, and a replica that kept running beats it
	}
	writes, absence := s.survivingCopy(s.startingMaster())
	return absence <= s.failoverTimeout && writes > 0 && writes < s.best()
}

// bestCopyTooLate reports whether the best copy cannot be reached in time: every server that has
// it returns after the bounded wait, and another server has data to serve until then.
func (s scenario) bestCopyTooLate() bool {
	inTime := s.bestWithin(s.failoverTimeout)
	return inTime > 0 && inTime < s.best()
}

// bestCopyUnknown reports whether the best copy cannot be known: all Sentinels have lost their
// files, and the only server that they still know is a master that returns with less data, or a
// replica of that master. They cannot distinguish that from a new group.
func (s scenario) bestCopyUnknown() bool {
	writes, absence := s.survivingCopy(theMaster)
	// After a failover, the files name the first server, which fixed start options make a master again.
	followsTheMaster := !s.layout.moved || !s.layout.fixed && absence != never
	return s.sentinels == allLoseFiles && followsTheMaster && writes < s.best()
}

// required returns the writes that gosentinel must serve, and the exemption if that is not the best copy.
func (s scenario) required() (writes int, exemption string) {
	switch {
	case s.bestCopyUnknown():
		writes, _ = s.survivingCopy(theMaster)
		return writes, "cannot be known"
	case s.mayBeRestore():
		writes, _ = s.survivingCopy(theMaster)
		return writes, "may have been replaced by a restore"
	case s.lacksPosition():
		writes, _ = s.survivingCopy(s.startingMaster())
		return writes, "cannot be proven without a position"
	case s.bestCopyTooLate():
		return s.bestWithin(s.failoverTimeout), "cannot be reached in time"
	}
	return s.best(), ""
}

func (s scenario) groupOptions(kind testbed.Kind) groupOptions {
	o := groupOptions{
		persistence:     slices.Repeat([]persistence{s.persistence}, s.servers),
		kind:            kind,
		failoverTimeout: s.failoverTimeout,
	}
	if kind == testbed.Ours {
		o.synchronous = s.synchronous
	}
	if s.retired {
		o.persistence = append(o.persistence, s.persistence)
	}
	if s.diskless {
		o.serverLines = []string{"repl-diskless-sync yes"}
	}
	return o
}

// prepare brings g to the state before the fault, and returns its servers by role.
func (s scenario) prepare(g *group) ([]*testbed.Redis, error) {
	err := g.start()
	if err != nil {
		return nil, err
	}
	if s.layout.moved {
		err = g.moveMaster()
		if err != nil {
			return nil, fmt.Errorf("first failover: %w", err)
		}
	}
	master, err := g.Master()
	if err != nil {
		return nil, err
	}
	servers := append([]*testbed.Redis{master}, g.Others(master)...)
	snapshotWrites := map[*testbed.Redis]int{}
	if s.persistence == snapshots {
		for r, server := range servers {
			snapshotWrites[server] = s.snapshotWrites[r]
		}
	}
	err = g.load(master, snapshotWrites)
	if err != nil {
		return nil, err
	}
	if s.isRestore() {
		g.backup, err = os.ReadFile(snapshotPath(master))
		if err != nil {
			return nil, err
		}
	}
	if s.retired {
		servers[s.servers].Kill()
		err = holds(retirement, g.sentinelsRunning)
		if err != nil {
			return nil, err
		}
	}
	return servers, poll(patience, func() error {
		current, err := g.converged()
		if err == nil && current != master {
			return fmt.Errorf("the master changed from %s to %s before the fault", master.Name, current.Name)
		}
		return err
	})
}

// step is an action at a time after the start of the fault.
type step struct {
	at  time.Duration
	run func() error
}

// inject runs the fault. It returns when the last process has started again.
func (s scenario) inject(g *group, servers []*testbed.Redis) error {
	signal := syscall.SIGKILL
	if s.clean {
		signal = syscall.SIGTERM
	}
	stopsSentinels := s.fault.stopsSentinels || (s.sentinels != "" && s.sentinels != restartMidway)
	var victims []*testbed.Process
	if stopsSentinels {
		victims = g.sentinelProcesses()
	}
	var steps []step
	for _, o := range s.outages() {
		victims = append(victims, servers[o.role].Process)
		if o.absence != never {
			steps = append(steps, step{o.absence, func() error { return s.restartServer(g, servers[o.role], o) }})
		}
	}
	if stopsSentinels {
		steps = append(steps, step{0, func() error { return s.restartSentinels(g) }})
	}
	if s.sentinels == restartMidway {
		steps = append(steps, step{downAfter + time.Second, func() error { return s.restartSentinels(g) }})
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })

	err := stop(signal, victims...)
	if err != nil {
		return err
	}
	var elapsed time.Duration
	for _, next := range steps {
		if next.at > elapsed {
			err = holds(next.at-elapsed, g.sentinelsRunning)
			if err != nil {
				return err
			}
			elapsed = next.at
		}
		err = next.run()
		if err != nil {
			return err
		}
	}
	return nil
}

func (s scenario) restartServer(g *group, server *testbed.Redis, o outage) error {
	if o.restored {
		err := os.WriteFile(snapshotPath(server), g.backup, 0o644)
		if err != nil {
			return err
		}
	}
	if o.wiped {
		err := wipe(server.Process, server.Conf)
		if err != nil {
			return err
		}
	}
	if s.layout.fixed {
		err := g.restoreConfig(server.Conf)
		if err != nil {
			return err
		}
	}
	if g.options.synchronous {
		err := g.startAsReplica(server)
		if err != nil {
			return err
		}
	}
	return server.Up()
}

// restartSentinels kills the Sentinels if they are running, and starts them again.
func (s scenario) restartSentinels(g *group) error {
	err := stop(syscall.SIGKILL, g.sentinelProcesses()...)
	if err != nil {
		return err
	}
	var lost []*testbed.Sentinel
	switch s.sentinels {
	case oneLosesFile:
		lost = g.Sentinels[:1]
	case allLoseFiles:
		lost = g.Sentinels
	}
	for _, sentinel := range lost {
		err = wipe(sentinel.Process, sentinel.Conf)
		if err != nil {
			return err
		}
		err = g.restoreConfig(sentinel.Conf)
		if err != nil {
			return err
		}
	}
	return g.startSentinels()
}
