package differential

import (
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
)

const (
	hostCount = 3
	// restartDelay is the RestartSec of the systemd units.
	restartDelay = time.Second
	// stopLimit exceeds the supervisor's stop-timeout.
	stopLimit = 3 * time.Minute
)

func needsDisks(t *testing.T) {
	t.Helper()
	fixture.Needs(t, unix.Access("/dev/loop-control", unix.W_OK) == nil, "root and loop devices")
	_, err := exec.LookPath("mkfs.ext4")
	fixture.Needs(t, err == nil, "mkfs.ext4")
}

// runScope collects the cleanups of one run, which would otherwise keep its loop devices until all seeds have ended.
type runScope struct {
	testing.TB
	cleanups []func()
}

func (s *runScope) Cleanup(f func()) { s.cleanups = append(s.cleanups, f) }

func (s *runScope) end() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
}

// idleNetworks are reused, because a test program can create only 255. Their hosts are unplugged.
var idleNetworks = make(chan *netns.Network, 255)

func takeNetwork() (*netns.Network, error) {
	select {
	case network := <-idleNetworks:
		return network, concurrently(network.Hosts, network.Replug)
	default:
		return netns.NewRouted(hostCount)
	}
}

// host is a machine with a network stack, a disk and a service manager.
type host struct {
	*netns.Host
	network   *netns.Network
	disk      *disk.Disk
	configDir string
	unplugged bool

	mu       sync.Mutex // protects the fields below, and the services
	services []*service // in the order of their start
	isUp     bool       // services that exit are restarted
}

// service is a process that its host restarts.
type service struct {
	*testbed.Process
	isSentinel bool
	group      int       // the process group of its latest start
	exited     time.Time // zero while it runs
	isStopping bool      // it has received SIGTERM
}

func (h *host) addService(bed *testbed.Bed, name string, isSentinel bool, argv ...string) (*service, error) {
	p, err := bed.Program(name, slices.Concat(h.Wrapper(), argv)...)
	if err != nil {
		return nil, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	s := &service{Process: p, isSentinel: isSentinel, group: p.PID()}
	h.services = append(h.services, s)
	return s, nil
}

func (s *service) start() error {
	err := s.Start()
	s.group, s.exited, s.isStopping = s.PID(), time.Time{}, false
	return err
}

// restartExited acts as systemd does with Restart=always and KillMode=mixed.
func (h *host) restartExited() (err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.services {
		switch {
		case s.Running():
		case s.exited.IsZero():
			s.exited = time.Now()
			if s.group != 0 {
				_ = syscall.Kill(-s.group, syscall.SIGKILL) // usually no child is left
			}
		case h.isUp && time.Since(s.exited) >= restartDelay:
			err = errors.Join(err, s.start())
		}
	}
	return err
}

// terminate sends SIGTERM to a service, and does not wait for it.
func (h *host) terminate(s *service) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.isStopping = true
	s.Signal(syscall.SIGTERM)
}

// servicesRun returns an error if a service has exited, or is about to.
func (h *host) servicesRun() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.services {
		if !s.Running() || s.isStopping {
			return fmt.Errorf("%s is restarting", s.Name)
		}
	}
	return nil
}

func (h *host) stopRestarting() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isUp = false
}

// shutDown stops the nodes before the Sentinel, which may have to move their masters.
func (h *host) shutDown() error {
	h.stopRestarting()
	for _, sentinels := range []bool{false, true} {
		stopping := slices.DeleteFunc(slices.Clone(h.services), func(s *service) bool { return s.isSentinel != sentinels })
		for _, s := range stopping {
			h.terminate(s)
		}
		for _, s := range stopping {
			if !s.Wait(stopLimit) {
				return fmt.Errorf("%s has not stopped within %v", s.Name, stopLimit)
			}
		}
	}
	h.disk.Sync()
	return nil
}

func (h *host) boot() error {
	if h.unplugged {
		if err := h.network.Replug(h.Host); err != nil {
			return err
		}
		h.unplugged = false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.isUp = true
	for _, s := range h.services {
		if err := s.start(); err != nil {
			return err
		}
	}
	return nil
}

// powerOff ends the hosts together. They send no further packet, and lose what they have not synced.
func powerOff(hosts []*host) error {
	var pids []int
	for _, h := range hosts {
		h.stopRestarting()
		for _, s := range h.services {
			pids = append(pids, testbed.SuspendTree(s.PID())...)
		}
	}
	err := concurrently(hosts, func(h *host) error {
		h.disk.CutPower()
		h.unplugged = true
		return h.network.Unplug(h.Host)
	})
	killAll(pids)
	return errors.Join(err, concurrently(hosts, func(h *host) error {
		for _, s := range h.services {
			s.Wait(patience)
		}
		return nil
	}))
}

func killAll(pids []int) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL) // a child can have died with its parent
	}
}

// fillDisk keeps the disk full, as a growing log does.
func (h *host) fillDisk(lasts time.Duration) {
	for end := time.Now().Add(lasts); time.Now().Before(end); time.Sleep(pollPeriod / 2) {
		h.disk.Fill()
	}
	h.disk.Free()
}
