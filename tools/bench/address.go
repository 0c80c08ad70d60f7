package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"gosentinel/internal/testkit/testbed"
)

// The subjects of these files. Throughput is separate because the fault trials take much longer.
const (
	throughputName = "throughput"
	addressName    = "address"
)

// way is how clients reach the master.
type way int

// The ways. A side of a wayMeasure belongs to each.
const (
	direct       way = iota // clients know its address
	viaHAProxy              // HAProxy asks the servers who is a master
	viaChart                // HAProxy asks the Sentinels too, and closes connections
	viaDoor                 // HAProxy queries a gosentinel over HTTP
	viaTwemproxy            // twemproxy forwards to a fixed server and has no failover
	viaOurs                 // redis-sentinel proxy
	viaAsync                // the proxy with synchronous mode off, where viaOurs has it on
	directWait              // direct clients that send WAIT
	ways         = iota
)

func (w way) String() string {
	return [ways]string{"direct", "HAProxy", "HAProxy with Sentinel checks", "HAProxy with /master", "twemproxy", variantOurs, "asynchronous proxy", "direct with WAIT"}[w]
}

// wants reports whether a way is measured with these options.
func (o *options) wants(w way) bool {
	switch w {
	case direct:
		return true
	case viaOurs:
		return o.only != "original"
	}
	return o.only != "ours"
}

// throughput compares the proxy's speed and idle memory with those of other ways to a master.
func (b *bench) throughput() error { return b.withBed(b.addressLoad) }

// address measures how faults affect clients that write through each proxy.
func (b *bench) address() error { return b.withBed(b.addressFaults) }

// addressPart says what is measured next, after so much of the time that all is to take.
func (b *bench) addressPart(after time.Duration, format string, args ...any) {
	b.progress.part(int(after.Milliseconds()), int(b.expectAddressFaults().Milliseconds()), format, args...)
}

// door is a way that is open.
type door struct {
	way
	port             int
	*testbed.Process // between clients and the master; nil if there is none
}

func (d *door) addr() string { return "127.0.0.1:" + strconv.Itoa(d.port) }

// openDoors opens those of some ways that are wanted and can be had. So many clients
// come at the same time.
func (b *bench) openDoors(bed *testbed.Bed, c *testbed.Cluster, clients int, some ...way) (doors []*door, err error) {
	for _, w := range some {
		if !b.wants(w) {
			continue
		}
		d := &door{way: w, port: c.Redis[0].Port}
		if w != direct {
			d.port = bed.Port()
			argv, err := d.command(bed, c, clients)
			if errors.Is(err, exec.ErrNotFound) {
				b.report.noteWay(w, "not installed")
				continue
			} else if err != nil {
				return nil, err
			}
			if d.Process, err = bed.Program(fmt.Sprintf("door%d", w), argv...); err != nil {
				return nil, err
			}
		}
		if err := d.ready(); err != nil {
			return nil, err
		}
		doors = append(doors, d)
	}
	return doors, nil
}

// command returns the command line of the proxy, and writes its configuration file if it has one.
func (d *door) command(bed *testbed.Bed, c *testbed.Cluster, clients int) ([]string, error) {
	file := filepath.Join(bed.Dir, fmt.Sprintf("proxy%d.conf", d.way))
	switch d.way {
	case viaOurs:
		return ourCommand(bed.Programs.Ours, d.addr(), c), nil
	case viaTwemproxy:
		program, err := exec.LookPath("nutcracker")
		if err != nil {
			return nil, err
		}
		// All settings are defaults, except that the statistics port would be public and fixed.
		text := fmt.Sprintf("redis:\n  listen: %s\n  redis: true\n  servers:\n   - %s:1\n", d.addr(), c.Redis[0].Addr())
		return []string{program, "-c", file, "-a", "127.0.0.1", "-s", strconv.Itoa(bed.Port())}, os.WriteFile(file, []byte(text), 0o644)
	}
	program, err := exec.LookPath("haproxy")
	if err != nil {
		return nil, err
	}
	return []string{program, "-db", "-f", file}, os.WriteFile(file, []byte(haproxyFile(d.way, d.addr(), clients, c)), 0o644)
}

// ready waits until the master can be written to.
func (d *door) ready() error {
	err := testbed.Until(startPatience, func() error {
		_, err := testbed.Do(d.addr(), "", "SET", "key", "value")
		return err
	})
	if err != nil {
		err = fmt.Errorf("%v: %w", d.way, err)
	}
	return err
}

func ourCommand(program, addr string, c *testbed.Cluster) []string {
	argv := []string{program, "proxy", "--listen", addr, "--master", c.Name, "--sentinel"}
	for _, s := range c.Sentinels {
		argv = append(argv, s.Addr())
	}
	return argv
}

// haproxyFile is the configuration of HAProxy for a way. The first is that of
// docs/guides/clients.md, the other that of the common Helm chart for Redis with Sentinels,
// which has the servers asked each second, and two Sentinels name the master; it closes the
// connections to what is none any more besides.
func haproxyFile(w way, addr string, clients int, c *testbed.Cluster) string {
	var b strings.Builder
	part := func(head string, lines ...string) {
		fmt.Fprintf(&b, "%s\n    %s\n", head, strings.Join(lines, "\n    "))
	}
	check := func(question, answer string) []string {
		return []string{"option tcp-check", "tcp-check connect", "tcp-check send " + strings.ReplaceAll(question, " ", `\ `) + `\r\n`, "tcp-check expect string " + answer}
	}
	part("global", fmt.Sprintf("maxconn %d", clients+spareFiles))
	part("defaults", "mode tcp", "timeout connect 4s", "timeout client 330s", "timeout server 330s", "timeout check 2s")
	lines := append([]string{"bind " + addr}, check("INFO replication", "role:master")...)
	switch w {
	case viaHAProxy:
		lines = append(lines, "default-server check inter 3s")
	case viaDoor:
		lines = []string{"bind " + addr, "option httpchk GET /master/" + c.Name, "http-check send-state", "http-check expect status 200",
			fmt.Sprintf("default-server check addr 127.0.0.1 port %d inter 500ms fall 1 rise 1 on-marked-down shutdown-sessions", c.HTTP)}
	default:
		lines = append(lines, "default-server check inter 1s fall 1 rise 1 on-marked-down shutdown-sessions")
		for _, r := range c.Redis {
			lines = append(lines, fmt.Sprintf("use-server %s if { srv_is_up(%[1]s) } { nbsrv(%[1]s-is-named) ge 2 }", r.Name))
		}
	}
	for _, r := range c.Redis {
		lines = append(lines, fmt.Sprintf("server %s %s", r.Name, r.Addr()))
	}
	part("listen redis", lines...)
	if w != viaChart {
		return b.String()
	}
	for _, r := range c.Redis {
		lines := append(check("SENTINEL get-master-addr-by-name "+c.Name, strconv.Itoa(r.Port)), "default-server check inter 1s")
		for _, s := range c.Sentinels {
			lines = append(lines, fmt.Sprintf("server %s %s", s.Name, s.Addr()))
		}
		part("backend "+r.Name+"-is-named", lines...)
	}
	return b.String()
}
