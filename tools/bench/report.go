package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gosentinel/internal/testkit/testbed"
)

// report is all measures of a run, and where it was made.
type report struct {
	options
	kinds    []testbed.Kind
	measures []*measure
	byID     map[string]*measure
	address  []*wayMeasure // those of one address
	clusters []*clusterRow // those of Redis Clusters
	setup    string        // versions, machine and arguments
}

func newReport(o options, kinds []testbed.Kind, programs testbed.Programs) *report {
	r := &report{options: o, kinds: kinds, measures: catalogue(o), byID: make(map[string]*measure), address: slices.Concat(addressMeasures(o), routedMeasures(o), syncMeasures(o)), clusters: clusterRows(o)}
	for _, m := range r.measures {
		r.byID[m.id] = m
	}
	r.setup = fmt.Sprintf("gosentinel %s; %v; %s; %s", version(programs.Ours), programs.Release, machine(), command(os.Args))
	return r
}

// command is how this run was started, without folders.
func command(args []string) string {
	words := []string{filepath.Base(args[0])}
	for _, a := range args[1:] {
		if filepath.IsAbs(a) {
			a = filepath.Base(a)
		}
		words = append(words, a)
	}
	return strings.Join(words, " ")
}

var ourVersion = regexp.MustCompile(`gosentinel=(\S+)`)

// version returns the version that a gosentinel binary prints.
func version(program string) string {
	out, err := exec.Command(program, "--version").Output()
	if m := ourVersion.FindSubmatch(out); err == nil && m != nil {
		return string(m[1])
	}
	return "(none)"
}

// add puts samples to a measure. An unknown id is a mistake of ours.
func (r *report) add(id string, kind testbed.Kind, samples ...float64) {
	m := r.byID[id]
	m.sides[kind].samples = append(m.sides[kind].samples, samples...)
	r.tell(id, kind, m.unit, samples)
}

// tell prints samples if that is wanted.
func (r *report) tell(id string, of fmt.Stringer, u unit, samples []float64) {
	for _, v := range samples {
		if r.verbose {
			fmt.Fprintf(os.Stderr, "%s %v %s %s\n", id, of, u.format(v), u)
		}
	}
}

// note says why a measure has no samples.
func (r *report) note(id string, kind testbed.Kind, text string) {
	r.byID[id].sides[kind].note = text
}

// derive fills the measures that are calculated from others.
func (r *report) derive() {
	for _, kind := range r.kinds {
		var n, cpu, rss []float64
		for _, p := range r.growth() {
			if c := p.cpu[kind]; c.measured() && p.rss[kind].measured() {
				n, cpu, rss = append(n, float64(p.masters)), append(cpu, c.median()), append(rss, p.rss[kind].median())
			}
		}
		if len(n) < 2 {
			for _, id := range []string{"growth.cpu", "growth.rss", "growth.bend"} {
				r.note(id, kind, "too few fleets")
			}
			continue
		}
		r.add("growth.cpu", kind, 100*slope(n, cpu))
		r.add("growth.rss", kind, 1024*slope(n, rss))
		if b, ok := bend(n, cpu); ok {
			r.add("growth.bend", kind, b)
		} else {
			r.note("growth.bend", kind, "too few fleets")
		}
	}
	with, without := r.byID["recording.with"].sides[testbed.Ours], r.byID["recording.without"].sides[testbed.Ours]
	if with.measured() && without.measured() {
		r.add("recording.cost", testbed.Ours, with.median()-without.median())
	}
}

// point is one size of fleet, with what it costs each kind.
type point struct {
	masters            int
	discover, cpu, rss [2]side
}

func (r *report) growth() (points []point) {
	for _, n := range r.masters {
		points = append(points, point{n, r.byID[fleetID(n, "discover")].sides, r.byID[fleetID(n, "cpu")].sides, r.byID[fleetID(n, "rss")].sides})
	}
	return points
}

// gaps is an error that names the measures that should have been filled and
// were not.
func (r *report) gaps() error {
	var missing []error
	for _, m := range r.measures {
		for _, kind := range r.kinds {
			if s := m.sides[kind]; slices.Contains(r.rows, m.filledBy()) && !s.measured() && s.note == "" && !m.oursOnly(kind) {
				missing = append(missing, fmt.Errorf("%s has no figure of %v", m.id, kind))
			}
		}
	}
	missing = append(missing, r.addressGaps())
	if slices.Contains(r.rows, clusterName) {
		missing = append(missing, r.clusterGaps())
	}
	return errors.Join(missing...)
}

// oursOnly says that the original has nothing like it.
func (m *measure) oursOnly(kind testbed.Kind) bool {
	return kind == testbed.Original && (m.filledBy() == "recording" || m.filledBy() == "watched")
}
