package integration

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/integration/fixture"
)

// Two replicas swap IPs, and then the master dies. The name that the Sentinels announce
// must resolve to the server that they promoted.
//
// Rule: B-1125, B-1126.
func TestReplicasSwapIPs(t *testing.T) {
	t.Parallel()
	for name, restart := range map[string]bool{"both restart": true, "connections stay open": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newNames(t, namesOptions{})
			c.settles(t, 40*time.Second, 0)
			c.dns.Late(300 * time.Millisecond)
			c.ip["redis2"], c.ip["redis3"] = c.ip["redis3"], c.ip["redis2"]
			c.writeHosts(t)
			if restart {
				c.Redis[1].Kill()
				c.Redis[2].Kill()
				c.Redis[1] = c.redis(t, "redis2-moved", "redis2", c.Redis[0])
				c.Redis[2] = c.redis(t, "redis3-moved", "redis3", c.Redis[0])
				for _, r := range c.Redis[1:] {
					fixture.Until(t, 30*time.Second, func() error { return r.Follows("redis1:6379") })
				}
				c.settles(t, 40*time.Second, 0)
			}
			c.dns.Set("redis2", c.ip["redis2"])
			c.dns.Set("redis3", c.ip["redis3"])

			// The replica with the better priority is promoted, whatever it is called now.
			promoted, other, announced := c.Redis[1], c.Redis[2], 2
			if restart {
				announced = 1
			}
			c.Redis[0].Kill()
			fixture.Until(t, 40*time.Second, promoted.IsMaster)
			fixture.Until(t, 20*time.Second, func() error { return c.name(announced, []string{"name", "name", "name"}) })
			fixture.Until(t, 30*time.Second, func() error { return other.Follows([]string{1: "redis2:6379", 2: "redis3:6379"}[announced]) })
		})
	}
}

// The master and a replica swap names while both keep running. The master keeps its role
// and its data, and is announced by its new name.
//
// Rule: B-1125, B-1127.
func TestMasterAndReplicaSwapNames(t *testing.T) {
	t.Parallel()
	c := newNames(t, namesOptions{})
	c.settles(t, 40*time.Second, 0)
	c.ip["redis1"], c.ip["redis2"] = c.ip["redis2"], c.ip["redis1"]
	c.writeHosts(t)
	c.dns.Set("redis1", c.ip["redis1"])
	c.dns.Set("redis2", c.ip["redis2"])
	fixture.Until(t, 40*time.Second, func() error { return c.name(1, []string{"name", "name", "name"}) })
	for _, r := range c.Redis[1:] {
		fixture.Until(t, 40*time.Second, func() error { return r.Follows("redis2:6379") })
	}
	require.NoError(t, c.Redis[0].IsMaster())
}
