package manual

import (
	"os/exec"
	"regexp"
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
		d := startSecured(t, server)
		first := d.hosts[0]
		const app = `REDISCLI_AUTH=app-secret redis-cli "${tls[@]}" --user app -p 6390 `
		first.until(app+"SET greeting hello", "OK")

		d.rotatePasswords()

		maintenance := operations.section("Maintenance", "sh", 2)
		first.until(maintenance[0], `^OK\n(?s:.*)effective\n(1|yes)\n`)
		require.Equal(t, "OK\n", first.run(maintenance[1]))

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
		const viewer = `REDISCLI_AUTH=viewer-secret gosentinel `
		const asViewer = ` "${tls[@]}" --user viewer -p 26379`
		first.until(viewer+"history"+asViewer, "coordinated")
		first.until(viewer+"explain mymaster --last 3"+asViewer, "switched from 127.0.0.1:"+crashed.redisPort) // a split vote adds a report
		first.until(viewer+"explain mymaster"+asViewer, "mymaster")

		forget := strings.Replace(operations.block("Remove a replica", "sh"), "10.0.0.3 6379", "127.0.0.1 "+crashed.redisPort, 1)
		d.forget(d.hosts, "REPLICAS", crashed.redisPort, forget)
		d.requireNoDenials()

		first.rollBack(true, true)
	})
}

// A Sentinel can be forgotten only after 30 s without a hello. No server takes part,
// so this runs once and not for each server.
//
// Rule: O-60, G-61.
func TestRemoveASentinel(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("waits for 30 s")
	}
	fixture.NeedsRedis(t)
	d := startSecured(t, fixture.Programs)
	third := d.hosts[2]
	id := strings.TrimSpace(third.run("redis-cli -p 26379 SENTINEL MYID"))
	third.stopSentinel()
	for _, h := range d.hosts[:2] {
		// Wait for the 30 s on both, or one would accept the command while the other refuses it.
		h.run(`until redis-cli "${tls[@]}" --user admin -p 26379 SENTINEL SENTINELS mymaster |
			grep -A1 -x last-hello-message | awk '$0+0 > 30000 { found = 1 } END { exit !found }'; do sleep 1; done`)
	}
	command := strings.Replace(readGuide(t, "operations.md").block("Remove a Sentinel", "sh"), "<runid>", id, 1)
	d.forget(d.hosts[:2], "SENTINELS", id, command)
}

// startSecured builds the deployment of the security guide. The first Sentinel has a
// state file, as with the packaged service.
func startSecured(t *testing.T, server testbed.Programs) *deployment {
	_, err := exec.LookPath("openssl")
	fixture.Needs(t, err == nil, "openssl")
	guide := readGuide(t, "security.md")
	const servers, sentinels = "Users on the Redis servers", "Users on the Sentinels"
	d := newDeployment(t, server)
	first, tls := d.hosts[0], guide.block("TLS", "conf")
	d.sh.run(guide.block("TLS", "sh"))

	connect := strings.SplitAfterN(guide.block("Connect with the CLI", "sh"), "\n", 3)
	first.run(connect[0] + connect[1])
	d.options = `"${tls[@]}" --user admin`

	for _, h := range d.hosts {
		h.write("/var/lib/redis/users.acl", guide.block(servers, "acl"))
		h.write("/var/lib/gosentinel/users.acl", guide.block(sentinels, "acl"))
	}
	d.startServers(tls, guide.block(servers, "conf"))
	for _, h := range d.hosts {
		lines := []string{"bind 127.0.0.1", tls, guide.block(sentinels, "conf"), guide.block("Signed hellos", "conf"), testTimeout}
		if h == first {
			lines = append(lines, stateFile)
		}
		h.write(sentinelConf, lines...)
		h.startSentinel(server.Ours)
	}
	d.settle()
	first.until(connect[2], allUsable)

	const client = `REDISCLI_AUTH=client-secret redis-cli "${tls[@]}" --user client -p 26379 `
	require.Contains(t, first.run(client+"SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"), first.redisPort)
	for script, want := range map[string]string{
		client + "SENTINEL FAILOVER mymaster":                                                            "NOPERM",
		`env -u REDISCLI_AUTH redis-cli "${tls[@]}" -p 26379 PING`:                                       "NOAUTH",
		`REDISCLI_AUTH=app-secret redis-cli "${tls[@]}" --user app -p 6379 PUBLISH __sentinel__:hello x`: "NOPERM",
	} {
		out, _ := d.sh.try(first.script(script))
		require.Contains(t, out, want, script)
	}
	first.run("redis-cli -p 6379 ACL LOG RESET\nredis-cli -p 26379 ACL LOG RESET")

	first.write("/etc/redis/proxy.conf", guide.block("Connect the proxy", "conf"))
	first.start("proxy", server.Ours, "proxy", first.local("/etc/redis/proxy.conf"))
	return d
}

// rotatePasswords follows the guide, then restarts the Sentinel whose main file still
// has the old passwords.
func (d *deployment) rotatePasswords() {
	for _, step := range readGuide(d.t, "security.md").section("Rotate passwords", "sh", 3) {
		for _, h := range d.hosts {
			h.run(step)
		}
	}
	for _, h := range d.hosts {
		// Connections that logged in with an old password must not hide a failure.
		h.run("redis-cli -p 6379 CLIENT KILL USER sentinel\nredis-cli -p 26379 CLIENT KILL USER peer")
	}
	first := d.hosts[0]
	require.Contains(d.t, first.read(sentinelConf), "sentinel-pass peer-secret")
	first.startSentinel(d.bed.Programs.Ours)
	d.settle()
}

// forget runs a FORGET command once the Sentinels see an instance as down, and checks
// that all of them drop it.
func (d *deployment) forget(hosts []*host, list, instance, command string) {
	d.t.Helper()
	query := "redis-cli -p 26379 SENTINEL " + list + " mymaster"
	for _, h := range hosts {
		h.until(query+" | grep -A1 -xE 'name|flags'", regexp.QuoteMeta(instance)+`\n--\nflags\n.*s_down`)
	}
	require.Equal(d.t, "OK\n", hosts[0].run(command))
	for _, h := range hosts {
		require.NotContains(d.t, h.run(query+" | grep -A1 -x name"), instance)
	}
}

// requireNoDenials finds missing permissions that a fallback would otherwise hide.
func (d *deployment) requireNoDenials() {
	d.t.Helper()
	for _, h := range d.hosts {
		require.Empty(d.t, strings.TrimSpace(h.run("redis-cli -p 26379 ACL LOG")), "Sentinel on %s", h.name)
		if h.redis.Running() {
			require.Empty(d.t, strings.TrimSpace(h.run("redis-cli -p 6379 ACL LOG")), "server on %s", h.name)
		}
	}
}

// The guide warns that requirepass alone does not protect a rewritten file, and gives the remedy.
func TestAddingAPasswordToARewrittenFile(t *testing.T) {
	t.Parallel()
	fixture.NeedsRedis(t)
	h := newDeployment(t, fixture.Programs).hosts[0]
	h.write(sentinelConf, "bind 127.0.0.1", "port 26379")
	h.startSentinel(fixture.Programs.Ours)
	h.run("redis-cli -p 26379 SENTINEL FLUSHCONFIG")
	for _, step := range []struct{ edit, reply string }{
		{"echo 'requirepass secret' >> ", "PONG"},
		{"sed -i '/^user default /d' ", "NOAUTH"},
	} {
		h.stopSentinel()
		h.run(step.edit + sentinelConf)
		require.NoError(t, h.sentinel.Start())
		h.until("redis-cli -p 26379 PING | sed 's/^/reply: /'", "reply: "+step.reply)
	}
}
