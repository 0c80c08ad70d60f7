package clients

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/systemd"
	"gosentinel/internal/testkit/testbed"
)

// databases is enough for a new one at each start of a framework.
const databases = "databases 256"

// group is three hosts, numbered from 0, with a server and a Sentinel each.
type group interface {
	// endpoint returns the address of a path for an application with a unique name.
	endpoint(p path, name string) endpoint
	// settle waits until all members run and agree on the master, and returns its host.
	settle() (master int)
	// master returns the host that the first running Sentinel names.
	master() int

	failBackTo(host int)
	switchOver()
	failOverFrom(host int)
	restartServer(host int)
	restartAll()
	// signal sends SIGKILL, SIGSTOP or SIGCONT to a server.
	signal(host int, s syscall.Signal)
}

// poweredGroup is a group whose hosts are machines. Only one of them can be without power.
type poweredGroup interface {
	// cutPower stops a host without a packet.
	cutPower(host int)
	restorePower()
}

func awaitOtherMaster(t *testing.T, g group, old int) {
	t.Helper()
	fixture.Until(t, patience, func() error {
		if g.master() == old {
			return fmt.Errorf("host %d is still the master", old)
		}
		return nil
	})
}

// selfManaged is an asynchronous group with the timeouts of init. With isPeer, it runs the server's
// own Sentinel, and does for each event what an operator of that Sentinel would.
type selfManaged struct {
	*testbed.Cluster
	t   *testing.T
	bed *testbed.Bed
	plan
	proxy         string
	externalAddrs []string
}

func startSelfManaged(t *testing.T, bed *testbed.Bed, p plan) *selfManaged {
	fixture.Needs(t, bed.HasNetwork(), "127.0.0.0/8")
	g := &selfManaged{Cluster: &testbed.Cluster{Name: masterName}, t: t, bed: bed, plan: p}
	// Each process also listens on a second IP, which stands for its address outside the network.
	inside, outside := func(k int) string { return bed.IP(1 + k) }, func(k int) string { return bed.IP(11 + k) }
	serverPort, sentinelPort, externalPort := bed.Port(), bed.Port(), bed.Port()
	kind, own := testbed.Ours, []string{"#gosentinel refused-after mymaster 200ms", fmt.Sprint("#gosentinel external-port ", externalPort)}
	mapped, readOnly := fmt.Sprint("127.0.0.1:", bed.Port()), fmt.Sprint("127.0.0.1:", bed.Port())
	if p.mapsToProxy {
		own = append(own, "#gosentinel external-replica-address "+readOnly)
	}
	for k := range 3 {
		o := testbed.RedisOptions{Host: inside(k), Bind: inside(k) + " " + outside(k), Port: serverPort,
			Lines: []string{"protected-mode no", "replica-announce-ip " + inside(k), databases}}
		if k > 0 {
			o.Master = g.Redis[0]
		}
		server, err := bed.Redis(fmt.Sprint("server", k), o)
		require.NoError(t, err)
		g.Redis = append(g.Redis, server)
		g.externalAddrs = append(g.externalAddrs, fmt.Sprint(outside(k), ":", externalPort))
		mapping := inside(k) + " " + outside(k)
		if p.mapsToProxy {
			mapping = server.Addr() + " " + mapped
		}
		own = append(own, "#gosentinel external-address "+mapping,
			fmt.Sprint("#gosentinel external-address ", inside(k), ":", sentinelPort, " ", g.externalAddrs[k]))
	}
	if g.isPeer {
		fixture.NeedsOriginal(t)
		kind, own = testbed.Original, nil
	}
	for k := range 3 {
		s, err := bed.Sentinel(fmt.Sprint("sentinel", k), testbed.SentinelOptions{
			Kind: kind, Host: inside(k), Bind: inside(k) + " " + outside(k), Port: sentinelPort,
			Lines: append([]string{
				"protected-mode no", "sentinel announce-ip " + inside(k), fmt.Sprintf("sentinel monitor mymaster %s %d 2", inside(0), serverPort),
				"sentinel down-after-milliseconds mymaster 5000", "sentinel failover-timeout mymaster 20000",
			}, own...),
		})
		require.NoError(t, err)
		g.Sentinels = append(g.Sentinels, s)
	}
	if p.mapsToProxy {
		fixture.Proxy(t, bed, "mapped-proxy", mapped, masterName, g.Sentinels, "--read-only-listen", readOnly)
	}
	return g
}

func (g *selfManaged) endpoint(p path, name string) (e endpoint) {
	switch p {
	case sentinelPort:
		for _, s := range g.Sentinels {
			e.sentinels = append(e.sentinels, s.Addr())
		}
	case externalPort:
		e.sentinels = slices.Clone(g.externalAddrs)
	default:
		if g.proxy == "" || g.ownProxies {
			g.proxy = fmt.Sprint("127.0.0.1:", g.bed.Port())
			fixture.Proxy(g.t, g.bed, name+"-proxy", g.proxy, masterName, g.Sentinels)
		}
		e.proxy, e.ownProxy = g.proxy, g.ownProxies
	}
	return e
}

func (g *selfManaged) settle() int {
	for _, server := range g.Redis {
		if !server.Running() {
			require.NoError(g.t, server.Up())
		}
	}
	require.NoError(g.t, g.Settle(patience))
	return g.master()
}

func (g *selfManaged) master() int {
	addr, err := g.Sentinels[0].Master(masterName)
	require.NoError(g.t, err)
	return slices.IndexFunc(g.Redis, func(r *testbed.Redis) bool { return r.Addr() == addr })
}

func (g *selfManaged) failBackTo(host int) {
	if g.isPeer {
		g.switchOver()
		return
	}
	failBack(g.t, g, g.Redis[host].Addr(), func(command string) {
		for _, s := range g.Sentinels {
			_, err := s.Do(strings.Fields(command)...)
			require.NoError(g.t, err)
		}
	})
}

// failBack prefers a server until the Sentinels have moved the master.
func failBack(t *testing.T, g group, server string, onEachSentinel func(command string)) {
	const set = "SENTINEL SET mymaster gosentinel-candidate %s %s gosentinel-failback-after %d"
	old := g.master()
	onEachSentinel(fmt.Sprintf(set, server, "prefer", 1000))
	awaitOtherMaster(t, g, old)
	onEachSentinel(fmt.Sprintf(set, server, "normal", 0))
}

func (g *selfManaged) switchOver() {
	command := []string{"SENTINEL", "FAILOVER", masterName, "COORDINATED"}
	if g.isPeer && !g.bed.Programs.Release.Is("valkey") {
		command = command[:3] // Redis Sentinel has no coordinated switchover
	}
	old := g.master()
	fixture.Until(g.t, patience, func() error { // the previous failover may still be in progress
		_, err := g.Sentinels[0].Do(command...)
		return err
	})
	awaitOtherMaster(g.t, g, old)
}

func (g *selfManaged) failOverFrom(host int) {
	if g.isPeer {
		g.switchOver()
		return
	}
	out, err := exec.Command(g.bed.Programs.Ours, "failover", "--from", g.Redis[host].Host, "--yes",
		"--profile", "none", "--sentinel", g.Sentinels[0].Addr()).CombinedOutput()
	require.NoError(g.t, err, "%s", out)
}

func (g *selfManaged) restartServer(host int) {
	require.True(g.t, g.Redis[host].Stop(patience))
	require.NoError(g.t, g.Redis[host].Up())
}

// restartAll is the rolling restart with which the peer is compared with apply --restart.
func (g *selfManaged) restartAll() {
	master := g.master()
	for _, host := range []int{(master + 1) % 3, (master + 2) % 3, master} {
		if host == master {
			g.switchOver()
			g.settle()
		}
		require.True(g.t, g.Sentinels[host].Stop(patience))
		g.restartServer(host)
		require.NoError(g.t, g.Sentinels[host].Up())
		g.settle()
	}
}

func (g *selfManaged) signal(host int, s syscall.Signal) { g.Redis[host].Signal(s) }

// managed is a group from init, which apply has delivered to hosts with systemd, and a local proxy.
type managed struct {
	*systemd.Site
	t   *testing.T
	dir string
	off *systemd.Host // the host without power, or nil
}

func startManaged(t *testing.T, bed *testbed.Bed, options, settings string) *managed {
	g := &managed{Site: systemd.New(t, bed, 3), t: t, dir: filepath.Join(bed.Dir, masterName)}
	g.Run(fmt.Sprintf("gosentinel init mymaster %s %s %s --valkey=%t %s", g.Hosts[0].IP, g.Hosts[1].IP, g.Hosts[2].IP, bed.Programs.Release.Is("valkey"), options),
		"echo "+settings+" >>mymaster/server.conf", "gosentinel apply mymaster")

	// The applications run on the administrator's machine, so their proxy does too.
	start(t, bed, "local-proxy", bed.Programs.Ours, "proxy", filepath.Join(g.dir, "clients/proxy-mymaster.conf"))
	fixture.Until(t, patience, func() error {
		c, err := g.endpoint(initProxy, "").dial()
		if err != nil {
			return err
		}
		return c.Close()
	})
	return g
}

// endpoint returns what init has written for applications.
func (g *managed) endpoint(path, string) endpoint {
	text := must(os.ReadFile(filepath.Join(g.dir, "clients/app-url")))
	u := must(url.Parse(strings.TrimSpace(string(text))))
	password, _ := u.User.Password()
	return endpoint{proxy: u.Host, user: u.User.Username(), password: password}
}

// sentinelCommand returns a command line for the administrator's machine.
func (g *managed) sentinelCommand(h *systemd.Host, command string) string {
	return fmt.Sprintf("REDISCLI_AUTH=$(cat mymaster/private/admin.pass) redis-cli -e --user admin --tls --cacert mymaster/clients/ca.crt -h %s -p 26379 %s", h.IP, command)
}

func (g *managed) settle() int {
	for _, h := range g.Hosts {
		h.Run("gosentinel ready --wait 2m")
	}
	return g.master()
}

func (g *managed) master() int { return g.masterOf(masterName) }

func (g *managed) masterOf(name string) int {
	running := g.Hosts[0]
	if running == g.off {
		running = g.Hosts[1]
	}
	ip, _, _ := strings.Cut(g.Run(g.sentinelCommand(running, "SENTINEL GET-MASTER-ADDR-BY-NAME "+name)), "\n")
	return slices.IndexFunc(g.Hosts, func(h *systemd.Host) bool { return h.IP == ip })
}

func (g *managed) failBackTo(host int) {
	failBack(g.t, g, g.Hosts[host].IP+":6379", func(command string) {
		for _, h := range g.Hosts {
			g.Run(g.sentinelCommand(h, command))
		}
	})
}

func (g *managed) switchOver() { g.Hosts[0].Run("gosentinel failover mymaster --yes") }

func (g *managed) failOverFrom(host int) {
	g.Hosts[host].Run("gosentinel failover --yes --from " + g.Hosts[host].IP)
}

func (g *managed) restartServer(host int) {
	g.Hosts[host].Run("systemctl restart gosentinel-server@mymaster")
}

func (g *managed) restartAll() { g.Run("gosentinel apply mymaster --restart") }

func (g *managed) signal(host int, s syscall.Signal) {
	g.signalUnit(host, "gosentinel-server@mymaster", s)
}

// signalUnit finds the server as the child of its supervisor.
func (g *managed) signalUnit(host int, unit string, s syscall.Signal) {
	g.Hosts[host].Run(fmt.Sprintf("kill -%d $(pgrep -P $(systemctl show --value -p MainPID %s))", s, unit))
}

func (g *managed) cutPower(host int) {
	g.off = g.Hosts[host]
	// If ARP failed, the applications' own kernel would report the host as unreachable. Behind a router, it does not.
	g.Run("ip neigh replace $(ip neigh show " + g.off.IP + " | cut -d' ' -f1-5) nud permanent")
	g.off.CutPower()
}

func (g *managed) restorePower() {
	g.off.Boot()
	g.off = nil
}

// sharded is a cluster from init. Its first shard, on the first two hosts, stands for the group.
type sharded struct{ *managed }

const firstShardUnit = "gosentinel-server@mymaster.s1"

// shards are in the order of the hosts on which init puts their masters.
var shards = []string{"mymaster/s1", "mymaster/s2", "mymaster/s3"}

func (g sharded) endpoint(p path, name string) endpoint {
	e := g.managed.endpoint(p, name)
	e.alone = true
	return e
}

func (g sharded) settle() int {
	for _, h := range g.Hosts {
		h.Run("gosentinel ready --wait 2m")
	}
	return g.master()
}

func (g sharded) master() int { return g.masterOf(shards[0]) }

// switchOver moves every master, because an application's keys can be on any shard.
func (g sharded) switchOver() {
	for _, shard := range shards {
		g.switchOverShard(shard)
	}
}

func (g sharded) switchOverShard(shard string) {
	g.Hosts[0].Run("until gosentinel failover --yes " + shard + "; do sleep 1; done")
}

// spreadMasters gives each host one master, as the Sentinels would after a minute.
func (g sharded) spreadMasters() {
	g.settle()
	for host, shard := range shards {
		if g.masterOf(shard) != host {
			g.switchOverShard(shard)
		}
	}
}

func (g sharded) restartServer(int) { g.Hosts[1-g.master()].Run("systemctl restart " + firstShardUnit) }

func (g sharded) signal(host int, s syscall.Signal) { g.signalUnit(host, firstShardUnit, s) }
