package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/internal/base/rng"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel"
)

// This file has disturbances: events that stop no master, but can make a failover needless or harmful.

const (
	// fullSyncTime is that of a few gigabytes.
	fullSyncTime = 45 * time.Second
	// aftermath is enough for the links to reconnect and for a failover to finish.
	aftermath = 8 * time.Second
)

// disturbedOptions matter only under disturbances.
var disturbedOptions = []comparedOption{
	{name: "unreachable-after in synchronous mode", set: setUnreachableAfter, with: func(o *conf.Options) { o.SyncReplicas = 1 }},
	{name: "hello-auth", signsHellos: true},
}

func withSignedHellos(makeCore MakeCore) MakeCore {
	return func(now sentinel.Stamp, boot conf.State, seed uint64) (Core, error) {
		boot.HelloAuth, boot.HelloSecrets = conf.AuthRequire, []conf.Secret{conf.NewSecret("secret-of-the-hellos")}
		return makeCore(now, boot, seed)
	}
}

// sentinelOf returns the Sentinel that shares a host with a server. No rollout may have replaced either.
func (g *routineGroup) sentinelOf(server *Instance) *Node {
	return g.w.nodes[slices.Index(g.w.insts, server)]
}

// loseRoute partitions the Sentinels from the servers. Writers and replicas still reach the master.
func (g *routineGroup) loseRoute(lasts time.Duration) {
	for _, n := range g.w.nodes {
		for _, i := range g.w.insts {
			partition(g.w, []string{n.host.ip}, []string{i.host.ip})
		}
	}
	g.w.Run(lasts)
	g.w.HealAll()
}

func (g *routineGroup) slowSyncs() {
	for _, i := range g.w.insts {
		i.opt.SyncTakes = fullSyncTime
	}
}

// briefOutages follow the master from host to host. Each is longer than unreachable-after but not down-after.
func (g *routineGroup) briefOutages() {
	for range 3 {
		master := g.master()
		g.isolate(routineDownAfter*2/3, master.host.ip, g.sentinelOf(master).host.ip)
		g.w.Run(aftermath)
	}
}

// loseHostWithWrongClock steps the clock of one replica's Sentinel, and then stops the master's host.
func (g *routineGroup) loseHostWithWrongClock(offset time.Duration, restarts bool) {
	master, wrong := g.master(), g.sentinelOf(g.replicas()[0])
	wrong.StepClock(offset)
	if restarts {
		wrong.Crash()
		wrong.Start()
	}
	g.w.Run(aftermath)
	g.sentinelOf(master).Crash()
	g.crashMaster(10 * routineDownAfter)
	g.sentinelOf(master).Start()
}

// disturbanceStory has one event. Any four consecutive seeds have one of each kind.
func disturbanceStory(seed uint64) []routineEvent {
	r := rng.New(seed)
	event := routineEvent{calm: fullSyncTime + aftermath}
	switch seed % 4 {
	case 0:
		lasts := routineDownAfter + r.Duration(20*time.Second)
		event.name, event.sparesMaster = fmt.Sprint("the Sentinels lose their route for ", lasts), true
		event.do = func(g *routineGroup) { g.loseRoute(lasts) }
	case 1:
		stopsReplica := r.Chance(0.3)
		event.name = fmt.Sprint("brief outages of each master with slow full syncs, and a stopped replica: ", stopsReplica)
		event.do = func(g *routineGroup) {
			g.slowSyncs()
			if stopsReplica {
				g.replicas()[1].Crash()
				g.w.Run(3 * routineDownAfter) // until a synchronous group has removed it
			}
			g.briefOutages()
		}
	case 2:
		// Signed hellos tolerate an offset of five minutes.
		offset, restarts := pick(r, -10*time.Minute, -10*time.Minute, -2*time.Minute, 10*time.Minute), r.Chance(0.7)
		event.name = fmt.Sprint("step a clock by ", offset, ", restart its Sentinel: ", restarts, ", and lose the master's host")
		event.do = func(g *routineGroup) { g.loseHostWithWrongClock(offset, restarts) }
	default:
		event.name = "crash the master twice within a slow full sync"
		event.do = func(g *routineGroup) {
			g.slowSyncs()
			g.crashMaster(aftermath)
			g.w.Run(2 * aftermath)
			g.crashMaster(aftermath)
		}
	}
	return []routineEvent{event}
}

// Rule: G-54, G-97.
func TestOptionIsNoWorseUnderDisturbances(t *testing.T) {
	tier.Slow(t)
	options := disturbedOptions
	if tier.Includes(t, tier.NightlyTier) {
		options = slices.Concat(options, comparedOptions)
	}
	compareOptions(t, options, disturbanceStory)
}

// When the route returns, a replica can reconnect while the connection to the master still waits for a SYN retransmission.
func TestHealedNetworkKeepsMaster(t *testing.T) {
	tier.Slow(t)
	for seed := range uint64(max(20, *optionSeeds)) {
		g := newRoutineGroup(seed, nil)
		g.w.Run(discovery)
		lasts := routineDownAfter + rng.New(seed).Duration(20*time.Second)
		g.loseRoute(lasts)
		g.w.Run(2 * aftermath)
		require.Zero(t, g.w.Promotions(), "seed %d: failovers after an outage of %v", seed, lasts)
	}
}
