package production

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-140.
func TestGroupAtItsDerivedLimit(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newSite(t, fixture.Programs)
	small := s.hosts[1]
	small.script(`printf '[Slice]\nMemoryMax=1G\n' >'/etc/systemd/system/system-gosentinel\x2dserver.slice'; systemctl daemon-reload`)
	s.run(s.commands("Create the group")...)
	s.awaitReady(s.hosts[:3]...)
	s.requireEverywhere("CONFIG GET maxmemory", fmt.Sprint(512<<20))
	small.run("echo 'MemTotal: 65536 kB' >/run/meminfo; mount --bind /run/meminfo /proc/meminfo")
	require.NotContains(t, s.run(apply), "restart")
	s.requireEverywhere("CONFIG GET maxmemory", fmt.Sprint(32<<20))

	const fill = `EVAL "redis.call('SET', 'first', 'kept') for k = 1, 400 do redis.call('SETBIT', k, 800000, 1) end" 0`
	s.run(s.hosts[0].admin("6380", fill))
	requireFull := func() {
		fixture.Until(t, patience, func() error {
			reply, err := s.try(small.admin("6380", "GET first"))
			if err != nil || reply != "kept\n" {
				return fmt.Errorf("GET returns %q, %v", reply, err)
			}
			return nil
		})
		require.Contains(t, s.run(small.admin("6380", "SET another key")), "OOM")
	}
	requireFull()
	require.NotContains(t, s.run(apply), "Updating")
	s.run("echo 'hz 20' >>mymaster/server.conf", apply)

	at := s.master().run("sleep 2; printf %s $(date -u +%FT%TZ); sleep 2")
	s.master().script("gosentinel backup mymaster now.rdb")
	small.run("umount /proc/meminfo") // the journal is replayed in a second server
	s.master().script("gosentinel backup mymaster past.rdb --at " + at)

	s.hosts[0].run("gosentinel failover mymaster --yes --to " + s.hosts[2].IP + ":6379")
	requireFull()
	s.awaitReady(s.hosts[:3]...)
	s.hosts[2].CutPower()
	fixture.Until(t, patience, func() error {
		if s.master() == s.hosts[2] {
			return fmt.Errorf("%s is still the master", s.hosts[2].IP)
		}
		return nil
	})
	requireFull()
	require.Equal(t, "1\n", s.run(small.admin("6380", "DEL 1")))
}
