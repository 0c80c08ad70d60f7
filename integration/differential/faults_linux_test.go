package differential

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// target selects processes by their role.
type target string

const (
	theMaster    target = "master"
	masterHost   target = "master+sentinel"
	firstReplica target = "replica1"
	lastReplica  target = "replica2"
	allReplicas  target = "replicas"
	allServers   target = "servers"
	sentinel1    target = "sentinel1"
	sentinel2    target = "sentinel2"
	sentinel3    target = "sentinel3"
	allSentinels target = "sentinels"

	replicaSentinel target = "sentinel-of-replica1"
)

// assignRoles lists stopped replicas last, so that a target means the same in two groups that have promoted different servers.
func (g *group) assignRoles(master *testbed.Redis) {
	var stopped []*testbed.Redis
	g.roles = []*testbed.Redis{master}
	for _, replica := range g.Others(master) {
		if replica.Running() {
			g.roles = append(g.roles, replica)
		} else {
			stopped = append(stopped, replica)
		}
	}
	g.roles = append(g.roles, stopped...)
}

func (g *group) members(which target) ([]*testbed.Redis, []*testbed.Sentinel) {
	switch which {
	case theMaster:
		return g.roles[:1], nil
	case masterHost:
		host := slices.Index(g.Redis, g.roles[0])
		return g.roles[:1], g.Sentinels[host : host+1]
	case replicaSentinel:
		host := slices.Index(g.Redis, g.roles[1])
		return nil, g.Sentinels[host : host+1]
	case firstReplica:
		return g.roles[1:2], nil
	case lastReplica:
		return g.roles[2:], nil
	case allReplicas:
		return g.roles[1:], nil
	case allServers:
		return g.roles, nil
	case sentinel1:
		return nil, g.Sentinels[:1]
	case sentinel2:
		return nil, g.Sentinels[1:2]
	case sentinel3:
		return nil, g.Sentinels[2:]
	}
	return nil, g.Sentinels
}

func (g *group) processes(which target) (all []*testbed.Process) {
	servers, sentinels := g.members(which)
	for _, server := range servers {
		all = append(all, server.Process)
	}
	for _, sentinel := range sentinels {
		all = append(all, sentinel.Process)
	}
	return all
}

// stop signals the processes and waits until they have exited.
func (g *group) stop(which target, signal syscall.Signal) {
	g.stopProcesses(signal, g.processes(which)...)
}

func (g *group) stopProcesses(signal syscall.Signal, processes ...*testbed.Process) {
	// A master waits up to 10 s for its replicas, and then saves. After this limit it is killed.
	const shutdownLimit = 15 * time.Second
	for _, p := range processes {
		if p.Running() {
			g.stopped[p] = time.Now()
			p.Signal(signal)
		}
	}
	for _, p := range processes {
		p.Wait(shutdownLimit)
	}
}

// start starts only processes that the test has stopped, so that it cannot hide a crash.
func (g *group) start(which target) error {
	for _, p := range g.processes(which) {
		if g.stopped[p].IsZero() {
			continue
		}
		if err := p.Start(); err != nil {
			return err
		}
	}
	servers, sentinels := g.members(which)
	for _, server := range servers {
		if err := server.Ready(); err != nil {
			return err
		}
		if since, stopped := g.stopped[server.Process]; stopped {
			g.absences = append(g.absences, span{since, time.Now()})
		}
		delete(g.stopped, server.Process)
	}
	for _, sentinel := range sentinels {
		if err := sentinel.Ready(); err != nil {
			return err
		}
		delete(g.stopped, sentinel.Process)
	}
	return nil
}

// immediately is the downtime of a process that systemd restarts with its default delay.
const immediately = 100 * time.Millisecond

func (g *group) restart(which target, signal syscall.Signal, downtime time.Duration) error {
	g.stop(which, signal)
	time.Sleep(downtime)
	return g.start(which)
}

// pause suspends one server.
func (g *group) pause(which target, duration time.Duration) {
	server := g.processes(which)[0]
	begin := time.Now()
	server.Signal(syscall.SIGSTOP)
	time.Sleep(duration)
	server.Signal(syscall.SIGCONT)
	g.absences = append(g.absences, span{begin, time.Now()})
}

// failOver sends SENTINEL FAILOVER to one Sentinel, and waits until all announce another master.
func (g *group) failOver(through target, limit time.Duration) error {
	_, sentinels := g.members(through)
	if _, err := sentinels[0].Do("SENTINEL", "FAILOVER", masterName); err != nil {
		return err
	}
	_, err := g.Agree(g.roles[0], limit)
	return err
}

// slowDisks delays each fsync of the servers.
func (g *group) slowDisks(which target, delay time.Duration) error {
	servers, _ := g.members(which)
	for _, server := range servers {
		path := filepath.Join(filepath.Dir(server.Conf), fixture.DiskDelayFile)
		if err := os.WriteFile(path, fmt.Append(nil, delay.Milliseconds()), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// dropRoleChange resets the next connection on which a Sentinel begins a role change, before the server has read it.
func (g *group) dropRoleChange() error {
	const once = "limit rate 1/day burst 1 packets"
	return g.filter(fmt.Sprintf("ip daddr %s-%s %s %s counter reject with tcp reset",
		g.bed.IP(1), g.bed.IP(len(g.Redis)), payloadBegins("*1\r\n$5\r\nMULTI"), once))
}

// droppedRoleChanges counts the connections that dropRoleChange has reset.
func (g *group) droppedRoleChanges() (int, error) {
	rules, err := nft("list table " + g.table())
	return strings.Count(rules, "counter packets 1 "), err
}

// withholdHellos keeps hellos from a Sentinel, both the direct ones and those that servers relay.
func (g *group) withholdHellos(s *testbed.Sentinel) error {
	return g.filter(
		fmt.Sprintf("ip daddr %s tcp dport %d reject with tcp reset", s.Host, s.Port),
		fmt.Sprintf("ip daddr %s %s drop", s.Host, payloadBegins("*3\r\n$7\r\nmessage")))
}

// payloadBegins matches TCP segments by a prefix of at most 16 bytes.
func payloadBegins(prefix string) string {
	const headerBits = 32 * 8 // with the timestamp option, which a new network namespace enables
	return fmt.Sprintf("meta l4proto tcp @th,%d,%d 0x%x", headerBits, 8*len(prefix), prefix)
}

func addressRule(from, to, verdict string) string {
	return "ip saddr " + from + " ip daddr " + to + " " + verdict
}

func (g *group) table() string {
	return fmt.Sprintf("ip group%d", g.sentinelPort)
}

func (g *group) filter(rules ...string) error { return g.filterAt("output", rules...) }

func (g *group) filterAt(hook string, rules ...string) error {
	_, err := nft(fmt.Sprintf("table %s {\nchain faults {\ntype filter hook %s priority 0\n%s\n}\n}", g.table(), hook, strings.Join(rules, "\n")))
	if err != nil {
		return err
	}
	g.filtered = true
	return nil
}

func (g *group) clearFilters() error {
	if !g.filtered {
		return nil
	}
	g.filtered = false
	_, err := nft("delete table " + g.table())
	return err
}

// nft changes only the private network namespace, without which needsTools skips the test.
func nft(script string) (string, error) {
	command := exec.Command("nft", "-f", "-")
	command.Stdin = strings.NewReader(script + "\n")
	out, err := command.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("nft %q: %w: %s", script, err, out)
	}
	return string(out), nil
}
