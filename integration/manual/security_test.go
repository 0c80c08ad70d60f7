package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// A deployment that has only the TLS settings and ACL rules of the security guide
// supports the procedures of the operations and migration guides.
//
// Rule: O-60, G-25.
func TestSecuredDeployment(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		fixture.Needs(t, server.Original != "", "redis-sentinel")
		operations := readGuide(t, "operations.md")
		d := startSecured(t, server, testTimeout)
		first := d.hosts[0]
		first.write("/etc/redis/proxy.conf", readGuide(t, "security.md").section("Connect the proxy", "conf", 2)[1])
		first.run("gosentinel check-config /etc/redis/proxy.conf")
		proxy := first.start("proxy", server.Ours, "proxy", first.local("/etc/redis/proxy.conf"))
		const appLogin = ` redis-cli "${tls[@]}" --user app -p 6390 `
		first.until("REDISCLI_AUTH="+oldPassword("app")+appLogin+"SET greeting hello", "OK")
		d.requireNoDenials()

		d.rotatePasswords(func() { fixture.Logged(t, proxy, "reloaded") })
		app := "REDISCLI_AUTH=" + newPassword("app") + appLogin

		maintenance := operations.section("Maintenance", "sh", 2)
		const window = "redis-cli -p 26379 SENTINEL MAINTENANCE mymaster"
		first.run(maintenance[0])
		require.Regexp(t, `effective\n(1|yes)\n`, first.run(window))
		first.run(maintenance[1])
		require.NotRegexp(t, `effective\n(1|yes)\n`, first.run(window))

		switchover := operations.section("Planned switchover", "sh", 2)
		first.run(switchover[0])
		first.run(switchover[1])
		crashed := d.newMaster(first)
		d.settle()
		d.requireNoDenials()

		crashed.redis.Kill()
		d.newMaster(crashed)
		first.until(app+"GET greeting", "hello")
		first.until(app+"SET greeting again", "OK")
		viewer := "REDISCLI_AUTH=" + newPassword("viewer") + " gosentinel "
		const asViewer = ` "${tls[@]}" --user viewer -p 26379`
		first.until(viewer+"history"+asViewer, "coordinated")
		first.until(viewer+"explain mymaster --last 3"+asViewer, "switched from 127.0.0.1:"+crashed.redisPort) // a split vote adds a report
		first.until(viewer+"explain mymaster"+asViewer, "mymaster")

		d.forgetReplica(crashed)
		d.requireNoDenials()

		first.run("chmod 600 " + sentinelConf)
		first.rollBack(true, true)
	})
}

const (
	serverSection, sentinelSection = "Users on the Redis servers", "Users on the Sentinels"
	serverUsersFile                = "/var/lib/redis/users.acl"
	sentinelUsersFile              = "/etc/gosentinel/users.acl"
)

// startSecured builds the deployment of the security guide, with further lines for every Sentinel.
func startSecured(t *testing.T, server testbed.Programs, lines ...string) *deployment {
	_, err := exec.LookPath("openssl")
	fixture.Needs(t, err == nil, "openssl")
	guide := readGuide(t, "security.md")
	d := newDeployment(t, server)
	first, tls := d.hosts[0], guide.block("TLS", "conf")
	d.sh.run(guide.block("TLS", "sh"))

	connect := strings.SplitAfterN(guide.block("Connect with the CLI", "sh"), "\n", 3)
	first.run(connect[0] + connect[1])
	d.options = `"${tls[@]}" --user admin`

	for _, h := range d.hosts {
		h.write(serverUsersFile, guide.block(serverSection, "acl"))
		h.write(sentinelUsersFile, guide.block(sentinelSection, "acl"))
		h.run(guide.block("Passwords in files", "sh"))
	}
	d.startServers(tls, guide.block(serverSection, "conf"), "save 3600 1") // maintenance needs persistence
	for _, h := range d.hosts {
		h.writeSecuredSentinel(lines...)
		h.run("gosentinel check-config " + sentinelConf)
		h.startSentinel(server.Ours)
	}
	d.settle()
	first.until(connect[2], allUsable)

	const client = `REDISCLI_AUTH=example-client-secret redis-cli "${tls[@]}" --user client -p 26379 `
	require.Contains(t, first.run(client+"SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), first.redisPort)
	for script, want := range map[string]string{
		client + "SENTINEL FAILOVER mymaster":                                                                    "NOPERM",
		`env -u REDISCLI_AUTH redis-cli "${tls[@]}" -p 26379 PING`:                                               "NOAUTH",
		`REDISCLI_AUTH=example-app-secret redis-cli "${tls[@]}" --user app -p 6379 PUBLISH __sentinel__:hello x`: "NOPERM",
	} {
		out, _ := d.sh.try(first.script(script))
		require.Contains(t, out, want, script)
	}
	first.run("redis-cli -p 6379 ACL LOG RESET\nredis-cli -p 26379 ACL LOG RESET")
	return d
}

// writeSecuredSentinel adds the guide's lines to the package's sentinel.conf, which has a state file.
func (h *host) writeSecuredSentinel(lines ...string) {
	guide := readGuide(h.t, "security.md")
	packaged, err := os.ReadFile(filepath.Join(repository, "packaging/files/sentinel.conf"))
	require.NoError(h.t, err)
	h.write(sentinelConf, append([]string{string(packaged), "bind 127.0.0.1", guide.block("TLS", "conf"),
		guide.block(sentinelSection, "conf"), guide.block("Signed hellos", "conf")}, lines...)...)
	h.run("mkdir -p /var/lib/gosentinel; chmod 400 " + sentinelConf)
}

// forgetReplica removes a stopped server as the operations guide says, and checks that
// every Sentinel drops it.
func (d *deployment) forgetReplica(stopped *host) {
	d.t.Helper()
	first, address := d.hosts[0], stopped.redisAddress()
	first.run(strings.Replace(readGuide(d.t, "operations.md").block("Remove a replica", "sh"), "10.0.0.4:6379", address, 1))
	for _, h := range d.hosts {
		require.NotContains(d.t, h.run("redis-cli -p 26379 SENTINEL REPLICAS mymaster"), address)
	}
}

// requireNoDenials finds missing permissions that a fallback would otherwise hide.
func (d *deployment) requireNoDenials() {
	d.t.Helper()
	for _, h := range d.hosts {
		require.Empty(d.t, strings.TrimSpace(h.run("redis-cli -p 26379 ACL LOG")), "Sentinel on %s", h.name)
		if h.redis.Running() {
			// The Sentinels may be disconnecting the clients of a former master (B-734), and redis-cli can then print
			// an error but exit with 0. A denial stays in the log, so repeating the command cannot hide it.
			h.until("redis-cli -p 6379 ACL LOG", `\A\s*\z`)
		}
	}
}

func TestAddingAPasswordToARewrittenFile(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	h := newDeployment(t, fixture.Programs).hosts[0]
	h.write(sentinelConf, "bind 127.0.0.1", "port 26379")
	h.startSentinel(fixture.Programs.Ours)
	h.run("redis-cli -p 26379 SENTINEL FLUSHCONFIG")
	h.stopSentinel()
	h.run("echo 'requirepass secret' >> " + sentinelConf)
	require.NoError(t, h.sentinel.Start())
	h.until("redis-cli -p 26379 PING | sed 's/^/reply: /'", "reply: NOAUTH")
}
