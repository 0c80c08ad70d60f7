package page

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
	"gosentinel/internal/testkit/tier"
	"gosentinel/sentinel/status"
)

// Rule: O-51.
func TestSlashDoesNotMakeAShard(t *testing.T) {
	tier.Gate(t)
	t.Parallel()
	fixture.Admit(t)
	cache := healthy("prod/cache", "10.0.5.1")
	cache.Usable = 1 // a shard could not be failed over without votes
	b := open(t, newAPI([]*status.Detail{cache, healthy("prod/queue", "10.0.6.1")}, nil), "#/m/prod%2Fcache")
	b.says(".cmd", "failover prod/cache")
	b.says(".groups", "prod/cache 1")
	b.calm()
}

// Rule: O-147.
func TestFaultsOfOtherHosts(t *testing.T) {
	tier.Gate(t)
	bed := fixture.Bed(t)
	// All Sentinels share a host, so only one of the three proxies can listen.
	listen := fmt.Sprintf("127.0.0.1:%d", bed.Port())
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{HTTP: true, Lines: []string{"#gosentinel proxy app listen " + listen, "#gosentinel proxy app master mm"}})
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
	b.until(`document.querySelectorAll('#addresses tbody tr').length === 3`)
	b.until(`document.querySelectorAll('#addresses .chip.bad').length === 2`)
	b.says(".problem", "proxy-error")
	b.says("h1", "Degraded")

	for _, s := range c.Sentinels {
		dir := filepath.Dir(s.Conf)
		require.NoError(t, os.Rename(dir, dir+".moved"))
		t.Cleanup(func() { require.NoError(t, os.Rename(dir+".moved", dir)) })
		_, err := s.Do("SENTINEL", "FLUSHCONFIG")
		require.ErrorContains(t, err, "Failed to save")
	}
	for _, s := range c.Sentinels {
		b.says(".problem.not-saved", s.Addr())
	}
	b.calm()
}
