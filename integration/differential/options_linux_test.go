package differential

import (
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gosentinel/internal/testkit/tier"
)

// comparedOption is an option whose absence is the peer.
type comparedOption struct {
	name string
	// with are the lines that both groups have.
	with, lines []string
	// awaitsMaster says that its description allows an outage while no running server has the master's data.
	awaitsMaster bool
	// mayLosePartitionedWrites says that a short partition causes a failover, which in these asynchronous
	// groups discards the writes that the partitioned master has acknowledged.
	mayLosePartitionedWrites bool
	// onlyDisturbances leaves out the seeds with routine events.
	onlyDisturbances bool
}

// statedCost returns when the option's description allows an outage. The pause of a failback is within the margin.
func (o *comparedOption) statedCost(g *group) spans {
	if o.awaitsMaster {
		return g.withoutCurrentCopy
	}
	return nil
}

func setting(name, value string) string {
	return "#gosentinel " + name + " " + masterName + " " + value
}

// A slow rollout outlasts forgetAfter between its steps.
const forgetAfter = 10 * time.Second

var (
	synchronousMode  = []string{setting("sync-replicas", "1")}
	unreachableAfter = []string{setting("unreachable-after", "1s")}
)

var comparedOptions = []comparedOption{
	{name: "counts", lines: []string{setting("expected-sentinels", "3"), setting("expected-replicas", "2"), setting("forget-after", forgetAfter.String())}},
	{name: "failback-after", lines: []string{setting("failback-after", "3s")}},
	{name: "failback-and-limit", with: []string{setting("failover-limit", "2 1h")}, lines: []string{setting("failback-after", "3s")}},
	{name: "wait-for-master", lines: []string{setting("wait-for-master", "yes")}, awaitsMaster: true},
	{name: "refused-after", lines: []string{setting("refused-after", "500")}},
	{name: "unreachable-after", lines: unreachableAfter, mayLosePartitionedWrites: true},
	{name: "synchronous-unreachable-after", with: synchronousMode, lines: unreachableAfter, mayLosePartitionedWrites: true, onlyDisturbances: true},
	{name: "hello-auth", lines: signedHellos, onlyDisturbances: true},
}

// planOf selects two routine events. A crash follows, which shows whether they have left the group able to fail over.
func (o *comparedOption) planOf(seed int) plan {
	r := rand.New(rand.NewPCG(uint64(seed), 1))
	p := plan{
		option: o, platform: oneOf(r, pods, supervisedHosts), persistence: appendOnly, login: defaultUser,
		server: oneOf(r, defaultServer, "redis-6.2", "redis-8.8", "valkey-9.1"), downAfter: downAfter,
	}
	if isDisturbanceSeed(seed) {
		p.platform = pods // the supervisors have no password for the Sentinels
		return p.withDisturbance(seed, r)
	}
	for range 2 {
		// The longer wait includes a full sync and a failback.
		p.steps = append(p.steps, routineEvent(r, p.platform), step{wait, "", oneOf(r, 3*time.Second, 15*time.Second, 15*time.Second)})
	}
	p.steps = append(p.steps, step{crash, theMaster, 4 * downAfter}, step{start, allServers, 0}, step{start, allSentinels, 0})
	return p
}

func routineEvent(r *rand.Rand, on platform) step {
	lasts := oneOf(r, downAfter-time.Second, 3*downAfter, 3*downAfter)
	gap := oneOf(r, time.Second, time.Second, forgetAfter+2*downAfter)
	events := []step{{crash, theMaster, lasts}, {fillDisk, theMaster, lasts}, {isolate, theMaster, lasts}, {outlastReplicas, theMaster, lasts}, {flap, theMaster, lasts / 4}}
	if on == supervisedHosts {
		return oneOf(r, append(events, step{reboot, masterHost, lasts}, step{reboot, masterHost, lasts}, step{reboot, firstReplica, lasts})...)
	}
	return oneOf(r, append(events, step{replace, allSentinels, gap}, step{replaceWithSurge, allSentinels, gap}, step{replaceWithSurge, sentinel1, gap},
		step{replace, allServers, gap}, step{replaceWithSurge, allServers, gap})...)
}

// Rule: E-71, E-72, E-73, G-52, G-54, G-83, G-99, D-8.
func TestNoWorseThanWithoutOption(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	needsTools(t)
	slots := newSlots(t)
	for _, option := range comparedOptions {
		seeds := selectedSeeds(t)
		if option.onlyDisturbances {
			seeds = slices.DeleteFunc(seeds, func(seed int) bool { return !isDisturbanceSeed(seed) })
		}
		if len(seeds) == 0 {
			continue
		}
		t.Run(option.name, func(t *testing.T) {
			t.Parallel()
			dir := ""
			if *logDir != "" {
				dir = filepath.Join(*logDir, option.name)
			}
			compareSeeds(t, seeds, option.planOf, dir, slots)
		})
	}
}
