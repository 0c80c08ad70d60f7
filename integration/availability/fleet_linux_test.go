package availability

import (
	"crypto/tls"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

var switchovers = flag.Int("switchovers", 5, "the number of switchovers in each row of BenchmarkApplicationHosts")
var mostHosts = flag.Int("most-hosts", 100, "the number of application hosts in the last row of BenchmarkApplicationHosts")

const (
	masterDown = "+sdown master"

	hostPace = 100 * time.Millisecond
	// settledWrites take 2 s, so that the connections that a proxy opens after writes have resumed are counted too.
	settledWrites = 20

	// mostUnconfined is the largest fleet that leaves the group enough of two cores.
	mostUnconfined = 30

	connectionsPerProxy = 3
	// groupConnections is the allowance for the Sentinels, their embedded proxies, the supervisors, the replicas and the test.
	groupConnections = 35
)

// fleet is a default group from init, and application hosts with one writer each.
type fleet struct {
	contender
	proxies []site.LocalProxy
	writers testbed.Writers
}

// outcome is what an event cost.
type outcome struct {
	master      *site.Host    // after the event
	pause       time.Duration // the longest of any writer
	failures    []testbed.Attempt
	connections int // that the master accepted
	downs       int // how often a Sentinel considered a master down
}

func startFleet(t testing.TB, bed *testbed.Bed, peer bool) *fleet {
	// The hosts are on loopback, because the simulated router of Machines would compete for the CPU.
	f := &fleet{contender: contender{t: t, peer: peer, Machines: &site.Machines{Site: site.Generate(t, bed, site.Options{})}}}
	f.launch()
	return f
}

// grow adds application hosts until there are n.
func (f *fleet) grow(n int) {
	for len(f.writers) < n {
		o := testbed.WriterOptions{Key: fmt.Sprint("host", len(f.writers)), Pace: hostPace}
		if f.peer {
			o.Connect, o.Write = unusedConnection, f.directWrite(o.Key)
		} else {
			proxy := f.StartLocalProxy()
			f.proxies, o.Connect = append(f.proxies, proxy), proxy.Connect
		}
		if n > mostUnconfined {
			f.confineProxies()
		}
		time.Sleep(rand.N(hostPace)) // independent hosts do not write in step
		w := testbed.StartWriter(o)
		f.t.Cleanup(w.Abort)
		f.writers = append(f.writers, w)
	}
	f.awaitWrites()
}

// confineProxies moves all proxies to one core. Real application hosts do not take the group's CPU.
func (f *fleet) confineProxies() {
	var allowed, last unix.CPUSet
	require.NoError(f.t, unix.SchedGetaffinity(0, &allowed))
	for core := 0; allowed.Count() > 0; core++ {
		allowed.Clear(core)
		last.Zero()
		last.Set(core)
	}
	for _, proxy := range f.proxies {
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", proxy.PID))
		require.NoError(f.t, err)
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			_ = unix.SchedSetaffinity(id, &last) // the thread may have ended
		}
	}
}

// unusedConnection is for a writer whose library has its own connections.
func unusedConnection() (*testbed.Client, error) {
	conn, _ := net.Pipe()
	return testbed.NewClient(conn), nil
}

// directWrite writes with a new go-redis client in Sentinel mode, which has its default timeouts and retries.
func (f *fleet) directWrite(key string) func(*testbed.Client, int) (int, error) {
	first := f.Hosts[0]
	o := &redis.FailoverOptions{
		MasterName: site.Name, Username: "app", Password: first.Password("app"),
		TLSConfig: &tls.Config{RootCAs: first.TLS().RootCAs, Certificates: first.TLS().Certificates},
	}
	for _, h := range f.Hosts {
		o.SentinelAddrs = append(o.SentinelAddrs, h.SentinelAddr)
	}
	client := redis.NewFailoverClient(o)
	f.t.Cleanup(func() { client.Close() })
	return func(_ *testbed.Client, number int) (int, error) {
		err := client.RPush(f.t.Context(), key, number).Err()
		if err != nil {
			return 0, err
		}
		return 1, nil
	}
}

func (f *fleet) awaitWrites() {
	require.NoError(f.t, f.writers.AwaitProgress(settledWrites, site.Patience))
}

// logged counts a text in the logs of all Sentinels.
func (f *fleet) logged(text string) (n int) {
	for _, h := range f.Hosts {
		n += strings.Count(h.Sentinel.Tail(1<<30), text)
	}
	return n
}

// observe causes an event and waits until all writers have resumed. Meanwhile it does not
// query the servers, because its own connections would load them and be counted.
func (f *fleet) observe(cause func(master *site.Host)) (o outcome) {
	const accepted = "total_connections_received"
	master, _ := f.Roles()
	before := map[string]int64{} // by run ID, because a restarted server counts from zero
	for _, h := range f.Hosts {
		info := h.AdminInfo()
		before[info["run_id"]] = info.Number(accepted)
	}
	downs, begin := f.logged(masterDown), time.Now()
	cause(master)
	f.awaitWrites()
	end := time.Now()
	o.downs = f.logged(masterDown) - downs
	o.master, _ = f.Roles()
	info := o.master.AdminInfo()
	o.connections = int(info.Number(accepted) - before[info["run_id"]])
	for _, w := range f.writers {
		o.pause = max(o.pause, testbed.LongestPause(w.Attempts(), begin, end))
	}
	o.failures = slices.DeleteFunc(f.writers.Failures(), func(a testbed.Attempt) bool { return a.End.Before(begin) })
	return o
}

// replaceMaster runs cause, and waits until every Sentinel has logged a new master.
func (f *fleet) replaceMaster(cause func()) {
	const switched = "+switch-master"
	want := f.logged(switched) + len(f.Hosts)
	cause()
	f.Await(func() error {
		if f.logged(switched) < want {
			return errors.New("the master has not moved")
		}
		return nil
	})
}

func (f *fleet) switchOver(master *site.Host) {
	f.replaceMaster(func() { f.requestFailover(master, "COORDINATED") })
}

func (f *fleet) requireFewConnections(o outcome) {
	f.t.Logf("the master accepted %d connections with %d proxies", o.connections, len(f.proxies))
	require.LessOrEqual(f.t, o.connections, connectionsPerProxy*len(f.proxies)+groupConnections)
}

func startTestFleet(t *testing.T, hosts int) *fleet {
	t.Parallel()
	f := startFleet(t, fixture.Bed(t), false)
	f.grow(hosts)
	return f
}

func TestProxiesOpenFewConnectionsAfterASwitchover(t *testing.T) {
	f := startTestFleet(t, 8)
	o := f.observe(f.switchOver)
	require.Empty(t, o.failures)
	require.Zero(t, o.downs)
	f.requireFewConnections(o)
}

func TestProxiesOpenFewConnectionsAfterACrash(t *testing.T) {
	tier.Gate(t)
	f := startTestFleet(t, 12)
	f.requireFewConnections(f.observe(func(master *site.Host) { f.replaceMaster(master.Crash) }))
}

// All servers restart, because a master that stops alone is switched over first.
func TestProxiesOpenFewConnectionsAfterARestart(t *testing.T) {
	tier.Gate(t)
	f := startTestFleet(t, 12)
	o := f.observe(func(*site.Host) {
		f.StopServers()
		f.StartMissing()
	})
	// The server starts as a replica, and its promotion closes the connections that it has by then.
	const groupBeforePromotion = 15
	o.connections -= len(f.proxies) + groupBeforePromotion
	f.requireFewConnections(o)
}

// The partition separates the application hosts from the whole group, for less than the proxies' hold.
func TestProxiesOpenFewConnectionsAfterAPartition(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	f := &fleet{contender: contender{t: t, Machines: site.GenerateMachines(t, fixture.Bed(t), site.Options{}, site.Hardware{})}}
	f.launch()
	f.grow(12)
	setLinks := func(state string) {
		for _, stack := range f.Network.Hosts {
			require.NoError(t, stack.Link(state))
		}
	}
	o := f.observe(func(*site.Host) {
		setLinks("down")
		time.Sleep(4 * time.Second) // the length of the fault
		setLinks("up")
	})
	require.Greater(t, o.pause, 4*time.Second)
	require.Zero(t, o.downs)
	f.requireFewConnections(o)
}

// All proxies get their new password together, and then the servers close the connections that have the old one.
func TestProxiesOpenFewConnectionsAfterARotation(t *testing.T) {
	tier.Gate(t)
	const user, password = "local-proxy", "rotated"
	f := startTestFleet(t, 12)
	old := f.Hosts[0].Password(user)
	o := f.observe(func(master *site.Host) {
		for _, h := range f.Hosts {
			h.Admin("ACL", "SETUSER", user, ">"+password)
		}
		for _, proxy := range f.proxies {
			require.NoError(t, proxy.Reload("master-pass "+old, "master-pass "+password))
		}
		f.awaitWrites()
		for _, h := range f.Hosts {
			h.Admin("ACL", "SETUSER", user, "<"+old)
		}
		require.GreaterOrEqual(t, int(master.Admin("CLIENT", "KILL", "USER", user).Int), len(f.proxies))
	})
	require.Empty(t, o.failures)
	require.Zero(t, o.downs)
	f.requireFewConnections(o)
}

func TestSwitchoverKeepsManyBlockedWorkers(t *testing.T) {
	tier.Gate(t)
	const hosts, workers = 10, 2000
	f := startTestFleet(t, hosts)
	replies := make(chan error, workers)
	for k := range workers {
		c, err := f.proxies[k%hosts].Connect()
		require.NoError(t, err)
		t.Cleanup(func() { c.Close() })
		c.Timeout = time.Hour // the waits below limit the test
		go func() {
			_, err := c.Do("BLPOP", "jobs", "0")
			replies <- err
		}()
	}
	awaitBlocked := func(master *site.Host) {
		f.Await(func() error {
			if len(replies) > 0 {
				require.FailNow(t, "a worker has stopped waiting", "%v", <-replies)
			}
			// The field blocked_clients would include the proxies' WAITs.
			blocked := strings.Count(master.Admin("CLIENT", "LIST").Str, "cmd=blpop")
			if blocked != workers {
				return fmt.Errorf("%d workers are blocked on %s", blocked, master.Server.Name)
			}
			return nil
		})
	}
	former, _ := f.Roles()
	awaitBlocked(former)
	downs := f.logged(masterDown)

	master := f.observe(f.switchOver).master
	require.NotEqual(t, former.IP, master.IP)
	awaitBlocked(master)
	master.Admin(append([]string{"RPUSH", "jobs"}, slices.Repeat([]string{"job"}, workers)...)...)
	require.Eventually(t, func() bool { return len(replies) == workers }, site.Patience, hostPace)
	for range workers {
		require.NoError(t, <-replies)
	}
	require.Equal(t, downs, f.logged(masterDown), "a Sentinel has logged %s", masterDown)
}

// BenchmarkApplicationHosts prints what a planned switchover costs as the number of application hosts grows.
// Valkey's Sentinel monitors the same release of Redis.
func BenchmarkApplicationHosts(b *testing.B) {
	logging.Disable() // go-redis logs each change of the master
	programs := fixture.Server(b, "redis-7.0")
	programs.Original = fixture.Server(b, "valkey-9.1").Original
	pauses := map[string]float64{}
	run := func(name string, sizes ...int) {
		b.Run(name, func(b *testing.B) {
			f := startFleet(b, fixture.BedOf(b, programs), name == "valkey")
			for _, hosts := range sizes {
				f.grow(hosts)
				var seconds, connections []float64
				failures, downs := 0, 0
				for range *switchovers {
					f.settle()
					time.Sleep(rand.N(time.Second)) // otherwise each run would meet the same phase of the timers
					o := f.observe(f.switchOver)
					seconds, connections = append(seconds, o.pause.Seconds()), append(connections, float64(o.connections))
					failures, downs = failures+len(o.failures), downs+o.downs
				}
				fmt.Printf("| %s | %d hosts | pause %s s | %d errors | %s connections | %d times down |\n",
					name, hosts, spread("%.2f", seconds), failures, spread("%.0f", connections), downs)
				pauses[fmt.Sprint(name, " with ", hosts)] = slices.Sorted(slices.Values(seconds))[len(seconds)/2]
			}
		})
	}
	run("valkey", 30)
	run("gosentinel", slices.Compact([]int{1, 30, max(30, *mostHosts)})...)
	const ours = "gosentinel with 30"
	for _, other := range []string{"gosentinel with 1", "valkey with 30"} {
		if pauses[ours] > 0 && pauses[other] > 0 {
			fmt.Printf("pause of %s ÷ pause of %s: %.2f\n", ours, other, pauses[ours]/pauses[other])
		}
	}
}
