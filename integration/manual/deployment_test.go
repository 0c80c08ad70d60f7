package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// deployment stands for the three hosts of the guides, 10.0.0.1 to 10.0.0.3.
type deployment struct {
	t       *testing.T
	bed     *testbed.Bed
	sh      *shell
	hosts   []*host
	options string // the connection options that a reader adds to each command
}

type host struct {
	*deployment
	name, dir               string
	redisPort, sentinelPort string
	proxyPort               string
	redis, sentinel         *testbed.Process
}

func newDeployment(t *testing.T, server testbed.Programs) *deployment {
	bed := fixture.BedOf(t, server)
	d := &deployment{t: t, bed: bed, sh: newShell(t, bed)}
	for i := range 3 {
		d.hosts = append(d.hosts, d.newHost(fmt.Sprint("host", i+1)))
	}
	return d
}

func (d *deployment) newHost(name string) *host {
	port := func() string { return strconv.Itoa(d.bed.Port()) }
	return &host{deployment: d, name: name, dir: filepath.Join(d.bed.Dir, name), redisPort: port(), sentinelPort: port(), proxyPort: port()}
}

// local translates the addresses and paths of a page to those of this host.
func (h *host) local(text string) string {
	return strings.NewReplacer(
		"10.0.0.1 6379", "127.0.0.1 "+h.hosts[0].redisPort, "10.0.0.1:26379", "127.0.0.1:"+h.hosts[0].sentinelPort,
		"port 26379", "port "+h.sentinelPort, "-p 26379", "-p "+h.sentinelPort,
		"port 6379", "port "+h.redisPort, "-p 6379", "-p "+h.redisPort, ":6390", ":"+h.proxyPort, "-p 6390", "-p "+h.proxyPort,
		"/etc/gosentinel/tls", h.bed.Dir, "/etc/", h.dir+"/etc/", "/var/", h.dir+"/var/",
	).Replace(text)
}

func (h *host) write(path string, parts ...string) {
	path = h.local(path)
	require.NoError(h.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(h.t, os.WriteFile(path, []byte(h.local(strings.Join(parts, "\n")+"\n")), 0o600))
}

func (h *host) read(path string) string {
	text, err := os.ReadFile(h.local(path))
	require.NoError(h.t, err)
	return string(text)
}

var (
	plainRedisCLI = regexp.MustCompile(`(?m)^redis-cli -p`)
	plainCLI      = regexp.MustCompile(`(?m)^gosentinel (status|explain|history|failover|wait|(config|maintenance|forget) \w+)\b`)
)

// script prepares commands for this host, and adds the connection options where they have none.
func (h *host) script(text string) string {
	text = plainRedisCLI.ReplaceAllLiteralString(text, "redis-cli "+h.options+" -p")
	return h.local(plainCLI.ReplaceAllStringFunc(text, func(command string) string { return command + " " + h.options + " -p 26379" }))
}

func (h *host) run(text string) string {
	h.t.Helper()
	return h.sh.run(h.script(text))
}

func (h *host) until(text, pattern string) string {
	h.t.Helper()
	return h.sh.until(h.script(text), pattern)
}

const (
	redisConf    = "/etc/redis/redis.conf"
	sentinelConf = "/etc/redis/sentinel.conf"
	stateFile    = "sentinel state-config-file /var/lib/gosentinel/state.conf"
	// testTimeout is short enough for a quick test and long enough for a busy machine.
	testTimeout = "sentinel down-after-milliseconds mymaster 3000"
	allUsable   = `OK 3 usable`
	ckquorum    = "redis-cli -p 26379 SENTINEL CKQUORUM mymaster"
)

func (h *host) start(role string, argv ...string) *testbed.Process {
	p, err := h.bed.Program(h.name+"-"+role, argv...)
	require.NoError(h.t, err)
	return p
}

// startServers starts a master on the first host and replicas on the others.
func (d *deployment) startServers(conf ...string) {
	for i, h := range d.hosts {
		h.startServer(i > 0, conf...)
	}
	d.hosts[0].until("redis-cli -p 6379 INFO replication", `(?s)state=online.*state=online`)
}

func (h *host) startServer(isReplica bool, conf ...string) {
	lines := append([]string{"bind 127.0.0.1", `save ""`, "repl-diskless-sync-delay 0"}, conf...)
	if isReplica {
		lines = append(lines, "replicaof 10.0.0.1 6379")
	}
	h.write(redisConf, lines...)
	h.redis = h.start("redis", h.bed.Programs.Redis, h.local(redisConf))
}

// startSentinel starts program from the host's sentinel.conf, after stopping the previous one.
func (h *host) startSentinel(program string) {
	h.t.Helper()
	if h.sentinel != nil {
		h.stopSentinel()
	}
	h.sentinel = h.start("sentinel", program, h.local(sentinelConf))
	fixture.Until(h.t, patience, func() error {
		require.True(h.t, h.sentinel.Running(), "%s exited:\n%s", program, h.sentinel.Tail(1000))
		_, err := h.sh.try(h.script("redis-cli -p 26379 PING"))
		return err
	})
}

func (h *host) stopSentinel() { require.True(h.t, h.sentinel.Stop(patience)) }

// settle waits until each Sentinel reaches both peers and could fail over.
func (d *deployment) settle() {
	d.t.Helper()
	for _, h := range d.hosts {
		h.until(ckquorum, allUsable)
	}
	d.hosts[0].until("gosentinel status", `ready.* 2/2 `)
}

// newMaster waits until all Sentinels name one master other than old, and returns its host.
func (d *deployment) newMaster(old *host) (master *host) {
	d.t.Helper()
	const query = "redis-cli -p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"
	byPort := map[string]*host{}
	var ports []string
	for _, h := range d.hosts {
		if h != old {
			byPort[h.redisPort], ports = h, append(ports, h.redisPort)
		}
	}
	port := strings.Fields(d.hosts[0].until(query, strings.Join(ports, "|")))[1]
	for _, h := range d.hosts[1:] {
		h.until(query, port)
	}
	return byPort[port]
}

// rollBack follows the rollback steps of the migration guide. The Sentinel must
// keep its identity, its epoch and the current master.
func (h *host) rollBack(hasStateFile, isSecured bool) {
	h.t.Helper()
	guide, release := readGuide(h.t, "migration.md"), h.bed.Programs.Release
	plain := guide.section("Roll back", "sh", 3)
	save, check, verify := plain[0], plain[1], plain[2]
	const identity = `redis-cli -p 26379 SENTINEL MYID
redis-cli -p 26379 SENTINEL MASTER mymaster | grep -A1 -xE 'port|config-epoch|down-after-milliseconds|parallel-syncs'`
	before := h.run(identity)

	h.run(save)
	h.stopSentinel()
	target := release.String()
	if release.Major >= 8 {
		target = fmt.Sprintf("%s-%d", release.Product, release.Major)
	}
	if isSecured {
		h.run(guide.block("2. Remove ACL rules for gosentinel's subcommands", "sh"))
	}
	if hasStateFile {
		h.run(strings.Replace(guide.block("3. Merge the state file", "sh"), "redis-7.0", target, 1))
	}
	if isSecured {
		h.run(guide.section("4. Replace password files", "sh", 2)[0])
	}
	h.run(strings.Replace(check, "redis-7.0", target, 1))
	h.startSentinel(h.bed.Programs.Original)

	require.NotContains(h.t, h.run("redis-cli -p 26379 INFO server"), "gosentinel_version")
	require.Equal(h.t, before, h.run(identity))
	h.until(verify, allUsable)
}
