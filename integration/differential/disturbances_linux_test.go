package differential

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The disturbances. None of them stops a master, but each can make a failover needless or harmful.
const (
	loseRoute   verb = "lose-route"   // from all Sentinels to all servers
	briefOutage verb = "brief-outage" // of the host that is the master when the step begins
	slowSync    verb = "slow-sync"    // the duration is that of each later full sync
	stepClock   verb = "step-clock"   // the duration is the new offset of one Sentinel's wall clock
)

const (
	// initDownAfter is the down-after that gosentinel init writes.
	initDownAfter = 5 * time.Second
	// briefOutageTime exceeds unreachable-after and an election. It ends before TCP's retransmission
	// at 3 s; the next one, at 6.2 s, would come after initDownAfter.
	briefOutageTime = 2500 * time.Millisecond
	// fullSyncTime is that of a few gigabytes.
	fullSyncTime = 45 * time.Second
	// aftermath is enough for the links to reconnect and for a failover to finish.
	aftermath = 8 * time.Second
	// sentinelPassword authenticates the Sentinels to each other, as in a group from gosentinel init.
	sentinelPassword = "sentinel-secret"
)

var signedHellos = []string{"#gosentinel hello-secret secret-of-the-hellos", "#gosentinel hello-auth require"}

// isDisturbanceSeed selects every second hundred of seeds: 101 to 200, 301 to 400 and so on.
func isDisturbanceSeed(seed int) bool { return (seed-1)/100%2 == 1 }

// withDisturbance gives a plan its steps. Any four consecutive seeds have one story of each kind.
func (p plan) withDisturbance(seed int, r *rand.Rand) plan {
	p.downAfter, p.sentinelPassword = initDownAfter, sentinelPassword
	switch seed % 4 {
	case 1:
		p.downAfter = downAfter
		p.steps = lostRoutes(r)
	case 2:
		p.steps = briefOutages(oneOf(r, false, false, true))
	case 3:
		p.steps = crashDuringFullSync(oneOf(r, theMaster, firstReplica))
	default:
		// Signed hellos tolerate an offset of five minutes.
		offset := []time.Duration{-2, 10, -10, -10}[seed/4%4] * time.Minute
		p.steps = append(wrongClock(offset, oneOf(r, true, true, false)), step{crash, masterHost, 6 * initDownAfter})
	}
	p.steps = append(p.steps, step{start, allServers, 0}, step{start, allSentinels, 0})
	return p
}

// lostRoutes last until the Sentinels' new connections have backed off to several seconds between SYNs.
// They differ in length, because the phase of that back-off decides which server is reached first.
func lostRoutes(r *rand.Rand) (steps []step) {
	for range 4 {
		lasts := 14*time.Second + time.Duration(r.IntN(3000))*time.Millisecond
		steps = append(steps, step{loseRoute, "", lasts}, step{wait, "", aftermath})
	}
	return steps
}

// briefOutages follow the master from host to host, faster than a replaced master can rejoin.
func briefOutages(stopsReplica bool) []step {
	steps := []step{{slowSync, "", fullSyncTime}}
	if stopsReplica {
		// The wait lets the Sentinels mark the replica as down, and remove it from a synchronous group.
		steps = append(steps, step{kill, lastReplica, 0}, step{wait, "", 3 * initDownAfter})
	}
	return append(steps, slices.Repeat([]step{{briefOutage, "", briefOutageTime}, {wait, "", aftermath}}, 3)...)
}

// crashDuringFullSync crashes a second server while the former master is still in its full sync.
func crashDuringFullSync(second target) []step {
	return []step{{slowSync, "", fullSyncTime}, {crash, theMaster, 2 * initDownAfter}, {wait, "", 2 * aftermath}, {crash, second, 2 * initDownAfter}}
}

// wrongClock changes the clock of a Sentinel that survives the loss of the master's host.
func wrongClock(offset time.Duration, restarts bool) []step {
	steps := []step{{stepClock, replicaSentinel, offset}}
	if restarts {
		steps = append(steps, step{restart, replicaSentinel, immediately})
	}
	return append(steps, step{wait, "", warmUp})
}

// loseRoute partitions the Sentinels from the servers. Clients and replicas still reach the master.
func (g *group) loseRoute(lasts time.Duration) error {
	servers, sentinels := g.bed.IP(1)+"-"+g.bed.IP(99), g.sentinelHost(1)+"-"+g.sentinelHost(99)
	if err := g.filterAt("input", addressRule(sentinels, servers, "drop"), addressRule(servers, sentinels, "drop")); err != nil {
		return err
	}
	time.Sleep(lasts)
	if master, err := g.announcedUp(); err == nil {
		return fmt.Errorf("a Sentinel still reaches %s, so the filter does not match its connections", master.Name)
	}
	return g.clearFilters()
}

// briefOutage isolates the master's host. For its open connections, the partition ends only when TCP retransmits.
func (g *group) briefOutage(lasts time.Duration) error {
	// The first lost PING is sent within half a second, and is retransmitted 3 s later.
	const retransmitted = 3500 * time.Millisecond
	servers, sentinels := g.members(masterHost)
	if err := g.isolate(lasts, servers[0].Host, sentinels[0].Host); err != nil {
		return err
	}
	g.isPartitioned.Store(true)
	defer g.isPartitioned.Store(false)
	time.Sleep(retransmitted - lasts)
	return nil
}

// slowSync makes each snapshot take about that long.
func (g *group) slowSync(takes time.Duration) error {
	// The delay is per key. The clients add 40 keys a second, which then lengthen a snapshot by an eighth per minute.
	const paddingKeys = 18000
	const keys = paddingKeys + 2*clientsPerRoute*preloadedKeys
	padding := []string{"MSET"}
	for k := range paddingKeys {
		padding = append(padding, fmt.Sprint("padding", k), "1")
	}
	if _, err := g.roles[0].Do(padding...); err != nil {
		return err
	}
	for _, server := range g.Redis {
		if _, err := server.Do("CONFIG", "SET", "rdb-key-save-delay", fmt.Sprint((takes / keys).Microseconds())); err != nil {
			return err
		}
		if _, err := server.Do("CONFIG", "REWRITE"); err != nil {
			return err
		}
	}
	return nil
}

// stepClock returns when the Sentinel has noticed the step.
func (g *group) stepClock(which target, offset time.Duration) error {
	_, sentinels := g.members(which)
	s := sentinels[0]
	if err := os.WriteFile(filepath.Join(filepath.Dir(s.Conf), fixture.ClockOffsetFile), fmt.Append(nil, int(offset.Seconds())), 0o644); err != nil {
		return err
	}
	notice := "The system clock jumped"
	if g.kind == testbed.Original {
		notice = "+tilt"
	}
	return poll(patience, func() error {
		if !strings.Contains(s.Tail(wholeLog), notice) {
			return fmt.Errorf("%s has not logged %q", s.Name, notice)
		}
		return nil
	})
}

// failovers counts the promotions that any Sentinel has logged, including those that a rollout has removed.
func (g *group) failovers() int {
	return len(promotionEvent.FindAllString(g.bed.Logs(wholeLog), -1))
}
