package synchronous

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// cpuTime is that of a process's threads, from the scheduler's exact counters.
func cpuTime(b *testing.B, pid int) (total time.Duration) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	require.NoError(b, err)
	for _, path := range threads {
		text, _ := os.ReadFile(path) // the thread may have ended
		running, _, _ := strings.Cut(string(text), " ")
		ns, _ := strconv.ParseInt(running, 10, 64)
		total += time.Duration(ns)
	}
	return total
}

// write keeps each client busy until stop is called. Each write follows that number of reads.
func write(b *testing.B, clients []*testbed.Client, pause time.Duration, reads int) (count *atomic.Int64, stop func()) {
	var running sync.WaitGroup
	var isOver atomic.Bool
	count = new(atomic.Int64)
	for _, c := range clients { // one at a time, so that the proxies' TLS handshakes do not time out on a small machine
		c.Timeout = patience
		_, err := c.Do("SET", "first", "value")
		require.NoError(b, err)
	}
	for k, c := range clients {
		time.Sleep(25 * time.Millisecond)
		running.Go(func() {
			for n := 0; !isOver.Load(); time.Sleep(pause) {
				command := []string{"SET", strconv.Itoa(k), "value"}
				if n++; n%(reads+1) != 0 {
					command = []string{"GET", strconv.Itoa(k)}
				}
				if _, err := c.Do(command...); err != nil {
					b.Error(err)
					return
				}
				count.Add(1)
			}
		})
	}
	return count, func() { isOver.Store(true); running.Wait() }
}

func startVersion(b *testing.B, version string) fleet {
	f := fleet{site.Generate(b, fixture.Bed(b), site.Options{}), b}
	if version == "release" {
		commit, _ := fixture.LastRelease(b)
		f.Bed.Programs.Ours = fixture.Released(b, commit)
	}
	f.Launch()
	f.AwaitHealthy()
	return f
}

// BenchmarkIdleFleet has 300 proxies, of which 30 have a client that writes once a second.
func BenchmarkIdleFleet(b *testing.B) {
	const proxies, busy, window = 300, 30, 20 * time.Second
	for _, version := range []string{"current", "release"} {
		b.Run(version, func(b *testing.B) {
			f := startVersion(b, version)
			var clients []*testbed.Client
			ports := []int{f.Bed.Port(), f.Bed.Port()} // a test has too few for one each
			for k := range proxies {
				if p := f.addProxyAt(fmt.Sprint(f.Bed.IP(10+k/2), ":", ports[k%2]), f.password()); k < busy {
					clients = append(clients, f.connect(p))
				}
				time.Sleep(100 * time.Millisecond) // their TLS handshakes share this machine with the servers
			}
			_, stop := write(b, clients, time.Second, 0)
			defer stop()
			time.Sleep(untilDormant)
			master, others := f.Roles()
			sentinel, server := others[0].Sentinel.PID(), int(master.Number("process_id"))
			sentinelBefore, serverBefore := cpuTime(b, sentinel), cpuTime(b, server)
			for b.Loop() {
				time.Sleep(window)
			}
			b.ReportMetric(100*float64(cpuTime(b, sentinel)-sentinelBefore)/float64(b.Elapsed()), "sentinel-%")
			b.ReportMetric(100*float64(cpuTime(b, server)-serverBefore)/float64(b.Elapsed()), "master-%")
			output, exit := f.status()
			require.Zero(b, exit, output)
		})
	}
}

// BenchmarkSaturatedFleet spreads clients that send SET without a pause over the group's 3 proxies, or over 30 local ones.
func BenchmarkSaturatedFleet(b *testing.B) {
	const clientCount = 120
	for _, isAsync := range []bool{false, true} {
		for _, proxies := range []int{3, 30} {
			b.Run(fmt.Sprintf("async=%t/proxies=%d", isAsync, proxies), func(b *testing.B) {
				f := startFleet(b, site.Options{Async: isAsync})
				var clients []*testbed.Client
				port := f.Bed.Port()
				for k := range proxies {
					connect := func() *testbed.Client {
						c, err := f.Hosts[k].Connect()
						require.NoError(b, err)
						b.Cleanup(func() { c.Close() })
						return c
					}
					if proxies > len(f.Hosts) {
						p := f.addProxyAt(fmt.Sprint(f.Bed.IP(10+k), ":", port), f.password())
						connect = func() *testbed.Client { return f.connect(p) }
					}
					for range clientCount / proxies {
						clients = append(clients, connect())
					}
				}
				f.measureMaster(b, clients, 0)
			})
		}
	}
}

func (f fleet) measureMaster(b *testing.B, clients []*testbed.Client, reads int) {
	const window = 5 * time.Second
	master, _ := f.Roles()
	server := int(master.Number("process_id"))
	count, stop := write(b, clients, 0, reads)
	defer stop()
	time.Sleep(time.Second)
	master.Admin("CONFIG", "RESETSTAT")
	cpuBefore, countBefore := cpuTime(b, server), count.Load()
	for b.Loop() {
		time.Sleep(window)
	}
	commands := float64(count.Load() - countBefore)
	b.ReportMetric(float64((cpuTime(b, server)-cpuBefore).Microseconds())/commands, "master-µs/command")
	b.ReportMetric(commands/b.Elapsed().Seconds(), "commands/s")
	_, calls, _ := strings.Cut(master.Admin("INFO", "commandstats").Str, "cmdstat_wait:calls=")
	calls, _, _ = strings.Cut(calls, ",")
	barriers, _ := strconv.ParseFloat(calls, 64) // 0 in an asynchronous group
	b.ReportMetric(barriers/commands, "barriers/command")
}

// BenchmarkReadingFleet has 30 local proxies with one client each, which sends 19 reads to each write without a pause.
func BenchmarkReadingFleet(b *testing.B) {
	for _, version := range []string{"current", "release"} {
		b.Run(version, func(b *testing.B) {
			f := startVersion(b, version)
			var clients []*testbed.Client
			port := f.Bed.Port()
			for k := range 30 {
				clients = append(clients, f.connect(f.addProxyAt(fmt.Sprint(f.Bed.IP(10+k), ":", port), f.password())))
			}
			f.measureMaster(b, clients, 19)
		})
	}
}
