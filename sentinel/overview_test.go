package sentinel

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/replication"
	"gosentinel/sentinel/status"
)

// The detail of a master covers all its instances, and contains no password.
//
// Rule: O-7, O-22, O-26, O-27.
func TestDetail(t *testing.T) {
	boot := around(watched("mm", "10.0.0.1", 6379, 2), 2, 2)
	pass := conf.NewSecret("hidden")
	boot.Masters[0].Options.AuthPass, boot.SentinelPass = &pass, pass
	r := newRig(t, boot)
	r.wait(time.Second)
	m := r.c.byName["mm"]
	for i, x := range m.replicas {
		x.link.cmd.state, x.info.Offset, x.info.LinkUp, x.info.Announced = connUp, int64(100+i*50), true, true
		m.head.ObserveMaster(&replication.Info{MasterOffset: 150})
		x.lag.Query(m.head)
		x.lag.Reply(x.info.Offset)
		x.infoAt, x.link.pings.LastOK, x.info.Priority, x.role = r.now.Mono, r.now.Mono, 100, replication.Replica
	}
	m.peers[0].sdown = true
	d, ok := r.c.Detail("mm")
	require.True(t, ok)
	require.Equal(t, []any{2, 2, 2, 3, 2, 2}, []any{d.Replicas, d.Promotable, d.OKReplicas, d.Sentinels, d.OKSentinels, d.Needed})
	require.Equal(t, int64(50), *d.LagBytes)
	require.Equal(t, "10.0.0.2:7001", d.ReplicaList[0].Replica, "the best one first")
	require.Equal(t, []int64{0, 50}, []int64{*d.ReplicaList[0].LagBytes, *d.ReplicaList[1].LagBytes})
	require.Equal(t, []string{"suspected", "disconnected"}, []string{d.SentinelList[0].State, d.SentinelList[1].State})
	require.Equal(t, "180000", d.Options["failover-timeout"])
	require.Equal(t, "30000", d.Options["down-after-milliseconds"])
	require.Len(t, d.FindingList, len(d.Findings))
	require.Subset(t, d.FindingList, d.Problems)
	require.NotEmpty(t, d.FindingList)
	text, err := json.Marshal(d)
	require.NoError(t, err)
	x, _ := r.c.Explanation("mm")
	require.NotContains(t, string(text)+x.Text(), "hidden")
	require.Contains(t, string(text), `"state":"up"`)
	one, ok := r.c.Overview("mm")
	require.True(t, ok)
	require.Equal(t, d.Overview, one)
	require.Equal(t, []status.Overview{one}, r.c.Overviews(0, 5))
	require.Empty(t, r.c.Overviews(1, 5))
	_, ok = r.c.Detail("none")
	require.False(t, ok)
	v := r.c.Vitals()
	require.Equal(t, []any{testID, 1, 0, 1}, []any{v.RunID, v.Masters, v.ReplicaLinks.Closed, strings.Count(string(text), `"name"`)})
}
