package property

import (
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// event injects a fault or runs an operation, and then repairs what it has broken.
type event struct {
	name string
	run  func(*group)
}

var events = []event{
	{"idle", func(g *group) { g.hold(verdictAfter) }},
	{"master-crash", func(g *group) { g.crash(g.master) }},
	{"replica-crash", func(g *group) { g.crash(g.replicas[0]) }},
	{"sentinel-crash", (*group).crashSentinel},
	{"master-hang", (*group).hangMaster},
	{"master-power-cut", (*group).cutPower},
	{"master-isolated", func(g *group) { g.partition(g.links(g.master, g.replicas...)) }},
	{"replica-isolated", func(g *group) { g.partition(g.links(g.replicas[0], g.master, g.replicas[1])) }},
	{"link-cut", func(g *group) { g.partition(g.links(g.master, g.replicas[0])) }},
	{"network-outage", func(g *group) {
		g.partition(append(g.links(g.master, g.replicas...), g.links(g.replicas[0], g.replicas[1])...))
	}},
	{"switchovers", (*group).switchOverTwice},
	{"maintenance-replicas", func(g *group) { g.restartInMaintenance(g.replicas...) }},
	{"maintenance-master", func(g *group) { g.restartInMaintenance(g.master, g.replicas[0]) }},
	{"maintenance-all", (*group).restartAllInMaintenance},
	{"hasty-restarts", (*group).restartHastily},
	{"short-lived-proxies", (*group).replaceProxies},
}

// shortFault lets a fault take effect before hold looks for writes.
const shortFault = 2 * time.Second

func (g *group) crash(h *site.Host) {
	h.Crash()
	g.hold(shortFault)
	g.StartMissing()
}

func (g *group) crashSentinel() {
	k := g.random.IntN(hosts)
	g.truth.inject(func(f *faults) { f.sentinelDown[k] = true })
	g.Hosts[k].Sentinel.Kill()
	g.hold(shortFault)
	g.StartMissing()
	g.truth.inject(func(f *faults) { f.sentinelDown[k] = false })
}

func (g *group) hangMaster() {
	pid := int(g.master.Number("process_id"))
	k := g.index(g.master)
	g.truth.inject(func(f *faults) { f.serverFrozen[k] = true })
	require.NoError(g.t, syscall.Kill(pid, syscall.SIGSTOP))
	g.hold(shortFault)
	require.NoError(g.t, syscall.Kill(pid, syscall.SIGCONT))
	g.truth.inject(func(f *faults) { f.serverFrozen[k] = false })
}

func (g *group) cutPower() {
	k := g.index(g.master)
	g.truth.inject(func(f *faults) { f.serverFrozen[k], f.sentinelDown[k] = true, true })
	g.PowerOff(g.master)
	g.hold(shortFault)
	g.PowerOn(g.master)
	g.truth.inject(func(f *faults) { f.serverFrozen[k], f.sentinelDown[k] = false, false })
}

// switchOverTwice also tests the links that the first switchover leaves behind.
func (g *group) switchOverTwice() {
	for range 2 {
		g.Await(func() error {
			reply, err := g.master.Do(g.master.SentinelAddr, "admin", "SENTINEL", "FAILOVER", site.Name, "COORDINATED")
			if err == nil && reply.Str != "OK" {
				return fmt.Errorf("the switchover was refused: %s", reply.Str)
			}
			return err
		})
		g.master.AwaitInfo("role", "slave")
		g.master.AwaitInfo("master_link_status", "up")
		g.hold(shortFault)
		g.master, g.replicas = g.Roles()
	}
}

func (g *group) links(from *site.Host, to ...*site.Host) (links [][2]int) {
	for _, h := range to {
		links = append(links, [2]int{g.index(from), g.index(h)})
	}
	return links
}

// partition cuts links for up to twice down-after, or longer if writes do not resume.
func (g *group) partition(links [][2]int) {
	const downAfter = 5 * time.Second
	for _, link := range links {
		a, b := link[0], link[1]
		g.truth.inject(func(f *faults) { f.split(a, b) })
		require.NoError(g.t, g.Network.Split(g.Stacks(g.Hosts[a]), g.Stacks(g.Hosts[b])))
	}
	g.hold(time.Duration(g.random.Int64N(int64(2 * downAfter))))
	require.NoError(g.t, g.Network.Heal())
	g.truth.inject(func(f *faults) { f.cut = [hosts][hosts]bool{} })
}

// restart restarts a host's supervisor as a service manager does, with further arguments for this run of
// its server. It returns when the server has loaded its data, and does not wait for readiness.
func (g *group) restart(h *site.Host, serverArgs ...string) {
	require.True(g.t, h.Server.Stop(site.Patience), "%s has not stopped", h.Server.Name)
	usual := h.Server.Argv
	h.Server.Argv = slices.Concat(usual, serverArgs)
	require.NoError(g.t, h.Server.Start())
	h.Server.Argv = usual
	h.AwaitInfo("loading", "0")
}

// awaitLink gives a restarted server some time to become the master or to connect to it. If that does
// not happen, the event continues as a script would.
func (g *group) awaitLink(h *site.Host) {
	poll(limit, func() bool {
		info := h.Info()
		return info["role"] == "master" || info["master_link_status"] == "up"
	})
}

func (g *group) restartInMaintenance(servers ...*site.Host) {
	g.inMaintenance(func() {
		for _, h := range servers {
			g.restart(h)
			g.awaitLink(h)
		}
	})
}

// restartAllInMaintenance stops the master first. It switches over, and so keeps an earlier replication ID than the others.
func (g *group) restartAllInMaintenance() {
	g.inMaintenance(func() {
		for _, h := range append([]*site.Host{g.master}, g.replicas...) {
			require.True(g.t, h.Server.Stop(site.Patience), "%s has not stopped", h.Server.Name)
		}
		for _, h := range g.Hosts {
			require.NoError(g.t, h.Server.Start())
		}
		for _, h := range g.Hosts {
			h.AwaitInfo("loading", "0")
		}
	})
}

func (g *group) inMaintenance(work func()) {
	// gosentinel maintenance would need DNS to reach the other hosts.
	command := func(args ...string) {
		for _, h := range g.Hosts {
			_, err := h.Do(h.SentinelAddr, "admin", append([]string{"SENTINEL", "MAINTENANCE", site.Name}, args...)...)
			require.NoError(g.t, err)
		}
	}
	g.truth.inject(func(f *faults) { f.maintenance = true })
	command("ON", "1800")
	work()
	g.hold(shortFault)
	command("OFF")
	g.truth.inject(func(f *faults) { f.maintenance = false })
}

// restartHastily restarts the replicas and then the master, as unattended upgrades do. The data behaves
// like some gigabytes, so the replicas are still rewriting their files when the master must stop.
func (g *group) restartHastily() {
	const save = 12 * time.Second
	// The first rewrite also has to outlast the time for which the second replica delays its stop.
	rewrites := []time.Duration{70 * time.Second, 50 * time.Second}
	delayPerKey := func(total time.Duration) string {
		return strconv.FormatInt(total.Microseconds()/g.master.Admin("DBSIZE").Int, 10)
	}
	// The workload adds keys, which would prolong each later rewrite. A rewrite that has begun keeps its delay.
	endDelay := func(h *site.Host) { h.Admin("CONFIG", "SET", "rdb-key-save-delay", "0") }
	for k, h := range g.replicas {
		g.restart(h, "--rdb-key-save-delay", delayPerKey(rewrites[k]))
		g.awaitLink(h)
		g.hold(shortFault)
		endDelay(h)
	}
	g.master.Admin("CONFIG", "SET", "rdb-key-save-delay", delayPerKey(save))
	g.restart(g.master)
	g.hold(shortFault)
}

// replaceProxies runs standalone proxies one after another, while the embedded ones keep their leases.
func (g *group) replaceProxies() {
	const formerProxies = 1030 // a Sentinel keeps at most 1,024 lease holders
	g.requestLeases(formerProxies - *realProxies)
	// A new process that has only host names cannot reach the Sentinels without DNS.
	g.DNS.SetMode(netns.DNSWorking)
	for range *realProxies {
		if !g.runProxy() {
			return // the checker reports it
		}
	}
}

// requestLeases sends the lease request of proxies that are then killed. That is much faster than starting them.
func (g *group) requestLeases(proxies int) {
	if proxies <= 0 {
		return
	}
	var requests [][]string
	for range proxies {
		requests = append(requests, []string{"SENTINEL", "LEASE", fmt.Sprintf("%016x+sync1", g.random.Uint64()), "1", "1000", site.Name})
	}
	for _, h := range g.Hosts {
		c, err := h.Dial(h.SentinelAddr, "admin", site.Patience)
		require.NoError(g.t, err)
		defer c.Close()
		require.NoError(g.t, c.SendAll(requests))
		const grantedMilliseconds = 4 // the position in a master's row
		granted := 0
		for range requests {
			rows, err := c.Receive()
			require.NoError(g.t, err)
			if rows.Elems[0].Elems[grantedMilliseconds].Int > 0 {
				granted++
			}
		}
		g.t.Logf("%s has granted %d of %d leases", h.Sentinel.Name, granted, proxies)
	}
}

// runProxy starts a proxy, writes through it and kills it. It reports whether the proxy has served.
func (g *group) runProxy() bool {
	k := g.random.IntN(hosts)
	h, name := g.Hosts[k], fmt.Sprint("proxy", len(g.probes))
	const port = ":7000" // each host has its own network stack
	argv := h.Argv(g.Bed.Programs.Ours, "proxy", "--master", site.Name, "--tls-listen", port,
		"--tls-cert-file", h.Path("tls.crt"), "--tls-key-file", h.Path("tls.key"), "--tls-ca-cert-file", h.Path("ca.crt"),
		"--tls-master", "yes", "--master-user", "sentinel", "--master-pass-file", h.Path("sentinel.pass"),
		"--tls-sentinel", "yes", "--sentinel-user", "admin", "--sentinel-pass-file", h.Path("admin.pass"), "--sentinel")
	for _, each := range g.Hosts {
		argv = append(argv, g.NameOf(each)+each.SentinelAddr[len(each.IP):])
	}
	proxy, err := g.Bed.Program(name, argv...)
	require.NoError(g.t, err)
	defer proxy.Kill()
	p := g.startProbe(client{name: name + " on " + g.NameOf(h), host: k}, h.IP+port)
	err = testbed.Until(verdictAfter, func() error { return p.AwaitProgress(1, pace*4) })
	p.to = time.Now()
	p.Abort()
	return err == nil
}
