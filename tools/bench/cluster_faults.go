package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// clusterFault is something that befalls a Redis Cluster.
type clusterFault struct {
	name     string
	layout   [][]int  // testbed.ThreeHosts if nil
	lines    []string // of each redis.conf
	timeouts []int    // cluster-node-timeout in ms, a row each
	helpers  []helper
	before   time.Duration // what prepare takes
	gone     int           // so many of the last shards die as a whole, and are not counted

	prepare func(r *ruin) error // before the time is taken
	hit     func(r *ruin) error
	command func(r *ruin) error // what a person does
}

var everyTimeout = []int{1000, 5000, 15000}

// twoReplicas is testbed.ThreeHosts with another replica in the first shard.
var twoReplicas = [][]int{{0, 2, 1}, {1, 0}, {2, 1}}

// clusterFaults are all, in the order of a run: the rows of docs/spec/cluster-facts.md, and
// what an operator does.
func clusterFaults() []clusterFault {
	killed := func(names ...string) func(*ruin) error {
		return func(r *ruin) error { return r.signal(syscall.SIGKILL, names...) }
	}
	hung := func(names ...string) func(*ruin) error {
		return func(r *ruin) error { return r.signal(syscall.SIGSTOP, names...) }
	}
	return []clusterFault{
		{name: "one of three masters is killed", timeouts: everyTimeout, helpers: []helper{alone, person, rescue, crash}, hit: killed("m1"),
			command: func(r *ruin) error { pause(downAfter); return r.order("s1", "FORCE") }},
		{name: "one of three masters hangs", timeouts: []int{5000}, helpers: []helper{alone, person, fast}, hit: hung("m1"),
			command: func(r *ruin) error { pause(downAfter); return r.order("s1", "FORCE") }},
		{name: "two of three masters are killed", timeouts: everyTimeout, helpers: []helper{alone, person, rescue, crash}, hit: killed("m1", "m2"),
			command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "two of three masters hang", timeouts: []int{2000}, helpers: []helper{alone, person, rescue}, hit: hung("m1", "m2"),
			command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "all three masters are killed", timeouts: []int{15000}, helpers: []helper{alone, person, rescue, crash}, hit: killed("m1", "m2", "m3"),
			command: func(r *ruin) error {
				pause(downAfter)
				return errors.Join(r.order("s1", "TAKEOVER"), r.order("s2", "TAKEOVER"), r.order("s3", "FORCE"))
			}},
		{name: "the master of the only shard is killed", layout: [][]int{{0, 1}}, timeouts: []int{1000}, helpers: []helper{alone, person, rescue, crash},
			hit: killed("m1"), command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "one master of two shards is killed", layout: [][]int{{0, 1}, {1, 0}}, timeouts: []int{1000}, helpers: []helper{alone, person, rescue, crash},
			hit: killed("m1"), command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "redis1 has died and returned, then redis3 dies with two masters", timeouts: []int{2000}, helpers: []helper{alone, person, rescue, crash},
			before: 12 * time.Second, prepare: (*ruin).loseFirstHost,
			hit: func(r *ruin) error { r.Hosts[2].Kill(); return nil }, command: func(r *ruin) error { return r.takeOver("m1") }},
		{name: "redis1 has died, returned and got its master back, then redis3 dies", timeouts: []int{2000}, helpers: []helper{alone, rescue, crash},
			before: 14 * time.Second, prepare: func(r *ruin) error { return errors.Join(r.loseFirstHost(), r.handTo("m1")) },
			hit: func(r *ruin) error { r.Hosts[2].Kill(); return nil }},
		{name: "two masters are killed; an operator takes over both shards", timeouts: []int{1000}, helpers: []helper{person}, hit: killed("m1", "m2"),
			command: func(r *ruin) error { return errors.Join(r.takeOver("s1"), r.order("s2", "TAKEOVER")) }},
		{name: "two masters are killed; an operator takes over one shard and forces the other", timeouts: []int{1000}, helpers: []helper{person}, hit: killed("m1", "m2"),
			command: (*ruin).takeOverLate},
		{name: "a master with two replicas is killed; an operator forces one during their election", layout: twoReplicas, timeouts: []int{1000}, helpers: []helper{alone, person, rescue, crash},
			hit: killed("m1"), command: func(r *ruin) error { return r.orderWhenDown("s1", "FORCE") }},
		{name: "two masters are killed, one with two replicas; an operator promotes both replicas", layout: twoReplicas, timeouts: []int{1000}, helpers: []helper{alone, person, rescue, crash},
			hit: killed("m1", "m2"), command: func(r *ruin) error { return errors.Join(r.takeOver("s1"), r.order("s1b", "TAKEOVER")) }},
		{name: "a whole shard and another master are killed: the two other shards", gone: 1, timeouts: []int{1000}, helpers: []helper{alone, rescue}, hit: killed("m1", "m3", "s3")},
		{name: "a whole shard and another master are killed, no full coverage: the two other shards", gone: 1, timeouts: []int{1000}, helpers: []helper{alone, person, rescue},
			lines: []string{"cluster-require-full-coverage no"}, hit: killed("m1", "m3", "s3"), command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "two masters have been down so long that their replicas are not eligible", timeouts: []int{500}, helpers: []helper{alone, person, rescue}, before: 8 * time.Second,
			lines: []string{"cluster-replica-validity-factor 1", "repl-ping-replica-period 1"}, prepare: (*ruin).waitTooLong, hit: (*ruin).startSentinels, command: (*ruin).takeOverLate},
		{name: "the dead master had an epoch that no other node knows", timeouts: []int{1000}, helpers: []helper{alone, person, rescue}, hit: (*ruin).raiseUnheard,
			command: func(r *ruin) error { return r.takeOver("s1") }},
		{name: "a master is killed just after a failback", timeouts: []int{5000}, helpers: []helper{alone, person, rescue, crash},
			before: 8 * time.Second, prepare: (*ruin).handBack, hit: killed("m1"), command: func(r *ruin) error { pause(downAfter); return r.order("s1", "TAKEOVER") }},
		{name: fmt.Sprintf("%d planned failovers of a shard", handOvers), timeouts: []int{15000}, helpers: []helper{person, rescue}, hit: (*ruin).handOver},
	}
}

// signal sends a signal to some nodes, at the same time.
func (r *ruin) signal(s syscall.Signal, names ...string) error {
	for _, name := range names {
		r.Node(name).Signal(s)
	}
	return nil
}

// order has a replica fail over.
func (r *ruin) order(replica, how string) error {
	_, err := r.Node(replica).Do("CLUSTER", "FAILOVER", how)
	return err
}

func (r *ruin) takeOver(replica string) error { return r.orderWhenDown(replica, "TAKEOVER") }

// orderWhenDown waits until a replica knows that the cluster is down, and has it fail over.
func (r *ruin) orderWhenDown(replica, how string) error {
	err := testbed.Until(clusterPatience, func() error {
		info, err := r.Node(replica).Info()
		if err == nil && info["cluster_state"] != "fail" {
			err = errors.New("it does not say fail")
		}
		return err
	})
	return errors.Join(err, r.order(replica, how))
}

// loseFirstHost kills the first host and starts it again when the cluster has got over it.
// The third one has two masters then.
func (r *ruin) loseFirstHost() error {
	r.Hosts[0].Kill()
	if err := r.load.Steady(clusterPatience); err != nil {
		return err
	}
	if err := errors.Join(r.Hosts[0].Up(r.Events), r.Settle(healPatience)); err != nil {
		return err
	}
	if r.helper.hasSentinels() {
		names, err := r.Names()
		if err != nil {
			return err
		}
		if err := testbed.Until(healPatience, func() error { return r.Sees(names) }); err != nil {
			return err
		}
	}
	if n, err := r.Masters(r.Hosts[2]); err != nil || n != 2 {
		return errors.Join(err, fmt.Errorf("redis3 has %d masters", n))
	}
	return nil
}

// tooLong is when the data of a replica are too old for an election, with the lines of that fault.
const tooLong = 4 * time.Second

// waitTooLong kills two masters while no Sentinel is there.
func (r *ruin) waitTooLong() error {
	for _, s := range r.Sentinels {
		s.Kill()
	}
	err := r.signal(syscall.SIGKILL, "m1", "m2")
	pause(tooLong)
	return err
}

func (r *ruin) startSentinels() error {
	for _, s := range r.Sentinels {
		if err := s.Launch(); err != nil {
			return err
		}
	}
	return nil
}

// takeOverLate takes one shard over, and forces the election of the other.
func (r *ruin) takeOverLate() error {
	if err := r.takeOver("s1"); err != nil {
		return err
	}
	return testbed.Until(clusterPatience, func() error {
		_ = r.order("s2", "FORCE") // refused when it is done
		return r.Node("s2").IsMaster()
	})
}

// raiseUnheard kills two masters, the first of them right after it has raised its epoch.
func (r *ruin) raiseUnheard() error {
	m := r.Node("m1")
	c, err := m.Dial()
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.Do("CLUSTER", "BUMPEPOCH"); err != nil {
		return err
	}
	return r.signal(syscall.SIGKILL, "m1", "m2")
}

// handOvers is how often the first shard gets another master in one run.
const handOvers = 10

// handOver moves the first shard from one node to the other and back, by the cluster's command
// or by that of the Sentinels.
func (r *ruin) handOver() error {
	for range handOvers {
		old, err := r.Owner(0)
		if err != nil {
			return err
		}
		next := r.Replicas(old)[0]
		// It is refused until all have seen the move before.
		err = testbed.Until(healPatience, func() error {
			if r.helper == person {
				_, err := next.Do("CLUSTER", "FAILOVER")
				return err
			}
			if err := r.Sees(r.names); err != nil {
				return err
			}
			_, err := r.Sentinels[0].Do("SENTINEL", "FAILOVER", r.names[0])
			return err
		})
		if err := errors.Join(err, r.taken(next)); err != nil {
			return err
		}
	}
	return nil
}

// taken waits until a node is a master, and all have seen it.
func (r *ruin) taken(next *testbed.Node) error {
	return errors.Join(testbed.Until(healPatience, next.IsMaster), r.Settle(healPatience))
}

// handBack gives the first shard to its replica and back. The votes for that replica are kept
// by Redis 7.0, and taken for those of its next election if that is soon.
func (r *ruin) handBack() error { return r.handTo("s1", "m1") }

// handTo makes some nodes the master of their shard, one after the other.
func (r *ruin) handTo(names ...string) error {
	for _, name := range names {
		_, err := r.Node(name).Do("CLUSTER", "FAILOVER")
		if err := errors.Join(err, r.taken(r.Node(name))); err != nil {
			return err
		}
	}
	if !r.helper.hasSentinels() {
		return nil
	}
	return testbed.Until(healPatience, func() error { return r.Sees(r.names) })
}

// heal starts the dead, and has those that hang go on.
func (r *ruin) heal() error {
	var errs []error
	for _, n := range r.Nodes {
		n.Signal(syscall.SIGCONT)
		if !n.Running() {
			errs = append(errs, n.Start())
		}
	}
	for _, n := range r.Nodes {
		errs = append(errs, n.Ready())
	}
	return errors.Join(errs...)
}

// clusterRow is one line of the table: a fault at one node timeout, with one helper.
type clusterRow struct {
	fault       clusterFault
	nodeTimeout time.Duration
	helper      helper

	sides [len(clusterFigures)]side
	never []time.Duration // runs that were given up, after so long
}

// clusterRows are those of a run; the quick one shows that a cluster alone and Sentinels work.
func clusterRows(o options) (rows []*clusterRow) {
	for _, f := range clusterFaults() {
		for _, nt := range f.timeouts {
			for _, h := range f.helpers {
				if o.wantsHelper(h) && strings.Contains(f.name, o.fault) {
					rows = append(rows, &clusterRow{fault: f, nodeTimeout: time.Duration(nt) * time.Millisecond, helper: h})
				}
			}
		}
	}
	if o.quick {
		rows = slices.DeleteFunc(rows, func(r *clusterRow) bool {
			return r.fault.name != clusterFaults()[0].name || r.nodeTimeout != time.Second || r.helper != alone && r.helper != crash
		})
	}
	return rows
}
