package outages

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// kind is a set of kinds of deployment.
type kind uint8

const (
	selfManaged kind = 1 << iota
	fromInit
	cluster

	generated = fromInit | cluster
)

// fault is an injected fault and the truth about it.
type fault struct {
	name string
	// only has the kinds that can have it, if not all can. inCI has those on which it runs without -long.
	only, inCI kind
	setup
	// at returns the faulty hosts. The host whose views are open has the master.
	at     func(*faultyGroup) []*faultyHost
	inject func(*faultyHost)
	code   string // of the cause
	says   string // a part of the cause in doctor's words too
	// step matches the printed step. The test carries out printed commands, and otherwise calls the host's undo.
	step string
	// breaksProxies says that clients of any host may fail, and not only those of the faulty hosts.
	breaksProxies bool
	// isMutual says that each side sees the fault in the other, so that a metric cannot name its host.
	isMutual bool
}

const startStep = `Start (it|them) on host|systemctl start`

func faults() []fault {
	type host = faultyHost
	master, replica, replicas, all := (*faultyGroup).masterHost, (*faultyGroup).oneReplica, (*faultyGroup).bothReplicas, (*faultyGroup).allHosts
	killServer, killSentinel := func(h *host) { h.killServer() }, func(h *host) { h.killSentinel() }
	smallProxy := setup{smallProxy: true}
	return []fault{
		{name: "dead replica", at: replica, inject: killServer, code: "replica-down", says: "is down", step: startStep},
		{name: "dead Sentinel", at: replica, inject: killSentinel, code: "peer-down", says: "is down", step: startStep},
		{name: "dead host", inCI: fromInit, at: replica, inject: (*host).kill, code: "peer-down", says: "are down", step: startStep},
		{name: "dead master", at: master, inject: killServer, code: "replica-down", says: "is down", step: startStep},
		{name: "no replica", at: replicas, inject: killServer, code: "replica-down", says: "is down", step: startStep},
		{name: "no majority", inCI: fromInit, at: replicas, inject: killSentinel, code: "peer-down", says: "is down", step: startStep},
		{name: "dead master in maintenance", only: selfManaged, inCI: selfManaged, at: master, inject: (*host).killMasterInMaintenance, code: "master-down", says: "is down", step: startStep},
		{name: "out of memory", at: master, inject: (*host).exhaustMemory, code: "out-of-memory", says: "maxmemory", step: "raise maxmemory"},
		{name: "too few replicas for min-replicas-to-write", only: selfManaged, at: replica, inject: (*host).loseNeededReplica, code: "replica-down", says: "is down", step: startStep},
		{name: "wrong password", only: selfManaged, at: replica, inject: (*host).changePassword, code: "replica-down", says: "auth", step: "auth-pass"},
		{name: "unwritable snapshot", only: selfManaged, at: replica, inject: (*host).blockSnapshot, code: "persistence", says: "snapshot", step: "read the server's log"},
		{name: "empty restart", only: selfManaged, inCI: selfManaged, at: master, inject: (*host).restartEmpty, code: "lost-writes", says: "may have lost writes", step: "`gosentinel ack"},
		{name: "full disk", only: fromInit, inCI: fromInit, at: replica, inject: (*host).fillDisk, code: "disk-full", says: "full disk", step: "free space"},
		{name: "full disk of the master", only: fromInit, at: master, inject: (*host).fillDisk, code: "disk-full", says: "full disk", step: "free space"},
		{name: "partition", only: fromInit, at: replica, inject: (*host).isolate, code: "peer-down", step: "repair the network"},
		{name: "removed host", only: selfManaged, inCI: selfManaged, at: replica, inject: (*host).kill, code: "peer-down", says: "are down", step: "`gosentinel forget"},

		{name: "full proxy", only: generated, setup: smallProxy, at: replica, inject: (*host).fillProxy, code: "proxy-error", says: "max-clients", step: "max-clients"},
		{name: "all proxies full", only: generated, setup: smallProxy, at: all, inject: (*host).fillProxy, code: "proxy-error", says: "max-clients", step: "max-clients"},
		{name: "frozen proxy", only: generated, at: replica, inject: (*host).freezeProxy, code: "proxy-error", says: "does not respond", step: "systemctl restart"},
		{name: "occupied proxy port", only: generated, at: replica, inject: (*host).occupyProxyPort, code: "proxy-error", says: "in use", step: "in use"},
		{name: "clients refused at maxclients", only: generated, at: master, inject: (*host).loseConnectionsAtMaxClients, code: "proxy-error", says: "clients", step: "maxclients|proxy's messages", breaksProxies: true},
		{name: "master at maxclients", only: generated, at: master, inject: (*host).reachMaxClients, code: "proxy-error", says: "clients", step: "maxclients", breaksProxies: true},
		{name: "paused writes", only: generated, at: master, inject: (*host).pauseWrites, code: "writes-paused", says: "has blocked writes", step: "CLIENT (UN)?PAUSE", breaksProxies: true},
		{name: "hung replica", only: generated, at: replica, inject: (*host).hangServer, code: "replica-down", step: "systemctl kill"},
		{name: "hung master", only: generated, at: master, inject: (*host).hangServer, code: "replica-down", step: "systemctl kill"},
		{name: "expired certificate", only: generated, at: replica, inject: (*host).expireCertificate, code: "tls-expiry", says: "expired", step: "--renew"},
		{name: "two expired certificates", only: generated, at: replicas, inject: (*host).expireCertificate, code: "tls-expiry", says: "expired", step: "--renew"},
		{name: "wrong clock", only: generated, setup: setup{offsetClock: true}, at: replica, inject: (*host).advanceClock, code: "clock", says: "clock", step: "synchronized", isMutual: true},
		{name: "read-only state", only: generated, at: replica, inject: (*host).failSave, code: "not-saved", says: "save", step: "writ|disk|director"},
		{name: "read-only state before a save", only: generated, at: replica, inject: (*host).protectState, code: "not-saved", says: "save", step: "writ|disk|director"},
	}
}

// pairs is a sample of faults that occur one after the other, on the hosts of different replicas.
var pairs = [][2]string{
	{"read-only state", "dead replica"},
	{"frozen proxy", "dead replica"},
	{"full proxy", "dead host"},
	{"expired certificate", "dead replica"},
	{"wrong clock", "dead replica"},
	{"hung replica", "dead Sentinel"},
	{"full disk", "dead Sentinel"},
}

// row is the faults that a group has at the same time. The empty row is a healthy group.
type row []fault

func (r row) name() string {
	var names []string
	for _, f := range r {
		names = append(names, f.name)
	}
	return cmp.Or(strings.Join(names, " and "), "healthy")
}

func (r row) setup() (s setup) {
	for _, f := range r {
		s = setup{s.offsetClock || f.offsetClock, s.smallProxy || f.smallProxy}
	}
	return s
}

func rows(k kind) []row {
	all := []row{nil}
	byName := map[string]fault{}
	for _, f := range faults() {
		byName[f.name] = f
		all = append(all, row{f})
	}
	for _, pair := range pairs {
		first, second := byName[pair[0]], byName[pair[1]]
		second.at = (*faultyGroup).otherReplica
		all = append(all, row{first, second})
	}
	return slices.DeleteFunc(all, func(r row) bool {
		return slices.ContainsFunc(r, func(f fault) bool { return f.only != 0 && f.only&k == 0 })
	})
}

// With -long, each row is a subtest with a group of its own, such as init/hung_replica.
// Otherwise a few rows share one group, which loses a host only at the end.
//
// Rule: O-142, O-146, D-17.
func TestViewsTellTheTruth(t *testing.T) {
	t.Parallel()
	for _, deployment := range []struct {
		name  string
		kind  kind
		start func(*testing.T, setup) *faultyGroup
	}{{"self-managed", selfManaged, startSelfManaged}, {"init", fromInit, startFromInit}, {"cluster", cluster, startCluster}} {
		if deployment.kind == cluster && !*long {
			continue
		}
		start := func(t *testing.T, s setup) *faultyGroup {
			netns.Needs(t)
			fixture.NeedsRedis(t)
			g := deployment.start(t, s)
			g.startWorkload()
			require.True(t, g.awaitTruth("healthy", nil))
			return g
		}
		t.Run(deployment.name, func(t *testing.T) {
			t.Parallel()
			if *long {
				for _, r := range rows(deployment.kind) {
					t.Run(r.name(), func(t *testing.T) {
						t.Parallel()
						start(t, r.setup()).check(r)
					})
				}
				return
			}
			g := start(t, setup{})
			for _, f := range faults() {
				if f.inCI&deployment.kind != 0 && !t.Failed() {
					g.checkWithoutCut(row{f})
				}
			}
			if !t.Failed() {
				g.check(nil)
			}
		})
	}
}

// injected is a fault on its hosts.
type injected struct {
	fault
	hosts []*faultyHost
}

// check tests one row. It leaves the group healthy, unless the row fails or a view says that a host can fail.
func (g *faultyGroup) check(r row) {
	g.t.Log(r.name())
	if len(r) == 0 {
		fixture.Until(g.t, site.Patience, g.allPromiseSpareHost)
		g.cutMasterHost("every view")
		return
	}
	present := g.inject(r)
	isTrue := g.awaitTruth(r.name(), present)
	promising := g.lastingPromises()
	if isTrue {
		g.repair(present)
		if !g.awaitTruth("healthy", nil) || promising == nil {
			return
		}
		// The cut would have ended some faults before their step was tested.
		g.awaitTruth(r.name(), g.inject(r))
		promising = g.lastingPromises()
	}
	if promising != nil {
		g.cutMasterHost(strings.Join(promising, ", "))
	}
}

// checkWithoutCut tests a row's views and steps, and leaves the group healthy for the next row.
func (g *faultyGroup) checkWithoutCut(r row) {
	g.t.Log(r.name())
	present := g.inject(r)
	if g.awaitTruth(r.name(), present) {
		g.repair(present)
		g.awaitTruth("healthy", nil)
	}
}

// inject adds each fault once status has reported the previous one.
func (g *faultyGroup) inject(r row) (present []injected) {
	for _, f := range r {
		present = append(present, injected{f, f.at(g)})
	}
	for k, f := range present {
		if k > 0 {
			g.await(verdict{finding: present[k-1].code}, g.checkStatus)
		}
		for _, h := range f.hosts {
			f.inject(h)
		}
	}
	return present
}

// cutMasterHost cuts the power of the master's host, and requires that writes resume.
func (g *faultyGroup) cutMasterHost(promising string) {
	master := g.hosts[1+slices.IndexFunc(g.hosts[1:], (*faultyHost).isMaster)] // or else the first, which may refuse connections
	master.powerOff()
	cut := time.Now()
	err := testbed.Until(viewPatience, g.write)
	if assert.NoError(g.t, err, "according to %s a host can fail, but writes do not resume without %s", promising, master.ip) {
		g.t.Logf("according to %s a host can fail, and writes resumed %v after the loss of %s", promising, time.Since(cut).Round(time.Second), master.ip)
	}
}

var (
	unitStep       = regexp.MustCompile("host ([\\d.]*\\d)[^`\n]*`sudo systemctl (start|restart|kill -s KILL) (?:--no-block )?([^`]+)`")
	manualStep     = regexp.MustCompile(`Start (?:it|them) on host ([\d.]*\d)`)
	gosentinelStep = regexp.MustCompile("`gosentinel ([^`]*)`")
)

// repair carries out the steps that status prints, on the hosts that they name.
func (g *faultyGroup) repair(present []injected) {
	_, status := g.run("status")
	for _, f := range present {
		require.Regexp(g.t, f.step, status)
		for _, h := range f.hosts {
			if h.undo != nil {
				h.undo()
				h.undo = nil
			}
		}
	}
	if strings.HasPrefix(present[0].step, "`gosentinel") {
		for _, command := range gosentinelStep.FindAllStringSubmatch(status, -1) {
			// The command asks for the administrator's password, which the test gives in the environment.
			fixture.Until(g.t, site.Patience, func() error { return g.runPrinted(strings.Replace(command[1], " --askpass", "", 1)) })
		}
		g.await(verdict{}, g.checkStatus)
		present[0].hosts[0].start() // Prometheus still scrapes a removed host, and the next fault needs it
	}
	for _, step := range unitStep.FindAllStringSubmatch(status, -1) {
		g.host(step[1]).systemctl(step[2], strings.Fields(step[3])...)
	}
	for _, step := range manualStep.FindAllStringSubmatch(status, -1) {
		g.host(step[1]).start()
	}
	if g.afterRepair != nil {
		fixture.Until(g.t, site.Patience, g.write)
		g.afterRepair()
		g.afterRepair = nil
	}
}

func (g *faultyGroup) host(ip string) *faultyHost {
	k := slices.IndexFunc(g.hosts, func(h *faultyHost) bool { return h.ip == ip })
	require.NotEqual(g.t, -1, k, "a step names the unknown host %s", ip)
	return g.hosts[k]
}
