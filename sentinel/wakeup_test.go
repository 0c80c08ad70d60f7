package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/replication"
)

// A node's deadline is computed when the node is queued. Whatever can move the deadline must queue it.

// settledMaster returns a core with nothing queued.
func settledMaster(t *testing.T) (*Core, *master) {
	c, m := masterWithOneReplica(t)
	c.Step(c.now, Tick{})
	return c, m
}

func TestReplyOnAFullLinkWakesTheElection(t *testing.T) {
	c, m := settledMaster(t)
	i := &m.replicas[0].instance
	markResponding(c, i)
	var last *Send
	for !i.link.isFull() {
		last = c.addPending(&i.link.cmd, pending{kind: sendHello}, nil)
	}
	require.False(t, m.node.entry().queued)
	c.handleAnswer(&Answer{Tag: last.Tag, Value: resp.Int(1)})
	require.True(t, m.node.entry().queued)
}

// Rule: G-31.
func TestWrittenVoteWakesTheMaster(t *testing.T) {
	c, m := settledMaster(t)
	c.waiting = append(c.waiting, writeWaiter{seq: c.seq, m: m})
	require.False(t, m.instance.entry().queued)
	c.handlePersisted(Persisted{Seq: c.seq})
	require.True(t, m.instance.entry().queued)
}

func TestChangeOfFitnessWakesTheMaster(t *testing.T) {
	c, m := settledMaster(t)
	c.now.Mono += time.Second
	markResponding(c, &m.instance)
	m.info = replication.Info{Role: replication.Master, RunID: peerID(0), ReplID: peerID(1)}
	m.replicas[0].process.Unchecked = true
	m.copies.unfit = true
	require.False(t, m.instance.entry().queued)
	c.reviewCopies(m)
	require.False(t, m.copies.unfit)
	require.True(t, m.instance.entry().queued)
}

// Nothing queues the master when fast polling ends, so its deadline must not move earlier then.
//
// Rule: G-31.
func TestEndOfFastPollingDoesNotAdvanceTheDeadline(t *testing.T) {
	c, m := settledMaster(t)
	markResponding(c, &m.instance)
	m.infoPoll.isAwaited = false
	m.infoPoll.isRequested = false
	m.infoQueriedAt = c.now.Mono
	m.infoEarly = c.params.InfoPeriod - fastInfoPeriod/2
	usual := c.infoDue(&m.instance)
	m.ballot.Answer(c.now.Mono, quorum.Ask{Epoch: 7, Candidate: quorum.RunID(peerID(0)), Known: true}, c.voteStanding(m))
	require.True(t, c.peerMayRunSwitchover(m))
	require.LessOrEqual(t, c.infoDue(&m.instance), usual)
}

func TestClaimOnAReplicaChangesOnlyWhenItIsJudged(t *testing.T) {
	c, m := settledMaster(t)
	r := m.replicas[0]
	r.info.ReplID = peerID(2)
	r.identity.Claims.Add(peerID(0), c.now.Mono)
	r.identity.Claims.Add(peerID(1), c.now.Mono)
	c.updateReadOnlyPeriod(r)
	require.True(t, r.entry().queued)
	m.info.ReplID = r.info.ReplID
	require.True(t, c.mustNotReconfigure(r))
	c.updateReadOnlyPeriod(r)
	require.False(t, c.mustNotReconfigure(r))
}
