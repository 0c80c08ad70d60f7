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
	"gosentinel/internal/reply"
	"gosentinel/internal/testkit/testbed"
)

const (
	masterName = "mymaster"
	downAfter  = time.Second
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
}

// group is one master with its replicas, Sentinels, proxies and clients.
type group struct {
	t      *testing.T
	k      int // sync-replicas; 0 turns the mode off
	random *rand.Rand
	net    *netns.Network
	bed    *testbed.Bed

	servers, sentinels, proxies []*node
	clients                     *workload

	lastMaster *node
	lost       int            // servers that were killed since the group was last healthy
	restore    []func() error // resets the settings that faults have changed
	journal    []string
	result     result
}

// newGroup starts 2k+1 servers, or three with the mode off, and waits until the group serves clients.
func newGroup(t *testing.T, programs testbed.Programs, k int, seed uint64) *group {
	netns.Needs(t)
	g := &group{t: t, k: k, random: rand.New(rand.NewPCG(seed, 1<<32))}
	g.result = result{server: programs.Release.String(), faults: map[string]int{}}
	servers := 2*max(k, 1) + 1
	var err error
	g.net, err = netns.New(servers + 3 + 2)
	t.Cleanup(g.net.Close)
	require.NoError(t, err)
	g.bed = fixture.BedOf(t, programs)
	t.Cleanup(g.report)
	g.startServers(g.net.Hosts[:servers])
	g.startSentinels(g.net.Hosts[servers : servers+3])
	g.startProxies(g.net.Hosts[servers+3:])
	g.clients = startWorkload([]string{g.proxies[0].addr, g.proxies[1].addr}, seed)
	t.Cleanup(g.clients.stop)
	g.await("the first start", g.healthy)
	g.awaitService("after the first start")
	return g
}

// priority differs among the servers, so that the Sentinels prefer a replica even when it lags.
func priority(server int) int { return 10 * (1 + server/2) }

func (g *group) startServers(hosts []*netns.Host) {
	for i, h := range hosts {
		r, err := g.bed.PrepareRedis(fmt.Sprintf("server%d", i+1), testbed.RedisOptions{
			Host: h.IP, Port: 6379, Wrapper: h.Wrapper(),
			Lines: []string{"protected-mode no", fmt.Sprintf("replica-priority %d", priority(i))},
		})
		require.NoError(g.t, err)
		switch {
		case g.k > 0:
			r.Argv = append(r.Argv, "--replicaof", "127.0.0.1", "1")
		case i > 0:
			r.Argv = append(r.Argv, "--replicaof", hosts[0].IP, "6379")
		}
		require.NoError(g.t, r.Up())
		g.servers = append(g.servers, &node{Process: r.Process, host: h, addr: r.Addr(), ready: r.Ready})
	}
	g.lastMaster = g.servers[0]
}

func (g *group) startSentinels(hosts []*netns.Host) {
	lines := []string{
		fmt.Sprintf("sentinel monitor %s %s 6379 2", masterName, g.servers[0].host.IP),
		fmt.Sprintf("sentinel down-after-milliseconds %s %d", masterName, downAfter.Milliseconds()),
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

// healthy returns nil if every server replicates from one master and is a valid member for every Sentinel.
func (g *group) healthy() error {
	master, runIDs := "", map[string]string{}
	var infos []reply.Fields
	for _, s := range g.servers {
		v, err := testbed.Do(s.addr, "", "INFO", "server", "replication")
		if err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
		info := reply.InfoFields(v.Str)
		infos, runIDs[s.addr] = append(infos, info), info["run_id"]
		if info["role"] == "master" {
			master = s.addr
		}
	}
	for i, s := range g.servers {
		follows := infos[i]["master_host"] + ":" + infos[i]["master_port"]
		if s.addr != master && (follows != master || infos[i]["master_link_status"] != "up") {
			return fmt.Errorf("%s does not replicate from the master %q", s.Name, master)
		}
	}
	for _, s := range g.sentinels {
		if err := g.agrees(s, master, runIDs); err != nil {
			return fmt.Errorf("%s: %w", s.Name, err)
		}
	}
	return nil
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
	for _, member := range v.Elems[slices.Index(testbed.Texts(v), "members")+1].Elems {
		m := reply.FieldsOf(member)
		if m["state"] != "valid" || m["runid"] != runIDs[m["address"]] {
			return fmt.Errorf("member %s is %s with run ID %s", m["address"], m["state"], m["runid"])
		}
		valid++
	}
	if valid != len(g.servers) {
		return fmt.Errorf("%d of %d servers are members", valid, len(g.servers))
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
