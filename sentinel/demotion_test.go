package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: B-525.
func TestStartingSentinelLeavesAPossibleNewMasterAlone(t *testing.T) {
	for name, tc := range map[string]struct {
		change  func(*Core, *master)
		demotes bool
	}{
		"all peers show that no election is open": {func(*Core, *master) {}, true},
		"an election is open":                     {func(c *Core, _ *master) { c.epoch++ }, false},
		"one peer has sent no hello since":        {func(_ *Core, m *master) { m.peers[0].helloReceivedAt -= time.Second }, false},
		"one peer is down":                        {func(_ *Core, m *master) { m.peers[0].sdown = true }, true},
		"both peers are down":                     {func(_ *Core, m *master) { m.peers[0].sdown, m.peers[1].sdown = true, true }, false},
		"the wait is over":                        {func(c *Core, _ *master) { c.now.Mono += 8 * time.Second }, true},
		"a running Sentinel has seen another group's election": {func(c *Core, m *master) {
			c.epoch++
			m.monitoredSince -= time.Minute
		}, true},
	} {
		c := newRig(t, around(watched("m", "10.0.0.1", 6379, 2), 1, 2)).c
		m := c.byName["m"]
		r := m.replicas[0]
		markResponding(c, &r.instance)
		r.role, r.roleSince, r.process.SeenAt = replication.Master, c.now.Mono, c.now.Mono
		m.odown = true
		c.now.Mono += time.Second
		for _, p := range m.peers {
			markResponding(c, &p.instance)
			p.announcedConfig.addr, p.helloReceivedAt = m.addr, c.now.Mono
		}
		tc.change(c, m)
		require.Equal(t, tc.demotes, c.mayDetach(&r.instance), "detach: %s", name)
		require.Equal(t, tc.demotes, c.demotionTime(m, r) <= c.now.Mono, "demote: %s", name)
	}
}
