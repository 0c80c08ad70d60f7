package main

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"time"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
)

// idleClients is how many clients do nothing at the same time, where the limit on open
// files allows it.
const idleClients = 9000

// addressQueries are what clients ask the master while the cost of the way is measured.
func addressQueries() []query {
	const many = 50
	get, set := []string{"GET", "key"}, []string{"SET", "key", "value"}
	return []query{
		{"address.get", many, 1, 80_000, get},
		{"address.set", many, 1, 80_000, set},
		{"address.get16", many, 16, 600_000, get},
		{"address.set16", many, 16, 500_000, set},
		{"address.get1", 1, 1, 15_000, get},
		{"address.set1", 1, 1, 15_000, set},
	}
}

func (b *bench) expectAddressLoad() time.Duration {
	ask := time.Duration(b.rounds*len(addressQueries())*4) * time.Duration(b.requests*1500) * time.Millisecond
	return 10*time.Second + ask + time.Duration(b.repeats*4)*(b.settle+3*time.Second)
}

// idlers is how many idle clients there are with these options, and in words.
func (o *options) idlers() (n int, text string) {
	n = idleClients
	if o.quick {
		n = 200
	}
	if fit := clientsThatFit(); fit < n {
		return fit, fmt.Sprintf("%d idle clients, as the limit on open files allows no more", fit)
	}
	return n, fmt.Sprintf("%d idle clients", n)
}

// clientsThatFit is how many HAProxy can have, which needs two files for each, and for each of
// its spare ones.
func clientsThatFit() int { return max(1, (openFiles()-3*spareFiles)/2) }

// addressLoad measures what the ways to a master cost that nothing happens to.
func (b *bench) addressLoad(bed *testbed.Bed) error {
	c, err := loadTarget(bed)
	if err != nil {
		return err
	}
	clients, idle := b.idlers()
	b.progress.say("proxy throughput: starting the proxies")
	doors, err := b.openDoors(bed, c, clients, direct, viaHAProxy, viaTwemproxy, viaOurs)
	if err != nil {
		return err
	}
	if program, err := exec.LookPath("redis-benchmark"); err != nil {
		for _, d := range doors {
			b.report.noteWay(d.way, "no redis-benchmark")
		}
	} else if err := b.askThrough(program, doors); err != nil {
		return err
	}
	for n := range b.repeats {
		for _, d := range turned(doors, n) {
			b.progress.say("proxy memory: %s, %v, run %d of %d", idle, d.way, n+1, b.repeats)
			if err := b.idleAt(d, doors, c.Redis[0], clients); err != nil {
				return fmt.Errorf("idle clients, %v: %w", d.way, err)
			}
		}
	}
	return nil
}

// loadTarget starts a master with two replicas, and one Sentinel whose down-after outlasts any load.
// The result lists only the master, because twemproxy cannot select it.
func loadTarget(bed *testbed.Bed) (*testbed.Cluster, error) {
	r, err := bed.Redis("redis", testbed.RedisOptions{})
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"replica1", "replica2"} {
		replica, err := bed.Redis(name, testbed.RedisOptions{Master: r})
		if err != nil {
			return nil, err
		}
		err = testbed.Until(startPatience, func() error { return replica.Follows(r.Addr()) })
		if err != nil {
			return nil, err
		}
	}
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Lines: []string{
		fmt.Sprintf("sentinel monitor mm %s %d 1", r.Host, r.Port), "sentinel down-after-milliseconds mm 60000"}})
	return &testbed.Cluster{Name: "mm", Redis: []*testbed.Redis{r}, Sentinels: []*testbed.Sentinel{s}}, err
}

// turned is the ways in another order for each round, so that none always has the same
// one before it.
func turned(doors []*door, round int) []*door {
	k := round % len(doors)
	return append(doors[k:len(doors):len(doors)], doors[:k]...)
}

// askThrough sends all queries over the ways in turn.
func (b *bench) askThrough(program string, doors []*door) error {
	all := addressQueries()
	for round := range b.rounds {
		for k, q := range all {
			b.progress.part(round*len(all)+k, b.rounds*len(all), "proxy throughput: %v, round %d of %d", q, round+1, b.rounds)
			for _, d := range turned(doors, round) {
				used := d.cpu()
				figure, err := d.ask(program, q, b.requests)
				used = d.cpu() - used
				if err != nil {
					return fmt.Errorf("%v, %v: %w", d.way, q, err)
				}
				b.report.addWay(q.id, d.way, figure)
				if d.way != direct {
					b.report.addWay(q.id+".cpu", d.way, float64(used.Nanoseconds())/1000/float64(q.count(b.requests)))
				}
			}
		}
	}
	return nil
}

// ask sends a query again and again: the figure is how many were answered in a second, or
// of one client the median of how long that took, in microseconds. redis-benchmark would
// tell that in steps of 8.
func (d *door) ask(program string, q query, part float64) (float64, error) {
	if q.clients > 1 {
		l, err := q.send(program, d.port, part)
		return l.perSecond, err
	}
	c, err := testbed.Dial(d.addr(), "")
	if err != nil {
		return 0, err
	}
	defer c.Close()
	took := make([]float64, q.count(part))
	for k := range took {
		began := time.Now()
		if _, err := c.Do(q.command...); err != nil {
			return 0, err
		}
		took[k] = float64(time.Since(began).Nanoseconds()) / 1000
	}
	return quantile(took, 50), nil
}

// cpu is the processor time that what stands between has used.
func (d *door) cpu() time.Duration {
	if d.Process == nil {
		return 0
	}
	return cpuTime(d.PID())
}

// idleAt measures the cost of clients that have sent one request. No other endpoint is open meanwhile,
// and the proxy is restarted first, because idle clients would otherwise reuse memory that it
// allocated for busy ones.
func (b *bench) idleAt(d *door, doors []*door, master *testbed.Redis, number int) (err error) {
	for _, o := range doors {
		if o.Process != nil {
			o.Kill()
		}
	}
	pause(b.settle / 5)
	known, err := connected(master)
	if err != nil {
		return err
	}
	if d.Process != nil {
		if err := d.Start(); err != nil {
			return err
		}
	}
	if err := d.ready(); err != nil {
		return err
	}
	pause(b.settle / 5)
	before := 0.0
	if d.Process != nil {
		before = residentMB(d.PID())
	}
	clients := make([]*testbed.Client, 0, number)
	defer func() {
		for _, c := range clients {
			err = errors.Join(err, c.Close())
		}
	}()
	for range number {
		c, err := testbed.Dial(d.addr(), "")
		if err != nil {
			return err
		}
		clients = append(clients, c)
		if _, err := c.Do("PING"); err != nil {
			return err
		}
	}
	pause(b.settle / 5)
	now, err := connected(master)
	if err != nil {
		return err
	}
	b.report.addWay("address.idle.connections", d.way, float64(now-known))
	if d.Process != nil {
		b.report.addWay("address.idle.memory", d.way, 1024*(residentMB(d.PID())-before)/float64(len(clients)))
	}
	return nil
}

// connected is how many clients a server has, but the one that asks.
func connected(r *testbed.Redis) (int, error) {
	v, err := r.Do("INFO", "clients")
	if err != nil {
		return 0, err
	}
	n, err := strconv.Atoi(reply.InfoFields(v.Str)["connected_clients"])
	return n - 1, err
}
