package differential

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	masterName = "mm"
	// patience bounds a wait for something that must happen, even on a busy machine.
	patience = time.Minute
	// pollPeriod is longer than that of testbed.Until, because dozens of groups poll concurrently.
	pollPeriod = 500 * time.Millisecond
	// warmUp outlasts the three hello periods in which a new Sentinel may start no election.
	warmUp = 8 * time.Second
	// defaultSyncDelay is the servers' default repl-diskless-sync-delay, which the test bed overrides.
	defaultSyncDelay = "5"
	// sentinelACL has the permissions that Redis Sentinel needs.
	sentinelACL = "allchannels +multi +slaveof +ping +exec +subscribe +config|rewrite +role +publish +info +client|setname +client|kill +script|kill"
)

type persistence string

const (
	snapshots     persistence = "rdb"
	appendOnly    persistence = "aof"
	noPersistence persistence = "none"
)

// login says how the Sentinels authenticate to the servers.
type login string

const (
	defaultUser   login = "none"
	minimalUser   login = "minimal"
	configGetUser login = "config-get" // may also run CONFIG GET
)

// options describe a group. The zero value has gosentinel, two replicas, snapshots and no HAProxy.
type options struct {
	kind            testbed.Kind
	persistence     persistence
	login           login
	replicas        int
	downAfter       time.Duration
	failoverTimeout time.Duration
	diskLibrary     string // from fixture.SlowDiskLibrary; slowDisks needs it
	haproxyClients  int
	haproxyOptions  string // added to each server line

	sentinelLines    []string
	sentinelPassword string
	clocks           offsetClocks // stepClock needs them
	proxyClients     int
	// platform is set if the group goes through routine events.
	platform platform
}

// offsetClocks are the paths from fixture.OffsetClockBinary and fixture.OffsetClockLibrary.
type offsetClocks struct{ binary, library string }

// group is a master, its replicas, three Sentinels and their clients. Each process has its own IP address.
type group struct {
	options
	testbed.Cluster
	base

	// membership protects the lists of Cluster, which clients read while a rollout changes them.
	membership                   sync.RWMutex
	addedServers, addedSentinels int
	sentinelPort                 int
	disks                        map[*testbed.Redis]string // mount points
	withoutCurrentCopy           spans                     // when no running server had the master's data
	isPartitioned                atomic.Bool

	roles    []*testbed.Redis               // the master, then the replicas; see assignRoles
	stopped  map[*testbed.Process]time.Time // the processes that the test has stopped, and when
	absences spans                          // when a server was stopped or paused
	filtered bool                           // the group has an nftables table
}

func newGroup(bed *testbed.Bed, o options) *group {
	o.persistence = cmp.Or(o.persistence, snapshots)
	o.login = cmp.Or(o.login, defaultUser)
	o.replicas = cmp.Or(o.replicas, 2)
	o.downAfter = cmp.Or(o.downAfter, 5*time.Second)
	o.failoverTimeout = cmp.Or(o.failoverTimeout, time.Minute)
	bed.Programs.Ours = cmp.Or(o.clocks.binary, bed.Programs.Ours)
	g := &group{options: o, base: base{bed: bed}, stopped: map[*testbed.Process]time.Time{}, disks: map[*testbed.Redis]string{}, sentinelPort: bed.Port()}
	g.Name = masterName
	g.addClients()
	return g
}

// setUp returns when the group is healthy and the clients have changed keys since the last snapshot.
func (g *group) setUp() error {
	start := g.startPlain
	if g.platform == supervisedHosts {
		start = g.startSupervised
	}
	if err := start(); err != nil {
		return err
	}
	warm := time.After(warmUp)
	if err := g.startClients(); err != nil {
		return err
	}
	if err := poll(patience, func() error { return g.Settle(0) }); err != nil {
		return err
	}
	if g.persistence == snapshots {
		for _, server := range g.Redis {
			if _, err := server.Do("SAVE"); err != nil {
				return err
			}
		}
	}
	<-warm
	for _, c := range g.clients {
		if err := c.AwaitProgress(deleteEvery, patience); err != nil {
			return err
		}
	}
	g.assignRoles(g.Redis[0])
	return g.Redis[0].IsMaster()
}

// close releases what closing the test bed does not.
func (g *group) close() error {
	g.stopClients()
	return errors.Join(g.clearFilters(), g.unmountDisks())
}

func (g *group) startPlain() error {
	if err := g.startServers(); err != nil {
		return err
	}
	return g.startSentinels()
}

func (g *group) preload() error {
	for _, c := range g.clients {
		if err := c.preload(g.Redis[0]); err != nil {
			return err
		}
	}
	return nil
}

func (g *group) startServers() error {
	if err := g.addServer(nil); err != nil {
		return err
	}
	master := g.Redis[0]
	// The keys come first, so that they are in the file that a full sync leaves on each replica.
	if err := g.preload(); err != nil {
		return err
	}
	if _, err := master.Do("CONFIG", "SET", "repl-diskless-sync-delay", "0"); err != nil {
		return err
	}
	for range g.replicas {
		if err := g.addServer(master); err != nil {
			return err
		}
	}
	if err := poll(patience, func() error { return g.replicatesFrom(master) }); err != nil {
		return err
	}
	_, err := master.Do("CONFIG", "SET", "repl-diskless-sync-delay", defaultSyncDelay)
	return err
}

func (g *group) addServer(master *testbed.Redis) error {
	g.addedServers++
	number := g.addedServers
	o := testbed.RedisOptions{Host: g.bed.IP(number), Master: master}
	o.Lines = []string{"protected-mode no", "replica-announce-ip " + o.Host, "bind-source-addr " + o.Host, "repl-diskless-sync-delay " + defaultSyncDelay}
	if g.persistence != noPersistence {
		o.Lines = append(o.Lines, "save 3600 1")
	}
	if g.persistence == appendOnly {
		o.Lines = append(o.Lines, "appendonly yes")
	}
	user := "user sentinel on >secret " + sentinelACL
	if g.login == configGetUser {
		user += " +config|get"
	}
	if g.login != defaultUser {
		o.Lines = append(o.Lines, user)
	}
	if g.diskLibrary != "" {
		o.Wrapper = []string{"env", "LD_PRELOAD=" + g.diskLibrary}
	}
	disk, err := g.adaptToPlatform(&o, number)
	if err != nil {
		return err
	}
	server, err := g.bed.Redis(fmt.Sprintf("redis%d", number), o)
	if disk != "" {
		g.disks[server] = disk
	}
	g.membership.Lock()
	defer g.membership.Unlock()
	g.Redis = append(g.Redis, server)
	return err
}

const sentinelCount = 3

func (g *group) startSentinels() error {
	for range sentinelCount {
		if err := g.addSentinel(g.Redis[0]); err != nil {
			return err
		}
	}
	return nil
}

func (g *group) sentinelHost(number int) string { return g.bed.IP(100 + number) }

func (g *group) addSentinel(master *testbed.Redis) error {
	g.addedSentinels++
	host := g.sentinelHost(g.addedSentinels)
	lines := append([]string{
		"protected-mode no",
		"sentinel announce-ip " + host,
		fmt.Sprintf("sentinel monitor %s %s %d 2", masterName, master.Host, master.Port),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", masterName, g.downAfter.Milliseconds()),
		fmt.Sprintf("sentinel failover-timeout %s %d", masterName, g.failoverTimeout.Milliseconds()),
	}, g.sentinelLines...)
	// The filters match source addresses. Redis 6.2 lacks this setting, and connects from its bind address.
	if g.kind == testbed.Ours || !g.bed.Programs.Release.Before(7, 0) {
		lines = append(lines, "bind-source-addr "+host)
	}
	if g.login != defaultUser {
		lines = append(lines, "sentinel auth-user "+masterName+" sentinel", "sentinel auth-pass "+masterName+" secret")
	}
	o := testbed.SentinelOptions{Kind: g.kind, Host: host, Pass: g.sentinelPassword, Lines: lines}
	if g.kind == testbed.Original && g.clocks.library != "" {
		o.Wrapper = []string{"env", "LD_PRELOAD=" + g.clocks.library}
	}
	if g.platform == supervisedHosts {
		o.Port = g.sentinelPort // the supervisors start first
	}
	sentinel, err := g.bed.Sentinel(fmt.Sprintf("sentinel%d", g.addedSentinels), o)
	if err != nil {
		return err
	}
	g.membership.Lock()
	defer g.membership.Unlock()
	g.Sentinels = append(g.Sentinels, sentinel)
	return nil
}

// announced returns the master according to the first Sentinel that responds.
func (g *group) announced() (*testbed.Redis, error) {
	g.membership.RLock()
	defer g.membership.RUnlock()
	for _, sentinel := range g.Sentinels {
		addr, err := sentinel.Master(masterName)
		if err == nil {
			return g.At(addr)
		}
	}
	return nil, errors.New("no Sentinel responds")
}

// announcedUp is like announced, but skips Sentinels that flag the master as down.
func (g *group) announcedUp() (*testbed.Redis, error) {
	g.membership.RLock()
	defer g.membership.RUnlock()
	for _, sentinel := range g.Sentinels {
		state, err := sentinel.State(masterName)
		if err == nil && !strings.Contains(state["flags"], "_down") {
			return g.At(state["ip"] + ":" + state["port"])
		}
	}
	return nil, errors.New("no Sentinel reports a healthy master")
}

func (g *group) replicatesFrom(master *testbed.Redis) error {
	for _, replica := range g.Others(master) {
		if err := replica.Follows(master.Addr()); err != nil {
			return err
		}
	}
	return master.IsMaster()
}

// converged checks that the Sentinels name one master, and that all other servers replicate from it.
func (g *group) converged() error {
	master, err := g.Master()
	if err != nil {
		return err
	}
	return g.replicatesFrom(master)
}

func (g *group) awaitRecovery(limit time.Duration) error { return g.awaitStable(limit, g.converged) }

// awaitStable waits until a side has converged and all clients write. That must last for longer
// than a hello period, because a Sentinel may be about to announce another master.
func (b *base) awaitStable(limit time.Duration, converged func() error) error {
	const stablePolls = 6
	return poll(limit, func() error {
		for range stablePolls {
			if err := b.clientsWrite(); err != nil {
				return err
			}
			if err := converged(); err != nil {
				return err
			}
			time.Sleep(pollPeriod)
		}
		return nil
	})
}

func poll(limit time.Duration, condition func() error) error {
	return testbed.Until(limit, func() error {
		err := condition()
		if err != nil {
			time.Sleep(pollPeriod)
		}
		return err
	})
}

// wholeLog is more bytes than a process logs in one run.
const wholeLog = 16 << 20
