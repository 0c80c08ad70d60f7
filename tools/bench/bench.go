package main

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// subject is one part of a run, which fills some measures.
type subject struct {
	name   string
	expect func(b *bench) time.Duration // for the progress bar
	run    func(b *bench) error
}

// subjects returns the parts of a default run, in order.
func subjects() []subject {
	return []subject{
		{"failover", (*bench).expectFailovers, (*bench).failovers},
		{"busy", (*bench).expectBusy, (*bench).busy},
		{"mass", (*bench).expectMass, (*bench).mass},
		{"fleet", (*bench).expectFleets, (*bench).fleets},
		{"defaults", (*bench).expectDefaults, (*bench).defaults},
		{"queries", (*bench).expectQueries, (*bench).queries},
		{"startup", (*bench).expectStarts, (*bench).starts},
		{throughputName, (*bench).expectAddressLoad, (*bench).throughput},
		{addressName, (*bench).expectAddressFaults, (*bench).address},
		{syncName, (*bench).expectSync, (*bench).synchronous},
	}
}

// askedFor are the parts that run only if they are named: they take several minutes per repetition.
func askedFor() []subject {
	return []subject{{clusterName, (*bench).expectCluster, (*bench).redisClusters}}
}

func subjectNames() []string { return namesOf(subjects()) }

// allNames are those that -rows takes.
func allNames() []string { return append(subjectNames(), namesOf(askedFor())...) }

func namesOf(some []subject) (names []string) {
	for _, s := range some {
		names = append(names, s.name)
	}
	return names
}

// bench is one run.
type bench struct {
	options
	programs testbed.Programs
	kinds    []testbed.Kind // in the order in which they are measured
	report   *report
	progress *progress
	started  int       // Sentinels of fleets, by which they are named
	last     time.Time // when the last of them was started

	mu   sync.Mutex
	beds map[*testbed.Bed]bool // that are open
}

func newBench(o options, programs testbed.Programs) *bench {
	b := &bench{options: o, programs: programs, progress: newProgress(os.Stderr), beds: make(map[*testbed.Bed]bool)}
	if o.only != "ours" && programs.Original != "" {
		b.kinds = append(b.kinds, testbed.Original)
	}
	if o.only != "original" {
		b.kinds = append(b.kinds, testbed.Ours)
	}
	b.report = newReport(o, b.kinds, programs)
	return b
}

// measureAll runs the subjects that were asked for. One that fails leaves the
// others to be measured; what went wrong is returned.
func (b *bench) measureAll() error {
	var errs []error
	var wanted []subject
	for _, s := range append(subjects(), askedFor()...) {
		for _, name := range b.rows {
			if s.name == name {
				wanted = append(wanted, s)
				b.progress.plan(s.expect(b))
			}
		}
	}
	for _, s := range wanted {
		b.progress.begin(s.name, s.expect(b))
		if err := s.run(b); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", s.name, err))
		}
		b.progress.end()
	}
	b.progress.close()
	return errors.Join(errs...)
}

// withBed calls f with a bed and closes it.
func (b *bench) withBed(f func(bed *testbed.Bed) error) error {
	bed, err := b.open()
	if err != nil {
		return err
	}
	err = f(bed)
	if err != nil {
		err = fmt.Errorf("%w\n%s", err, bed.Logs(1000))
	}
	return errors.Join(err, b.close(bed))
}

func (b *bench) open() (*testbed.Bed, error) {
	bed, err := testbed.New(b.programs)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.beds[bed] = true
	return bed, nil
}

func (b *bench) close(bed *testbed.Bed) error {
	b.mu.Lock()
	delete(b.beds, bed)
	b.mu.Unlock()
	return bed.Close()
}

// closeAll ends all processes. The run cannot go on after it.
func (b *bench) closeAll() {
	b.mu.Lock() // never unlocked, so that no further bed is opened
	for bed := range b.beds {
		bed.Close()
	}
}

// warmUp is how long Sentinels run before a failover is measured. A gosentinel that starts without
// known peers holds no election for three publish periods of 2 s (E-18), and the benchmark is about a
// long-running group.
const warmUp = 7 * time.Second

func pause(d time.Duration) { <-time.After(d) }
