package main

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// wayMeasure is one figure of some ways to a master.
type wayMeasure struct {
	id, subject, name string
	unit              unit
	ways              []way // that have it
	sides             [ways]side
}

// Headings of what is measured of one address.
const (
	speedHeading  = "Proxy throughput"
	faultsHeading = "Proxy under faults"
)

// faultFigures are what is measured of each fault, with the headings of their columns.
var faultFigures = []struct {
	id, head string
	unit     unit
}{
	{"gap", "longest gap between writes", milliseconds},
	{"errors", "errors", count},
	{"cuts", "closed connections", count},
	{"lost", "lost writes", count},
}

// addressMeasures are all measures of one address with these options.
func addressMeasures(o options) (all []*wayMeasure) {
	proxies := []way{viaHAProxy, viaTwemproxy, viaOurs}
	withDirect := append([]way{direct}, proxies...)
	for _, q := range addressQueries() {
		m := &wayMeasure{id: q.id, subject: speedHeading, name: q.String(), unit: perSecond, ways: withDirect}
		if q.clients == 1 {
			m.name, m.unit = m.name+": latency p50", microseconds
		}
		all = append(all, m)
	}
	for _, q := range addressQueries() {
		all = append(all, &wayMeasure{id: q.id + ".cpu", subject: speedHeading, name: q.String() + ": CPU per request", unit: microseconds, ways: proxies})
	}
	_, idle := o.idlers()
	all = append(all,
		&wayMeasure{id: "address.idle.memory", subject: speedHeading, name: idle + ": memory of each", unit: kilobytes, ways: proxies},
		&wayMeasure{id: "address.idle.connections", subject: speedHeading, name: idle + ": connections at Redis", unit: count, ways: withDirect})
	for _, t := range o.trials() {
		for _, p := range t.parts(time.Time{}, time.Time{}, time.Time{}) {
			for _, what := range faultFigures {
				all = append(all, &wayMeasure{id: p.id + "." + what.id, subject: faultsHeading, name: p.name + ": " + what.head, unit: what.unit, ways: []way{viaHAProxy, viaChart, viaDoor, viaOurs}})
			}
		}
	}
	for _, m := range all {
		m.ways = slices.DeleteFunc(slices.Clone(m.ways), func(w way) bool { return !o.wants(w) })
	}
	return all
}

// addWay adds samples to a measure of a way. An unknown id is a programming error.
func (r *report) addWay(id string, w way, samples ...float64) {
	for _, m := range r.address {
		if m.id == id {
			m.sides[w].samples = append(m.sides[w].samples, samples...)
			r.tell(id, w, m.unit, samples)
			return
		}
	}
	panic("no measure " + id)
}

// noteWay says why a way has no samples.
func (r *report) noteWay(w way, text string) {
	for _, m := range r.address {
		m.sides[w].note = text
	}
}

// filledBy is the part of a run that fills a measure.
func (m *wayMeasure) filledBy() string {
	switch m.subject {
	case speedHeading:
		return throughputName
	case syncHeading:
		return syncName
	}
	return addressName
}

// addressGaps names the measures that should have been filled and were not.
func (r *report) addressGaps() error {
	var missing []error
	for _, m := range r.address {
		for _, w := range m.ways {
			if s := m.sides[w]; slices.Contains(r.rows, m.filledBy()) && !s.measured() && s.note == "" {
				missing = append(missing, fmt.Errorf("%s has no figure of %v", m.id, w))
			}
		}
	}
	return errors.Join(missing...)
}
