package chaos

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/reply"
	"gosentinel/internal/wire/resp"
)

const (
	masterName = "mymaster"
	downAfter  = time.Second
	// unreachableAfter is so short that brief network faults cause failovers too.
	unreachableAfter = 400 * time.Millisecond
	// patience is how long service may take to resume, and the group to repair itself.
	patience = time.Minute
)

// node is one process, alone on its host.
type node struct {
	*testbed.Process
	host   *netns.Host
	addr   string
	ready  func() error // waits until the process responds
	faulty bool         // it is killed or paused, so no other fault may use the process

	upgraded bool // it is a server that runs the release of upgradeTo
}

// setup is what distinguishes groups.
type setup struct {
	programs    testbed.Programs
	k           int // sync-replicas; 0 turns the mode off
	seed        uint64
	persistence persistence
	spareHosts  int              // for servers that replace a member
	upgradeTo   testbed.Programs // set only for a rolling upgrade
}

// group is one master with its replicas, Sentinels, proxies and clients.
type group struct {
	setup
	t      *testing.T
	random *rand.Rand
	net    *netns.Network
	bed    *testbed.Bed

	servers, sentinels, proxies []*node
	clients                     *workload
	spares                      []*netns.Host

	lastMaster *node
	lost       int            // servers that were killed since the group was last healthy
	restore    []func() error // resets the settings that faults have changed
	journal    []string
	result     result
}

// newGroup starts 2k+1 servers, or three with the mode off, and waits until the group serves clients.
func newGroup(t *testing.T, s setup) *group {
	netns.Needs(t)
	g := &group{setup: s, t: t, random: rand.New(rand.NewPCG(s.seed, 1<<32))}
	g.result = result{server: s.programs.Release.String(), faults: map[string]int{}}
	servers := 2*max(s.k, 1) + 1
	g.net = newNetwork(t, servers+3+2+s.spareHosts)
	g.bed = fixture.BedOf(t, s.programs)
	t.Cleanup(g.report)
	g.startServers(g.net.Hosts[:servers])
	g.startSentinels(g.net.Hosts[servers : servers+3])
	g.startProxies(g.net.Hosts[servers+3 : servers+5])
	g.spares = g.net.Hosts[servers+5:]
	g.clients = startWorkload([]string{g.proxies[0].addr, g.proxies[1].addr}, s.seed)
	t.Cleanup(g.clients.stop)
	g.await("the first start", g.healthy)
	g.awaitService("after the first start")
	return g
}

func newNetwork(t *testing.T, hosts int) *netns.Network {
	create := netns.New
	if *roundTrip > 0 {
		create = netns.NewRouted
	}
	n, err := create(hosts)
	t.Cleanup(n.Close)
	require.NoError(t, err)
	if *roundTrip > 0 {
		n.SetQuality(n.Hosts, n.Hosts, netns.Quality{RoundTrip: *roundTrip})
	}
	return n
}

// priority differs among the servers, so that the Sentinels prefer a replica even when it lags.
func priority(server int) int { return 10 * (1 + server/2) }

func (g *group) startServers(hosts []*netns.Host) {
	for i, h := range hosts {
		var lines []string
		if i > 0 && !g.startsAsReplica() {
			lines = append(lines, "replicaof "+hosts[0].IP+" 6379")
		}
		g.servers = append(g.servers, g.startServer(fmt.Sprintf("server%d", i+1), h, priority(i), lines...))
	}
	g.lastMaster = g.servers[0]
}

func (g *group) startsAsReplica() bool { return g.k > 0 && !g.persistence.keepsRole }

func (g *group) startServer(name string, h *netns.Host, priority int, lines ...string) *node {
	common := []string{"protected-mode no", fmt.Sprintf("replica-priority %d", priority)}
	r, err := g.bed.PrepareRedis(name, testbed.RedisOptions{
		Host: h.IP, Port: 6379, Wrapper: h.Wrapper(),
		Lines: slices.Concat(common, g.persistence.lines, lines),
	})
	require.NoError(g.t, err)
	if g.startsAsReplica() {
		r.Argv = append(r.Argv, "--replicaof", "127.0.0.1", "1")
	}
	require.NoError(g.t, r.Up())
	return &node{Process: r.Process, host: h, addr: r.Addr(), ready: r.Ready}
}

func (g *group) startSentinels(hosts []*netns.Host) {
	lines := []string{
		fmt.Sprintf("sentinel monitor %s %s 6379 2", masterName, g.servers[0].host.IP),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", masterName, downAfter.Milliseconds()),
		fmt.Sprintf("#gosentinel unreachable-after %s %v", masterName, unreachableAfter),
		fmt.Sprintf("#gosentinel sync-replicas %s %d", masterName, g.k),
	}
	for _, replica := range g.servers[1:] {
		lines = append(lines, fmt.Sprintf("sentinel known-replica %s %s 6379", masterName, replica.host.IP))
	}
	for i, h := range hosts {
		s, err := g.bed.Sentinel(fmt.Sprintf("sentinel%d", i+1), testbed.SentinelOptions{Host: h.IP, Port: 26379, Wrapper: h.Wrapper(), Lines: lines})
		require.NoError(g.t, err)
		g.sentinels = append(g.sentinels, &node{Process: s.Process, host: h, addr: s.Addr(), ready: s.Ready})
	}
}

func (g *group) startProxies(hosts []*netns.Host) {
	for i, h := range hosts {
		addr := h.IP + ":6380"
		argv := append(h.Wrapper(), g.bed.Programs.Ours, "proxy", "--listen", addr, "--master", masterName, "--sentinel")
		for _, s := range g.sentinels {
			argv = append(argv, s.addr)
		}
		p, err := g.bed.Program(fmt.Sprintf("proxy%d", i+1), argv...)
		require.NoError(g.t, err)
		// The clients connect until the proxy listens.
		g.proxies = append(g.proxies, &node{Process: p, host: h, addr: addr, ready: func() error { return nil }})
	}
}

func (g *group) nodes() []*node { return slices.Concat(g.servers, g.sentinels, g.proxies) }

// master returns the server that a running Sentinel names, or else the last one that was named.
func (g *group) master() *node {
	for _, s := range g.shuffled(g.sentinels) {
		if s.faulty {
			continue
		}
		v, _ := testbed.Do(s.addr, "", "SENTINEL", "GET-MASTER-ADDR-BY-NAME", masterName)
		addr := strings.Join(testbed.Texts(v), ":")
		if i := slices.IndexFunc(g.servers, func(n *node) bool { return n.addr == addr }); i >= 0 {
			g.lastMaster = g.servers[i]
			break
		}
	}
	return g.lastMaster
}

// info returns the fields of a server's default INFO sections.
func (n *node) info() (reply.Fields, error) {
	v, err := testbed.Do(n.addr, "", "INFO")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", n.Name, err)
	}
	return reply.InfoFields(v.Str), nil
}

func (n *node) isMaster() bool {
	info, err := n.info()
	return err == nil && info["role"] == "master"
}

// actingMaster returns the only server that reports the master role. No server may be faulty.
func (g *group) actingMaster() (*node, error) {
	masters := filter(g.servers, (*node).isMaster)
	if len(masters) != 1 {
		return nil, fmt.Errorf("the masters are %q", names(masters))
	}
	return masters[0], nil
}

// healthy returns nil if every server replicates from one master and is a valid member for every
// Sentinel. A server with an older release than the master's must not be a member.
func (g *group) healthy() error {
	master, err := g.actingMaster()
	if err != nil {
		return err
	}
	runIDs := map[string]string{}
	for _, s := range g.servers {
		if master.upgraded && !s.upgraded {
			continue
		}
		info, err := s.info()
		if err != nil {
			return err
		}
		runIDs[s.addr] = info["run_id"]
		if s != master && !follows(info, master) {
			return fmt.Errorf("%s does not replicate from the master %s", s.Name, master.Name)
		}
	}
	for _, s := range g.sentinels {
		err := g.agrees(s, master.addr, runIDs)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return nil
}

func follows(info reply.Fields, master *node) bool {
	return info["master_host"]+":"+info["master_port"] == master.addr && info["master_link_status"] == "up"
}

func syncMembers(status resp.Value) (members []reply.Fields) {
	for _, member := range status.Elems[slices.Index(testbed.Texts(status), "members")+1].Elems {
		members = append(members, reply.FieldsOf(member))
	}
	return members
}

// agrees returns nil if a Sentinel knows the master, its peers and the servers' current processes.
func (g *group) agrees(sentinel *node, master string, runIDs map[string]string) error {
	v, err := testbed.Do(sentinel.addr, "", "SENTINEL", "MASTER", masterName)
	if err != nil {
		return err
	}
	if m := reply.FieldsOf(v); m["ip"]+":"+m["port"] != master || m["flags"] != "master" || m["num-other-sentinels"] != "2" {
		return fmt.Errorf("its master is %s with flags %s and %s other Sentinels", m["ip"], m["flags"], m["num-other-sentinels"])
	}
	if g.k == 0 {
		return nil
	}
	if v, err = testbed.Do(sentinel.addr, "", "SENTINEL", "SYNC", masterName); err != nil {
		return err
	}
	if status := reply.FieldsOf(v); status["state"] != "active" || status["replicas"] != strconv.Itoa(g.k) {
		return fmt.Errorf("the mode is %s with k = %s: %s", status["state"], status["replicas"], status["reason"])
	}
	valid := 0
	for _, m := range syncMembers(v) {
		if m["state"] != "valid" || m["runid"] != runIDs[m["address"]] {
			return fmt.Errorf("member %s is %s with run ID %s", m["address"], m["state"], m["runid"])
		}
		valid++
	}
	if valid != len(runIDs) {
		return fmt.Errorf("%d of %d servers are members", valid, len(runIDs))
	}
	return nil
}

// await ends the test if a condition does not hold within patience. It returns how long it waited.
func (g *group) await(what string, condition func() error) time.Duration {
	begin := time.Now()
	require.NoError(g.t, testbed.Until(patience, condition), "waiting for %s", what)
	g.note("waited %v for %s", time.Since(begin).Round(time.Millisecond), what)
	return time.Since(begin)
}

// awaitService waits until both proxies have acknowledged a new write.
func (g *group) awaitService(when string) time.Duration {
	since := time.Now()
	return g.await("service "+when, func() error { return g.clients.servedSince(since) })
}

// awaitHealthy waits until no server counts as lost.
func (g *group) awaitHealthy() {
	g.await("a healthy group", g.healthy)
	g.lost = 0
}

func (g *group) note(format string, args ...any) {
	g.journal = append(g.journal, time.Now().Format(clockFormat)+" "+fmt.Sprintf(format, args...))
}

// report prints the last faults of a failed test, and saves the logs if -logs is set.
func (g *group) report() {
	if g.t.Failed() {
		g.t.Log("last steps:\n" + strings.Join(g.journal[max(0, len(g.journal)-40):], "\n"))
	}
	if *logDir != "" {
		dir := filepath.Join(*logDir, strings.ReplaceAll(g.t.Name(), "/", "-"))
		assert.NoError(g.t, os.RemoveAll(dir))
		assert.NoError(g.t, os.CopyFS(dir, os.DirFS(g.bed.Dir)))
		assert.NoError(g.t, os.WriteFile(filepath.Join(dir, "journal"), []byte(strings.Join(g.journal, "\n")+"\n"), 0o644))
	}
}
