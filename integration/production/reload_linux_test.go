package production

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-52, K-2.30.
func TestApplyReloadsTheSentinels(t *testing.T) {
	tier.Gate(t)
	s := newGroup(t)
	processes, checkConnections := s.onAll(showProcesses), s.holdConnections("mymaster")
	edit := func(script string) string { return "sed -i '" + script + "' mymaster/sentinel.conf" }
	s.hosts[0].run("gosentinel config set mymaster down-after-milliseconds 6000 --force")
	out := s.run(edit(`/^sentinel down-after/s/5000/7000/; /^sentinel failover-timeout/d; $a user audit on >secret +ping`), apply)
	require.Contains(t, out, "reload sentinel.conf")
	s.run(edit("/^user audit/s/+ping/+info/"), apply)
	requireValues := func() {
		for _, h := range s.hosts[:3] {
			require.Regexp(t, `(?s)down-after-milliseconds\n7000\n.*failover-timeout\n180000\n`, s.run(h.admin("26379", "SENTINEL MASTER mymaster")))
			require.Contains(t, s.run(h.admin("26379", "ACL GETUSER audit")), "-@all +info\n")
		}
	}
	requireValues()
	s.refuses("has 2 promotable replicas.*back on its previous files", edit("/^#gosentinel sync-replicas/s/1$/3/; s/7000/8000/"))
	requireValues()

	for _, replicas := range []string{"0", "1"} {
		s.run(edit("/^#gosentinel sync-replicas/s/.$/" + replicas + "/"))
		s.fails("not safe while a host is skipped", apply+" --skip "+s.hosts[2].IP)
		s.run(apply)
		require.Regexp(t, `sync-replicas +`+replicas, s.hosts[0].run("gosentinel config get mymaster gosentinel-sync-replicas"))
	}
	checkConnections()
	require.Equal(t, processes, s.onAll(showProcesses))

	require.Contains(t, s.run(edit("$a maxclients 5000"), apply), "because of: + maxclients 5000")
	requireValues()
}

// Rule: M-52, K-2.30.
func TestApplyReloadsTheSentinelsOfACluster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.NeedsRedis(t)
	s := newShop(t, fixture.Programs)
	checkConnections := s.holdConnections("shop")
	s.run("sed -i '/down-after-milliseconds/s/5000/7000/; /cluster-set shop failover-timeout/d' shop/sentinel.conf", applyShop)
	for _, h := range s.members {
		require.Regexp(t, `(?s)down-after-milliseconds\n7000\n.*failover-timeout\n180000\n`, s.cli(h, 26379, "SENTINEL MASTER shop/s1"))
	}
	checkConnections()
}
