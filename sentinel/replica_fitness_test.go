package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/refusal"
)

// linkedShard returns a shard whose replica has just reported a working link.
func linkedShard(t *testing.T) (*Core, *master, *replica) {
	r := clusterOf(t)
	r.wait(time.Second)
	m := r.c.clusters[0].shards[0]
	m.role, m.sdown = replication.Master, false
	x := m.replicas[0]
	x.infoAt, x.link.pings.LastOK, x.link.cmd.state, x.sdown = r.c.now.Mono, r.c.now.Mono, connUp, false
	x.role = replication.Replica
	x.info = replication.Info{Role: replication.Replica, LinkUp: true, Offset: 10, Priority: 100, MasterHost: m.addr.IP, MasterPort: m.addr.Port}
	return r.c, m, x
}

// Rule: CL-47.
func TestOutdatedReplicaIsRememberedUntilItReceivesMore(t *testing.T) {
	c, m, r := linkedShard(t)
	m.sdown, m.copies.servedAt = true, c.now.Mono
	r.info.LinkUp, r.info.LinkDown = false, 5*time.Second
	c.observeReplica(r)

	r.info.LinkDown = 0 // a peer has detached it
	require.True(t, r.hasFallenBehind())
	r.info.Offset++
	require.False(t, r.hasFallenBehind())

	r.info.LinkDown, m.copies.history.Pending = 5*time.Second, 1
	require.False(t, r.hasFallenBehind(), "the master's last reply came after its restart")
}

// Rule: M-73.
func TestStoppingMasterWaitsHalfItsTimeoutForOutdatedFiles(t *testing.T) {
	// The timeout is unknown until the Sentinel has learned the master's run ID.
	for timeout, limit := range map[string]time.Duration{"20000": 10 * time.Second, "600000": time.Minute, "": 10 * time.Second} {
		c, m, r := linkedShard(t)
		r.info.RewritingAOF = true
		isBarredAfter := func(wait time.Duration, stop string) bool {
			c.now.Mono += wait
			r.infoAt = c.now.Mono
			c.recordConditions(m, r.addr, "replica", map[string]string{membership.FilesOutdated: "why"})
			c.recordConditions(m, m.addr, m.runID, map[string]string{membership.StopRequested: stop, membership.StopTimeout: timeout})
			return c.manualDecision(m, &failoverRequest{}).replicas()[0].Candidate.Barred == refusal.OutdatedFiles
		}
		require.True(t, isBarredAfter(0, ""))
		require.True(t, isBarredAfter(time.Hour, "is stopping"))
		require.True(t, isBarredAfter(limit-time.Second, "is stopping"), timeout)
		require.False(t, isBarredAfter(time.Second, "is stopping"), timeout)
	}
}

// Rule: M-73.
func TestFailingRewriteIsNotAwaited(t *testing.T) {
	c, m, r := linkedShard(t)
	r.info.Priority = membership.PreparingPriority
	require.True(t, c.isReplacingFiles(r))
	r.process.cannotSave = true
	require.False(t, c.isReplacingFiles(r))
	r.process.cannotSave = false
	c.recordConditions(m, r.addr, "replica", map[string]string{membership.DiskFull: "has a full disk"})
	require.False(t, c.isReplacingFiles(r))
}
