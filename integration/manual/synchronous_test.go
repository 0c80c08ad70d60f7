package manual

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// The commands for synchronous mode work in the deployment of the security guide,
// with an embedded and a standalone proxy.
//
// Rule: O-60, SY-1, SY-3, SY-8, SY-12.
func TestSynchronousGuide(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	guide, proxyFiles := readGuide(t, "operations.md"), readGuide(t, "security.md").section("Connect the proxy", "conf", 2)
	d := startSecured(t, fixture.Programs, testTimeout, proxyFiles[0])
	first, on := d.hosts[0], guide.section("Turn the mode on", "sh", 2)
	const login = ` redis-cli "${tls[@]}" --user app -p `
	standalonePort := d.newHost("standalone").proxyPort
	embedded, standalone := "REDISCLI_AUTH="+oldPassword("app")+login+"6390 ", "REDISCLI_AUTH="+oldPassword("app")+login+standalonePort+" "
	everywhere := func(pattern string) {
		t.Helper()
		for _, h := range d.hosts {
			h.until(on[1], pattern)
		}
	}
	const threeValid = `(?s)state\nactive\n.*valid.*valid.*valid`

	for _, h := range d.hosts {
		h.run(readGuide(t, "security.md").block("Passwords and ACLs", "sh"))
	}
	first.write("/etc/redis/proxy.conf", strings.Replace(proxyFiles[1], "6390", standalonePort, 1), readGuide(t, "security.md").block("Passwords and ACLs", "conf"))
	first.start("proxy", fixture.Programs.Ours, "proxy", first.local("/etc/redis/proxy.conf"))
	first.until(on[0], "")
	everywhere(threeValid)
	first.until(embedded+"SET greeting hello", "OK")
	first.until(standalone+"GET greeting", "hello")

	restart := guide.section("Planned restarts and maintenance", "sh", 2)
	first.until(restart[0], "")
	master := d.newMaster(first)
	everywhere(threeValid)
	first.until(strings.Replace(restart[1], "10.0.0.3:6379", first.redisAddress(), 1), "")
	d.requireNoDenials()

	// With the master and one replica gone, the last member cannot prove that it has every write.
	var replica *host
	for _, h := range d.hosts[1:] {
		if h != master {
			replica = h
		}
	}
	master.redis.Kill()
	replica.redis.Kill()
	everywhere(`(?s)state\nblocked\n.*FORCE`)
	first.until(readGuide(t, "troubleshooting.md").block("Blocked failover", "sh"), "OK")
	require.Same(t, first, d.newMaster(master))
	require.NoError(t, replica.redis.Start())
	first.until(standalone+"GET greeting", "hello")

	first.until(strings.Replace(guide.block("Add and remove members", "sh"), "10.0.0.4:6379", master.redisAddress(), 1), "")
	everywhere(`(?s)state\nactive\n.*quorum\n1\n`)

	first.until(guide.block("Turn the mode off", "sh"), "")
	everywhere(`state\noff\n`)
	replica.redis.Kill()
	first.until(embedded+"SET greeting again", "OK")
}

// Both ways to start a new group work as the guide describes them.
//
// Rule: O-60, SY-11.
func TestSynchronousFirstStart(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	guide := readGuide(t, "operations.md")
	listed := guide.block("First start", "conf")
	for name, conf := range map[string]string{
		"known-replica": listed,
		"REPLICAOF":     strings.SplitAfter(listed, "\n")[0] + guide.block("Turn the mode on", "conf"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			d := newDeployment(t, fixture.Programs)
			others := strings.NewReplacer("10.0.0.2 6379", "127.0.0.1 "+d.hosts[1].redisPort, "10.0.0.3 6379", "127.0.0.1 "+d.hosts[2].redisPort)
			for _, h := range d.hosts {
				h.write(redisConf, "bind 127.0.0.1", "port 6379", `save ""`, "repl-diskless-sync-delay 0")
				h.redis = h.start("redis", fixture.Programs.Redis, h.local(redisConf), "--replicaof", "127.0.0.1", "1")
				h.write(sentinelConf, "bind 127.0.0.1", "port 26379", others.Replace(conf))
				h.startSentinel(fixture.Programs.Ours)
			}
			for _, h := range d.hosts[1:] {
				if conf != listed {
					h.until(guide.block("First start", "sh"), "OK")
				}
			}
			d.hosts[0].until(guide.section("Turn the mode on", "sh", 2)[1], `(?s)state\nactive\n.*valid.*valid.*valid`)
		})
	}
}
