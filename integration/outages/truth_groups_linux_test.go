package outages

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/disk"
	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// faultyGroup has three hosts with a server and a Sentinel each. The views are those of the first.
type faultyGroup struct {
	*views
	kind          kind
	hosts         []*faultyHost
	machines      *site.Machines      // only for a group from init
	sentinels     []*testbed.Sentinel // only if it is self-managed
	afterRepair   func()              // undoes the set-up of a fault; nil if there is none
	adminPassword string
	designChecks  string     // further checks of doctor to skip, each after a comma
	keys          []string   // one of each shard
	writing       sync.Mutex // held during each write of the background workload
}

type faultyHost struct {
	t                    *testing.T
	group                *faultyGroup
	ip, address, dataDir string
	server, sentinel     *testbed.Process // nil on a host with systemd
	disk                 *disk.Disk
	do                   func(command ...string) (resp.Value, error)
	// write writes to every shard as an application does that uses this host's proxy or Sentinel.
	write                              func() error
	killServer, killSentinel, powerOff func()
	undo                               func() // ends a fault whose step is no command

	// A self-managed host lacks the remaining fields.
	sentinelAddress, proxyAddress string
	generatedDir                  string // what init wrote for the host
	configDir, stateDir           string // as shell sees them
	stack                         *netns.Host
	tls                           *tls.Config
	shell                         func(command string) string
	systemctl                     func(verb string, units ...string)

	mu      sync.Mutex
	clients []*testbed.Client // that fill the proxy
}

// setup is what a fault needs before the group starts.
type setup struct {
	offsetClock bool // run fixture.OffsetClockBinary
	smallProxy  bool // limit each proxy to smallProxyClients
}

const smallProxyClients = 16

func (s setup) bed(t *testing.T) *testbed.Bed {
	programs := fixture.Programs
	if s.offsetClock {
		programs.Ours = fixture.OffsetClockBinary(t)
	}
	return fixture.BedOf(t, programs)
}

func (s setup) sentinelLine() string {
	if !s.smallProxy {
		return ""
	}
	return fmt.Sprint("#gosentinel proxy app max-clients ", smallProxyClients)
}

const (
	selfManagedPassword = "secret"
	sentinelUnit        = "gosentinel@" + site.Name
	serverUnit          = "gosentinel-server@" + site.Name
	// writeTimeout is how long the workload waits for a reply.
	writeTimeout = 2 * time.Second
)

func startSelfManaged(t *testing.T, s setup) *faultyGroup {
	bed := s.bed(t)
	g := &faultyGroup{kind: selfManaged, adminPassword: selfManagedPassword, designChecks: ",few-sentinels,no-candidate,even-sentinels,quorum-setting"}
	var servers []*testbed.Redis
	var targets []string
	port := bed.Port()
	for k := range 3 {
		options := testbed.RedisOptions{Host: bed.IP(k + 1), Lines: []string{"replica-announce-ip " + bed.IP(k+1)}}
		if k > 0 {
			options.Master = servers[0]
		}
		server, err := bed.Redis(fmt.Sprint("redis", k), options)
		require.NoError(t, err)
		servers, targets = append(servers, server), append(targets, fmt.Sprint(server.Host, ":", port))
		sentinel, err := bed.Sentinel(fmt.Sprint("sentinel", k), testbed.SentinelOptions{Host: server.Host, Lines: []string{
			fmt.Sprintf("sentinel monitor %s %s %d 2", site.Name, servers[0].Host, servers[0].Port), "sentinel down-after-milliseconds " + site.Name + " 3000",
			"sentinel announce-ip " + server.Host, "#gosentinel http " + targets[k],
			"user viewer on >" + selfManagedPassword + " +@all &*", "user admin on >" + selfManagedPassword + " +@all &*",
		}})
		require.NoError(t, err)
		g.sentinels = append(g.sentinels, sentinel)
		_, err = sentinel.Do("SENTINEL", "DEBUG", "info-period", "1000")
		require.NoError(t, err)
		h := &faultyHost{
			t: t, group: g, ip: server.Host, address: server.Addr(), dataDir: filepath.Dir(server.Conf), server: server.Process, sentinel: sentinel.Process,
			do: server.Do, killServer: server.Kill, killSentinel: sentinel.Kill,
		}
		h.powerOff = h.kill
		h.write = func() error {
			address, err := sentinel.Master(site.Name)
			if err == nil {
				_, err = testbed.Do(address, "", "INCR", "counter")
			}
			return err
		}
		g.hosts = append(g.hosts, h)
	}
	g.views = openViews(t, bed, fixture.WithoutDelays(t, alertRules), g.sentinels[0].Addr(), selfManagedPassword, targets)
	return g
}

// startFromInit starts the default group on hosts without systemd.
func startFromInit(t *testing.T, s setup) *faultyGroup {
	m := site.GenerateMachines(t, s.bed(t), site.Options{}, site.Hardware{FileSystem: disk.Ext4})
	for _, h := range m.Hosts {
		h.Append("sentinel.conf", s.sentinelLine())
	}
	m.Launch()
	m.AwaitHealthy()
	g := &faultyGroup{kind: fromInit, machines: m, keys: []string{"padding"}}
	var targets []string
	for _, host := range m.Hosts {
		targets = append(targets, fmt.Sprint(host.IP, ":", host.SentinelHTTPPort))
		h := &faultyHost{
			ip: host.IP, address: host.ServerAddr, sentinelAddress: host.SentinelAddr, proxyAddress: host.ProxyAddr,
			generatedDir: host.Dir, configDir: host.Dir, stateDir: m.Disks[host].Dir, stack: m.Stacks(host)[0],
			server: host.Server, sentinel: host.Sentinel, disk: m.Disks[host],
			killServer: host.Crash, killSentinel: host.Sentinel.Kill, powerOff: func() { m.PowerOff(host) },
		}
		h.systemctl = h.controlProcesses
		h.shell = func(command string) string {
			out, err := exec.Command("sh", "-ec", command).CombinedOutput()
			require.NoError(t, err, "%s: %s", command, out)
			return string(out)
		}
		g.addGeneratedHost(t, h)
	}
	g.openGeneratedViews(t, m.Bed, targets)
	return g
}

// controlProcesses stands in for systemctl. It acts on exactly the units that are named.
func (h *faultyHost) controlProcesses(verb string, units ...string) {
	for _, unit := range units {
		p := map[string]*testbed.Process{sentinelUnit: h.sentinel, serverUnit: h.server}[unit]
		require.NotNil(h.t, p, "host %s has no unit %s", h.ip, unit)
		if verb != "start" && p.Running() {
			if verb == "stop" || verb == "restart" {
				p.Signal(syscall.SIGTERM)
			} else {
				p.Kill() // Restart=always then starts it
			}
			require.True(h.t, p.Wait(viewPatience), "systemctl %s %s still waits for the process after %v", verb, unit, viewPatience)
		}
		if verb != "stop" && !p.Running() {
			require.NoError(h.t, p.Start())
		}
	}
}

// startCluster installs a cluster of three shards with init and apply, on hosts with systemd.
// Each host runs two nodes, of which one takes the part of the host's server.
func startCluster(t *testing.T, s setup) *faultyGroup {
	bed := s.bed(t)
	hosts := systemd.New(t, bed, 3)
	var ips, targets []string
	for _, host := range hosts.Hosts {
		ips, targets = append(ips, host.IP), append(targets, host.IP+":16381")
	}
	hosts.Run("gosentinel init "+site.Name+" --shards 3 "+strings.Join(ips, " "),
		fmt.Sprintf("echo '%s' >>%s/sentinel.conf", s.sentinelLine(), site.Name), "gosentinel apply "+site.Name)
	g := &faultyGroup{kind: cluster, keys: []string{"b", "c", "a"}} // slots 3300, 7365 and 15495
	// As in a group, the first host has the master and the last host its replica.
	for _, node := range []struct{ host, shard int }{{0, 1}, {2, 2}, {1, 1}} {
		host := hosts.Hosts[node.host]
		h := &faultyHost{
			ip: host.IP, address: fmt.Sprint(host.IP, ":", 7000+node.shard), sentinelAddress: host.IP + ":26379", proxyAddress: host.IP + ":6380",
			generatedDir: filepath.Join(bed.Dir, site.Name, host.IP), configDir: "/etc/gosentinel/" + site.Name, stateDir: "/var/lib/gosentinel/" + site.Name,
			stack: host.Host, shell: host.Run, powerOff: host.CutPower,
		}
		h.systemctl = func(verb string, units ...string) { host.Run("systemctl " + verb + " " + strings.Join(units, " ")) }
		// systemd would restart a killed process.
		h.killServer = func() { h.systemctl("stop", fmt.Sprint(serverUnit, ".s", node.shard)) }
		h.killSentinel = func() { h.systemctl("stop", sentinelUnit) }
		g.addGeneratedHost(t, h)
	}
	g.openGeneratedViews(t, bed, targets)
	return g
}

// addGeneratedHost completes a host from the files that init wrote for it.
func (g *faultyGroup) addGeneratedHost(t *testing.T, h *faultyHost) {
	h.t, h.group, h.write = t, g, h.writeThroughProxy
	own, err := tls.X509KeyPair([]byte(h.generated("tls.crt")), []byte(h.generated("tls.key")))
	require.NoError(t, err)
	h.tls = &tls.Config{Certificates: []tls.Certificate{own}, RootCAs: x509.NewCertPool(), ServerName: h.ip}
	require.True(t, h.tls.RootCAs.AppendCertsFromPEM([]byte(h.generated("ca.crt"))))
	h.do = func(command ...string) (resp.Value, error) { return h.doAt(h.address, command...) }
	g.hosts = append(g.hosts, h)
}

func (g *faultyGroup) openGeneratedViews(t *testing.T, bed *testbed.Bed, targets []string) {
	first := g.hosts[0]
	g.adminPassword = first.password("admin")
	g.views = openTLSViews(t, bed, fixture.WithoutDelays(t, alertRules), first.sentinelAddress, first.password("viewer"), filepath.Join(first.generatedDir, "ca.crt"), targets)
}

func (h *faultyHost) generated(file string) string {
	text, err := os.ReadFile(filepath.Join(h.generatedDir, file))
	require.NoError(h.t, err)
	return string(text)
}

func (h *faultyHost) password(user string) string {
	return strings.Fields(h.generated(user + ".pass"))[0]
}

func (h *faultyHost) dial(address, user string, timeout time.Duration) (*testbed.Client, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{Timeout: timeout}, "tcp", address, h.tls)
	if err != nil {
		return nil, err
	}
	c := testbed.NewClient(conn)
	c.Timeout = timeout
	err = c.Login(user, h.password(user))
	if err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

// adminTimeout bounds the test's own commands, some of which go to a hung server.
const adminTimeout = 10 * time.Second

func (h *faultyHost) doAt(address string, command ...string) (resp.Value, error) {
	c, err := h.dial(address, "admin", adminTimeout)
	if err != nil {
		return resp.Value{}, err
	}
	defer c.Close()
	return c.Do(command...)
}

// writeThroughProxy uses a new connection, unless the proxy is full. A full proxy still serves the clients that it has.
func (h *faultyHost) writeThroughProxy() error {
	h.mu.Lock()
	if len(h.clients) > 0 {
		defer h.mu.Unlock()
		err := h.group.setKeys(h.clients[0])
		if err != nil {
			// An application replaces a connection that has failed.
			h.clients[0].Close()
			c, dialErr := h.dial(h.proxyAddress, "app", writeTimeout)
			if dialErr == nil {
				h.clients[0] = c
			}
		}
		return err
	}
	h.mu.Unlock()
	c, err := h.dial(h.proxyAddress, "app", writeTimeout)
	if err != nil {
		return err
	}
	defer c.Close()
	return h.group.setKeys(c)
}

func (g *faultyGroup) setKeys(c *testbed.Client) error {
	for _, key := range g.keys {
		_, err := c.Do("SET", key, strings.Repeat("x", 9000))
		if err != nil {
			return err
		}
	}
	return nil
}

// writeEverywhere writes through all hosts concurrently, and returns the errors of those that failed.
func (g *faultyGroup) writeEverywhere() map[*faultyHost]error {
	errs := make([]error, len(g.hosts))
	var writers sync.WaitGroup
	for k, h := range g.hosts {
		writers.Go(func() { errs[k] = h.write() })
	}
	writers.Wait()
	failed := map[*faultyHost]error{}
	for k, err := range errs {
		if err != nil {
			failed[g.hosts[k]] = fmt.Errorf("write through %s: %w", g.hosts[k].ip, err)
		}
	}
	return failed
}

// write succeeds if a write through any host does.
func (g *faultyGroup) write() error {
	failed := g.writeEverywhere()
	if len(failed) < len(g.hosts) {
		return nil
	}
	return errors.Join(failed[g.hosts[0]], failed[g.hosts[1]], failed[g.hosts[2]])
}

// startWorkload writes until the test ends. Sentinels and proxies learn of some failures only while clients write.
func (g *faultyGroup) startWorkload() {
	var workload sync.WaitGroup
	g.t.Cleanup(workload.Wait)
	workload.Go(func() {
		for g.t.Context().Err() == nil {
			g.writing.Lock()
			g.writeEverywhere()
			g.writing.Unlock()
			time.Sleep(300 * time.Millisecond)
		}
	})
}

// runPrinted runs the arguments of a printed command through a shell, as an operator would paste them.
func (g *faultyGroup) runPrinted(arguments string) error {
	cmd := exec.Command("sh", "-c", `"$0" `+arguments, fixture.Programs.Ours)
	cmd.Env = append(os.Environ(), "REDISCLI_AUTH="+g.adminPassword)
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", arguments, err, out)
	}
	return nil
}

func (g *faultyGroup) runAsAdmin(arguments string) error {
	if g.caFile != "" {
		arguments += " --tls --cacert " + g.caFile
	}
	return g.runPrinted(arguments + " --profile none --user admin --sentinel " + g.sentinel)
}

func (h *faultyHost) isMaster() bool {
	info, err := h.do("INFO", "replication")
	return err == nil && strings.Contains(info.Str, "role:master")
}

// masterHost first moves the master to the host whose views are open, which stays reachable.
func (g *faultyGroup) masterHost() []*faultyHost {
	fixture.Until(g.t, site.Patience, func() error {
		if g.hosts[0].isMaster() && !g.hosts[1].isMaster() && !g.hosts[2].isMaster() {
			return nil
		}
		err := g.runAsAdmin("failover " + site.Name + " --coordinated --yes --to " + g.hosts[0].address)
		return errors.Join(err, errors.New("the master is on another host"))
	})
	g.await(verdict{}, g.checkStatus)
	return g.hosts[:1]
}

func (g *faultyGroup) bothReplicas() []*faultyHost {
	g.masterHost()
	return g.hosts[1:]
}

func (g *faultyGroup) oneReplica() []*faultyHost { return g.bothReplicas()[1:] }

func (g *faultyGroup) otherReplica() []*faultyHost { return g.bothReplicas()[:1] }

func (g *faultyGroup) allHosts() []*faultyHost {
	g.masterHost()
	return g.hosts
}

func (h *faultyHost) admin(command ...string) {
	_, err := h.do(command...)
	require.NoError(h.t, err)
}

func (h *faultyHost) kill() {
	h.killServer()
	h.killSentinel()
}

// start starts the host's missing processes.
func (h *faultyHost) start() {
	if h.group.kind == cluster {
		h.systemctl("start", "multi-user.target")
		return
	}
	for _, p := range []*testbed.Process{h.sentinel, h.server} {
		if !p.Running() {
			require.NoError(h.t, p.Start())
		}
	}
}
