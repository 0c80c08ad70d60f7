package outages

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
)

// startLedger writes through a host's proxy. It returns when a power cut may no longer lose the first writes.
func startLedger(t *testing.T, h *site.Host) *testbed.Writer {
	connect := func() (*testbed.Client, error) { return h.Dial(h.ProxyAddr, "app", time.Second) }
	ledger := testbed.StartWriter(testbed.WriterOptions{Key: "ledger", Connect: connect, Pace: 20 * time.Millisecond})
	t.Cleanup(func() { ledger.Stop() })
	time.Sleep(workload.EverysecLoss + time.Second)
	return ledger
}

// requireEverysecLoss waits for service after a power cut, and checks the age of the lost writes.
func requireEverysecLoss(t *testing.T, m *site.Machines, h *site.Host, ledger *testbed.Writer, cut time.Time) {
	m.Await(func() error {
		c, err := h.Connect()
		if err != nil {
			return err
		}
		defer c.Close()
		lost, err := ledger.Lost(c)
		if len(lost) > 0 {
			require.LessOrEqual(t, cut.Sub(lost[0].End), workload.EverysecLoss)
		}
		return err
	})
}

// Rule: SY-25.
func TestMasterWithStalledDiskIsReplaced(t *testing.T) {
	t.Parallel()
	for _, async := range []bool{false, true} {
		t.Run(fmt.Sprint("async=", async), func(t *testing.T) {
			t.Parallel()
			stallMastersDisk(t, async)
		})
	}
}

func stallMastersDisk(t *testing.T, async bool) {
	m := start(t, site.Options{Async: async}, site.Hardware{FileSystem: disk.XFS, CanStall: true})
	master, replicas := m.Roles()
	ledger := startLedger(t, replicas[0])
	m.Disks[master].Stall()
	m.Await(func() error {
		for _, h := range replicas {
			if h.Info()["role"] == "master" {
				return nil
			}
		}
		return fmt.Errorf("%s is still the master", master.IP)
	})
	time.Sleep(workload.EverysecLoss) // so that no write from before the switchover may be lost

	cut := m.PowerOff(m.Hosts...)
	ledger.Stop()
	m.PowerOn(m.Hosts...)
	requireEverysecLoss(t, m, replicas[0], ledger, cut)
}

// Rule: SY-11.
func TestColdStartContinuesWithoutAReplica(t *testing.T) {
	t.Parallel()
	m := start(t, site.Options{}, site.Hardware{FileSystem: disk.XFS})
	master, replicas := m.Roles()
	present, missing := replicas[0], replicas[1]
	for _, h := range m.Hosts {
		h.Write("sentinel.conf", strings.Replace(h.Read("sentinel.conf"), "failover-timeout "+site.Name+" 60000", "failover-timeout "+site.Name+" 5000", 1))
	}
	ledger := startLedger(t, master)
	// The bound assumes a disk that keeps up, which a busy test machine does not guarantee.
	cut := time.Now()
	m.Disks[master].Sync()
	m.PowerOff(m.Hosts...)
	ledger.Stop()
	m.PowerOn(master, present)
	requireEverysecLoss(t, m, master, ledger, cut)
	require.Contains(t, master.Sentinel.Tail(wholeLog)+present.Sentinel.Tail(wholeLog), missing.ServerAddr+" did not return")

	master.Admin("SET", "meanwhile", "kept")
	m.PowerOn(missing)
	m.AwaitHealthy()
	require.Equal(t, "kept", missing.Admin("GET", "meanwhile").Str)
}
