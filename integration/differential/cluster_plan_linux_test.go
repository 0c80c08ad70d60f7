package differential

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// The steps that only clusters have. The first three put the target shard's replica into a condition.
const (
	lag      verb = "lag"       // it receives nothing for the duration, while its link stays up
	fullSync verb = "full-sync" // it begins a slow one
	rewrite  verb = "rewrite"   // it finishes a fast full sync, and begins the slow rewrite that follows
	cutPower verb = "cut-power" // the duration is the time without power
	loseHost verb = "lose-host" // permanently
)

const (
	shardHosts target = "shard-hosts"
	allHosts   target = "hosts"
)

const (
	// seedsPerServer is the number of events times the number of replica conditions.
	seedsPerServer = 20
	// nodeTimeout is the cluster-node-timeout that gosentinel init writes.
	nodeTimeout = 5 * time.Second
	// longFault outlasts an election by the cluster.
	longFault = 2*nodeTimeout + 2*time.Second
	// exposure is how long writes depend on one node's files before a fault. Losing them exceeds lostMargin.
	exposure = 5 * time.Second
)

var (
	clusterServers    = []string{"redis-7.0", "redis-8", "valkey-9"}
	clusterEvents     = []verb{crash, restart, cutPower, fillDisk, loseHost}
	replicaConditions = []verb{"", lag, fullSync, rewrite}
	powerCutTargets   = []target{masterHost, shardHosts, allHosts}
)

// clusterPlanOf gives each twenty seeds one server, and every event in every condition of the replica.
func clusterPlanOf(seed int) plan {
	r := rand.New(rand.NewPCG(uint64(seed), 2))
	round, story := (seed-1)/seedsPerServer, (seed-1)%seedsPerServer
	event, condition := clusterEvents[story/len(replicaConditions)], replicaConditions[story%len(replicaConditions)]
	p := plan{isCluster: true, server: clusterServers[round%len(clusterServers)], hasLargeShard: condition == fullSync || condition == rewrite}

	// The random part moves the event within the servers' cycles of one second.
	phase := time.Duration(r.IntN(1000)) * time.Millisecond
	exposed := step{wait, "", exposure + phase}
	switch condition {
	case lag:
		p.steps = []step{{lag, firstReplica, 2*exposure + time.Second}, exposed}
	case fullSync, rewrite:
		p.steps = []step{{condition, firstReplica, 0}, exposed}
	default:
		p.steps = []step{{wait, "", time.Second + phase}}
	}

	switch {
	case event == cutPower:
		// Each server meets every target, and the three servers together meet it in every condition.
		hosts := powerCutTargets[(round+story)%len(powerCutTargets)]
		downtime := time.Second
		if hosts == masterHost {
			downtime = oneOf(r, time.Second, longFault)
		}
		p.steps = append(p.steps, step{cutPower, hosts, downtime})
	case event == fillDisk:
		p.steps = append(p.steps, step{fillDisk, masterHost, longFault})
	case event == loseHost:
		p.steps = append(p.steps, step{loseHost, masterHost, 0})
	// A clean restart can leave a master whose files are outdated, which only a power cut reveals.
	case event == restart && condition == "":
		p.hasLargeShard = true
		p.steps = append(p.steps, step{reboot, allHosts, time.Second}, exposed, step{cutPower, allHosts, time.Second})
	case event == restart && condition == rewrite:
		p.steps = append(p.steps, step{restart, theMaster, 0}, exposed, step{cutPower, shardHosts, time.Second})
	default:
		p.steps = append(p.steps, step{event, theMaster, 0})
	}
	return p
}

// Rule: CL-47, M-102.
func TestNoWorseThanPlainCluster(t *testing.T) {
	tier.Nightly(t)
	t.Parallel()
	needsTools(t)
	needsDisks(t)
	fixture.Admit(t)
	compareSeeds(t, selectedSeeds(t), clusterPlanOf, *logDir, newSlots(t))
}

func TestClusterSeedsCoverEveryEventAndCondition(t *testing.T) {
	stories := map[string]bool{}
	for seed := 1; seed <= seedsPerServer*len(clusterServers); seed++ {
		p := clusterPlanOf(seed)
		condition, event := verb(""), p.steps[1]
		if p.steps[0].verb != wait {
			condition, event = p.steps[0].verb, p.steps[2]
		}
		if event.verb == reboot {
			event.verb = restart
		}
		stories[fmt.Sprint(p.server, event.verb, condition)] = true
		stories[fmt.Sprint(p.server, event.verb, event.target)] = true
		stories[fmt.Sprint(condition, event.verb, event.target)] = true
	}
	for _, server := range clusterServers {
		for _, condition := range replicaConditions {
			for _, event := range clusterEvents {
				assert.Contains(t, stories, fmt.Sprint(server, event, condition))
			}
			for _, hosts := range powerCutTargets {
				assert.Contains(t, stories, fmt.Sprint(server, cutPower, hosts))
				assert.Contains(t, stories, fmt.Sprint(condition, cutPower, hosts))
			}
		}
	}
}
