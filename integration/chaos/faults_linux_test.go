package chaos

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// fault is one kind of failure.
type fault struct {
	name string
	// inject returns the repair, or nil if the fault is not possible now.
	inject func(g *group) (repair func())
	// tolerated says that service must resume before the repair if there is no other fault.
	tolerated bool
}

var faults = []fault{
	{"kill server", func(g *group) func() { return g.killServer(g.anyServer(), false) }, true},
	{"empty restart", (*group).restartEmpty, true},
	{"restart from files", func(g *group) func() { return g.restartQuickly(g.anyServer(), false) }, true},
	{"pause server", func(g *group) func() { return g.pause(g.anyServer()) }, true},
	{"pause Sentinel", func(g *group) func() { return g.pause(g.any(g.sentinels)) }, true},
	{"pause proxy", func(g *group) func() { return g.pause(g.any(g.proxies)) }, false},
	{"restart Sentinels", func(g *group) func() { return g.kill(g.some(g.sentinels)...) }, false},
	{"restart proxy", func(g *group) func() { return g.kill(g.any(g.proxies)) }, false},
	{"isolate server", func(g *group) func() { return g.isolate(g.anyServer()) }, true},
	{"flapping master", (*group).flapMaster, true},
	{"isolate Sentinel", func(g *group) func() { return g.isolate(g.any(g.sentinels)) }, true},
	{"isolate proxy", func(g *group) func() { return g.isolate(g.any(g.proxies)) }, false},
	{"minority with master", (*group).isolateMinority, false},
	{"master hidden from Sentinels", func(g *group) func() { return g.split([]*node{g.master()}, g.sentinels) }, false},
	{"random partition", func(g *group) func() { return g.isolate(g.some(g.nodes())...) }, false},
	{"one-way partition", (*group).dropOneWay, false},
	{"replication stall", func(g *group) func() { return g.stall(g.master(), g.some) }, false},
	{"stall all, then crash", func(g *group) func() { return g.stallThenCrash(g.shuffled) }, true},
	{"stall some, then crash", func(g *group) func() { return g.stallThenCrash(g.some) }, true},
	{"planned failover", func(g *group) func() { return g.failOver(g.any(g.sentinels)) }, true},
	{"leader lost in failover", func(g *group) func() { return g.interruptFailover(true) }, false},
	{"server lost in failover", func(g *group) func() { return g.interruptFailover(false) }, false},
	{"closed connections", (*group).closeConnections, true},
	{"member leaves", (*group).removeMember, false},
	{"k raised", (*group).raiseK, false},
}

func (g *group) shuffled(nodes []*node) []*node {
	nodes = slices.Clone(nodes)
	g.random.Shuffle(len(nodes), func(i, j int) { nodes[i], nodes[j] = nodes[j], nodes[i] })
	return nodes
}

func (g *group) any(nodes []*node) *node { return nodes[g.random.IntN(len(nodes))] }

// some returns at least one of nodes.
func (g *group) some(nodes []*node) []*node { return g.shuffled(nodes)[:1+g.random.IntN(len(nodes))] }

// anyServer prefers the master.
func (g *group) anyServer() *node { return g.any([]*node{g.master(), g.any(g.servers)}) }

// linger lets the faults act for a random time up to a limit.
func (g *group) linger(limit time.Duration) {
	<-time.After(time.Duration(g.random.Int64N(int64(limit))))
}

func without(nodes []*node, excluded ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return slices.Contains(excluded, n) })
}

func filter(nodes []*node, keep func(*node) bool) []*node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return !keep(n) })
}

func names(nodes []*node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return strings.Join(all, " ")
}

func (g *group) pause(n *node) func() {
	if n.faulty {
		return nil
	}
	g.note("pause %s", n.Name)
	n.faulty = true
	n.Signal(syscall.SIGSTOP)
	return func() {
		g.note("resume %s", n.Name)
		n.faulty = false
		n.Signal(syscall.SIGCONT)
	}
}

func (g *group) kill(nodes ...*node) func() {
	if slices.ContainsFunc(nodes, func(n *node) bool { return n.faulty }) {
		return nil
	}
	g.note("kill %s", names(nodes))
	for _, n := range nodes {
		n.faulty = true
		n.Kill()
	}
	return func() {
		g.note("start %s", names(nodes))
		for _, n := range nodes {
			g.start(n)
		}
	}
}

func (g *group) start(n *node) {
	if g.hasNewerSnapshot(n) {
		g.install(n)
	}
	loads := g.loads(n)
	require.NoError(g.t, n.Start())
	require.NoError(g.t, n.ready())
	n.faulty = false
	g.result.loads += g.loads(n) - loads
}

// mayLose reports whether the guarantee covers the loss of one more server.
func (g *group) mayLose(server *node) bool { return !server.faulty && g.lost < max(g.k, 1) }

// killServer kills a server. It restarts empty, or from its files. Without persistence, that is the
// outdated snapshot of its last full sync.
func (g *group) killServer(server *node, empty bool) func() {
	if !g.mayLose(server) {
		return nil
	}
	g.lost++
	restart := g.kill(server)
	if empty && !g.persistence.keepsRole { // the guarantee does not cover a master that returns without its file
		g.erase(server)
	}
	return restart
}

// restartQuickly restarts a server before the Sentinels can notice that it is down.
func (g *group) restartQuickly(server *node, empty bool) func() {
	restart := g.killServer(server, empty)
	if restart == nil {
		return nil
	}
	restart()
	return func() {}
}

func (g *group) restartEmpty() func() { return g.restartQuickly(g.anyServer(), true) }

// drop discards the packets from one set of nodes to another. Its repair ends all partitions.
func (g *group) drop(from, to []*node) func() {
	hosts := func(nodes []*node) (all []*netns.Host) {
		for _, n := range nodes {
			all = append(all, n.host)
		}
		return all
	}
	if len(from) == 0 || len(to) == 0 {
		return nil
	}
	g.note("drop packets from %s to %s", names(from), names(to))
	require.NoError(g.t, g.net.Cut(hosts(from), hosts(to)))
	return func() {
		g.note("heal the network")
		require.NoError(g.t, g.net.Heal())
	}
}

func (g *group) split(a, b []*node) func() {
	g.drop(a, b)
	return g.drop(b, a)
}

// isolate separates nodes from all others. The clients still reach both proxies.
func (g *group) isolate(nodes ...*node) func() { return g.split(nodes, without(g.nodes(), nodes...)) }

// flapMaster isolates one server repeatedly, for times on both sides of unreachable-after.
func (g *group) flapMaster() func() {
	server := g.master()
	for range 3 {
		heal := g.isolate(server)
		g.linger(3 * unreachableAfter)
		heal()
		g.linger(unreachableAfter)
	}
	return func() {}
}

// isolateMinority leaves the master with a proxy, a Sentinel and up to k replicas, so that it may
// still be able to confirm writes.
func (g *group) isolateMinority() func() {
	master := g.master()
	replicas := g.shuffled(without(g.servers, master))[:g.random.IntN(g.k+1)]
	return g.isolate(append(replicas, master, g.any(g.sentinels), g.any(g.proxies))...)
}

func (g *group) dropOneWay() func() {
	one := []*node{g.any([]*node{g.master(), g.any(g.nodes())})}
	others := g.some(without(g.nodes(), one...))
	if g.random.IntN(2) == 0 {
		return g.drop(one, others)
	}
	return g.drop(others, one)
}

// stall stops the replication stream to the chosen replicas. The Sentinels still reach all servers.
func (g *group) stall(master *node, choose func([]*node) []*node) func() {
	return g.drop([]*node{master}, choose(without(g.servers, master)))
}

// stallThenCrash kills a master that has writes which the chosen replicas lack.
func (g *group) stallThenCrash(choose func([]*node) []*node) func() {
	master := g.master()
	if !g.mayLose(master) {
		return nil
	}
	heal := g.stall(master, choose)
	<-time.After(300 * time.Millisecond)
	g.linger(downAfter)
	if g.k == 0 {
		g.awaitService("during the stall") // the control needs writes to lose, however slow the machine is
	}
	// With persistence, the master returns with writes that the new master may lack.
	restart := g.killServer(master, !g.persistence.enabled())
	return func() { heal(); restart() }
}

func (g *group) failOver(sentinel *node) func() {
	if sentinel.faulty {
		return nil
	}
	command := []string{"SENTINEL", "FAILOVER", masterName, "COORDINATED"}[:3+g.random.IntN(2)]
	_, err := testbed.Do(sentinel.addr, "", command...)
	g.note("%s on %s: error %v", strings.Join(command, " "), sentinel.Name, err)
	if err != nil {
		return nil
	}
	return func() {}
}

// interruptFailover kills, pauses or isolates the leader or a server just after a failover has started.
func (g *group) interruptFailover(ofLeader bool) func() {
	leader := g.any(g.sentinels)
	if g.failOver(leader) == nil {
		return nil
	}
	g.linger(time.Millisecond << g.random.IntN(9))
	victim := leader
	if !ofLeader {
		victim = g.any(g.servers)
	}
	switch how := g.random.IntN(3); {
	case how == 0 && ofLeader:
		return g.kill(victim)
	case how == 0 && g.mayLose(victim):
		return g.killServer(victim, true)
	case how == 1 && !victim.faulty:
		return g.pause(victim)
	}
	return g.isolate(victim)
}

// closeConnections has a server drop its proxies, Sentinels and replicas.
func (g *group) closeConnections() func() {
	server := g.anyServer()
	if server.faulty {
		return nil
	}
	for _, kind := range []string{"normal", "replica"} {
		_, err := testbed.Do(server.addr, "", "CLIENT", "KILL", "TYPE", kind)
		g.note("close %s connections of %s: error %v", kind, server.Name, err)
	}
	return func() {}
}

// removeMember gives a replica priority 0, which takes it out of the synchronous group.
func (g *group) removeMember() func() {
	replica := g.any(without(g.servers, g.master()))
	if len(g.restore) > 0 { // with k raised too, or no promotable replica left, the group must stop
		return nil
	}
	repair := g.reconfigure([]*node{replica}, []string{"CONFIG", "SET", "replica-priority"}, 0, priority(slices.Index(g.servers, replica)))
	if len(g.restore) == 0 {
		return repair // the replica has another fault, and was left alone
	}
	// A failover in the meantime saves priority 0 in the replica's file, and a restart would bring it back.
	g.restore = append(g.restore, func() error {
		_, err := testbed.Do(replica.addr, "", "CONFIG", "REWRITE")
		return err
	})
	return repair
}

// raiseK raises sync-replicas by one. The guarantee for the group's own k holds throughout.
func (g *group) raiseK() func() {
	if len(g.restore) > 0 {
		return nil
	}
	return g.reconfigure(g.some(g.sentinels), []string{"SENTINEL", "SET", masterName, "gosentinel-sync-replicas"}, g.k+1, g.k)
}

// reconfigure changes a setting until all other faults are repaired, when every node responds again.
func (g *group) reconfigure(nodes []*node, command []string, value, usual int) (repair func()) {
	for _, n := range nodes {
		if n.faulty {
			continue
		}
		set := func(value int) error {
			_, err := testbed.Do(n.addr, "", append(command, strconv.Itoa(value))...)
			g.note("%s %d on %s: error %v", strings.Join(command, " "), value, n.Name, err)
			return err
		}
		g.restore = append(g.restore, func() error { return set(usual) })
		if set(value) == nil {
			repair = func() {}
		}
	}
	return repair
}

// inject returns the repair of f, or nil if f is not possible now.
func (g *group) inject(f fault) func() {
	g.note("fault: %s (the master is %s)", f.name, g.master().Name)
	repair := f.inject(g)
	if repair != nil {
		g.result.faults[f.name]++
	}
	return repair
}

// run takes a healthy group through one fault and its repair.
func (g *group) run(f fault) {
	if f.tolerated {
		g.survive(f)
	} else {
		g.overlap(f)
	}
}

// survive injects a tolerated fault, and repairs it only after service has resumed.
func (g *group) survive(f fault) {
	var repair func()
	g.await("the fault to be possible", func() error {
		if repair = g.inject(f); repair == nil {
			return errors.New("the Sentinel refused it")
		}
		return nil
	})
	g.awaitTolerated()
	g.repair(repair)
}

// awaitTolerated waits until service has resumed although a fault lasts.
func (g *group) awaitTolerated() {
	since := time.Now()
	waited := g.await("service during the fault", func() error {
		if g.needsUpgrade() {
			return nil
		}
		return g.clients.servedSince(since)
	})
	g.result.failover = max(g.result.failover, waited)
}

// overlap injects faults at random intervals, and repairs them in random order.
func (g *group) overlap(faults ...fault) {
	var repairs []func()
	for _, f := range faults {
		if repair := g.inject(f); repair != nil {
			repairs = slices.Insert(repairs, g.random.IntN(len(repairs)+1), repair)
			g.linger(3 * downAfter)
		}
	}
	g.repair(repairs...)
}

// repair undoes faults, and waits until service has resumed and no server counts as lost.
func (g *group) repair(repairs ...func()) {
	for i, repair := range repairs {
		if i > 0 {
			g.linger(downAfter)
		}
		repair()
	}
	for _, restore := range g.restore {
		require.NoError(g.t, testbed.Until(patience, restore))
	}
	g.restore = nil
	g.upgradeIfBlocked()
	g.result.recovery = max(g.result.recovery, g.awaitService("after the repair"))
	if g.k > 0 { // the control ends after one fault
		g.awaitHealthy()
	}
}
