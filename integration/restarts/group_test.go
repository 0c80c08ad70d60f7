package restarts

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/workload"
	"gosentinel/internal/wire/reply"
)

const (
	// patience bounds every wait. It is far below downAfter, so no test passes by waiting for that.
	patience  = 90 * time.Second
	downAfter = "600000"
	name      = "mymaster"
)

func TestMain(m *testing.M) {
	flag.Parse()
	os.Exit(fixture.Main(m))
}

// group is three servers, three Sentinels with sync-replicas 1, and a proxy.
type group struct {
	t         *testing.T
	bed       *testbed.Bed
	servers   []*testbed.Redis
	sentinels []*testbed.Sentinel
	proxy     string
	data      *workload.Data
}

// replicaOption returns the option that the shipped drop-in adds to the server's command.
func replicaOption(t *testing.T, server testbed.Programs) []string {
	text, err := os.ReadFile("../../deploy/systemd/" + string(server.Release.Product) + "-start-as-replica.conf")
	require.NoError(t, err)
	option := regexp.MustCompile(`(?m)^ExecStart=.* (--replicaof .*)$`).FindSubmatch(text)
	require.NotNil(t, option)
	return strings.Fields(string(option[1]))
}

// newServers starts three empty servers, as the drop-in does.
func newServers(t *testing.T, server testbed.Programs, lines ...string) *group {
	g := &group{t: t, bed: fixture.BedOf(t, server), data: workload.New()}
	for i := range 3 {
		r, err := g.bed.PrepareRedis(fmt.Sprint("server", i), testbed.RedisOptions{Lines: lines})
		require.NoError(t, err)
		r.Argv = append(r.Argv, replicaOption(t, server)...)
		require.NoError(t, r.Up())
		g.servers = append(g.servers, r)
	}
	return g
}

// monitor starts the Sentinels and the proxy. With listReplicas they have known-replica lines.
func (g *group) monitor(listReplicas bool) {
	lines := []string{
		fmt.Sprintf("sentinel monitor %s 127.0.0.1 %d 2", name, g.servers[0].Port),
		"sentinel down-after-milliseconds " + name + " " + downAfter,
		"#gosentinel sync-replicas " + name + " 1",
	}
	for _, r := range g.servers[1:] {
		if listReplicas {
			lines = append(lines, fmt.Sprintf("sentinel known-replica %s 127.0.0.1 %d", name, r.Port))
		}
	}
	for i := range 3 {
		s, err := g.bed.Sentinel(fmt.Sprint("sentinel", i), testbed.SentinelOptions{Lines: lines})
		require.NoError(g.t, err)
		g.sentinels = append(g.sentinels, s)
	}
	g.proxy = "127.0.0.1:" + strconv.Itoa(g.bed.Port())
	fixture.Proxy(g.t, g.bed, "proxy", g.proxy, name, g.sentinels, "--hold", "500")
}

// newGroup returns an active group with acknowledged writes. It assigns the first roles manually.
func newGroup(t *testing.T, server testbed.Programs, lines ...string) *group {
	g := newServers(t, server, lines...)
	g.do(g.servers[0], "REPLICAOF", "NO", "ONE")
	for _, r := range g.servers[1:] {
		g.do(r, "REPLICAOF", "127.0.0.1", strconv.Itoa(g.servers[0].Port))
	}
	g.awaitReplicas(g.servers[0])
	g.monitor(false)
	g.settle()
	g.write()
	return g
}

func (g *group) do(r *testbed.Redis, args ...string) {
	g.t.Helper()
	_, err := r.Do(args...)
	require.NoError(g.t, err)
}

func (g *group) replicasOf(master *testbed.Redis) []*testbed.Redis {
	return slices.DeleteFunc(slices.Clone(g.servers), func(r *testbed.Redis) bool { return r == master })
}

func (g *group) awaitReplicas(master *testbed.Redis) {
	g.t.Helper()
	for _, r := range g.replicasOf(master) {
		fixture.Until(g.t, patience, func() error { return r.Follows(master.Addr()) })
	}
}

// settle waits until every Sentinel reports the mode as active with the three running
// processes as valid members, and returns the master.
func (g *group) settle() (master *testbed.Redis) {
	g.t.Helper()
	fixture.Until(g.t, patience, func() error {
		for _, s := range g.sentinels {
			if err := g.active(s); err != nil {
				return err
			}
		}
		addr, err := g.sentinels[0].Master(name)
		if err != nil {
			return err
		}
		master = g.servers[slices.IndexFunc(g.servers, func(r *testbed.Redis) bool { return r.Addr() == addr })]
		return master.IsMaster()
	})
	g.awaitReplicas(master)
	return master
}

func (g *group) active(s *testbed.Sentinel) error {
	v, err := s.Do("SENTINEL", "SYNC", name)
	if err != nil {
		return err
	}
	if status := reply.FieldsOf(v); status["state"] != "active" {
		return fmt.Errorf("%s reports %s: %s", s.Name, status["state"], status["reason"])
	}
	members := map[string]map[string]string{}
	for _, member := range v.Elems[slices.Index(testbed.Texts(v), "members")+1].Elems {
		fields := reply.FieldsOf(member)
		members[fields["address"]] = fields
	}
	for _, r := range g.servers {
		info, err := r.Do("INFO", "server")
		if err != nil {
			return err
		}
		if m := members[r.Addr()]; m["state"] != "valid" || !strings.Contains(info.Str, "run_id:"+m["runid"]) {
			return fmt.Errorf("%s does not have %s as a valid member: %v", s.Name, r.Name, members)
		}
	}
	return s.Sees(name, 2, 2)
}

// write continues the workload through the proxy, until it has both filled and drained its queue.
func (g *group) write() {
	g.t.Helper()
	left := workload.Cycle
	fixture.Until(g.t, patience, func() error {
		c, err := g.connect()
		if err != nil {
			return err
		}
		defer c.Close()
		for ; left > 0; left-- {
			err = g.data.Step(c)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func (g *group) connect() (*testbed.Client, error) { return testbed.Dial(g.proxy, "") }

// requireNoLoss checks that the proxy serves every acknowledged write, and accepts more.
func (g *group) requireNoLoss() {
	g.t.Helper()
	require.NoError(g.t, g.data.Verify(g.connect, patience))
	g.write()
	require.NoError(g.t, g.data.Verify(g.connect, patience))
}

// awaitRewrites waits for the first append-only files. A server refuses to shut down before.
func (g *group) awaitRewrites() {
	for _, r := range g.servers {
		fixture.Until(g.t, patience, func() error {
			info, err := r.Do("INFO", "persistence")
			if err == nil && !containsAll(info.Str, "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0") {
				return fmt.Errorf("%s is rewriting its append-only file", r.Name)
			}
			return err
		})
	}
}

// crashAndErase kills a server and removes the snapshot that a full sync may have left.
func (g *group) crashAndErase(r *testbed.Redis) {
	r.Kill()
	require.NoError(g.t, os.RemoveAll(filepath.Join(filepath.Dir(r.Conf), "dump.rdb")))
}

// startAsMaster starts a stopped server without the drop-in's option.
func (g *group) startAsMaster(r *testbed.Redis) {
	r.Argv = r.Argv[:slices.Index(r.Argv, "--replicaof")]
	require.NoError(g.t, r.Up())
}

// unobserved runs a step while the Sentinels cannot react. They are stopped and not paused,
// because a pause would put them in TILT mode.
func (g *group) unobserved(step func()) {
	for _, s := range g.sentinels {
		s.Signal(syscall.SIGTERM)
	}
	for _, s := range g.sentinels {
		require.True(g.t, s.Wait(patience))
	}
	step()
	for _, s := range g.sentinels {
		require.NoError(g.t, s.Up())
	}
}

// awaitLog waits until the log of any Sentinel contains text.
func (g *group) awaitLog(text string) {
	g.t.Helper()
	fixture.Until(g.t, patience, func() error {
		if !slices.ContainsFunc(g.sentinels, func(s *testbed.Sentinel) bool { return strings.Contains(s.Tail(1<<20), text) }) {
			return fmt.Errorf("no Sentinel has logged %q", text)
		}
		return nil
	})
}
