package availability

import (
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	mathrand "math/rand/v2"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/resp"
)

var sizes = flag.String("megabytes", "100,1000", "the sizes of the data set in BenchmarkFaults")
var restartsOnly = flag.Bool("restarts-only", false, "measure only the clean restart of all hosts and the power cut in BenchmarkFaults")
var jsonValues = flag.Bool("json", false, "load JSON documents instead of random bytes in BenchmarkFaults")
var diskSpeed = flag.Int("slow-disks", 0, "limit the disks to that many MB/s and the links to 1 Gbit/s in BenchmarkFaults")

// contender is a group under gosentinel or under Valkey's Sentinel.
type contender struct {
	*site.Machines
	t         testing.TB
	peer      bool
	megabytes int
	app       *workload.Application
	rejected  int // commands of an import that failed
}

// BenchmarkFaults prints a row for each event, size and Sentinel. It needs root, for the servers' disks.
func BenchmarkFaults(b *testing.B) {
	for size := range strings.SplitSeq(*sizes, ",") {
		megabytes, err := strconv.Atoi(size)
		require.NoError(b, err)
		for _, name := range []string{"gosentinel", "valkey"} {
			b.Run(size+"MB/"+name, func(b *testing.B) {
				c := newContender(b, name == "valkey", megabytes)
				if *restartsOnly {
					c.measure("clean restart of all hosts", c.restartAll)
					c.measurePowerCut()
					return
				}
				c.measure("crash", c.crash)
				c.measure("manual failover", c.manualFailover)
				c.measure("rolling restart", c.rollingRestart)
				c.measure("bulk import", c.bulkImport)
				c.measure("hang", c.hang)
				c.measure("clean restart of all hosts", c.restartAll)
				c.measure("full disk", c.fullDisk)
				c.measurePowerCut()
			})
		}
	}
}

func newContender(t testing.TB, peer bool, megabytes int) *contender {
	c := &contender{t: t, peer: peer, megabytes: megabytes}
	// A disk can hold a snapshot, two generations of append-only files and a full sync's file together.
	hardware := site.Hardware{Megabytes: 500 + 4*megabytes}
	c.Machines = site.GenerateMachines(t, fixture.BedOf(t, fixture.Server(t, "valkey-9.1")), site.Options{}, hardware)
	c.launch()
	c.load(megabytes)
	require.Zero(t, c.rejected)
	c.app = workload.Start(c.connect, pace)
	t.Cleanup(c.app.Stop)
	c.settle()
	if *diskSpeed > 0 {
		c.Network.SetQuality(c.Network.Hosts, c.Network.Hosts, netns.Quality{BitsPerSecond: 1e9})
		for _, d := range c.Disks {
			d.Sync()
			d.Limit(*diskSpeed)
		}
	}
	return c
}

func (c *contender) launch() {
	if c.peer {
		launchPeer(c.t, c.Site)
	} else {
		c.Launch()
	}
	c.settle()
}

func (c *contender) connect() (*testbed.Client, error) {
	if c.peer {
		return connectToPeer(c.Site, c.Hosts[0])
	}
	return c.Hosts[0].Connect()
}

// Do lets a testbed.Writer read back what it has written.
func (c *contender) Do(command ...string) (resp.Value, error) {
	master, _ := c.Roles()
	return master.Admin(command...), nil
}

// settle waits until both replicas are in sync and no server is rewriting its file.
func (c *contender) settle() {
	c.Await(func() error {
		linked := 0
		for _, h := range c.Hosts {
			info := h.Info()
			if info["aof_rewrite_in_progress"] != "0" || info["aof_rewrite_scheduled"] != "0" || info["loading"] != "0" {
				return fmt.Errorf("%s is busy", h.Server.Name)
			}
			if info["master_link_status"] == "up" {
				linked++
			}
		}
		if linked != 2 {
			return fmt.Errorf("%d replicas are in sync", linked)
		}
		return nil
	})
	if c.peer {
		awaitPeerSentinels(c.Site)
	} else {
		c.AwaitHealthy()
	}
}

func (c *contender) measure(event string, cause func()) {
	// The workload shows whether any value is wrong, and this writer how many writes are lost.
	ledger := testbed.StartWriter(testbed.WriterOptions{Key: event, Connect: c.connect, Pace: pace})
	defer ledger.Stop()
	require.NoError(c.t, ledger.AwaitProgress(workload.Round, site.Patience))
	begin, syncs := time.Now(), c.FullSyncs()
	c.rejected = 0
	cause()
	c.settle()
	c.awaitService()
	report := c.app.Since(begin)
	ledger.Stop()
	lost, err := ledger.Lost(c)
	require.NoError(c.t, err)
	c.printRow(event, report.LongestPause, report.Errors+c.rejected, len(lost), c.FullSyncs()-syncs)
	if !c.peer {
		require.Empty(c.t, lost)
		require.NoError(c.t, c.app.Verify(site.Patience))
	}
}

func (c *contender) awaitService() {
	require.NoError(c.t, c.app.AwaitProgress(workload.Round, 3*site.Patience))
}

// fillWithJSON writes orders, which the server compresses to about half their size.
func fillWithJSON(values []byte) {
	words := strings.Fields("red green blue shipped pending paid refund north south widget gadget cable adapter express standard")
	word := func() string { return words[mathrand.IntN(len(words))] }
	for len(values) > 0 {
		item := fmt.Sprintf(`{"sku":"%08x","name":"%s %s","quantity":%d,"price":%.2f,"status":"%s"},`,
			mathrand.Uint32(), word(), word(), mathrand.IntN(9), 99*mathrand.Float64(), word())
		values = values[copy(values, item):]
	}
}

// load pipelines values of 1 kB without waiting for replies, as redis-cli --pipe does.
func (c *contender) load(megabytes int) {
	const keysPerMegabyte, valueBytes = 1000, 1000
	client, err := c.connect()
	require.NoError(c.t, err)
	defer client.Close()
	client.Timeout = site.Patience
	go func() {
		values := make([]byte, keysPerMegabyte*valueBytes)
		for batch := range megabytes {
			if *jsonValues {
				fillWithJSON(values)
			} else {
				rand.Read(values)
			}
			commands := make([][]string, keysPerMegabyte)
			for k := range commands {
				commands[k] = []string{"SET", fmt.Sprint("bulk:", batch, ":", k), string(values[k*valueBytes:][:valueBytes])}
			}
			_ = client.SendAll(commands) // the replies show a failure
		}
	}()
	for range megabytes * keysPerMegabyte {
		_, err := client.Receive()
		if err != nil {
			c.rejected++
		}
	}
}

// bulkImport overwrites a quarter of the data set.
func (c *contender) bulkImport() { c.load(c.megabytes / 4) }

func checkPromoted(replicas []*site.Host) error {
	if replicas[0].Info()["role"] != "master" && replicas[1].Info()["role"] != "master" {
		return errors.New("no replica has been promoted")
	}
	return nil
}

// awaitReplacement waits until one of the replicas is the master and the application writes again.
func (c *contender) awaitReplacement(replicas []*site.Host) {
	c.Await(func() error { return checkPromoted(replicas) })
	c.awaitService()
}

func (c *contender) crash() {
	master, replicas := c.Roles()
	master.Crash()
	c.awaitReplacement(replicas)
	c.StartMissing()
}

func (c *contender) hang() {
	master, replicas := c.Roles()
	pid := int(master.Number("process_id"))
	require.NoError(c.t, syscall.Kill(pid, syscall.SIGSTOP))
	c.awaitReplacement(replicas)
	require.NoError(c.t, syscall.Kill(pid, syscall.SIGCONT))
}

func (c *contender) manualFailover() { c.failOver() }

func (c *contender) failOver(options ...string) {
	master, replicas := c.Roles()
	c.requestFailover(master, options...)
	c.Await(func() error { return checkPromoted(replicas) })
	master.AwaitInfo("role", "slave")
}

func (c *contender) requestFailover(master *site.Host, options ...string) {
	user := "admin"
	if c.peer {
		user = ""
	}
	c.Await(func() error {
		_, err := master.Do(master.SentinelAddr, user, append([]string{"SENTINEL", "FAILOVER", site.Name}, options...)...)
		return err
	})
}

// rollingRestart restarts the master last. The peer's operator moves it first, as the supervisor does.
func (c *contender) rollingRestart() {
	master, replicas := c.Roles()
	for _, h := range append(replicas, master) {
		if c.peer && h == master {
			c.failOver("COORDINATED")
			c.settle()
		}
		require.True(c.t, h.Server.Stop(site.Patience))
		c.StartMissing()
		c.settle()
	}
}

func (c *contender) fullDisk() {
	master, replicas := c.Roles()
	c.Await(func() error {
		c.Disks[master].Fill()
		return checkPromoted(replicas)
	})
	c.awaitService()
	c.Disks[master].Free()
	// A replica exits if it cannot write its append-only file.
	c.Await(func() error {
		c.StartMissing()
		if master.Info()["master_link_status"] != "up" {
			return errors.New("the former master has not rejoined")
		}
		return nil
	})
}

func (c *contender) restartAll() {
	c.StopServers()
	for _, h := range c.Hosts {
		require.True(c.t, h.Sentinel.Stop(site.Patience))
	}
	c.StartMissing()
}

// measurePowerCut comes last, because the workload cannot continue after a loss.
func (c *contender) measurePowerCut() {
	ledger := testbed.StartWriter(testbed.WriterOptions{Key: "power cut", Connect: c.connect, Pace: pace})
	c.app.Stop()
	time.Sleep(workload.EverysecLoss)
	syncs := c.FullSyncs()
	c.PowerOff(c.Hosts...)
	ledger.Abort()
	boot := time.Now()
	c.PowerOn(c.Hosts...)
	next := testbed.StartWriter(testbed.WriterOptions{Key: "boot", Connect: c.connect, Pace: pace})
	defer next.Stop()
	require.NoError(c.t, next.AwaitProgress(1, site.Patience))
	pause := time.Since(boot)
	c.settle()
	lost, err := ledger.Lost(c)
	require.NoError(c.t, err)
	c.printRow("power cut", pause, len(next.Failures()), len(lost), c.FullSyncs()-syncs)
	if !c.peer {
		require.NoError(c.t, c.app.Verify(site.Patience))
	}
}

func (c *contender) printRow(event string, pause time.Duration, failures, lost, syncs int) {
	fmt.Printf("| %s | %s | pause %.1f s | %d errors | %d lost | %d full syncs |\n", c.t.Name(), event, pause.Seconds(), failures, lost, syncs)
}
