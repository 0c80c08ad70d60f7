package differential

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/internal/testkit/testbed"
)

// platform is where a group runs, which decides the routine events that it meets.
type platform string

const (
	pods            platform = "pods"  // a replacement has a new address and ID, and no files
	supervisedHosts platform = "hosts" // each server runs under gosentinel server
)

// The routine events. The duration of a rollout is the time between its steps.
const (
	replace          verb = "replace"
	replaceWithSurge verb = "replace-with-surge" // each new pod starts before the old one stops
	reboot           verb = "reboot"
	fillDisk         verb = "fill-disk"
	isolate          verb = "isolate"          // together with one Sentinel
	flap             verb = "flap"             // isolate repeatedly; the duration is the time in between
	outlastReplicas  verb = "outlast-replicas" // crash after the replicas have been off for long
)

// diskBytes holds the files of a run many times over.
const diskBytes = 8 << 20

// adaptToPlatform gives a server what routine events need, and returns the mount point of its disk.
func (g *group) adaptToPlatform(o *testbed.RedisOptions, number int) (disk string, err error) {
	if g.platform == "" {
		return "", nil
	}
	disk = filepath.Join(g.bed.Dir, fmt.Sprint("disk", number))
	o.Lines = append(o.Lines, "repl-diskless-sync-delay 0", "dir "+disk)
	// The first server is preferred, and so is the last one of each rollout.
	if number == 1 || (number > 1+g.replicas && number%(1+g.replicas) == 0) {
		o.Lines = append(o.Lines, "replica-priority 10")
	}
	if g.platform == supervisedHosts {
		o.Wrapper = []string{g.bed.Programs.Ours, "server", "--master", masterName, "--profile", "none", "--http", "no"}
		for k := range sentinelCount {
			o.Wrapper = append(o.Wrapper, "--sentinel", fmt.Sprintf("%s:%d", g.sentinelHost(k+1), g.sentinelPort))
		}
		o.Wrapper = append(o.Wrapper, "--")
	}
	if err := os.Mkdir(disk, 0o700); err != nil {
		return "", err
	}
	return disk, unix.Mount("tmpfs", disk, "tmpfs", 0, fmt.Sprint("size=", diskBytes))
}

func (g *group) unmountDisks() (err error) {
	for server, disk := range g.disks {
		server.Kill()
		err = errors.Join(err, unix.Unmount(disk, unix.MNT_DETACH))
	}
	return err
}

// startSupervised starts all servers without a role, and lets the Sentinels select the master.
func (g *group) startSupervised() error {
	for range 1 + g.replicas {
		if err := g.addServer(nil); err != nil {
			return err
		}
	}
	if err := g.startSentinels(); err != nil {
		return err
	}
	if err := poll(patience, func() error { return g.replicatesFrom(g.Redis[0]) }); err != nil {
		return err
	}
	return g.preload()
}

func (g *group) applyRoutine(s step) error {
	switch s.verb {
	case replace, replaceWithSurge:
		return g.rollOut(s)
	case reboot:
		// A host stops its server before its Sentinel, which may have to lead the switchover.
		servers, _ := g.members(s.target)
		g.stopProcesses(syscall.SIGTERM, servers[0].Process)
		g.stopProcesses(syscall.SIGTERM, g.Sentinels[slices.Index(g.Redis, servers[0])].Process)
		time.Sleep(s.duration)
		return errors.Join(g.start(allSentinels), g.start(allServers))
	case fillDisk:
		return g.fillDisk(g.roles[0], s.duration)
	case isolate:
		return g.isolate(s.duration, g.roles[0].Host, g.Sentinels[sentinelCount-1].Host)
	case flap:
		return g.flap(s.duration, g.roles[0].Host, g.Sentinels[sentinelCount-1].Host)
	case outlastReplicas:
		return g.outlastReplicas(s.duration)
	}
	return fmt.Errorf("unknown step %v", s)
}

// rollOut replaces Sentinels, or whole pods of a server and a Sentinel, with the master's last.
func (g *group) rollOut(s step) error {
	servers, sentinels := g.members(s.target)
	if len(servers) > 0 {
		servers, sentinels = slices.Concat(servers[1:], servers[:1]), g.Sentinels
	}
	for k, sentinel := range slices.Clone(sentinels) {
		if s.verb == replaceWithSurge {
			if err := g.addPod(len(servers) > 0); err != nil {
				return err
			}
		}
		g.removePod(sentinel, servers[min(k, len(servers)):min(k+1, len(servers))])
		if s.verb == replace {
			if err := g.addPod(len(servers) > 0); err != nil {
				return err
			}
		}
		time.Sleep(s.duration)
	}
	return nil
}

// addPod returns when the new pod is ready, or when a group without a master has had time for a failover.
func (g *group) addPod(hasServer bool) error {
	master := g.roles[0]
	hasMaster := poll(3*downAfter, func() error {
		announced, err := g.announcedUp()
		if err == nil {
			master = announced
		}
		return err
	}) == nil
	if err := g.addSentinel(master); err != nil {
		return err
	}
	// A readiness probe passes once the Sentinel has met its peers, which takes one hello period.
	time.Sleep(2 * time.Second)
	if !hasServer {
		return nil
	}
	if err := g.addServer(master); err != nil || !hasMaster {
		return err
	}
	added := g.Redis[len(g.Redis)-1]
	if err := poll(patience, func() error { return added.Follows(master.Addr()) }); err != nil {
		return err
	}
	// Sentinels find a replica in the master's INFO, every 10 s. If the master stopped before that,
	// the phase of that poll would decide which group strands the replica.
	return poll(patience, func() error { return g.knowsServer(added) })
}

func (g *group) knowsServer(server *testbed.Redis) error {
	for _, sentinel := range g.Sentinels {
		if strings.Contains(sentinel.Tail(wholeLog), " "+server.Addr()+" ") {
			return nil
		}
	}
	return errors.New("no Sentinel knows " + server.Name)
}

func (g *group) removePod(sentinel *testbed.Sentinel, servers []*testbed.Redis) {
	g.membership.Lock()
	g.Sentinels = slices.DeleteFunc(g.Sentinels, func(other *testbed.Sentinel) bool { return other == sentinel })
	g.membership.Unlock()
	sentinel.Stop(patience)
	for _, server := range servers {
		server.Stop(patience)
		g.membership.Lock()
		g.Redis = slices.DeleteFunc(g.Redis, func(other *testbed.Redis) bool { return other == server })
		g.membership.Unlock()
	}
}

func (g *group) fillDisk(server *testbed.Redis, lasts time.Duration) error {
	filler := filepath.Join(g.disks[server], "filler")
	if err := os.WriteFile(filler, make([]byte, diskBytes), 0o600); !errors.Is(err, syscall.ENOSPC) {
		return fmt.Errorf("the disk of %s is not full: %v", server.Name, err)
	}
	time.Sleep(lasts)
	if err := os.Remove(filler); err != nil {
		return err
	}
	if !slices.Contains(g.Redis, server) {
		return nil
	}
	// Since Redis 7.0, a replica that cannot write to its disk exits. A service manager restarts it.
	return poll(patience, func() error {
		if !server.Running() {
			return errors.Join(errors.New(server.Name+" has exited"), server.Start())
		}
		_, err := server.Do("PING")
		return err
	})
}

// isolate partitions some addresses from the other servers and Sentinels. Clients still reach them.
func (g *group) isolate(lasts time.Duration, ips ...string) error {
	inside, all := "{"+strings.Join(ips, ",")+"}", g.bed.IP(1)+"-"+g.bed.IP(199)
	// A packet that is dropped on output does not count as sent, unlike one that a network loses.
	if err := g.filterAt("input", addressRule(inside, inside, "accept"), addressRule(inside, all, "drop"), addressRule(all, inside, "drop")); err != nil {
		return err
	}
	g.isPartitioned.Store(true)
	defer g.isPartitioned.Store(false)
	time.Sleep(lasts)
	return g.clearFilters()
}

// flap isolates addresses five times, each for longer than unreachable-after but not down-after.
func (g *group) flap(connected time.Duration, ips ...string) error {
	for range 5 {
		if err := g.isolate(downAfter*2/3, ips...); err != nil {
			return err
		}
		time.Sleep(connected)
	}
	return nil
}

func (g *group) outlastReplicas(downtime time.Duration) error {
	g.stop(allReplicas, syscall.SIGKILL)
	time.Sleep(11 * downAfter) // a replica is outdated after 10 times down-after
	g.stop(theMaster, syscall.SIGKILL)
	crashed := time.Now()
	if err := g.start(allReplicas); err != nil {
		return err
	}
	time.Sleep(downtime)
	err := g.start(theMaster)
	g.withoutCurrentCopy = append(g.withoutCurrentCopy, span{crashed, time.Now()})
	return err
}
