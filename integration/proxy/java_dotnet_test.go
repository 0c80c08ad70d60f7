package proxy

import (
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"gosentinel/integration/fixture"
	"gosentinel/integration/site"
	"gosentinel/internal/testkit/testbed"
)

// No Java or .NET code runs here. These tests imitate the requests that StackExchange.Redis 3.4, Lettuce 7.9,
// Jedis 8.1 and Redisson 4.9 send, and check the parts of the replies on which those libraries act.

// Rule: M-67.
func TestJavaAndDotNetThroughAGroupsProxy(t *testing.T) {
	t.Parallel()
	s := site.Start(t, fixture.Bed(t), site.Options{})
	files := clientFiles{dir: filepath.Join(s.Hosts[0].Dir, "../clients"), addresses: map[string]string{}}
	files.addresses[files.appURL(t).Host] = s.StartLocalProxy().URL.Host
	imitateLibraries(t, files)
}

// The nodes are the test's own, with the users from init. The proxy runs as the specification's Compose service does.
//
// Rule: M-67.
func TestJavaAndDotNetThroughAClustersProxy(t *testing.T) {
	t.Parallel()
	bed := fixture.Bed(t)
	root := filepath.Join(bed.Dir, "shop")
	out, err := exec.Command(bed.Programs.Ours, "init", "shop", "--dir", root, "--no-tls", "--shards", "3", "192.0.2.1", "192.0.2.2", "192.0.2.3").CombinedOutput()
	require.NoError(t, err, "%s", out)
	files := clientFiles{dir: filepath.Join(root, "clients"), addresses: map[string]string{}}
	users := regexp.MustCompile(`(?m)^user (app|local-proxy) .*`).FindAllString(files.read(t, "../192.0.2.1/server.conf"), -1)
	users[0] += " >" + strings.TrimSpace(files.read(t, "../private/app.pass")) // as a node's supervisor does
	cluster, err := bed.RedisCluster(testbed.RedisClusterOptions{
		Places: []testbed.Place{{IP: "127.0.0.1"}}, Layout: [][]int{{0}, {0}, {0}}, NodeTimeout: patience, Lines: users,
	})
	require.NoError(t, err)
	config := files.read(t, "proxy-shop.conf")
	for k, seed := range regexp.MustCompile(`192\.0\.2\.\d:\d+`).FindAllString(config, -1) {
		files.addresses[seed] = cluster.Nodes[k].Addr()
	}
	files.addresses[files.appURL(t).Host] = fmt.Sprint("127.0.0.1:", bed.Port())
	for generated, actual := range files.addresses {
		config = strings.ReplaceAll(config, generated, actual)
	}
	serviceAddr := startComposeService(t, bed, config)
	imitateLibraries(t, files)

	t.Run("Compose", func(t *testing.T) {
		c := dialWire(t, serviceAddr)
		c.expect("OK", "AUTH app", files.read(t, "app.pass"))
		requireServesApp(c)
	})
	t.Run("StackExchange.Redis without the proxy", func(t *testing.T) {
		endpoints, options := files.connectionString(t, "cluster-dotnet")
		require.Len(t, endpoints, 3)
		require.Equal(t, "false", options["ssl"])
		for _, endpoint := range endpoints {
			c := dialWire(t, endpoint)
			replies := c.stackExchangeHandshake("3", options)
			require.Contains(t, replies["INFO server"], "_mode:cluster")
			require.Equal(t, 3, strings.Count(replies["CLUSTER NODES"], "master"))
			require.Regexp(t, `^\[\[\d+ \d+ \[127`, replies["CLUSTER SLOTS"])
		}
	})
}

// clientFiles is the directory clients from init.
type clientFiles struct {
	dir       string
	addresses map[string]string // where the test runs what init has put at an address
}

func (f clientFiles) read(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join(f.dir, name))
	require.NoError(t, err)
	return string(text)
}

func (f clientFiles) appURL(t *testing.T) *url.URL {
	u, err := url.Parse(f.read(t, "app-url"))
	require.NoError(t, err)
	return u
}

// connectionString parses a file as StackExchange.Redis does: commas separate tokens, and a token without "=" is an endpoint.
func (f clientFiles) connectionString(t *testing.T, name string) (endpoints []string, options map[string]string) {
	options = map[string]string{}
	for token := range strings.SplitSeq(f.read(t, name), ",") {
		key, value, isOption := strings.Cut(strings.TrimSpace(token), "=")
		if !isOption {
			require.Contains(t, f.addresses, key)
			endpoints = append(endpoints, f.addresses[key])
			continue
		}
		require.Contains(t, []string{"user", "password", "ssl", "syncTimeout", "asyncTimeout"}, key, "the library refuses an unknown option")
		options[key] = strings.TrimSpace(value)
	}
	return endpoints, options
}

// startComposeService runs the proxy of "A local proxy for containers" until it is healthy, and returns the service's address.
func startComposeService(t *testing.T, bed *testbed.Bed, config string) (addr string) {
	page, err := os.ReadFile("../../docs/spec/deployment.md")
	require.NoError(t, err)
	block := regexp.MustCompile("(?s)### A local proxy for containers\n.*?```yaml\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, block)
	addr, file := fmt.Sprint("127.0.0.1:", bed.Port()), filepath.Join(bed.Dir, "proxy.conf")
	require.NoError(t, os.WriteFile(file, []byte(config), 0o600))
	local := strings.NewReplacer("/proxy.conf", file, ":6379", addr, "16379", fmt.Sprint(bed.Port()))
	var compose struct {
		Services map[string]struct {
			Command     []string
			Healthcheck struct{ Test []string }
		}
	}
	require.NoError(t, yaml.Unmarshal([]byte(local.Replace(string(block[1]))), &compose))
	service := compose.Services["proxy"]
	_, err = bed.Program("proxy", append([]string{bed.Programs.Ours}, service.Command...)...)
	require.NoError(t, err)
	require.Equal(t, []string{"CMD", "gosentinel"}, service.Healthcheck.Test[:2])
	fixture.Until(t, patience, func() error { return exec.Command(bed.Programs.Ours, service.Healthcheck.Test[2:]...).Run() })
	return addr
}

func imitateLibraries(t *testing.T, files clientFiles) {
	endpoints, options := files.connectionString(t, "app-dotnet")
	require.Len(t, endpoints, 1)
	require.NotContains(t, options, "ssl")
	for _, protocol := range []string{"2", "3"} {
		t.Run("StackExchange.Redis in RESP"+protocol, func(t *testing.T) {
			c := dialWire(t, endpoints[0])
			requireStandaloneMaster(t, c.stackExchangeHandshake(protocol, options))
			requireServesApp(c)

			// A second connection subscribes to the configuration channel.
			const channel = "__Booksleeve_MasterChanged"
			subscriber := dialWire(t, endpoints[0])
			subscriber.stackExchangeLogin(protocol, options)
			subscriber.expect("[subscribe "+channel+" 1]", "SUBSCRIBE", channel)
			require.Regexp(t, `^\d+$`, c.do("PUBLISH", channel, "*"))
			subscriber.expectNext("[message " + channel + " *]")

			other := dialWire(t, endpoints[0])
			other.stackExchangeLogin(protocol, options)
			imitateLockRelease(c, other)
		})
	}

	u := files.appURL(t)
	password, _ := u.User.Password()
	login := u.User.Username() + " " + password // a generated password has no space
	const (
		hello   = `^\[server \w+ .*proto 3 id \d+ mode standalone role master `
		setInfo = `^(OK|-ERR unknown subcommand.*)$` // the libraries ignore this error of Redis 7.0
	)
	type step struct{ command, reply string }
	info := []step{{"CLIENT SETINFO lib-name java", setInfo}, {"CLIENT SETINFO lib-ver 1", setInfo}}
	for name, steps := range map[string][]step{
		// Lettuce also offers maintenance notifications, and works without them.
		"Lettuce":        append([]step{{"HELLO 3 AUTH " + login, hello}, {"CLIENT MAINT_NOTIFICATIONS on", "^-"}}, info...),
		"Jedis":          append([]step{{"HELLO 3 AUTH " + login, hello}}, info...),
		"Jedis in RESP2": append([]step{{"AUTH " + login, "^OK$"}}, info...),
		"Redisson":       {{"AUTH " + login, "^OK$"}, {"PING", "^PONG$"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := dialWire(t, files.addresses[u.Host])
			for _, s := range steps {
				require.Regexp(t, s.reply, c.do(s.command), s.command)
			}
			requireServesApp(c)
		})
	}
}

// stackExchangeLogin sends the start of each connection's handshake and the given commands in one
// write, ends with the library's ECHO, and returns the replies by command.
func (c *wireClient) stackExchangeLogin(protocol string, options map[string]string, more ...string) map[string]string {
	login := options["user"] + " " + options["password"] // a generated password has no space
	commands := []string{"AUTH " + login, "CLIENT SETNAME host(SE.Redis)"}
	if protocol == "3" {
		commands = append([]string{"HELLO 3 AUTH " + login + " SETNAME host(SE.Redis)"}, commands...)
	}
	commands = append(commands, "CLIENT SETINFO lib-name SE.Redis", "CLIENT SETINFO lib-ver 3.4", "CLIENT ID")
	commands = append(append(commands, more...), "ECHO \x00\xff")
	c.sendAll(commands...)
	replies := map[string]string{}
	for _, command := range commands {
		replies[command] = c.read()
	}
	require.Regexp(c.t, map[string]string{"2": "^OK$", "3": " proto 3 "}[protocol], replies[commands[0]])
	require.Regexp(c.t, `^\d+$`, replies["CLIENT ID"])
	require.Equal(c.t, "\x00\xff", replies["ECHO \x00\xff"], "the library counts the connection as established only then")
	return replies
}

const tieBreaker = "GET __Booksleeve_TieBreak"

// stackExchangeHandshake adds the queries by which the connection for commands finds the server's type and role.
func (c *wireClient) stackExchangeHandshake(protocol string, options map[string]string) map[string]string {
	return c.stackExchangeLogin(protocol, options, "CONFIG GET timeout", "CONFIG GET replica-read-only", "CONFIG GET databases",
		"SENTINEL MASTERS", "INFO replication", "INFO server", "CLUSTER SLOTS", "CLUSTER NODES", tieBreaker)
}

// requireStandaloneMaster checks that StackExchange.Redis would send writes to the proxy, and connect to nothing behind it.
func requireStandaloneMaster(t *testing.T, replies map[string]string) {
	for _, command := range []string{"SENTINEL MASTERS", "CLUSTER SLOTS", "CLUSTER NODES", "CONFIG GET databases"} {
		require.Regexp(t, "^-(ERR|NOPERM) ", replies[command], command)
	}
	require.Contains(t, replies["INFO replication"], "role:master\r\n")
	require.Contains(t, replies["INFO server"], "_mode:standalone\r\n")
	require.Regexp(t, `redis_version:\d+\.\d+`, replies["INFO server"])
	require.Equal(t, "nil", replies[tieBreaker])
}

// requireServesApp uses keys in each shard of a cluster.
func requireServesApp(c *wireClient) {
	c.expect("app", "ACL WHOAMI")
	for _, key := range []string{"a", "b", "c"} {
		c.expect("OK", "SET", key, c.t.Name())
		c.expect(c.t.Name(), "GET", key)
	}
}

// imitateLockRelease sends StackExchange.Redis's conditional transaction, which LockRelease uses on Redis 7.0.
// The library waits for the condition's reply, and then sends the whole transaction or UNWATCH.
func imitateLockRelease(c, other *wireClient) {
	check := func() string { return c.pipeline("WATCH lock", "GET lock") }
	release := func() string { return c.pipeline("MULTI", "DEL lock", "EXEC") }
	c.expect("OK", "SET lock mine NX")
	require.Equal(c.t, "OK, mine", check())
	other.expect("OK", "SET lock theirs")
	require.Equal(c.t, "OK, QUEUED, nil", release())

	require.Equal(c.t, "OK, theirs", check())
	c.expect("OK", "UNWATCH")

	other.expect("OK", "SET lock mine XX")
	require.Equal(c.t, "OK, mine", check())
	require.Equal(c.t, "OK, QUEUED, [1]", release())
	other.expect("0", "EXISTS lock")
}
