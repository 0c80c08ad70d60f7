package main

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"gosentinel/internal/testkit/testbed"
)

// routedName is the subject of this file.
const routedName = "cluster-address"

const (
	routedHeading = "Proxy in cluster mode"
	// routedClients are how many connections the clients have, in both ways.
	routedClients = 50
	// routedKeys are spread over all slots.
	routedKeys = 10_000
)

// routedLoad is what all clients do at the same time.
type routedLoad struct {
	id, name string
	requests int // of all clients, in a run
	do       func(ctx context.Context, c redis.UniversalClient, n int) error
}

const routedPipeline = 16

func routedLoads() []routedLoad {
	key := func(n int) string { return "key:" + strconv.Itoa(n*7919%routedKeys) }
	return []routedLoad{
		{"cluster.get", "GET", 100_000, func(ctx context.Context, c redis.UniversalClient, n int) error { return c.Get(ctx, key(n)).Err() }},
		{"cluster.set", "SET", 100_000, func(ctx context.Context, c redis.UniversalClient, n int) error {
			return c.Set(ctx, key(n), "value", 0).Err()
		}},
		{"cluster.get16", fmt.Sprintf("P=%d GET", routedPipeline), 20_000, func(ctx context.Context, c redis.UniversalClient, n int) error {
			_, err := c.Pipelined(ctx, func(p redis.Pipeliner) error {
				for i := range routedPipeline {
					p.Get(ctx, key(n*routedPipeline+i))
				}
				return nil
			})
			return err
		}},
	}
}

// routedMeasures are those of this subject. Direct is a client that knows the cluster.
func routedMeasures(o options) (all []*wayMeasure) {
	both := []way{direct, viaOurs}
	if !o.wants(viaOurs) {
		return nil
	}
	for _, l := range routedLoads() {
		all = append(all,
			&wayMeasure{id: l.id, subject: routedHeading, name: l.name, unit: perSecond, ways: both},
			&wayMeasure{id: l.id + ".p50", subject: routedHeading, name: l.name + ": latency p50", unit: microseconds, ways: both},
			&wayMeasure{id: l.id + ".p99", subject: routedHeading, name: l.name + ": latency p99", unit: microseconds, ways: both},
			&wayMeasure{id: l.id + ".cpu", subject: routedHeading, name: l.name + ": proxy CPU per request", unit: microseconds, ways: []way{viaOurs}})
	}
	return all
}

func (b *bench) expectRouted() time.Duration {
	return 15*time.Second + time.Duration(b.rounds*len(routedLoads())*2)*time.Duration(b.requests*4000)*time.Millisecond
}

// routed measures an address before a Redis Cluster beside a client that knows the cluster.
func (b *bench) routed() error {
	if !b.wants(viaOurs) {
		return nil
	}
	return b.withBed(b.routedIn)
}

func (b *bench) routedIn(bed *testbed.Bed) error {
	b.progress.say("one address before a cluster: the cluster")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{Layout: [][]int{{0}, {1}, {2}}, NodeTimeout: 15 * time.Second})
	if err != nil {
		return err
	}
	var seeds []string
	for _, r := range c.Nodes {
		seeds = append(seeds, r.Addr())
	}
	addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), uint16(bed.Port())).String()
	p, err := bed.Program("proxy", append([]string{bed.Programs.Ours, "proxy", "--listen", addr, "--cluster"}, seeds...)...)
	if err != nil {
		return err
	}
	knows := redis.NewClusterClient(&redis.ClusterOptions{Addrs: seeds, PoolSize: routedClients / len(seeds), MinIdleConns: routedClients / len(seeds)})
	defer knows.Close()
	knowsNothing := redis.NewClient(&redis.Options{Addr: addr, PoolSize: routedClients, MinIdleConns: routedClients})
	defer knowsNothing.Close()
	ctx := context.Background()
	if err := testbed.Until(startPatience, func() error { return knowsNothing.Set(ctx, "key", "value", 0).Err() }); err != nil {
		return err
	}
	for n := range routedKeys {
		if err := knows.Set(ctx, "key:"+strconv.Itoa(n), "value", 0).Err(); err != nil {
			return err
		}
	}
	for round := range b.rounds {
		for _, l := range routedLoads() {
			b.progress.say("one address before a cluster: %s, round %d of %d", l.name, round+1, b.rounds)
			for k := range 2 {
				w, client := direct, redis.UniversalClient(knows)
				if (round+k)%2 > 0 {
					w, client = viaOurs, knowsNothing
				}
				if err := b.loadRouted(ctx, &l, w, client, p); err != nil {
					return fmt.Errorf("%s, %v: %w", l.name, w, err)
				}
			}
		}
	}
	return nil
}

// loadRouted has all clients do one thing again and again.
func (b *bench) loadRouted(ctx context.Context, l *routedLoad, w way, client redis.UniversalClient, p *testbed.Process) error {
	each := max(1, int(float64(l.requests)*b.requests)/routedClients)
	took := make([][]float64, routedClients)
	errs := make([]error, routedClients)
	used, began := cpuTime(p.PID()), time.Now()
	var running sync.WaitGroup
	for k := range routedClients {
		running.Go(func() {
			for n := range each {
				from := time.Now()
				if err := l.do(ctx, client, k*each+n); err != nil {
					errs[k] = err
					return
				}
				took[k] = append(took[k], float64(time.Since(from).Nanoseconds())/1000)
			}
		})
	}
	running.Wait()
	seconds := time.Since(began).Seconds()
	used = cpuTime(p.PID()) - used
	var all []float64
	for _, t := range took {
		all = append(all, t...)
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	b.report.addWay(l.id, w, float64(len(all))/seconds)
	b.report.addWay(l.id+".p50", w, quantile(all, 50))
	b.report.addWay(l.id+".p99", w, quantile(all, 99))
	if w == viaOurs {
		b.report.addWay(l.id+".cpu", w, float64(used.Nanoseconds())/1000/float64(len(all)))
	}
	return nil
}
