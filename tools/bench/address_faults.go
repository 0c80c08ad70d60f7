package main

import (
	"fmt"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// trialTime is how long one trial was seen to take: HAProxy needs some checks for each
	// change.
	trialTime = 16 * time.Second
)

// trial is a fault that clients write through.
type trial struct {
	fault
	end  string // the row of its end; "": that belongs to the fault
	soon bool   // it ends as soon as there is a new master, whether or not the clients have found it
}

// trials are all, in the order of a run; the quick one has the first.
func (o *options) trials() []trial {
	kill, stop, manual, coordinated := faults[0], faults[1], faults[2], faults[2]
	hang := stop
	hang.id, hang.name = "hang", "SIGSTOP until there is a new master"
	coordinated.id, coordinated.name = "coordinated", "SENTINEL FAILOVER COORDINATED"
	coordinated.hit = func(c *testbed.Cluster, _ *testbed.Redis) error {
		_, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", c.Name, "COORDINATED")
		return err
	}
	all := []trial{
		{fault: kill, end: "the old master restarts"},
		{fault: stop, end: "the old master resumes (SIGCONT)"},
		{fault: hang, soon: true},
		{fault: manual},
		{fault: coordinated},
	}
	if o.quick {
		return all[:1]
	}
	return all
}

// trialPart is what is measured of a trial from one moment to another.
type trialPart struct {
	id, name string // what the names of its measures begin with; its row
	from, to time.Time
}

// parts are the fault and its end, or both in one.
func (t trial) parts(hit, healed, over time.Time) []trialPart {
	id := "address." + t.id
	if t.end == "" {
		return []trialPart{{id, t.name, hit, over}}
	}
	return []trialPart{{id, t.name, hit, healed}, {id + ".end", t.end, healed, over}}
}

func (b *bench) expectAddressFaults() time.Duration {
	return 10*time.Second + time.Duration(b.runs*len(b.trials()))*trialTime
}

// addressFaults measures what clients that write notice of faults. All ways lead to the same
// master, and so meet the same fault at the same time.
func (b *bench) addressFaults(bed *testbed.Bed) error {
	b.progress.say("one address: starting a cluster")
	options := threeOf(testbed.Ours)
	options.HTTP = true
	c, err := bed.Cluster(options)
	if c != nil {
		defer c.Events.Close()
	}
	if err != nil {
		return err
	}
	doors, err := b.openDoors(bed, c, spareFiles, viaHAProxy, viaChart, viaDoor, viaOurs)
	if err != nil || len(doors) == 0 {
		return err
	}
	pause(warmUp)
	for run := range b.runs {
		for k, t := range b.trials() {
			b.addressPart(time.Duration(run*len(b.trials())+k)*trialTime, "one address: %s, run %d of %d", t.name, run+1, b.runs)
			if err := b.try(c, doors, t); err != nil {
				return fmt.Errorf("%s, run %d: %w", t.name, run+1, err)
			}
		}
	}
	return nil
}

// try runs one trial. Only the Sentinels change a server's role.
func (b *bench) try(c *testbed.Cluster, doors []*door, t trial) error {
	if err := c.Settle(healPatience); err != nil {
		return err
	}
	old, err := c.Master()
	if err != nil {
		return err
	}
	if _, err := old.Do("FLUSHALL"); err != nil { // the keys of the trial before
		return err
	}
	for _, d := range doors {
		if err := testbed.Until(healPatience, func() error { return d.leads(2 * len(c.Redis)) }); err != nil {
			return fmt.Errorf("%v: %w", d.way, err)
		}
	}
	var ws testbed.Writers
	byDoor := map[*door]testbed.Writers{}
	for _, d := range doors {
		byDoor[d] = startWriters(d)
		ws = append(ws, byDoor[d]...)
	}
	defer ws.Stop()
	if err := ws.AwaitProgress(steadyWrites, healPatience); err != nil {
		return err
	}
	hit := time.Now()
	if err := t.hit(c, old); err != nil {
		return err
	}
	if _, err := c.Agree(old, healPatience); err != nil {
		return err
	}
	if !t.soon {
		_ = ws.AwaitProgress(steadyWrites, healPatience) // who does not get there has a long gap
	}
	healed := time.Now()
	if err := t.heal(old); err != nil {
		return err
	}
	if err := c.Settle(healPatience); err != nil {
		return err
	}
	_ = ws.AwaitProgress(steadyWrites, healPatience)
	over := time.Now()
	ws.Stop()
	now, err := c.Master()
	if err != nil {
		return err
	}
	for _, p := range t.parts(hit, healed, over) {
		for _, d := range doors {
			if err := b.judge(p, d, byDoor[d], now); err != nil {
				return err
			}
		}
	}
	return nil
}

// leads reports by nil that so many connections in a row come to a master: HAProxy gives
// them in turn to all that it takes for one.
func (d *door) leads(connections int) error {
	for range connections {
		v, err := testbed.Do(d.addr(), "", "ROLE")
		if err != nil {
			return err
		}
		if role, _, _, err := testbed.ParseRole(v); err != nil || role != "master" {
			return fmt.Errorf("it leads to a %s, %v", role, err)
		}
	}
	return nil
}

// judge adds up what the writers of a way have noticed, and looks for what was
// acknowledged to them.
func (b *bench) judge(p trialPart, d *door, all testbed.Writers, master *testbed.Redis) error {
	var sum notice
	lost := 0
	for _, w := range all {
		n := noticed(w.Attempts(), p.from, p.to)
		sum.gap = max(sum.gap, n.gap)
		sum.errors += n.errors
		sum.cuts += n.cuts
		missing, err := w.Lost(master)
		if err != nil {
			return err
		}
		for _, a := range missing {
			if endedWithin(a, p.from, p.to) {
				lost++
			}
		}
	}
	b.report.addWay(p.id+".gap", d.way, inMS(sum.gap))
	b.report.addWay(p.id+".errors", d.way, float64(sum.errors))
	b.report.addWay(p.id+".cuts", d.way, float64(sum.cuts))
	b.report.addWay(p.id+".lost", d.way, float64(lost))
	return nil
}
