package production

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
)

// Rule: M-132.
func TestRemovedHostStaysOutOfACluster(t *testing.T) {
	tier.Nightly(t)
	onClusterServers(t, func(t *testing.T, server testbed.Programs) {
		s := newShop(t, server)
		dead, added := s.hosts[2], s.hosts[3]
		s.members = []*host{s.hosts[0], s.hosts[1], added}
		s.afterReplication("lose a host", dead.CutPower)
		s.step("replace that host", func() {
			s.run("gosentinel init shop --add "+added.IP, "gosentinel init shop --remove "+dead.IP, applyShop)
		})
		s.step("the removed host returns", func() {
			dead.Boot()
			// A Valkey node that no peer connects to can introduce itself again after the node timeout of 5 s.
			for end := time.Now().Add(20 * time.Second); time.Now().Before(end); time.Sleep(time.Second) {
				require.Len(t, s.nodes(), 6)
			}
		})
		s.awaitReply(strings.ReplaceAll(s.members[0].admin("6380", "-h "+dead.IP+" PING"), "mymaster", "shop")+" 2>&1 | grep -c 'Connection refused'", "1")
		s.awaitHealthy()
		dead.run("! systemctl start gosentinel-backup@shop")
		require.NotContains(t, dead.run("ls -R /var/lib/gosentinel-backup"), "manifest.json")
		require.NotContains(t, s.run(applyShop), "Updating")
	})
}
