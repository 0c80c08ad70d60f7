package main

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

const (
	syncName    = "sync"
	syncHeading = "Synchronous mode"

	syncFailoverID = "sync.kill"
	// syncBatchID compares the pipelined SET with clients that send one WAIT per pipeline.
	syncBatchID = "sync.set16.batch"
)

var syncPipelinedSet = query{"sync.set16", 50, 16, 400_000, []string{"SET", "key", "value"}}

func syncQueries() []query {
	get, set := []string{"GET", "key"}, syncPipelinedSet.command
	return []query{
		{"sync.set", 50, 1, 60_000, set},
		{"sync.get", 50, 1, 60_000, get},
		syncPipelinedSet,
		{"sync.get16", 50, 16, 600_000, get},
		{"sync.set1", 1, 1, 3000, set},
		{"sync.get1", 1, 1, 3000, get},
	}
}

func (q query) writes() bool { return q.command[0] == "SET" }

// syncMeasures returns the measures of this subject, in which viaOurs is the proxy with sync-replicas 1.
func syncMeasures(o options) (all []*wayMeasure) {
	if !o.wants(viaOurs) {
		return nil
	}
	for _, q := range syncQueries() {
		m := &wayMeasure{id: q.id, subject: syncHeading, name: q.String(), unit: perSecond, ways: []way{viaAsync, viaOurs}}
		if q.clients == 1 {
			m.name, m.unit = m.name+": latency p50", microseconds
		}
		if q.writes() {
			m.ways = slices.Insert(m.ways, 0, directWait)
		}
		all = append(all, m)
	}
	return append(all,
		&wayMeasure{id: syncBatchID, subject: syncHeading, name: syncPipelinedSet.String() + ", one WAIT per pipeline", unit: perSecond, ways: []way{directWait, viaOurs}},
		&wayMeasure{id: syncFailoverID, subject: syncHeading, name: "kill -9 the master: first acknowledged write, beyond down-after", unit: milliseconds, ways: []way{viaAsync, viaOurs}})
}

func (b *bench) expectSync() time.Duration {
	return warmUp + time.Duration(b.rounds)*(5*time.Second+time.Duration(b.requests*float64(13*time.Second)))
}

// syncGroup is a master with two replicas, three Sentinels and a proxy.
type syncGroup struct {
	*testbed.Cluster
	proxy *door
}

// synchronous measures one proxy on the same servers with the mode off and on, in alternating order.
func (b *bench) synchronous() error {
	if !b.wants(viaOurs) {
		return nil
	}
	if _, err := exec.LookPath("redis-benchmark"); err != nil {
		for _, m := range b.report.address {
			for _, w := range m.ways {
				if m.filledBy() == syncName {
					m.sides[w].note = "no redis-benchmark"
				}
			}
		}
		return nil
	}
	return b.withBed(func(bed *testbed.Bed) error {
		c, err := bed.Cluster(threeOf(testbed.Ours))
		if c != nil {
			defer c.Events.Close()
		}
		if err != nil {
			return err
		}
		doors, err := b.openDoors(bed, c, spareFiles, viaOurs)
		if err != nil {
			return err
		}
		g := syncGroup{c, doors[0]}
		queries := syncQueries()
		for step, q := range queries {
			load := func(g syncGroup, mode way) error { return b.syncLoad(g, mode, q) }
			if err := b.syncRounds(g, step, len(queries)+1, q.String(), load); err != nil {
				return err
			}
		}
		return b.syncRounds(g, len(queries), len(queries)+1, "failover", b.syncFailover)
	})
}

// syncRounds calls measure for each round and mode. The two modes of one measure run back to back,
// because the speed of a shared machine drifts within seconds. step and steps are for the progress bar.
func (b *bench) syncRounds(g syncGroup, step, steps int, what string, measure func(syncGroup, way) error) error {
	modes := []way{viaAsync, viaOurs}
	if step*b.rounds%2 == 1 {
		slices.Reverse(modes) // continue in the mode that is set
	}
	for round := range b.rounds {
		b.progress.part(step*b.rounds+round, steps*b.rounds, "synchronous mode: %s, round %d of %d", what, round+1, b.rounds)
		for _, mode := range modes {
			err := g.setMode(mode == viaOurs)
			if err == nil {
				err = measure(g, mode)
			}
			if err != nil {
				return fmt.Errorf("%s, %v, round %d: %w", what, mode, round+1, err)
			}
		}
		slices.Reverse(modes)
	}
	return nil
}

// setMode returns when all servers are in sync, and the Sentinels and the proxy use the mode.
func (g syncGroup) setMode(on bool) error {
	replicas, state := "0", "off"
	if on {
		replicas, state = "1", "active"
	}
	if err := g.Settle(healPatience); err != nil {
		return err
	}
	return testbed.Until(healPatience, func() error {
		var errs []error
		for _, s := range g.Sentinels {
			v, err := s.Do("SENTINEL", "SYNC", g.Name)
			status := reply.FieldsOf(v)
			switch {
			case err != nil:
			case status["setting"] != replicas:
				_, err = s.Do("SENTINEL", "SET", g.Name, "gosentinel-sync-replicas", replicas)
				err = errors.Join(err, fmt.Errorf("%s had sync-replicas %s", s.Name, status["setting"]))
			case status["state"] != state || status["risk"] != "":
				err = fmt.Errorf("synchronous mode is %s on %s: %s%s", status["state"], s.Name, status["reason"], status["risk"])
			}
			errs = append(errs, err)
		}
		if err := errors.Join(errs...); err != nil {
			return err
		}
		return g.checkProxy(on)
	})
}

// checkProxy uses the master's statistics to verify that a write makes the proxy send WAIT, or does not.
func (g syncGroup) checkProxy(on bool) error {
	master, err := g.Master()
	if err != nil {
		return err
	}
	_, resetErr := master.Do("CONFIG", "RESETSTAT")
	_, writeErr := testbed.Do(g.proxy.addr(), "", "SET", "key", "value")
	stats, err := master.Do("INFO", "commandstats")
	if err := errors.Join(resetErr, writeErr, err); err != nil {
		return err
	}
	if _, waited := reply.InfoFields(stats.Str)["cmdstat_wait"]; waited != on {
		return errors.New("the proxy has not changed its mode")
	}
	return nil
}

// syncLoad runs a query through the proxy. With the mode off, direct clients also send it if it writes.
func (b *bench) syncLoad(g syncGroup, mode way, q query) error {
	figure, err := g.proxy.ask("redis-benchmark", q, b.requests)
	if err != nil {
		return err
	}
	b.report.addWay(q.id, mode, figure)
	batched := q.id == syncPipelinedSet.id
	if mode == viaOurs && batched {
		b.report.addWay(syncBatchID, mode, figure)
	}
	if mode == viaOurs || !q.writes() {
		return nil
	}
	master, err := g.Master()
	if err != nil {
		return err
	}
	direct := func(id string, writesPerWait int) error {
		figure, err := writeAndWait(master.Addr(), q, writesPerWait, time.Duration(b.requests*float64(700*time.Millisecond)))
		b.report.addWay(id, directWait, figure)
		return err
	}
	if err := direct(q.id, 1); err != nil || !batched {
		return err
	}
	return direct(syncBatchID, q.pipeline)
}

// syncFailover measures how long a client of the proxy cannot write after a crash of the master.
func (b *bench) syncFailover(g syncGroup, mode way) error {
	old, err := g.Master()
	if err != nil {
		return err
	}
	// setMode has just written, so the proxy has a lease, which the votes wait for.
	crashed := time.Now()
	old.Kill()
	for n := 0; ; n++ {
		_, err := testbed.Do(g.proxy.addr(), "", "SET", "key", strconv.Itoa(n))
		if err == nil {
			break
		}
		if time.Since(crashed) > healPatience {
			return err
		}
		pause(time.Millisecond)
	}
	b.report.addWay(syncFailoverID, mode, inMS(time.Since(crashed)-downAfter))
	if _, err := g.Agree(old, healPatience); err != nil {
		return err
	}
	return old.Up()
}
