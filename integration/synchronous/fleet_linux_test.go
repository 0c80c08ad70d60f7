package synchronous

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// untilDormant covers the time without clients after which a proxy is dormant, and its last lease.
const untilDormant = 17 * time.Second

// fleet is a group from init with standalone proxies, as on application hosts.
type fleet struct {
	*site.Site
	t testing.TB
}

type localProxy struct {
	*testbed.Process
	addr string
}

func startFleet(t testing.TB, o site.Options) fleet {
	fixture.NeedsRedis(t)
	return fleet{site.Start(t, fixture.Bed(t), o), t}
}

func (f fleet) addProxy(password string, options ...string) localProxy {
	return f.addProxyAt("127.0.0.1:"+strconv.Itoa(f.Bed.Port()), password, options...)
}

// addProxyAt uses only options that the last release has too, so that benchmarks can compare with it.
func (f fleet) addProxyAt(addr, password string, options ...string) localProxy {
	h := f.Hosts[0]
	options = append(options, "--master", site.Name, "--sentinel", h.SentinelAddr, "--sentinel", f.Hosts[1].SentinelAddr,
		"--sentinel-user", "local-proxy", "--sentinel-pass", password, "--master-user", "local-proxy", "--master-pass", password,
		"--tls-master", "yes", "--tls-sentinel", "yes", "--tls-ca-cert-file", h.Path("ca.crt"),
		"--tls-cert-file", h.Path("tls.crt"), "--tls-key-file", h.Path("tls.key"))
	return localProxy{fixture.ProxyWith(f.t, f.Bed, "local-"+addr, addr, options...), addr}
}

func (f fleet) password() string { return f.Hosts[0].Password("local-proxy") }

func (f fleet) connect(p localProxy) *testbed.Client {
	c, err := testbed.DialTimeout(p.addr, "", patience)
	require.NoError(f.t, err)
	f.t.Cleanup(func() { c.Close() })
	require.NoError(f.t, c.Login("app", f.Hosts[0].Password("app")))
	return c
}

func (f fleet) onSentinel(h *site.Host, command ...string) string {
	v, err := h.Do(h.SentinelAddr, "admin", command...)
	require.NoError(f.t, err)
	return v.Str
}

func (f fleet) status() (output string, exit int) {
	command := f.Hosts[0].Command("status")
	out, _ := command.CombinedOutput()
	return strings.Join(strings.Fields(string(out)), " "), command.ProcessState.ExitCode()
}

func (f fleet) awaitStatus(wantExit int, want string) (output string) {
	f.t.Helper()
	f.Await(func() error {
		var exit int
		if output, exit = f.status(); exit != wantExit || !strings.Contains(output, want) {
			return fmt.Errorf("exit status %d: %s", exit, output)
		}
		return nil
	})
	return output
}

// Rule: O-151.
func TestForgottenPauseIsReportedWithoutClients(t *testing.T) {
	tier.Gate(t)
	for _, isAsync := range []bool{false, true} {
		t.Run(fmt.Sprint("async=", isAsync), func(t *testing.T) {
			t.Parallel()
			f := startFleet(t, site.Options{Async: isAsync})
			master, _ := f.Roles()
			master.Admin("CLIENT", "PAUSE", "600000", "WRITE")
			require.Contains(t, f.awaitStatus(1, "[writes-paused]"), "writes have stopped: the master has paused them")
			master.Admin("CLIENT", "UNPAUSE")
			f.awaitStatus(0, "")
		})
	}
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		c := startRedisCluster(t, fixture.Bed(t), testbed.Ours, testbed.Ours, testbed.Ours)
		// A Sentinel subscribes to only some nodes.
		for shard := range c.Shards() {
			_, err := c.Shard(shard)[0].Do("CLIENT", "PAUSE", "600000", "WRITE")
			require.NoError(t, err)
		}
		fixture.Until(t, patience, func() error {
			findings, err := c.Sentinels[0].Do("SENTINEL", "FINDINGS")
			if n := strings.Count(fmt.Sprint(findings), "writes-paused"); n != c.Shards() {
				return fmt.Errorf("%d shards are reported; error: %v", n, err)
			}
			return nil
		})
	})
}

func startRedisCluster(t *testing.T, bed *testbed.Bed, sentinels ...testbed.Kind) *testbed.RedisCluster {
	fixture.NeedsRedis(t)
	fixture.Needs(t, bed.HasNetwork(), "several loopback addresses")
	c, err := bed.RedisCluster(testbed.RedisClusterOptions{NodeTimeout: 5 * time.Second, DownAfter: 5 * time.Second, Kinds: sentinels})
	require.NoError(t, err)
	require.NoError(t, c.Settle(patience))
	return c
}

// Rule: O-150.
func TestOutdatedProxyIsOnlyAWarning(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	f := startFleet(t, site.Options{})
	requireWarning := func(text string) {
		t.Helper()
		require.NotContains(t, f.awaitStatus(1, text), "writes have stopped")
		f.AwaitHealthy()
	}
	outdated := f.addProxy(f.password())
	do(t, f.connect(outdated), "SET", "key", "1")
	for _, h := range f.Hosts {
		h.Write("local-proxy.pass", "rotated\n")
		h.Admin("ACL", "SETUSER", "local-proxy", "resetpass", ">rotated")
	}
	requireWarning("the master refuses the proxy on host 127.")

	outdated.Kill()
	require.NoError(t, outdated.Start())
	requireWarning("the Sentinel rejects the password of the proxy on host 127.")

	outdated.Kill()
	unreachable := f.addProxy("rotated", "--map", f.masterAddr(), "127.0.0.1:"+strconv.Itoa(f.Bed.Port()))
	output := f.awaitStatus(0, "refuses commands")
	require.NotContains(t, output, "writes have stopped")

	unreachable.Kill()
	for _, h := range f.Hosts {
		h.Admin("ACL", "SETUSER", "sentinel", "-wait")
	}
	f.awaitStatus(1, "writes have stopped")
}

func (f fleet) masterAddr() string {
	master, _ := f.Roles()
	return master.ServerAddr
}

var callCounts = regexp.MustCompile(`total_commands_processed:(\d+)`)

func commandsIn(t testing.TB, info string) int {
	n, err := strconv.Atoi(callCounts.FindStringSubmatch(info)[1])
	require.NoError(t, err)
	return n
}

// idleSeconds returns how long the only standalone proxy has not queried a Sentinel.
func (f fleet) idleSeconds() (idle int) {
	for line := range strings.Lines(f.onSentinel(f.Hosts[0], "CLIENT", "LIST")) {
		if strings.Contains(line, "user=local-proxy") {
			idle, _ = strconv.Atoi(regexp.MustCompile(` idle=(\d+)`).FindStringSubmatch(line)[1])
		}
	}
	return idle
}

// Rule: P-150.
func TestDormantProxyServesItsFirstClientOnTheNewMaster(t *testing.T) {
	tier.Gate(t)
	for _, isAsync := range []bool{false, true} {
		t.Run(fmt.Sprint("async=", isAsync), func(t *testing.T) {
			t.Parallel()
			f := startFleet(t, site.Options{Async: isAsync})
			p := f.addProxy(f.password())
			c := f.connect(p)
			do(t, c, "SET", "key", "old")
			c.Close()
			f.Await(func() error {
				if f.idleSeconds() < 3 {
					return fmt.Errorf("%s is not dormant", p.Name)
				}
				return nil
			})
			former, others := f.Roles()
			former.Server.Signal(syscall.SIGTERM)
			require.True(t, former.Server.Wait(patience))
			f.Await(func() error {
				_, err := others[0].Do(others[0].ProxyAddr, "app", "SET", "key", "new")
				return err
			})
			began := time.Now()
			c = f.connect(p)
			require.Equal(t, "new", do(t, c, "GET", "key").Str)
			do(t, c, "SET", "key", "newer")
			fixture.Measured(t, "the first client's login, read and write", time.Since(began), 0, 100*time.Millisecond)
			require.NotContains(t, p.Tail(1<<16), "Sentinel", "it has lost no connection")
		})
	}
}

// Rule: P-150.
func TestDormantClusterProxyServesItsFirstClientOnTheNewMaster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	bed := fixture.Bed(t)
	c := startRedisCluster(t, bed)
	addr := "127.0.0.1:" + strconv.Itoa(bed.Port())
	p := fixture.ProxyWith(t, bed, "local", addr, "--cluster", c.Nodes[0].Addr())
	former, next := c.Shard(0)[0], c.Shard(0)[1]
	commands := func() int {
		info, err := next.Do("INFO", "stats")
		require.NoError(t, err)
		return commandsIn(t, info.Str)
	}
	time.Sleep(untilDormant)
	before := commands()
	time.Sleep(5 * time.Second)
	require.Less(t, commands()-before, 12, "an awake proxy alone sends 25")

	_, err := former.Do("CONFIG", "RESETSTAT")
	require.NoError(t, err)
	_, err = next.Do("CLUSTER", "FAILOVER")
	require.NoError(t, err)
	fixture.Until(t, patience, next.IsMaster)
	began := time.Now()
	_, err = testbed.Do(addr, "", "SET", c.Tag(0), "1")
	require.NoError(t, err)
	fixture.Measured(t, "the first client's write", time.Since(began), 0, 100*time.Millisecond)
	errorStats, err := former.Do("INFO", "errorstats")
	require.NoError(t, err)
	require.NotContains(t, errorStats.Str, "MOVED", "the proxy has used its stale route")
	require.LessOrEqual(t, strings.Count(p.Tail(1<<16), "unreachable"), 1, "only at startup")
}

// A frozen proxy releases no lease, so the votes wait for its last one, which lasts at most a second.
//
// Rule: P-21, P-23.
func TestFrozenProxyDelaysAChangeOfMasterByAtMostALease(t *testing.T) {
	tier.Gate(t)
	changes := map[string]func(f fleet, master *site.Host){
		"switchover": func(f fleet, master *site.Host) {
			f.onSentinel(master, "SENTINEL", "FAILOVER", site.Name, "COORDINATED")
		},
		"crash": func(_ fleet, master *site.Host) { master.Crash() },
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			f := startFleet(t, site.Options{})
			frozen, running := f.addProxy(f.password()), f.addProxy(f.password())
			master, others := f.Roles()
			stale := f.connect(frozen)
			do(t, f.connect(running), "SET", "key", "1")
			do(t, stale, "SET", "key", "1")
			frozen.Signal(syscall.SIGSTOP)
			defer frozen.Signal(syscall.SIGCONT)

			began := time.Now()
			change(f, master)
			fixture.Until(t, patience, func() error {
				if !slices.ContainsFunc(others, func(h *site.Host) bool { return h.Info()["role"] == "master" }) {
					return fmt.Errorf("%s has no successor", master.IP)
				}
				return nil
			})
			do(t, f.connect(running), "SET", "key", "2")
			took := time.Since(began)
			fixture.Measured(t, "until a write on the new master", took, 0, 2*time.Second)
			require.Less(t, took, 5*time.Second, "something has waited for a timeout")
			frozen.Signal(syscall.SIGCONT)
			require.Equal(t, "2", do(t, stale, "GET", "key").Str)
		})
	}
}
