package outages

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

var (
	cuts = flag.Int("cuts", 1, "the number of power cuts in TestSeededPowerCuts")
	seed = flag.Uint64("seed", 1, "selects their moments")
)

// powerSetup is a kind of group whose power is cut.
type powerSetup struct {
	server      string
	fileSystem  disk.FileSystem
	appendfsync string
}

func TestSeededPowerCuts(t *testing.T) {
	t.Parallel()
	netns.Needs(t)
	var setups []powerSetup
	for _, appendfsync := range []string{"everysec", "always"} {
		for _, server := range []string{"redis", "valkey"} {
			setups = append(setups, powerSetup{server, disk.Ext4, appendfsync}, powerSetup{server, disk.XFS, appendfsync})
		}
	}
	for k, setup := range setups[:min(*cuts, len(setups))] {
		t.Run(fmt.Sprintf("%s-%s-%s", setup.server, setup.fileSystem, setup.appendfsync), func(t *testing.T) {
			t.Parallel()
			options := site.Options{ServerLines: []string{"appendfsync " + setup.appendfsync}}
			m := site.StartMachines(t, fixture.BedOf(t, fixture.Server(t, setup.server)), options, site.Hardware{FileSystem: setup.fileSystem})
			allowed := workload.EverysecLoss
			if setup.appendfsync == "always" {
				allowed = 0
			}
			var returns, losses []time.Duration
			for cut := k; cut < *cuts; cut += len(setups) {
				t.Logf("cut %d of -seed %d", cut, *seed)
				returned, lost := cutPower(t, m, rand.New(rand.NewPCG(*seed, uint64(cut))), allowed)
				returns = append(returns, returned)
				losses = append(losses, lost)
			}
			slices.Sort(returns)
			t.Logf("%s: %d cuts; service after %.1f s (median) and %.1f s (maximum); at most %.2f s lost; %d files trimmed", t.Name(),
				len(returns), returns[len(returns)/2].Seconds(), slices.Max(returns).Seconds(), slices.Max(losses).Seconds(), trimmedFiles(m))
		})
	}
}

func trimmedFiles(m *site.Machines) (n int) {
	for _, h := range m.Hosts {
		n += logged(h, "zero bytes")
	}
	return n
}

// cutPower cuts the power of all hosts under the workload. It returns the time from their boot to the
// first write, and the age at the cut of the oldest lost write.
func cutPower(t *testing.T, m *site.Machines, random *rand.Rand, allowed time.Duration) (returned, lost time.Duration) {
	const pace = 5 * time.Millisecond
	upTo := func(d time.Duration) time.Duration { return time.Duration(random.Int64N(int64(d))) }
	var turn atomic.Int64
	connect := func() (*testbed.Client, error) {
		h := m.Hosts[turn.Add(1)%int64(len(m.Hosts))]
		return h.Dial(h.ProxyAddr, "app", time.Second)
	}
	master, _ := m.Roles()
	master.Admin("FLUSHALL") // the workload needs an empty group
	app := workload.Start(connect, pace)
	defer app.Stop()
	ledger := testbed.StartWriter(testbed.WriterOptions{Key: "ledger", Connect: connect, Pace: pace})
	defer ledger.Stop()
	stopSyncing := syncOtherFiles(m, upTo(time.Second))
	defer stopSyncing()
	require.NoError(t, app.AwaitProgress(workload.Cycle+random.IntN(workload.Cycle), site.Patience))
	durable := app.Checkpoint()
	time.Sleep(allowed)

	// The files and the roles are most fragile while they change, which takes about this long.
	const changeTime = 150 * time.Millisecond
	switch random.IntN(4) {
	case 0:
		t.Log("during a rewrite")
		for _, h := range m.Hosts {
			h.Admin("BGREWRITEAOF")
		}
	case 1:
		t.Log("during a switchover")
		m.Await(func() error {
			_, err := master.Do(master.SentinelAddr, "admin", "SENTINEL", "FAILOVER", site.Name)
			return err
		})
	case 2:
		t.Log("after a full disk")
		stopSyncing() // it would fail too
		fillBriefly(m, master)
		time.Sleep(allowed) // the writes that failed are older than that
	}
	time.Sleep(upTo(changeTime))
	stopSyncing()
	cut := m.PowerOff(m.Hosts...)
	ledger.Stop()
	app.Stop()
	if allowed == 0 {
		durable = app.Checkpoint()
	}

	boot := time.Now()
	m.PowerOn(m.Hosts...)
	m.Await(func() error {
		_, err := master.Do(master.ProxyAddr, "app", "SET", "returned", "yes")
		return err
	})
	returned = time.Since(boot)
	m.AwaitHealthy()
	require.NoError(t, app.VerifyUpTo(durable, site.Patience))
	c, err := master.Connect()
	require.NoError(t, err)
	defer c.Close()
	missing, err := ledger.Lost(c)
	require.NoError(t, err)
	// No loss here exceeds two seconds, and the Sentinels have restarted too, so they cannot be certain of one.
	status, _ := master.Command("status").CombinedOutput()
	require.Equal(t, strings.Count(string(status), "[lost-writes]"), strings.Count(string(status), "may have lost writes"), "%s", status)
	if len(missing) > 0 {
		lost = cut.Sub(missing[0].End)
		require.NotZero(t, allowed, "%d acknowledged writes are lost", len(missing))
		require.LessOrEqual(t, lost, allowed)
	}
	return returned, lost
}

// fillBriefly fills a master's disk until a write to its append-only file fails, frees it, and waits for the repair.
func fillBriefly(m *site.Machines, master *site.Host) {
	const failed, repaired = "has failed to write its append-only file", "no longer uses the append-only file"
	failures, repairs := logged(master, failed), logged(master, repaired)
	awaitRewrite(master) // only a file that a rewrite has begun gets a gap
	m.Await(func() error {
		m.Disks[master].Fill()
		_, _ = master.Do(master.ServerAddr, "admin", "SET", "large", strings.Repeat("x", 6000)) // the server rejects it after the failure
		if master.Server.Running() && logged(master, failed) == failures {
			return errors.New("the supervisor has seen no failed write")
		}
		return nil
	})
	m.Disks[master].Free()
	m.Await(func() error {
		// A server exits on a failed write with appendfsync always, and so does a replica.
		if master.Server.Running() && logged(master, repaired) == repairs {
			return errors.New("the file has not been rewritten")
		}
		return nil
	})
	m.StartMissing()
	m.AwaitHealthy()
}

// syncOtherFiles acts as a program that flushes its log on each disk once a second, after a delay. On
// ext4, that also commits the size of an append-only file whose last bytes are not on the disk.
func syncOtherFiles(m *site.Machines, delay time.Duration) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for wait := delay; ; wait = time.Second {
			select {
			case <-stopped:
				return
			case <-time.After(wait):
			}
			for _, d := range m.Disks {
				log, err := os.OpenFile(filepath.Join(d.Dir, "other.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND|os.O_SYNC, 0o600)
				if err != nil {
					panic(err)
				}
				fmt.Fprintln(log, "a line")
				log.Close()
			}
		}
	}()
	return sync.OnceFunc(func() { stopped <- struct{}{} })
}
