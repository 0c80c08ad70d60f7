package main

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gosentinel/internal/testkit/testbed"
)

const (
	// besideName is the subject of this file and of address_tls.go.
	besideName = "beside"
	// idleSessions come to a proxy that may open holderFiles descriptors, do nothing while the master is
	// switched, and ask once then.
	idleSessions = 10_000
	holderFiles  = 20_000
	// holders are proxies that have leases of one Sentinel.
	holders = 100
)

// sessions is how many of them fit the limit on open files here, or fewer in a quick run.
func (o *options) sessions() int {
	if o.quick {
		return 200
	}
	return min(idleSessions, openFiles()-spareFiles)
}

func (o *options) holders() int {
	if o.quick {
		return 5
	}
	return holders
}

func (b *bench) expectBeside() time.Duration {
	return b.expectTLS() + 30*time.Second + time.Duration(b.runs)*8*time.Second + 2*b.idle
}

// beside measures all that stands under besideHeading.
func (b *bench) beside() error {
	if _, err := exec.LookPath("redis-benchmark"); err != nil {
		for _, w := range []way{direct, viaHAProxy, viaOurs} {
			b.report.noteWay(w, "no redis-benchmark")
		}
		return nil
	}
	for _, part := range []func(*testbed.Bed) error{b.overTLS, b.besideSentinels} {
		if err := b.withBed(part); err != nil {
			return err
		}
	}
	return nil
}

// besideSentinels measures what a switch is to thousands of clients that are idle, and what a Sentinel
// notices of proxies: of a child that takes all that it gets, and of many that want leases.
func (b *bench) besideSentinels(bed *testbed.Bed) error {
	if !b.wants(viaOurs) {
		return nil
	}
	c, err := bed.Cluster(threeOf(testbed.Ours))
	if c != nil {
		defer c.Events.Close()
	}
	if err != nil {
		return err
	}
	for _, part := range []func(*testbed.Bed, *testbed.Cluster) error{b.idleSwitch, b.besideChild, b.manyHolders} {
		if err := part(bed, c); err != nil {
			return err
		}
	}
	return nil
}

// idleSwitch fails over while all clients are idle: how many find their connection closed, and how long
// it takes from the new master's first write until all have an answer.
func (b *bench) idleSwitch(bed *testbed.Bed, c *testbed.Cluster) error {
	d := &door{way: viaOurs, port: bed.Port()}
	argv := append([]string{"/bin/sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$@"`, holderFiles), "sh"}, ourCommand(bed.Programs.Ours, d.addr(), c)...)
	var err error
	if d.Process, err = bed.Program("idle-sessions", argv...); err != nil {
		return err
	}
	defer d.Kill()
	if err := d.ready(); err != nil {
		return err
	}
	b.progress.say("one address: %d idle clients and a failover", b.sessions())
	conns := make([]net.Conn, b.sessions())
	defer func() {
		for _, conn := range conns {
			if conn != nil {
				conn.Close()
			}
		}
	}()
	for k := range conns {
		if conns[k], err = net.DialTimeout("tcp", d.addr(), startPatience); err != nil {
			return err
		}
		if !asks(conns[k], "*1\r\n$4\r\nPING\r\n", "+PONG\r\n") {
			return fmt.Errorf("client %d has no answer", k)
		}
	}
	old, err := c.Master()
	if err != nil {
		return err
	}
	if _, err := c.Sentinels[0].Do("SENTINEL", "FAILOVER", c.Name); err != nil {
		return err
	}
	if _, err := c.Agree(old, healPatience); err != nil {
		return err
	}
	// One of them, as a proxy takes 10,000 clients by itself: its answer comes when the new master takes writes.
	if !asks(conns[0], setKey, "+OK\r\n") {
		return errors.New("the first client has no answer after the failover")
	}
	var closed atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for _, conn := range conns {
		all.Go(func() {
			if !asks(conn, setKey, "+OK\r\n") {
				closed.Add(1)
			}
		})
	}
	all.Wait()
	b.report.addWay("beside.all", viaOurs, float64(time.Since(began).Microseconds())/1000)
	b.report.addWay("beside.failed", viaOurs, float64(closed.Load()))
	return c.Settle(healPatience)
}

const setKey = "*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nvalue\r\n"

// asks sends a request and reports whether that answer comes.
func asks(conn net.Conn, request, answer string) bool {
	_ = conn.SetDeadline(time.Now().Add(stormPatience)) // Read says what is wrong
	got := make([]byte, len(answer))
	if _, err := conn.Write([]byte(request)); err != nil {
		return false
	}
	_, err := io.ReadFull(conn, got)
	return err == nil && string(got) == answer
}

// besideChild kills the master again and again while a proxy that a Sentinel supervises is flooded
// with requests for another one.
func (b *bench) besideChild(bed *testbed.Bed, c *testbed.Cluster) error {
	r, err := bed.Redis("flooded", testbed.RedisOptions{})
	if err != nil {
		return err
	}
	s, d := c.Sentinels[0], &door{way: viaOurs, port: bed.Port()}
	if !s.Stop(healPatience) {
		return fmt.Errorf("%s does not end", s.Name)
	}
	file, err := os.OpenFile(s.Conf, os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "\nsentinel monitor flooded %s %d 1\n#gosentinel proxy app listen %s\n#gosentinel proxy app master flooded\n", r.Host, r.Port, d.addr())
	if err := file.Close(); err != nil {
		return err
	}
	if err != nil {
		return err
	}
	if err := s.Up(); err != nil {
		return err
	}
	if err := d.ready(); err != nil {
		return err
	}
	flood, err := bed.Program("flood", "redis-benchmark", "-p", strconv.Itoa(d.port), "-c", "50", "-P", "16", "-n", "2000000000", "GET", "key")
	if err != nil {
		return err
	}
	defer flood.Kill()
	for run := range b.runs {
		b.progress.say("one address: kill -9 of a master beside a proxy at full load, run %d of %d", run+1, b.runs)
		if err := b.killBeside(c); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) killBeside(c *testbed.Cluster) error {
	kill := faults[0]
	old, took, err := takeover(c, healPatience, kill.hit)
	if err != nil {
		return err
	}
	b.report.addWay("beside.kill", viaOurs, inMS(took.Writable-kill.beyond))
	if err := kill.heal(old); err != nil {
		return err
	}
	return rejoin(old, took.Master, healPatience)
}

// manyHolders is what a Sentinel uses of a core with many proxies that have leases, beyond what it uses
// without.
func (b *bench) manyHolders(bed *testbed.Bed, c *testbed.Cluster) error {
	s := c.Sentinels[len(c.Sentinels)-1]
	b.progress.say("one address: what a Sentinel does for %d proxies", b.holders())
	if !bed.HasNetwork() {
		return errors.New("the machine does not answer on all of its loopback addresses")
	}
	before, port := used(s.Process, b.idle), strconv.Itoa(bed.Port())
	for n := range b.holders() {
		addr := net.JoinHostPort(bed.IP(n+1), port)
		p, err := bed.Program(fmt.Sprintf("holder%d", n), ourCommand(bed.Programs.Ours, addr, c)...)
		if err != nil {
			return err
		}
		defer p.Kill()
		err = testbed.Until(startPatience, func() error {
			_, err := testbed.Do(addr, "", "SET", "key", "value")
			return err
		})
		if err != nil {
			return err
		}
	}
	pause(b.settle)
	b.report.addWay("beside.holders", viaOurs, max(0, used(s.Process, b.idle)-before))
	return nil
}

// used is what a process uses of a core, in percent, over some time.
func used(p *testbed.Process, over time.Duration) float64 {
	began, before := time.Now(), cpuTime(p.PID())
	pause(over)
	return 100 * (cpuTime(p.PID()) - before).Seconds() / time.Since(began).Seconds()
}
