package site

import (
	"cmp"
	"fmt"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

// Hardware describes each host's disk. The zero value is 512 MB of ext4.
type Hardware struct {
	FileSystem disk.FileSystem
	Megabytes  int
	CanStall   bool
}

// Machines is a group of three hosts on a routed network. Each has a disk for its server's data and
// its Sentinel's state. The test package must use netns.Main.
type Machines struct {
	*Site
	Network *netns.Network
	Disks   map[*Host]*disk.Disk
	DNS     *netns.NameServer // nil without HostNames

	stacks map[*Host]*netns.Host
}

// StartMachines is Start for such a group.
func StartMachines(t testing.TB, bed *testbed.Bed, o Options, hardware Hardware) *Machines {
	m := GenerateMachines(t, bed, o, hardware)
	m.Launch()
	m.AwaitHealthy()
	return m
}

// GenerateMachines is Generate for such a group.
func GenerateMachines(t testing.TB, bed *testbed.Bed, o Options, hardware Hardware) *Machines {
	netns.Needs(t)
	newDisk := disk.New
	if hardware.CanStall {
		newDisk = disk.NewStallable
	}
	disks := make([]*disk.Disk, 3)
	for k := range disks {
		dir := filepath.Join(bed.Dir, fmt.Sprint("disk", k))
		disks[k] = newDisk(t, dir, cmp.Or(hardware.FileSystem, disk.Ext4), cmp.Or(hardware.Megabytes, 512))
		o.disks = append(o.disks, dir)
	}
	network, err := netns.NewRouted(len(disks))
	t.Cleanup(network.Close)
	require.NoError(t, err)
	for _, stack := range network.Hosts {
		o.IPs = append(o.IPs, stack.IP)
	}
	m := &Machines{Site: Generate(t, bed, o), Network: network, Disks: map[*Host]*disk.Disk{}, stacks: map[*Host]*netns.Host{}}
	for k, h := range m.Hosts {
		h.wrapper = network.Hosts[k].Wrapper()
		// Hosts with keepalived have this setting.
		bindAny := h.Argv("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
		require.NoError(t, exec.Command(bindAny[0], bindAny[1:]...).Run())
		m.stacks[h] = network.Hosts[k]
		m.Disks[h] = disks[k]
		disks[k].Sync()
	}
	if o.HostNames {
		m.useNameServer(o)
	}
	return m
}

// useNameServer gives each host its own /etc/resolv.conf and /etc/hosts. Only the host's programs see
// them, because `ip netns exec` creates a mount namespace.
func (m *Machines) useNameServer(o Options) {
	names := map[string]*netns.Host{}
	for k, stack := range m.Network.Hosts {
		names[o.initAddress(k)] = stack
	}
	var err error
	m.DNS, err = m.Network.NewNameServer(names)
	require.NoError(m.t, err)
	m.t.Cleanup(m.DNS.Close)
	// The PATH of Host.Command has no programs.
	mount, err := exec.LookPath("mount")
	require.NoError(m.t, err)
	const script = `"$1" --bind "$2" /etc/resolv.conf && "$1" --bind "$3" /etc/hosts && shift 3 && exec "$@"`
	for _, h := range m.Hosts {
		h.Write("resolv.conf", "nameserver "+m.DNS.IP+"\n")
		h.Write("hosts", "127.0.0.1 localhost\n")
		h.wrapper = h.Argv("/bin/sh", "-c", script, "sh", mount, h.Path("resolv.conf"), h.Path("hosts"))
	}
}

// NameOf returns the name of a host in a group with HostNames.
func (m *Machines) NameOf(h *Host) string { return filepath.Base(h.Dir) }

// ResolveOwnNameToLoopback adds the line that Debian's installer writes to /etc/hosts. Call it before Launch.
func (m *Machines) ResolveOwnNameToLoopback(h *Host) { h.Append("hosts", "127.0.1.1 "+m.NameOf(h)) }

// Stacks returns the hosts as the Network knows them.
func (m *Machines) Stacks(hosts ...*Host) (stacks []*netns.Host) {
	for _, h := range hosts {
		stacks = append(stacks, m.stacks[h])
	}
	return stacks
}

// PowerOff cuts the hosts' power together, and returns the time of the cut. Afterwards the test can
// read and edit what is left on their disks.
func (m *Machines) PowerOff(hosts ...*Host) time.Time {
	var pids []int
	for _, h := range hosts {
		pids = append(pids, testbed.SuspendTree(h.Server.PID())...)
		pids = append(pids, testbed.SuspendTree(h.Sentinel.PID())...)
	}
	cut := time.Now()
	for _, h := range hosts {
		m.Disks[h].CutPower()
	}
	for _, h := range hosts {
		require.NoError(m.t, m.Network.Unplug(m.stacks[h]))
		h.off = true
	}
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // a child can have died with its parent
	}
	for _, h := range hosts {
		h.Server.Kill()
		h.Sentinel.Kill()
		m.Disks[h].Remount()
	}
	return cut
}

// PowerOn boots hosts.
func (m *Machines) PowerOn(hosts ...*Host) {
	for _, h := range hosts {
		require.NoError(m.t, m.Network.Replug(m.stacks[h]))
		h.off = false
	}
	m.StartMissing()
}
