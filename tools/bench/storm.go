package main

import (
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// stormName is the subject of this file.
	stormName    = "storm"
	stormClients = 10_000
	// stormPatience is for one step of a client: a host that drops what it has no room for is asked
	// again after 1, 3, 7 and 15 s.
	stormPatience = 30 * time.Second
)

// stormers is how many clients come at once, or fewer if the limit on open files allows no more.
func (o *options) stormers() int {
	if o.quick {
		return 200
	}
	return min(stormClients, clientsThatFit())
}

func (b *bench) expectStorm() time.Duration { return time.Duration(b.repeats*3) * 3 * time.Second }

// storm measures what becomes of many clients that connect at the same moment, as after a crash of
// what they were connected to.
func (b *bench) storm() error {
	return b.withBed(func(bed *testbed.Bed) error {
		c, err := lone(bed)
		if err != nil {
			return err
		}
		clients := b.stormers()
		if _, err := c.Redis[0].Do("CONFIG", "SET", "maxclients", fmt.Sprint(clients+spareFiles)); err != nil {
			return err
		}
		doors, err := b.openDoors(bed, c, clients, direct, viaHAProxy, viaOurs)
		if err != nil {
			return err
		}
		for n := range b.repeats {
			for _, d := range turned(doors, n) {
				b.progress.say("%d clients at once: %v, run %d of %d", clients, d.way, n+1, b.repeats)
				if err := b.stormAt(d, c.Redis[0], clients); err != nil {
					return fmt.Errorf("%v: %w", d.way, err)
				}
			}
		}
		return nil
	})
}

// stormAt has all come to one way, whose process has served nobody before.
func (b *bench) stormAt(d *door, master *testbed.Redis, clients int) error {
	err := testbed.Until(startPatience, func() error {
		n, err := connected(master)
		if err == nil && n > spareFiles/2 {
			err = fmt.Errorf("%d clients of the last run are still there", n)
		}
		return err
	})
	if err != nil {
		return err
	}
	before := 0.0
	if d.Process != nil {
		d.Kill()
		if err := d.Start(); err != nil {
			return err
		}
	}
	if err := d.ready(); err != nil {
		return err
	}
	pause(b.settle / 5)
	if d.Process != nil {
		before = residentMB(d.PID())
	}
	g := rush(d.addr(), clients)
	b.report.addWay("storm.all", d.way, float64(g.all.Microseconds())/1000)
	b.report.addWay("storm.longest", d.way, float64(slices.Max(g.waits).Microseconds())/1000)
	b.report.addWay("storm.failed", d.way, float64(g.failed))
	if d.Process != nil {
		b.report.addWay("storm.memory", d.way, peakMB(d.PID())-before)
	}
	return nil
}

// gust is what clients that came at once have noticed.
type gust struct {
	all    time.Duration   // until the last one had his answers, or gave up
	waits  []time.Duration // of each, from when he was connected
	failed int             // had no answers, or others
}

// rush has clients connect at once and send PING and SET. All stay until the last one has his
// answers.
func rush(addr string, clients int) gust {
	const ask, answers = "*1\r\n$4\r\nPING\r\n*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nvalue\r\n", "+PONG\r\n+OK\r\n"
	conns, served, g := make([]net.Conn, clients), make([]bool, clients), gust{waits: make([]time.Duration, clients)}
	var all sync.WaitGroup
	start := make(chan struct{})
	for k := range clients {
		all.Go(func() {
			<-start
			conn, err := net.DialTimeout("tcp", addr, stormPatience)
			if err != nil {
				return
			}
			connected, got := time.Now(), make([]byte, len(answers))
			conns[k] = conn
			_ = conn.SetDeadline(connected.Add(stormPatience)) // Read says what is wrong
			_, _ = conn.Write([]byte(ask))
			_, err = io.ReadFull(conn, got)
			g.waits[k] = time.Since(connected)
			served[k] = err == nil && string(got) == answers
		})
	}
	began := time.Now()
	close(start)
	all.Wait()
	g.all = time.Since(began)
	for k, conn := range conns {
		if !served[k] {
			g.failed++
		}
		if conn != nil {
			_ = conn.(*net.TCPConn).SetLinger(0) // the ports are needed for the next ones
			conn.Close()
		}
	}
	return g
}
