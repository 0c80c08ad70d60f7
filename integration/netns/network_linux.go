package netns

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"golang.org/x/sys/unix"

	"gosentinel/internal/testkit/testbed"
)

// insideVariable marks the second run of the test program, which has
// namespaces of its own.
const insideVariable = "GOSENTINEL_TEST_NAMESPACES"

// again runs this program once more, in network and mount namespaces of its
// own, and returns its exit code. All its files are in one folder, which is
// removed also after Ctrl-C.
func again() (int, error) {
	dir, err := os.MkdirTemp("", "gosentinel-netns-")
	if err != nil {
		return 1, err
	}
	defer os.RemoveAll(dir)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cmd := exec.CommandContext(ctx, "/proc/self/exe", os.Args[1:]...)
	cmd.Env = append(os.Environ(), insideVariable+"=1", "TMPDIR="+dir)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS,
		Pdeathsig:  syscall.SIGKILL,
	}
	if os.Geteuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	// The kernel ties the child to the thread that starts it.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err = cmd.Run()
	if cmd.ProcessState == nil {
		return 1, err
	}
	if code := cmd.ProcessState.ExitCode(); code >= 0 {
		return code, nil
	}
	return 1, nil // a signal ended it
}

// settleIn prepares the namespaces of the second run: a /run of its own for
// the names of `ip netns`, and loopback.
func settleIn() error {
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return fmt.Errorf("make mounts private: %w", err)
	}
	if err := unix.Mount("tmpfs", "/run", "tmpfs", 0, ""); err != nil {
		return fmt.Errorf("mount a /run: %w", err)
	}
	return ip("link set lo up")
}

// ip runs the command ip once.
func ip(args string) error {
	out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("ip %s: %w: %s", args, err, out)
	}
	return nil
}

// Network is a bridge to which hosts are plugged. The test program stands on
// the bridge itself, and no cut is between it and a host.
type Network struct {
	number int
	Hosts  []*Host

	mu      sync.Mutex // guards missing and the cables of the hosts
	gone    map[[2]*Host]bool
	quality map[[2]*Host]Quality // nil unless the network is routed
}

// networks counts those made by this program, so that no two are alike.
var networks atomic.Int32

// Host is one network namespace.
type Host struct {
	name string // of its namespace
	IP   string
	mac  string

	cable io.WriteCloser // lines for `ip -batch`, within the namespace
	shell *exec.Cmd

	tunnel atomic.Pointer[os.File] // to the router, or nil
}

// nowhere is a hardware address that no interface has.
const nowhere = "02:00:00:00:00:ff"

// New makes a bridge with that many hosts.
func New(hosts int) (*Network, error) {
	n := &Network{number: int(networks.Add(1)), gone: map[[2]*Host]bool{}}
	bridge := fmt.Sprintf("bridge%d", n.number)
	if err := n.setup([]string{
		// Without an address of its own, the bridge would change it when a host is unplugged.
		"link add " + bridge + " address 02:00:00:00:00:fe type bridge",
		fmt.Sprintf("addr add %s/24 dev %s", n.address(254), bridge),
		"link set " + bridge + " up",
	}); err != nil {
		return n, err
	}
	for i := 1; i <= hosts; i++ {
		h, err := n.plug(i)
		if err != nil {
			return n, err
		}
		n.Hosts = append(n.Hosts, h)
	}
	return n, nil
}

func (n *Network) address(host int) string { return fmt.Sprintf("10.77.%d.%d", n.number, host) }

func (n *Network) setup(lines []string) error {
	for _, l := range lines {
		if err := ip(l); err != nil {
			return err
		}
	}
	return nil
}

// plug adds a host.
func (n *Network) plug(i int) (*Host, error) {
	h := &Host{
		name: fmt.Sprintf("n%dh%d", n.number, i),
		IP:   n.address(i),
		mac:  fmt.Sprintf("02:00:00:00:%02x:%02x", n.number, i),
	}
	return h, n.connect(h)
}

// connect creates the host's namespace and its link to the bridge.
func (n *Network) connect(h *Host) error {
	end := "v" + h.name
	if err := n.setup([]string{
		"netns add " + h.name,
		fmt.Sprintf("link add %s type veth peer name eth0 address %s netns %s", end, h.mac, h.name),
		fmt.Sprintf("link set %s master bridge%d up", end, n.number),
		fmt.Sprintf("-n %s addr add %s/24 dev eth0", h.name, h.IP),
		fmt.Sprintf("-n %s link set eth0 up", h.name),
		fmt.Sprintf("-n %s link set lo up", h.name),
	}); err != nil {
		return err
	}
	h.shell = exec.Command("ip", "-n", h.name, "-force", "-batch", "-")
	h.shell.Stderr = os.Stderr
	cable, err := h.shell.StdinPipe()
	if err != nil {
		return err
	}
	h.cable = cable
	return h.shell.Start()
}

// Cut loses every packet from a host of one list to a host of the other. With
// nothing before, it takes effect within a millisecond, silently: senders get
// no error.
func (n *Network) Cut(from, to []*Host) error { return n.set(from, to, true) }

// CheckCut returns an error until a Cut from h to another host has taken effect, which can take long on a busy machine.
func (h *Host) CheckCut(to *Host) error {
	if h.tunnel.Load() != nil {
		return nil // the router applies a cut before Cut returns, and uses no neighbor entries
	}
	out, err := exec.Command("ip", "-n", h.name, "neigh", "show", to.IP).Output()
	if err != nil || strings.Contains(string(out), nowhere) {
		return err
	}
	return fmt.Errorf("%s still reaches %s", h.IP, to.IP)
}

// Split cuts both ways.
func (n *Network) Split(a, b []*Host) error {
	if err := n.Cut(a, b); err != nil {
		return err
	}
	return n.Cut(b, a)
}

// Rejoin ends the partition between two lists of hosts, in both directions.
func (n *Network) Rejoin(a, b []*Host) error {
	err := n.set(a, b, false)
	if err != nil {
		return err
	}
	return n.set(b, a, false)
}

// Heal ends all cuts.
func (n *Network) Heal() error { return n.set(n.Hosts, n.Hosts, false) }

// set has every host of from send what is for a host of to into the void, or
// to it again: a neighbour's hardware address decides.
func (n *Network) set(from, to []*Host, gone bool) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, a := range from {
		var lines strings.Builder
		for _, b := range to {
			if a == b || n.gone[[2]*Host{a, b}] == gone {
				continue
			}
			n.gone[[2]*Host{a, b}] = gone
			mac := b.mac
			if gone {
				mac = nowhere
			}
			fmt.Fprintf(&lines, "neigh replace %s lladdr %s dev eth0 nud permanent\n", b.IP, mac)
		}
		if n.quality != nil {
			continue // the router drops the packets
		}
		if _, err := io.WriteString(a.cable, lines.String()); err != nil {
			return fmt.Errorf("cut at %s: %w", a.name, err)
		}
	}
	return nil
}

// Rest are the hosts of the network but those.
func (n *Network) Rest(but ...*Host) []*Host {
	var out []*Host
next:
	for _, h := range n.Hosts {
		for _, b := range but {
			if h == b {
				continue next
			}
		}
		out = append(out, h)
	}
	return out
}

// Close removes everything.
func (n *Network) Close() {
	for _, h := range n.Hosts {
		_ = n.Unplug(h) // it can be unplugged already
	}
	ip(fmt.Sprintf("link del bridge%d", n.number))
}

// Within runs f on a thread that is in the host's namespace: sockets that it
// makes are the host's.
func (h *Host) Within(f func()) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with us
		ns, err := os.Open(filepath.Join("/run/netns", h.name))
		if err == nil {
			err = unix.Setns(int(ns.Fd()), unix.CLONE_NEWNET)
			ns.Close()
		}
		if err != nil {
			result <- fmt.Errorf("enter %s: %w", h.name, err)
			return
		}
		f()
		result <- nil
	}()
	return <-result
}

// Link sets the host's bridge port "up" or "down". Down isolates it from the test program too.
func (h *Host) Link(state string) error { return ip("link set v" + h.name + " " + state) }

// Places are the hosts, for a Redis Cluster.
func (n *Network) Places() (all []testbed.Place) {
	for _, h := range n.Hosts {
		all = append(all, testbed.Place{IP: h.IP, Wrapper: h.Wrapper()})
	}
	return all
}

// Wrapper is the command that runs a program on the host.
func (h *Host) Wrapper() []string { return []string{"ip", "netns", "exec", h.name} }
