package differential

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"syscall"
	"time"
)

// plan is what a seed selects.
type plan struct {
	server      string // a name for fixture.Server, or defaultServer
	persistence persistence
	login       login
	steps       []step

	downAfter        time.Duration
	sentinelPassword string

	// option is set if the peer is gosentinel without it.
	option   *comparedOption
	platform platform

	// isCluster says that both sides are Redis Clusters, and hasLargeShard that their target shard saves slowly.
	isCluster, hasLargeShard bool
}

const defaultServer = "default"

type verb string

const (
	stop     verb = "stop"
	kill     verb = "kill"
	start    verb = "start"
	restart  verb = "restart" // stop, and start after the duration
	crash    verb = "crash"   // kill, and start after the duration
	pause    verb = "pause"
	failover verb = "failover"
	slowDisk verb = "slow-disk" // the duration is that of each fsync
	fastDisk verb = "fast-disk"
	drop     verb = "drop-role-change"
	wait     verb = "wait"
)

type step struct {
	verb     verb
	target   target
	duration time.Duration
}

func (s step) String() string {
	text := strings.TrimSpace(fmt.Sprint(s.verb, " ", s.target))
	if s.duration == 0 {
		return text
	}
	return text + " " + s.duration.String()
}

func (p plan) String() string {
	var steps []string
	for _, s := range p.steps {
		steps = append(steps, s.String())
	}
	if p.isCluster {
		return fmt.Sprintf("cluster server=%s large-shard=%t: %s", p.server, p.hasLargeShard, strings.Join(steps, "; "))
	}
	if p.option != nil {
		return fmt.Sprintf("option=%s server=%s platform=%s: %s", p.option.name, p.server, p.platform, strings.Join(steps, "; "))
	}
	return fmt.Sprintf("server=%s persistence=%s acl=%s: %s", p.server, p.persistence, p.login, strings.Join(steps, "; "))
}

func (p plan) has(v verb) bool {
	return slices.ContainsFunc(p.steps, func(s step) bool { return s.verb == v })
}

// justifiesFailover reports whether a step can keep the master from serving, or requests its replacement.
func (p plan) justifiesFailover(s step) bool {
	switch s.verb {
	case start:
		return false
	case failover:
		return true
	case briefOutage:
		return p.option != nil && p.option.mayLosePartitionedWrites
	}
	return s.target == theMaster || s.target == masterHost || s.target == allServers || s.target == shardHosts || s.target == allHosts
}

// oneOf selects a choice. Repeating a choice makes it more likely.
func oneOf[T any](r *rand.Rand, choices ...T) T {
	return choices[r.IntN(len(choices))]
}

func planOf(seed int) plan {
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	p := plan{
		server:      oneOf(r, defaultServer, "redis-6.2", "redis-8.8", "valkey-9.1"),
		persistence: oneOf(r, snapshots, snapshots, appendOnly, appendOnly, noPersistence),
		login:       oneOf(r, defaultUser, defaultUser, minimalUser, configGetUser),
		downAfter:   downAfter,
	}
	if isDisturbanceSeed(seed) {
		return p.withDisturbance(seed, r)
	}
	for range oneOf(r, 2, 3, 4) {
		p.steps = append(p.steps, randomAction(r)...)
		p.steps = append(p.steps, step{wait, "", oneOf(r, 300*time.Millisecond, time.Second, 3*time.Second, 7*time.Second)})
	}
	p.steps = append(p.steps, step{start, allServers, 0}, step{start, allSentinels, 0})
	return p
}

func randomAction(r *rand.Rand) []step {
	server := oneOf(r, theMaster, theMaster, theMaster, masterHost, firstReplica, lastReplica)
	// One downtime ends before the Sentinels detect it, and the other after a failover.
	downtime := oneOf(r, downAfter-time.Second, 2*downAfter)
	manual := step{failover, oneOf(r, sentinel1, sentinel2, sentinel3), 0}
	// The master stays down for so long that a failed promotion exceeds the margin for outages.
	longCrash := step{crash, theMaster, 6 * downAfter}
	promotion := oneOf(r, manual, longCrash, longCrash)
	// A role change calls fsync twice, which stays below downAfter.
	slow := step{slowDisk, oneOf(r, allServers, allReplicas), oneOf[time.Duration](r, 300, 1200, 1200) * time.Millisecond}
	return oneOf(r, [][]step{
		{{restart, server, immediately}},
		{{crash, server, immediately}},
		{{restart, server, downtime}},
		{{crash, server, downtime}},
		{{oneOf(r, stop, kill), server, 0}},
		{{pause, oneOf(r, theMaster, theMaster, firstReplica), downtime}},
		{manual},
		{{restart, oneOf(r, sentinel1, sentinel2, allSentinels), immediately}},
		{{restart, oneOf(r, allServers, allReplicas), immediately}},
		{{drop, "", 0}, promotion},
		{slow, promotion, {fastDisk, allServers, 0}},
	}...)
}

func (g *group) apply(s step) error {
	switch s.verb {
	case stop:
		g.stop(s.target, syscall.SIGTERM)
	case kill:
		g.stop(s.target, syscall.SIGKILL)
	case start:
		return g.start(s.target)
	case restart:
		return g.restart(s.target, syscall.SIGTERM, s.duration)
	case crash:
		return g.restart(s.target, syscall.SIGKILL, s.duration)
	case pause:
		g.pause(s.target, s.duration)
	case failover:
		return g.failOver(s.target, 2*downAfter)
	case slowDisk, fastDisk:
		return g.slowDisks(s.target, s.duration)
	case drop:
		return g.dropRoleChange()
	case loseRoute:
		return g.loseRoute(s.duration)
	case briefOutage:
		return g.briefOutage(s.duration)
	case slowSync:
		return g.slowSync(s.duration)
	case stepClock:
		return g.stepClock(s.target, s.duration)
	case wait:
		time.Sleep(s.duration)
	default:
		return g.applyRoutine(s)
	}
	return nil
}
