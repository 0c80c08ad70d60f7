package page

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
	"gosentinel/internal/testkit/testbed"
)

// The page of a real Sentinel, while a real master dies: whichever of the three it
// is, it tells who took over.
//
// Rule: O-50, O-28a.
func TestRealSentinel(t *testing.T) { // alone: one that is stopped for long judges nothing
	bed := fixture.Bed(t)
	// With a lower quorum, the dashboard's Sentinel may learn of the switch before it reaches SDOWN.
	c := fixture.Cluster(t, bed, testbed.ClusterOptions{DownAfter: fixture.ShortDownAfter, HTTP: true, Quorum: 3})
	b := visit(t, fmt.Sprintf("http://127.0.0.1:%d", c.HTTP), "")
	b.says("h1", c.Name)
	b.says("h1", "Ready to fail over")
	b.says("#stream", "live")
	b.says(".spare", "No more hosts can fail") // all processes share one

	old, err := c.Master()
	require.NoError(t, err)
	old.Kill()
	now, err := c.Agree(old, 20*time.Second)
	require.NoError(t, err)
	b.says(".say", now.Addr()+": up")
	b.says(".say", "It replaced "+old.Addr())
	b.says(".lanes", "switched")
	b.says(".lanes svg text", "SDOWN")
	b.says("#servers tr", old.Addr()+"replicadown")
	b.says(".finding.warning", "replica-down: ")
	b.says(".finding.info", "no-min-replicas: ")
	b.says("#explain", "down-after")
	b.hidesRuleNumbers()
	b.says("#events", "+switch-master")
	b.says("#settings", "failover-timeout")
	b.says("#settings", "down-after-milliseconds")
	b.says(".facts", "limit ")
	b.says("table.cells", "this Sentinel")
	b.says("p.note", "All responding Sentinels report master "+now.Addr())
	b.fits(390)
	b.screenshots("failover")
	b.calm()
}
