package main

import (
	"fmt"
	"strings"
)

// catalogue is all that is measured with these options, in the order of the
// report.
func catalogue(o options) (all []*measure) {
	for _, sentinels := range []int{3, 5} {
		if sentinels == 5 && o.quick {
			break
		}
		all = append(all, failoverMeasures(sentinels)...)
	}
	all = append(all, harderMeasures()...)
	crowd := fmt.Sprintf("%d masters under 3 Sentinels", o.crowd)
	all = append(all, fleetMeasures("crowd.", crowd, o.crowdDie)...)
	for _, n := range o.masters {
		die := 0
		if n == o.massSize() {
			die = o.die
		}
		all = append(all, fleetMeasures(fleetID(n, ""), fmt.Sprintf("%d masters under one Sentinel", n), die)...)
	}
	for _, n := range o.masters {
		all = append(all, fleetMeasures(defaultsID(n), fmt.Sprintf("%d masters at the default down-after", n), 0)...)
	}
	const asked, used = "Queries, 50 connections", "CPU per query, 50 connections"
	for _, q := range queries() {
		m := &measure{id: q.id, subject: asked, name: q.String(), unit: perSecond}
		all = append(all, m)
		if q.timed() {
			all = append(all,
				&measure{id: q.id + ".p50", subject: asked, name: q.String() + ": latency p50", unit: milliseconds},
				&measure{id: q.id + ".p99", subject: asked, name: q.String() + ": latency p99", unit: milliseconds})
		}
	}
	for _, q := range queries() {
		all = append(all, &measure{id: q.id + ".cpu", subject: used, name: q.String(), unit: microseconds})
	}
	start := fmt.Sprintf("Start with %d masters in the file", o.startSize())
	all = append(all,
		&measure{id: "start.pong", subject: start, name: "first PONG", unit: milliseconds},
		&measure{id: "start.listed", subject: start, name: "all masters listed", unit: milliseconds})
	return all
}

func failoverMeasures(sentinels int) (all []*measure) {
	subject := fmt.Sprintf("Failover, %d Sentinels", sentinels)
	for _, f := range faults {
		all = append(all,
			&measure{id: f.measureID(sentinels, "writable"), subject: subject, name: f.name + ": new master accepts writes", unit: milliseconds},
			&measure{id: f.measureID(sentinels, "named"), subject: subject, name: f.name + ": all Sentinels report the new master", unit: milliseconds})
	}
	return all
}

// harderMeasures are those of failovers under worse conditions.
func harderMeasures() []*measure {
	const subject = "Failover, busy host"
	return []*measure{
		{id: "busy.writable", subject: subject, name: busyName + ": new master accepts writes", unit: milliseconds},
		{id: "busy.named", subject: subject, name: busyName + ": all Sentinels report the new master", unit: milliseconds},
	}
}

// fleetMeasures are those of fleetRun.measures.
func fleetMeasures(id, subject string, die int) (all []*measure) {
	all = []*measure{
		{id: id + "discover", subject: subject, name: "all discovered", unit: seconds},
		{id: id + "cpu", subject: subject, name: "idle CPU", unit: percent},
		{id: id + "rss", subject: subject, name: "memory", unit: megabytes},
		{id: id + "private", subject: subject, name: "private memory", unit: megabytes},
		{id: id + "herd", subject: subject, name: "idle CPU of the simulated servers", unit: percent},
	}
	if die > 0 {
		all = append(all,
			&measure{id: id + "last", subject: subject, name: fmt.Sprintf("%d masters crash together: last replica promoted", die), unit: milliseconds},
			&measure{id: id + "median", subject: subject, name: fmt.Sprintf("%d masters crash together: median", die), unit: milliseconds})
	}
	return all
}

// filledBy is the part of a run that fills a measure.
func (m *measure) filledBy() string {
	first, _, _ := strings.Cut(m.id, ".")
	return map[string]string{
		"failover": "failover", "busy": "busy", "crowd": "mass", "fleet": "fleet", "defaults": "defaults",
		"query": "queries", "start": "startup",
	}[first]
}
