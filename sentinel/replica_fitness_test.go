package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/membership"
	"gosentinel/replication"
)

// linkedShard returns a shard whose replica has just reported a working link.
func linkedShard(t *testing.T) (*Core, *master, *replica) {
	r := clusterOf(t)
	r.wait(time.Second)
	m := r.c.clusters[0].shards[0]
	m.role, m.sdown = replication.Master, false
	x := m.replicas[0]
	x.infoAt, x.link.lastOK, x.link.cmd.state, x.sdown = r.c.now.Mono, r.c.now.Mono, connUp, false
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
func TestStoppingMasterWaitsAMinuteForOutdatedFiles(t *testing.T) {
	c, m, r := linkedShard(t)
	r.info.RewritingAOF = true
	isBarredAfter := func(wait time.Duration, stop string) bool {
		c.now.Mono += wait
		r.infoAt = c.now.Mono
		c.recordConditions(m, r.addr, "", map[string]string{membership.FilesOutdated: "why"})
		c.recordConditions(m, m.addr, "", map[string]string{membership.StopRequested: stop})
		return c.manualDecision(m, &failoverRequest{}).replicas()[0].Candidate.Barred == textOutdatedFiles
	}
	require.True(t, isBarredAfter(0, ""))
	require.True(t, isBarredAfter(time.Hour, "is stopping"))
	require.True(t, isBarredAfter(maxStopWait-time.Second, "is stopping"))
	require.False(t, isBarredAfter(time.Second, "is stopping"))
}
