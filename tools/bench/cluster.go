package main

import (
	"errors"
	"fmt"
	"syscall"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// clusterName is the subject of these files.
const clusterName = "cluster"

// helper is who acts when a Redis Cluster has lost a master.
type helper int

// The helpers. The last ones are gosentinels, by their level.
const (
	alone helper = iota
	rescue
	crash
)

func (h helper) String() string {
	return [...]string{"cluster alone", "rescue", "crash"}[h]
}

// hasSentinels reports whether gosentinels monitor the cluster.
func (h helper) hasSentinels() bool { return h >= rescue }

// wantsHelper reports whether a helper is measured with these options.
func (o *options) wantsHelper(h helper) bool {
	return o.only == "" || h.hasSentinels() == (o.only == "ours")
}

const (
	// clusterPace is between two writes at each node.
	clusterPace = time.Millisecond
	// clusterPatience is how long a cluster may take that is helped.
	clusterPatience = 60 * time.Second
	// lagBefore is how long before a fault a write may have been acknowledged that it costs.
	lagBefore = time.Second
)

// ruin is a cluster that is hurt.
type ruin struct {
	*testbed.RedisCluster
	load   *testbed.Load
	helper helper
	names  []string // of the shards, for Sentinels
}

// neverAfter is when the benchmark stops waiting for an unattended cluster, whose own elections are
// over by then.
func neverAfter(nodeTimeout time.Duration) time.Duration { return 5*nodeTimeout/2 + 5*time.Second }

func (b *bench) expectCluster() time.Duration {
	var all time.Duration
	for _, row := range b.report.clusters {
		all += time.Duration(b.repeats) * row.expect()
	}
	return all
}

// expect is what one run takes.
func (row *clusterRow) expect() time.Duration {
	d := 8*time.Second + min(2*row.nodeTimeout, 20*time.Second)
	if row.helper.hasSentinels() {
		d += warmUp
	}
	return d
}

// redisClusters measures all rows, each run with a cluster of its own.
func (b *bench) redisClusters() error {
	var errs []error
	var past time.Duration
	whole := b.expectCluster()
	for run := range b.repeats {
		for _, row := range b.report.clusters {
			b.progress.part(int(past.Milliseconds()), int(whole.Milliseconds()), "Redis Cluster: %s, node timeout %v, helped by %v, run %d of %d",
				row.fault.name, row.nodeTimeout, row.helper, run+1, b.repeats)
			past += row.expect()
			if err := b.withBed(func(bed *testbed.Bed) error { return b.ruin(bed, row) }); err != nil {
				errs = append(errs, fmt.Errorf("%s, node timeout %v, helped by %v: %w", row.fault.name, row.nodeTimeout, row.helper, err))
			}
		}
	}
	return errors.Join(errs...)
}

// ruin is one run of a row.
func (b *bench) ruin(bed *testbed.Bed, row *clusterRow) error {
	r, err := startRuin(bed, row)
	if r.RedisCluster != nil {
		defer r.Events.Close()
	}
	if err != nil {
		return err
	}
	if r.load, err = r.Load(clusterPace); err != nil {
		return err
	}
	defer r.load.End()
	hit := time.Now()
	for _, name := range row.fault.killed {
		r.Node(name).Signal(syscall.SIGKILL)
	}
	patience := clusterPatience
	if row.helper == alone {
		patience = neverAfter(row.nodeTimeout)
	}
	var left [][]*testbed.Node
	for shard := range r.Shards() {
		left = append(left, r.Shard(shard))
	}
	if r.load.SteadyAt(patience, left...) != nil {
		row.never = append(row.never, patience)
		return nil
	}
	return b.account(r, row, hit)
}

// startRuin starts a cluster, with Sentinels that have run for a while if they are to help.
func startRuin(bed *testbed.Bed, row *clusterRow) (*ruin, error) {
	r := &ruin{helper: row.helper}
	o := testbed.RedisClusterOptions{NodeTimeout: row.nodeTimeout, DownAfter: downAfter}
	if r.helper.hasSentinels() {
		o.Kinds = []testbed.Kind{testbed.Ours, testbed.Ours, testbed.Ours}
		o.SentinelLines = []string{fmt.Sprintf("#gosentinel cluster-failover drx %v", r.helper)}
	}
	var err error
	if r.RedisCluster, err = bed.RedisCluster(o); err != nil {
		return r, err
	}
	if r.names, err = r.Names(); err != nil || !r.helper.hasSentinels() {
		return r, err
	}
	err = testbed.Until(healPatience, func() error { return r.Sees(r.names) })
	pause(warmUp)
	return r, err
}

// account lets the dead return, and adds up what the fault cost.
func (b *bench) account(r *ruin, row *clusterRow, hit time.Time) error {
	back := time.Now()
	if err := r.heal(); err != nil {
		return err
	}
	if err := r.Settle(healPatience); err != nil {
		return err
	}
	settled := time.Since(back)
	r.load.End()
	var writable, gap time.Duration
	lost, writes := 0, 0
	for shard := range r.Shards() {
		s := r.load.Served(shard, hit)
		writable, gap, writes = max(writable, s.Writable), max(gap, s.Gap), writes+s.Writes
		n, err := r.load.LostOf(shard, hit.Add(-lagBefore))
		if err != nil {
			return err
		}
		lost += n
	}
	for figure, v := range [len(clusterFigures)]float64{writableFigure: writable.Seconds(), gapFigure: gap.Seconds(), lostFigure: float64(lost), writesFigure: float64(writes), settledFigure: settled.Seconds()} {
		row.sides[figure].samples = append(row.sides[figure].samples, v)
		b.report.tell(row.fault.name+", "+clusterFigures[figure].name, row.helper, clusterFigures[figure].unit, []float64{v})
	}
	return nil
}
