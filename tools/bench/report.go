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
	r := &report{options: o, kinds: kinds, measures: catalogue(o), byID: make(map[string]*measure), address: slices.Concat(addressMeasures(o), syncMeasures(o)), clusters: clusterRows(o)}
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

// add adds samples to a measure. An unknown id is a programming error.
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

// gaps is an error that names the measures that should have been filled and
// were not.
func (r *report) gaps() error {
	var missing []error
	for _, m := range r.measures {
		for _, kind := range r.kinds {
			if s := m.sides[kind]; slices.Contains(r.rows, m.filledBy()) && !s.measured() && s.note == "" {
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
