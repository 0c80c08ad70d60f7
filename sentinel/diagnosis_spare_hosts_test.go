package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

// Rule: O-145.
func TestSpareHostsOfAShard(t *testing.T) {
	for name, tc := range map[string]struct {
		fault func(r *rig)
		want  int
	}{
		"healthy":                         {func(*rig) {}, 1},
		"another shard lacks its replica": {func(r *rig) { r.fell(&r.c.byName["drx/m3"].replicas[0].instance) }, 0},
		"another shard is down":           {func(r *rig) { r.fell(&r.c.byName["drx/m3"].instance) }, 0},
		"no rescue of two masters":        {func(r *rig) { r.c.clusters[0].template.options.ClusterFailover = "watch" }, 0},
		"this Sentinel cannot save":       {func(r *rig) { r.c.saveError = "read-only file system" }, 0},
		"its proxy does not serve":        {func(r *rig) { r.c.noteProxyService(ProxyService{ID: "app", Name: "drx", Cause: "full"}) }, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newShards(t, nil)
			r.knowSettings()
			for _, m := range r.c.masters {
				for _, x := range m.replicas {
					x.info.Role, x.info.MasterHost, x.info.MasterPort = replication.Replica, m.addr.IP, m.addr.Port
					x.info.LinkUp, x.infoAt, x.link.pings.LastOK = true, r.c.now.Mono, r.c.now.Mono
				}
			}
			tc.fault(r)
			require.Equal(t, tc.want, r.c.serviceFacts(r.c.byName["drx/m2"], true).SpareHosts)
		})
	}
}
