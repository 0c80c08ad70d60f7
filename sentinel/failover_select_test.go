package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
)

// selecting returns a leader, elected 150 ms ago, whose two replicas have replied since.
func selecting(t *testing.T) (*Core, *master, *decision) {
	c := newRig(t, around(watched("m", "10.0.0.1", 6379, 1), 2, 0)).c
	m := c.byName["m"]
	c.now.Mono += time.Minute
	m.failover.state = stateSelectSlave
	m.failover.stateSince = c.now.Mono
	m.failover.electedAt = c.now.Mono
	m.role = replication.Replica
	c.now.Mono += 150 * time.Millisecond
	for _, r := range m.replicas {
		markResponding(c, &r.instance)
	}
	d := &decision{m: m, Decision: bestcopy.Decision{Basis: bestcopy.Current, Reports: make([]bestcopy.Report, 3)}}
	require.True(t, c.ensureInformed(m, d))
	return c, m, d
}

// Rule: E-50.
func TestForeignReplicaIsNotChosenBeforeTheOthersReply(t *testing.T) {
	c, m, d := selecting(t)
	m.replicas[1].infoAt = 0
	require.True(t, c.ensureInformed(m, d))
	d.replicas()[0].Candidate.Foreign = true
	require.False(t, c.ensureInformed(m, d))
}

// Rule: E-50.
func TestSelectionWaitsForAReconnectingReplica(t *testing.T) {
	c, m, d := selecting(t)
	link := m.replicas[1].link
	link.cmd.state = connClosed
	link.interruptedAt = c.now.Mono
	require.True(t, c.awaitsInfo(m, d))
	link.refusals.Count = 1
	require.False(t, c.awaitsInfo(m, d))
}

// A manual failover can be elected long after the INFO that it requested.
//
// Rule: E-50.
func TestSelectionWaitsForTheFirstReplyOnANewConnection(t *testing.T) {
	c, m, d := selecting(t)
	m.role = replication.Master
	c.now.Mono += 2 * replyWait
	m.failover.electedAt = c.now.Mono
	m.failover.stateSince = c.now.Mono
	require.True(t, c.ensureInformed(m, d))
	m.replicas[1].link.cmd.dialedAt = c.now.Mono
	require.False(t, c.ensureInformed(m, d))
	c.now.Mono += otherReplicasWait
	require.True(t, c.ensureInformed(m, d))
}

// Rule: E-50.
func TestInfoRequestedBeforeASwitchIsUsed(t *testing.T) {
	c, m := masterWithOneReplica(t)
	r := m.replicas[0]
	c.dispatch(r.link, pending{kind: sendInfo, sentAt: c.now.Mono}, resp.Str("role:slave\r\nmaster_replid:"+peerID(1)+"\r\n"))
	require.Equal(t, peerID(1), r.info.ReplID)
}

// Rule: G-30.
func TestDemotionNeedsNewerInfoFromTheMaster(t *testing.T) {
	c, m := masterWithOneReplica(t)
	markResponding(c, &m.instance)
	m.infoPoll.isAwaited = false
	m.infoPoll.isRequested = false
	require.True(t, c.ensureMasterInfoSince(m, m.infoAt-time.Millisecond))
	require.False(t, c.ensureMasterInfoSince(m, m.infoAt))
	require.True(t, m.infoPoll.isRequested)
}

// Rule: E-81.
func TestReinstatedMasterEndsTheElectionPause(t *testing.T) {
	c, m := masterWithOneReplica(t)
	m.reinstated = true
	m.election.PauseUntil = c.now.Mono + time.Minute
	c.recordRoleChange(&m.instance, replication.Master)
	require.Equal(t, never, m.election.PauseUntil)
}

// Rule: SY-8.
func TestKeepingASynchronousMasterNeedsItsMembers(t *testing.T) {
	c, m := masterWithOneReplica(t)
	prospect, _ := c.prospect(m, quorum.KeepMaster)
	require.Equal(t, quorum.CanSucceed, prospect)
	m.sync.record.Replicas = 1
	m.sync.record.Members = make([]syncrep.Member, 3)
	prospect, _ = c.prospect(m, quorum.KeepMaster)
	require.Equal(t, quorum.AwaitsMembers, prospect)
}

// The master's latest offset shows whether it has outgrown a replica.
func TestRestartedMasterIsPolledFastUntilItIsAccepted(t *testing.T) {
	c, m := masterWithOneReplica(t)
	require.Greater(t, c.masterInfoPeriod(m), fastInfoPeriod)
	m.copies.history.Pending = 1
	require.Equal(t, fastInfoPeriod, c.masterInfoPeriod(m))
}

// Rule: E-50.
func TestSelectionRedialsOncePerWorkingConnection(t *testing.T) {
	c, m, _ := selecting(t)
	r, electedAt := m.replicas[1], m.failover.electedAt
	redials := func(triedAt, repliedAt time.Duration) bool {
		r.link.cmd.state = connClosed
		r.link.cmd.dialedAt = triedAt
		r.link.pings.LastValidReply = repliedAt
		r.link.interruptedAt = repliedAt
		c.redialForSelection(r, electedAt)
		return c.dialDue(&r.link.cmd) <= c.now.Mono
	}
	before, after := electedAt-500*time.Millisecond, electedAt+time.Millisecond
	require.True(t, redials(before, before))
	require.False(t, redials(after, before), "the extra attempt has failed")
	require.True(t, redials(after, after+time.Millisecond))
	r.link.refusals.Count = 1
	require.False(t, redials(before, before), "the server is not running")
}
