package manual

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// Three Sentinels of each supported server are migrated, change the master, and are
// rolled back. The first uses a state file in between, and the others do not.
//
// Rule: O-60, O-76.
func TestMigrationAndRollback(t *testing.T) {
	t.Parallel()
	fixture.EachServer(t, func(t *testing.T, server testbed.Programs) {
		fixture.Needs(t, server.Original != "", "redis-sentinel")
		steps := readGuide(t, "migration.md").section("Migrate", "sh", 2)
		d := newDeployment(t, server)
		d.sh.run("export REDISCLI_AUTH=secret")
		d.startServers("port 6379", "requirepass secret", "masterauth secret")
		for _, h := range d.hosts {
			h.write(sentinelConf, "bind 127.0.0.1", "port 26379", "requirepass secret",
				"sentinel monitor mymaster 10.0.0.1 6379 2", "sentinel auth-pass mymaster secret")
			h.startSentinel(server.Original)
		}
		d.settle()

		first := d.hosts[0]
		for _, h := range d.hosts {
			h.until(steps[0], "")
			h.stopSentinel()
			if h == first {
				h.run("mkdir -p /var/lib/gosentinel; echo '" + stateFile + "' >> " + sentinelConf)
			}
			h.startSentinel(server.Ours)
			h.until(steps[1], allUsable)
		}
		d.settle()

		// The main file of the first host is now out of date in both respects.
		first.run("redis-cli -p 26379 SENTINEL SET mymaster parallel-syncs 2")
		first.run("gosentinel failover mymaster --yes")
		d.newMaster(first)
		require.Contains(t, first.read(sentinelConf), first.local("sentinel monitor mymaster 10.0.0.1 6379"))

		for _, h := range d.hosts {
			h.rollBack(h == first, false)
		}

		// A merged file can be migrated again.
		first.startSentinel(server.Ours)
		first.until(steps[1], allUsable)
	})
}

// Rule: O-76.
func TestRollbackOfAPasswordFileKeepsTheLogin(t *testing.T) {
	t.Parallel()
	fixture.NeedsOriginal(t)
	guide := readGuide(t, "migration.md")
	h := newDeployment(t, fixture.Programs).hosts[0]
	h.sh.run(`export REDISCLI_AUTH='two "words\'`)
	h.write("/etc/redis/pass", `two "words\`)
	h.write(sentinelConf, "bind 127.0.0.1", "port 26379", "#gosentinel requirepass-file /etc/redis/pass # rotated")
	h.startSentinel(fixture.Programs.Ours)
	h.run("redis-cli -p 26379 SENTINEL FLUSHCONFIG")
	h.stopSentinel()

	check := guide.section("Roll back", "sh", 3)[1]
	require.Contains(t, h.run("! "+check), "ignores '#gosentinel requirepass-file'")
	h.run(guide.section("4. Replace password files", "sh", 2)[1])
	h.run(check)
	h.startSentinel(fixture.Programs.Original)
	require.Contains(t, h.run("(unset REDISCLI_AUTH; redis-cli -p 26379 PING) | sed 's/^/reply: /'"), "reply: NOAUTH")
	require.Contains(t, h.run("redis-cli -p 26379 PING"), "PONG")
}
