package main

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	stall       = 1500 * time.Millisecond
	writerCount = 4
	writePause  = 2 * time.Millisecond
	// steadyWrites are acknowledged before the stall, and again after the failover.
	steadyWrites = 1000
	writesKey    = "writes"
)

// group is a master with two replicas, three Sentinels and a proxy.
type group struct {
	mode      string // off or on
	master    *testbed.Redis
	relay     *relay // the master's address for all other processes
	sentinels []*testbed.Sentinel
	proxy     string
}

// outcome counts the writes of one crash.
type outcome struct {
	acknowledged, duringStall, lost, failed int
}

// showSync crashes a group in the same way with synchronous mode off and on.
func (d *demo) showSync() error {
	if d.bed.Programs.Redis == "" {
		return errors.New("-sync needs redis-server on PATH, and cannot be combined with -simulate")
	}
	d.say("Starting two groups in %s, one with sync-replicas 1.", d.bed.Dir)
	d.say("Each has a master, two replicas, three Sentinels and a proxy.")
	groups := []*group{{mode: "off"}, {mode: "on"}}
	for replicas, g := range groups {
		if err := g.start(d.bed, replicas); err != nil {
			return err
		}
		defer g.relay.Close()
	}
	var outcomes []outcome
	for _, g := range groups {
		if err := g.ready(); err != nil {
			return err
		}
		d.say("\nSynchronous mode %s:", g.mode)
		o, err := d.crash(g)
		if err != nil {
			return err
		}
		outcomes, d.sentinels = append(outcomes, o), g.sentinels
	}
	const row = "%-16v  %12v  %16v  %16v  %5v"
	d.say("\n"+row, "Synchronous mode", "Acknowledged", "During the stall", "Not acknowledged", "Lost")
	for k, o := range outcomes {
		d.say(row, groups[k].mode, o.acknowledged, o.duringStall, o.failed, o.lost)
	}
	off, on := outcomes[0], outcomes[1]
	if on.lost > 0 {
		return fmt.Errorf("synchronous mode lost %d of %d acknowledged writes", on.lost, on.acknowledged)
	}
	d.say("\nDone: the crash lost %d of %d acknowledged writes with the mode off, and %d of %d with it on.", off.lost, off.acknowledged, on.lost, on.acknowledged)
	return nil
}

func (g *group) start(bed *testbed.Bed, syncReplicas int) (err error) {
	const host = "127.0.0.1"
	if g.master, err = bed.Redis(g.mode+"-redis1", testbed.RedisOptions{}); err != nil {
		return err
	}
	port := bed.Port()
	if g.relay, err = startRelay(net.JoinHostPort(host, strconv.Itoa(port)), g.master.Addr()); err != nil {
		return err
	}
	for _, name := range []string{"-redis2", "-redis3"} {
		if _, err := bed.Redis(g.mode+name, testbed.RedisOptions{Lines: []string{fmt.Sprintf("replicaof %s %d", host, port)}}); err != nil {
			return err
		}
	}
	g.proxy = net.JoinHostPort(host, strconv.Itoa(bed.Port()))
	argv := []string{bed.Programs.Ours, "proxy", "--listen", g.proxy, "--master", masterName, "--sentinel"}
	for k := range 3 {
		s, err := bed.Sentinel(fmt.Sprintf("%s-sentinel%d", g.mode, k+1), testbed.SentinelOptions{Lines: []string{
			fmt.Sprintf("sentinel monitor %s %s %d 2", masterName, host, port),
			fmt.Sprintf("sentinel down-after-milliseconds %s %d", masterName, downAfter.Milliseconds()),
			fmt.Sprintf("sentinel failover-timeout %s 5000", masterName),
			fmt.Sprintf("#gosentinel sync-replicas %s %d", masterName, syncReplicas),
		}})
		if err != nil {
			return err
		}
		g.sentinels, argv = append(g.sentinels, s), append(argv, s.Addr())
	}
	_, err = bed.Program(g.mode+"-proxy", argv...)
	return err
}

// ready waits until the group accepts writes and could fail over.
func (g *group) ready() error {
	if err := testbed.Announced(g.master.Addr(), "", g.relay.Addr().String(), len(g.sentinels), 4, patience); err != nil {
		return err
	}
	return testbed.Until(patience, func() error {
		for _, s := range g.sentinels {
			v, err := s.Do("SENTINEL", "SYNC", masterName)
			if err = errors.Join(err, s.Sees(masterName, 2, 2)); err != nil {
				return err
			}
			members := v.Elems[slices.Index(testbed.Texts(v), "members")+1].Elems
			active := slices.Contains(testbed.Texts(v), "active") && len(members) >= 3
			if g.mode == "on" && !active {
				return fmt.Errorf("synchronous mode is not active with three members on %s: %q", s.Name, testbed.Texts(v))
			}
		}
		_, err := testbed.Do(g.proxy, "", "DEL", writesKey)
		return err
	})
}

// crash stalls replication under load, kills the master, and looks for every acknowledged write.
func (d *demo) crash(g *group) (o outcome, err error) {
	d.say("  %d clients write through the proxy %s", writerCount, g.proxy)
	l := testbed.StartWriters(writerCount, testbed.WriterOptions{Key: writesKey, Connect: testbed.Connector(g.proxy, patience), Pace: writePause})
	defer l.Stop()
	if err := awaitWrites(l, steadyWrites); err != nil {
		return o, err
	}
	d.say("  replication stalls for %v", stall)
	g.relay.stalled.Store(true)
	before := l.Count()
	<-time.After(stall)
	d.say("  kill -9 of the master %s", g.relay.Addr())
	o.duringStall = l.Count() - before
	g.relay.Close()
	g.master.Kill()
	if err := awaitWrites(l, l.Count()+steadyWrites); err != nil {
		return o, err
	}
	l.Stop()
	master, err := g.sentinels[0].Master(masterName)
	if err != nil {
		return o, err
	}
	d.say("  the clients write to the new master %s", master)
	c, err := testbed.Connector(g.proxy, patience)()
	if err != nil {
		return o, err
	}
	defer c.Close()
	lost, err := l.Lost(c)
	o.acknowledged = l.Count()
	o.failed = len(l.Failures())
	o.lost = len(lost)
	return o, err
}

func awaitWrites(l testbed.Writers, writes int) error {
	return testbed.Until(2*patience, func() error {
		if n := l.Count(); n < writes {
			return fmt.Errorf("the proxy has acknowledged %d of %d writes", n, writes)
		}
		return nil
	})
}
