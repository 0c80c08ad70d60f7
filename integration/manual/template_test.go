package manual

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/tier"
)

// With the line from the manual, a tool can restore its template on all hosts after a failover.
//
// Rule: R-23.
func TestRestoredTemplateKeepsTheMaster(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	line := readGuide(t, "operations.md").block("Manage sentinel.conf with Ansible or Puppet", "conf")
	d := newDeployment(t, fixture.Programs)
	d.startServers("port 6379")
	deliver := func(h *host) {
		h.run("mkdir -p /var/lib/gosentinel")
		h.write(sentinelConf, "bind 127.0.0.1", "port 26379", "sentinel monitor mymaster 10.0.0.1 6379 2", line)
		h.startSentinel(fixture.Programs.Ours)
	}
	for _, h := range d.hosts {
		deliver(h)
	}
	d.settle()
	d.hosts[0].run("gosentinel failover mymaster --yes")
	master := d.newMaster(d.hosts[0])

	for _, h := range d.hosts {
		h.stopSentinel()
	}
	for _, h := range d.hosts {
		deliver(h)
		named := h.run("redis-cli -p 26379 SENTINEL GET-MASTER-ADDR-BY-NAME mymaster")
		require.Equal(t, []string{"127.0.0.1", master.redisPort}, strings.Fields(named))
	}
}
