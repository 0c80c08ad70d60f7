package site

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

const (
	// Name is the group's name.
	Name = "mymaster"
	// Patience bounds each wait.
	Patience = 2 * time.Minute
)

// Options describe a group. The zero value is the default of init for three hosts.
type Options struct {
	IPs          []string // by default, three of the Bed's
	NoTLS, Async bool
	Witness      bool     // the last host runs no server
	ServerLines  []string // appended to server.conf
	HostNames    bool     // init gets names instead of IPs; only for Machines
	// DefaultStopTimeout lets a stopping supervisor give up as in production. Otherwise it waits for longer than Patience.
	DefaultStopTimeout bool

	disks []string // the mount points of Machines
}

// Site is a group.
type Site struct {
	Hosts   []*Host // those with a server
	Witness *Host   // nil if there is none
	Bed     *testbed.Bed

	t              testing.TB
	supervisorArgs []string
	localProxies   int // how many have been started
}

// Start generates a group, starts it and waits until it is healthy.
func Start(t testing.TB, bed *testbed.Bed, o Options) *Site {
	s := Generate(t, bed, o)
	s.Launch()
	s.AwaitHealthy()
	return s
}

// Generate runs init and relocates its files.
func Generate(t testing.TB, bed *testbed.Bed, o Options) *Site {
	if o.IPs == nil {
		fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
		o.IPs = []string{bed.IP(1), bed.IP(2), bed.IP(3)}
	}
	s := &Site{Bed: bed, t: t}
	if !o.DefaultStopTimeout {
		s.supervisorArgs = []string{"--stop-timeout", "10m"}
	}
	root := filepath.Join(bed.Dir, "generated")
	server, sentinel, proxy := strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port()), strconv.Itoa(bed.Port())
	// The probe ports are replaced below. These are outside the range of bed.Port, so they equal no other port.
	args := []string{"init", Name, "--dir", root, "--probe-port", "60000", fmt.Sprint("--no-tls=", o.NoTLS),
		"--server-port", server, "--sentinel-port", sentinel, "--proxy-port", proxy}
	if o.Async {
		args = append(args, "--async")
	}
	var addresses []string
	isWitness := func(k int) bool { return o.Witness && k == len(o.IPs)-1 }
	for k, ip := range o.IPs {
		if isWitness(k) {
			args = append(args, "--witness")
		}
		args = append(args, o.initAddress(k))
		if !o.HostNames {
			addresses = append(addresses, o.initAddress(k), ip)
		}
	}
	out, err := exec.Command(bed.Programs.Ours, args...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	for k, ip := range o.IPs {
		h := &Host{
			site: s, IP: ip, Dir: filepath.Join(root, o.initAddress(k)), Data: filepath.Join(bed.Dir, fmt.Sprint("data", k)),
			ServerAddr: ip + ":" + server, SentinelAddr: ip + ":" + sentinel, ProxyAddr: ip + ":" + proxy,
		}
		state := h.Dir
		// Hosts that share a network stack cannot all listen on every address.
		listeners := []string{"listen :", "listen " + ip + ":", "http *", "http 127.0.0.1"}
		if o.disks != nil {
			state = o.disks[k]
			h.Data = filepath.Join(state, "data")
			listeners = nil
		}
		h.SupervisorHTTPPort, h.ProxyHTTPPort, h.SentinelHTTPPort = bed.Port(), bed.Port(), bed.Port()
		require.NoError(t, os.Mkdir(h.Data, 0o700))
		relocate := strings.NewReplacer(slices.Concat([]string{
			"/etc/gosentinel/" + Name, h.Dir, "/var/lib/gosentinel/" + Name, state, "/var/lib/gosentinel-server/" + Name, h.Data,
			":60000", fmt.Sprint(":", h.SupervisorHTTPPort), ":60001", fmt.Sprint(":", h.ProxyHTTPPort), ":60002", fmt.Sprint(":", h.SentinelHTTPPort),
		}, listeners, addresses)...)
		h.relocate(relocate, "sentinel.conf", "profile")
		if !o.NoTLS {
			h.ReissueCertificate(root)
		}
		if isWitness(k) {
			s.Witness = h
			continue
		}
		h.relocate(relocate, "server.conf", "supervisor.conf")
		h.Append("server.conf", o.ServerLines...)
		s.Hosts = append(s.Hosts, h)
	}
	return s
}

// initAddress returns the address under which init knows a host. An IP is a placeholder, because init
// refuses a group of loopback addresses.
func (o Options) initAddress(k int) string {
	if o.HostNames {
		return fmt.Sprintf("db%d.test", k+1)
	}
	return fmt.Sprint("192.0.2.", k+1)
}

func (h *Host) relocate(replacer *strings.Replacer, files ...string) {
	for _, file := range files {
		h.Write(file, replacer.Replace(h.Read(file)))
	}
}

// Launch starts the Sentinels and the supervised servers.
func (s *Site) Launch() {
	programs := s.Bed.Programs
	if s.Witness != nil {
		var err error
		s.Witness.Sentinel, err = s.Bed.Program("witness", programs.Ours, s.Witness.Path("sentinel.conf"))
		require.NoError(s.t, err)
	}
	for k, h := range s.Hosts {
		var err error
		h.Sentinel, err = s.Bed.Program(fmt.Sprint("sentinel", k), h.Argv(programs.Ours, h.Path("sentinel.conf"))...)
		require.NoError(s.t, err)
		supervisor := h.Argv(programs.Ours, "server", "--profile", h.Path("supervisor.conf"))
		server := []string{"--", programs.Redis, h.Path("server.conf"), "--unixsocket", filepath.Join(s.Bed.Dir, fmt.Sprint(k, ".sock"))}
		h.Server, err = s.Bed.Program(fmt.Sprint("server", k), slices.Concat(supervisor, s.supervisorArgs, server)...)
		require.NoError(s.t, err)
	}
}

// Await repeats check until it succeeds, slowly enough for checks that make TLS connections.
func (s *Site) Await(check func() error) {
	s.t.Helper()
	const period = 200 * time.Millisecond
	deadline := time.Now().Add(Patience)
	err := check()
	for err != nil && time.Now().Before(deadline) {
		time.Sleep(period)
		err = check()
	}
	require.NoError(s.t, err)
}

// AwaitHealthy waits until every host is ready and the proxies accept writes.
func (s *Site) AwaitHealthy() {
	s.t.Helper()
	for _, h := range s.Hosts {
		s.Await(func() error {
			out, err := h.Command("ready").CombinedOutput()
			if err != nil {
				return fmt.Errorf("%s: %s", h.IP, out)
			}
			_, err = h.Do(h.ProxyAddr, "app", "DEL", "healthy")
			return err
		})
	}
}

// Roles waits until exactly one running server is a master, and returns it and the other hosts.
func (s *Site) Roles() (master *Host, others []*Host) {
	s.t.Helper()
	s.Await(func() error {
		masters := slices.DeleteFunc(slices.Clone(s.Hosts), func(h *Host) bool { return h.Info()["role"] != "master" })
		if len(masters) != 1 {
			return errors.New("there is no single master")
		}
		master = masters[0]
		return nil
	})
	return master, slices.DeleteFunc(slices.Clone(s.Hosts), func(h *Host) bool { return h == master })
}

// FullSyncs counts the full syncs that all servers have ever begun as replicas.
func (s *Site) FullSyncs() (n int) {
	for _, h := range s.Hosts {
		n += h.FullSyncs()
	}
	return n
}

// StopServers sends SIGTERM to all servers together, and waits until they have exited.
func (s *Site) StopServers() {
	s.t.Helper()
	for _, h := range s.Hosts {
		h.Server.Signal(syscall.SIGTERM)
	}
	for _, h := range s.Hosts {
		require.True(s.t, h.Server.Wait(Patience), "%s has not stopped", h.Server.Name)
	}
}

// StartMissing starts each process that is not running, as a service manager does.
func (s *Site) StartMissing() {
	for _, h := range s.Hosts {
		for _, p := range []*testbed.Process{h.Sentinel, h.Server} {
			if !p.Running() && !h.off {
				require.NoError(s.t, p.Start())
			}
		}
	}
}
