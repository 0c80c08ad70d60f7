package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
)

// Rule: E-19.
func TestElectionIsQueuedOnlyWhileItNeedsABusyPeer(t *testing.T) {
	f := newCrowd(t, 2, 2, true)
	f.run(2 * time.Second)
	c, first, second := f.c, f.c.masters[0], f.c.masters[1]
	setUnanswered := func(peer, elections int) { first.peers[peer].link.cmd.pendingElections = elections }
	setUnanswered(0, quorum.MaxUnansweredElections)
	require.False(t, first.peersBusy(), "the other peer completes the majority")
	setUnanswered(1, quorum.MaxUnansweredElections)
	require.True(t, first.peersBusy())

	for _, m := range []*master{first, second, first} {
		c.queueElection(m)
	}
	c.admission.roomFreed = true
	require.False(t, c.admitElection())
	require.Len(t, c.admission.queue, 2)

	setUnanswered(1, quorum.MaxUnansweredElections-1)
	require.False(t, c.admitElection(), "only a reply causes another search")
	c.admission.roomFreed = true
	for _, admitted := range []bool{true, true, false} {
		require.Equal(t, admitted, c.admitElection())
	}
	require.False(t, first.queuedForElection || second.queuedForElection)
}
