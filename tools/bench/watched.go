package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// What watches a Sentinel in this part of a run.
const (
	watchedRounds  = 2
	watchedScrapes = 2
	watchedStreams = 64
	scrapeEvery    = 5 * time.Second
	pageEvery      = time.Second
)

func watchedMeasures(o options) (all []*measure) {
	for _, n := range watchedSizes(o) {
		subject := fmt.Sprintf("HTTP monitoring, %d masters under one Sentinel", n)
		for _, how := range []string{"without", "with"} {
			id := fmt.Sprintf("watched.%d.%s.", n, how)
			all = append(all,
				&measure{id: id + "cpu", subject: subject, name: "idle, " + how + " HTTP", unit: percent},
				&measure{id: id + "rss", subject: subject, name: "memory, " + how + " HTTP", unit: megabytes},
				&measure{id: id + "last", subject: subject, name: fmt.Sprintf("%d masters crash together, %s HTTP: last replica promoted", o.die, how), unit: milliseconds})
		}
	}
	return all
}

// watchedSizes are the fleets that are watched: those that matter for cost.
func watchedSizes(o options) (sizes []int) {
	for _, n := range o.masters {
		if n >= o.massSize() {
			sizes = append(sizes, n)
		}
	}
	return sizes
}

func (b *bench) expectWatched() time.Duration {
	return time.Duration(2*watchedRounds*len(watchedSizes(b.options))) * (b.idle + 2*b.settle + b.downAfter + 5*time.Second)
}

// watched measures what it costs to be looked at: processor time, memory, and how long
// masters that die together wait.
func (b *bench) watched() error {
	if !slices.Contains(b.kinds, testbed.Ours) {
		return nil
	}
	steps := 2 * watchedRounds * len(watchedSizes(b.options))
	step := 0
	for _, n := range watchedSizes(b.options) {
		for round := range watchedRounds {
			for _, how := range []string{"without", "with"} {
				b.progress.part(step, steps, "%d masters, %s HTTP, round %d of %d", n, how, round+1, watchedRounds)
				step++
				err := b.withBed(func(bed *testbed.Bed) error { return b.lookAt(bed, n, how) })
				if err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (b *bench) lookAt(bed *testbed.Bed, masters int, how string) error {
	h, err := startHerd(bed, masters, "", 1)
	if err != nil {
		return err
	}
	setting, port := "", bed.Port()
	if how == "with" {
		setting = fmt.Sprintf("http %d", port)
	}
	nodes, err := b.watch(bed, h, testbed.Ours, setting, 1)
	if err != nil {
		return err
	}
	f := fleetRun{id: fmt.Sprintf("watched.%d.%s.", masters, how), masters: masters, sentinels: 1, die: b.die, kind: testbed.Ours}
	if err := discovered(nodes, f, time.Now().Add(ourPatience)); err != nil {
		return err
	}
	if setting != "" {
		ctx, stop := context.WithCancel(context.Background())
		defer stop()
		onlookers(ctx, fmt.Sprintf("http://127.0.0.1:%d", port), h.name(0))
	}
	pause(b.settle)
	cpu, _ := idleCost(nodes, h, b.idle)
	b.report.add(f.id+"cpu", testbed.Ours, cpu...)
	b.report.add(f.id+"rss", testbed.Ours, residentMB(nodes[0].PID()))
	var part []int
	for g := range min(b.die, masters) {
		part = append(part, g)
	}
	took, err := h.kill(part, ourMassPatience)
	if err != nil {
		return err
	}
	if len(took) < len(part) {
		return fmt.Errorf("%d of %d masters were replaced", len(took), len(part))
	}
	b.report.add(f.id+"last", testbed.Ours, inMS(took[len(took)-1]-b.downAfter))
	return nil
}

// onlookers look at a door until ctx is done.
func onlookers(ctx context.Context, door, master string) {
	read := func(path string) {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, door+path, nil)
		if err != nil {
			return
		}
		if answer, err := http.DefaultClient.Do(r); err == nil {
			_, _ = io.Copy(io.Discard, answer.Body)
			_ = answer.Body.Close()
		}
	}
	again := func(every time.Duration, path string) {
		ticks := time.NewTicker(every)
		defer ticks.Stop()
		for ctx.Err() == nil {
			read(path)
			select {
			case <-ticks.C:
			case <-ctx.Done():
			}
		}
	}
	for range watchedScrapes {
		go again(scrapeEvery, "/metrics")
	}
	for range watchedStreams {
		go read("/api/v1/events")
	}
	read("/api/v1/masters")
	go again(pageEvery, "/api/v1/masters/"+master)
	go again(pageEvery, "/api/v1/masters/"+master+"/explain")
}
