package production

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/integration/netns"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/wire/resp"
)

// The recipe of the containers guide: a laptop reaches three hosts only through a gateway's NAT.
//
// Rule: K-2.29.
func TestExternalClientsAcrossNAT(t *testing.T) {
	netns.Needs(t)
	fixture.NeedsRedis(t)
	scripts, err := filepath.Abs("../clients/testdata")
	require.NoError(t, err)
	hasIORedis := exec.Command("node", "-e", "require('ioredis')")
	hasIORedis.Dir = scripts
	fixture.Needs(t, hasIORedis.Run() == nil, "ioredis (npm)")
	fixture.Needs(t, exec.Command("/usr/bin/python3", "-c", "import redis.sentinel").Run() == nil, "python3-redis")
	bed := fixture.Bed(t)
	network, err := netns.New(5)
	t.Cleanup(network.Close)
	require.NoError(t, err)
	inside, gateway, laptop := network.Hosts[:3], network.Hosts[3], network.Hosts[4]
	require.NoError(t, network.Split(inside, []*netns.Host{laptop}))
	for _, h := range inside {
		fixture.Until(t, patience, func() error { return laptop.CheckCut(h) })
	}
	forwardPorts(t, gateway, inside)
	servers, sentinels := startRecipe(t, bed, inside, gateway)

	// Each client is given only the first Sentinel, and writes to a set that has its name.
	seed := gateway.IP + ":27001"
	for name, argv := range map[string][]string{"ioredis": {"node", scripts + "/ioredis.js"}, "redis-py": {"/usr/bin/python3", scripts + "/redispy.py"}} {
		_, err := bed.Program(name, append(append(laptop.Wrapper(), argv...), "mymaster", name, seed)...)
		require.NoError(t, err)
	}
	dial := func(ctx context.Context, kind, addr string) (conn net.Conn, err error) {
		entered := laptop.Within(func() { conn, err = (&net.Dialer{Timeout: time.Second}).DialContext(ctx, kind, addr) })
		return conn, errors.Join(entered, err)
	}
	goRedis := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{seed}, Dialer: dial})
	defer goRedis.Close()
	allWriteTo := func(master *testbed.Redis) {
		fixture.Until(t, patience, master.IsMaster)
		_, err := master.Do("DEL", "go-redis", "ioredis", "redis-py")
		require.NoError(t, err)
		fixture.Until(t, patience, func() error {
			writeErr := goRedis.SAdd(t.Context(), "go-redis", 1).Err()
			v, err := master.Do("KEYS", "*")
			if len(v.Elems) != 3 {
				return fmt.Errorf("only %v have written: %v, %v", testbed.Texts(v), writeErr, err)
			}
			return nil
		})
	}
	allWriteTo(servers[0])

	events := dialExternal(t, seed)
	_, err = events.Do("PSUBSCRIBE", "*")
	require.NoError(t, err)
	for _, command := range []string{"INFO", "SENTINEL MASTERS", "SENTINEL REPLICAS mymaster", "SENTINEL SENTINELS mymaster"} {
		v, err := testbed.Do(seed, "", strings.Fields(command)...)
		require.NoError(t, err)
		require.Contains(t, wireText(v), gateway.IP, command)
		for _, h := range inside {
			require.NotContains(t, wireText(v), h.IP, command)
		}
	}
	servers[0].Kill()
	allWriteTo(servers[1])
	fixture.Until(t, patience, func() error { return sentinels[0].Names("mymaster", servers[1].Addr()) })
	requireTranslatedFailover(t, events, gateway.IP)
	findings, err := sentinels[0].Do("SENTINEL", "FINDINGS")
	require.NoError(t, err)
	require.NotContains(t, wireText(findings), "unmapped-master")
}

// requireTranslatedFailover reads the events of the failover, and fails if one has an internal address.
func requireTranslatedFailover(t *testing.T, events *testbed.Client, gatewayIP string) {
	// node-redis does not subscribe to +switch-master; it learns of the new master from the +slave that follows.
	for _, want := range []string{
		"+sdown master mymaster GATEWAY 7001",
		"+switch-master mymaster GATEWAY 7001 GATEWAY 7002",
		"+slave slave GATEWAY:7001 GATEWAY 7001 @ mymaster GATEWAY 7002",
	} {
		for got := ""; got != want; {
			event, err := events.Receive()
			require.NoError(t, err, "waiting for %s", want)
			got = strings.ReplaceAll(strings.Join(testbed.Texts(event)[2:], " "), gatewayIP, "GATEWAY")
			require.NotRegexp(t, `\d+\.\d+\.\d+\.\d+`, got)
		}
	}
}

// forwardPorts publishes the hosts' ports on the gateway, as the guide describes.
func forwardPorts(t *testing.T, gateway *netns.Host, inside []*netns.Host) {
	_, err := exec.LookPath("nft")
	fixture.Needs(t, err == nil, "nft")
	rules := "table ip nat {\nchain out {\ntype nat hook postrouting priority 100\nmasquerade\n}\nchain in {\ntype nat hook prerouting priority -100\n"
	for i, h := range inside {
		rules += fmt.Sprintf("tcp dport %d dnat to %s:6379\ntcp dport %d dnat to %[2]s:26380\n", 7001+i, h.IP, 27001+i)
	}
	argv := append(gateway.Wrapper(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward && nft -f -")
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(rules + "}\n}\n")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
}

// startRecipe starts a server and a Sentinel on each host. The second server is the preferred replica.
func startRecipe(t *testing.T, bed *testbed.Bed, inside []*netns.Host, gateway *netns.Host) (servers []*testbed.Redis, sentinels []*testbed.Sentinel) {
	local := strings.NewReplacer("172.18.0.2", inside[0].IP, "172.18.0.3", inside[1].IP, "172.18.0.4", inside[2].IP, "db.example.com", gateway.IP)
	lines := regexp.MustCompile(`#gosentinel external-.*`).FindAllString(local.Replace(read(t, "../../docs/guides/kubernetes.md")), -1)
	lines = append(lines, "protected-mode no", "sentinel monitor mymaster "+inside[0].IP+" 6379 2", "sentinel down-after-milliseconds mymaster 3000")
	for i, h := range inside {
		o := testbed.RedisOptions{Host: h.IP, Port: 6379, Wrapper: h.Wrapper(), Lines: []string{"protected-mode no", fmt.Sprint("replica-priority ", i+1)}}
		if i > 0 {
			o.Master = servers[0]
		}
		server, err := bed.Redis(fmt.Sprint("redis", i), o)
		require.NoError(t, err)
		servers = append(servers, server)
	}
	for _, replica := range servers[1:] {
		fixture.Until(t, patience, func() error { return replica.Follows(servers[0].Addr()) })
	}
	for i, h := range inside {
		s, err := bed.Sentinel(fmt.Sprint("sentinel", i), testbed.SentinelOptions{Kind: testbed.Ours, Host: h.IP, Port: 26379, Wrapper: h.Wrapper(), Lines: lines})
		require.NoError(t, err)
		sentinels = append(sentinels, s)
	}
	for _, s := range sentinels {
		fixture.Until(t, patience, func() error { return s.Sees("mymaster", 2, 2) })
	}
	return servers, sentinels
}

func dialExternal(t *testing.T, addr string) *testbed.Client {
	c, err := testbed.DialTimeout(addr, "", patience)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

func wireText(v resp.Value) string { return string(resp.Append(nil, 2, v)) }

// Rule: K-2.29.
func TestExternalPortLoginsAndUnmappedMaster(t *testing.T) {
	netns.Needs(t)
	fixture.NeedsRedis(t)
	bed := fixture.Bed(t)
	server, err := bed.Redis("redis", testbed.RedisOptions{})
	require.NoError(t, err)
	cert, key := fixture.Certificate(t)
	port, unmappedPort, state := bed.Port(), bed.Port(), filepath.Join(bed.Dir, "state.conf")
	s, err := bed.Sentinel("sentinel", testbed.SentinelOptions{Kind: testbed.Ours, Pass: "secret", Lines: []string{
		fmt.Sprint("tls-port ", bed.Port()), "tls-cert-file " + cert, "tls-key-file " + key, "tls-auth-clients no",
		"sentinel state-config-file " + state,
		fmt.Sprintf("sentinel monitor mapped %s %d 1", server.Host, server.Port),
		fmt.Sprintf("sentinel monitor unmapped 127.0.0.1 %d 1", unmappedPort),
		fmt.Sprint("#gosentinel external-port ", port), "#gosentinel external-address " + server.Addr() + " db.example.com:7001",
	}})
	require.NoError(t, err)
	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(read(t, cert))))
	conn, err := tls.Dial("tcp", fmt.Sprint("127.0.0.1:", port), &tls.Config{RootCAs: roots})
	require.NoError(t, err)
	c := testbed.NewClient(conn)
	defer c.Close()
	for _, step := range []struct{ command, want string }{
		{"SENTINEL GET-MASTER-ADDR-BY-NAME mapped", "NOAUTH"},
		{"AUTH secret", "OK"},
		{"SENTINEL GET-MASTER-ADDR-BY-NAME mapped", "db.example.com\r\n$4\r\n7001"},
		{"SENTINEL GET-PRIMARY-ADDR-BY-NAME mapped", "db.example.com"},
		{"SENTINEL GET-MASTER-ADDR-BY-NAME unknown", "-1"},
		{"SENTINEL GET-MASTER-ADDR-BY-NAME unmapped", "no external address"},
		{"SENTINEL MASTER unmapped", "no external address"},
		{"SENTINEL MASTER unknown", "No such master"},
		{"SENTINEL SLAVES mapped", "*0"},
		{"INFO", "sentinel_masters:1\r\n"},
		{"CLIENT INFO", " addr=?:0 laddr=?:0 "},
		{"CLIENT TRACKING ON OPTIN", "OK"},
		{"CLIENT NO-EVICT ON", "OK"},
		{"ACL WHOAMI", "default"},
		{"CLIENT LIST", "not available on the external port"},
		{"SENTINEL INFO-CACHE mapped", "not available on the external port"},
		{"SENTINEL REMOVE mapped", "not available on the external port"},
		{"PUBLISH __sentinel__:hello x", "not available on the external port"},
		{"HELLO 3", "sentinel"},
		{"SENTINEL MASTERS", "db.example.com"},
	} {
		v, err := c.Do(strings.Fields(step.command)...)
		got := fmt.Sprint(wireText(v), err)
		require.Contains(t, got, step.want, step.command)
		require.NotContains(t, got, "127.0.0.", step.command)
	}

	require.NoError(t, s.Names("mapped", server.Addr()), "the main port does not translate")
	findings, err := s.Do("SENTINEL", "FINDINGS")
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(wireText(findings), "unmapped-master"))
	require.Contains(t, wireText(findings), fmt.Sprintf("external-address 127.0.0.1:%d <host>:<port>", unmappedPort))
	_, err = s.Do("SENTINEL", "FLUSHCONFIG")
	require.NoError(t, err)
	require.Contains(t, read(t, state), "mapped")
	require.NotRegexp(t, "external-|example", read(t, state))
}

// Each program loads the file that the previous one has rewritten, and keeps the settings.
//
// Rule: K-2.29.
func TestExternalSettingsSurviveRollback(t *testing.T) {
	netns.Needs(t)
	fixture.NeedsOriginal(t)
	bed := fixture.Bed(t)
	own := fmt.Sprintf("#gosentinel external-port %d\n#gosentinel external-address 127.0.0.1 db.example.com", bed.Port())
	s, err := bed.PrepareSentinel("sentinel", testbed.SentinelOptions{Lines: []string{own, fmt.Sprintf("sentinel monitor mm 127.0.0.1 %d 2", bed.Port())}})
	require.NoError(t, err)
	for _, program := range []string{bed.Programs.Ours, bed.Programs.Original, bed.Programs.Ours} {
		s.Program = program
		require.NoError(t, s.Up(), program)
		_, err := s.Do("SENTINEL", "FLUSHCONFIG")
		require.NoError(t, err, program)
		require.True(t, s.Stop(patience))
		require.Contains(t, read(t, s.Conf), own, program)
		require.Equal(t, 1, strings.Count(read(t, s.Conf), "db.example.com"), program)
	}
}
