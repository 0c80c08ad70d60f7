package switchover

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// Rule: G-22.
func TestObstaclesOfPlainFailover(t *testing.T) {
	for name, tc := range map[string]struct {
		alter func(*Plain)
		want  refusal.Reason
	}{
		"healthy":          {func(*Plain) {}, nil},
		"lagging":          {func(p *Plain) { p.Master.MasterOffset = 1 << 30 }, nil},
		"forced":           {func(p *Plain) { p.HasVotes = false }, noVotes},
		"down":             {func(p *Plain) { p.IsMasterUp = false }, refusal.MasterDown},
		"replica":          {func(p *Plain) { p.Role = replication.Replica }, refusal.MasterIsReplica},
		"before 6.2":       {func(p *Plain) { p.Master.Failover = replication.Untold }, refusal.NoFailoverCommand},
		"failing over":     {func(p *Plain) { p.Master.Failover = replication.WaitingForSync }, refusal.MasterIsFailingOver},
		"link down":        {func(p *Plain) { p.Target.LinkUp = false }, targetNotStreaming},
		"master restarted": {func(p *Plain) { p.Master.ReplID = "b" }, targetNotStreaming},
	} {
		p := Plain{
			HasVotes: true, IsMasterUp: true, Role: replication.Master,
			Master: &replication.Info{ReplID: "a", Failover: replication.NoFailover}, Target: &replication.Info{ReplID: "a", LinkUp: true},
		}
		tc.alter(&p)
		require.Equal(t, tc.want, p.Obstacle(), name)
	}
}

// Rule: G-39.
func TestFallbackAwaitsTheMaster(t *testing.T) {
	const failedAt = time.Minute
	idle, running := &replication.Info{Failover: replication.NoFailover}, &replication.Info{Failover: replication.WaitingForSync}
	var f Fallback
	f.Begin(failedAt, "timed out", true)
	f.ObserveInfo(failedAt-1, replication.Master, idle)
	f.ObserveInfo(failedAt, replication.Master, running)
	f.ObserveInfo(failedAt, replication.Replica, idle)
	require.Equal(t, failedAt+500*time.Millisecond, f.PromoteAt())
	f.ObserveInfo(failedAt, replication.Master, idle)
	require.Equal(t, failedAt, f.PromoteAt())
}
