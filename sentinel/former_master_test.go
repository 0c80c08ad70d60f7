package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
	"gosentinel/replication"
)

// Rule: B-734.
func TestVoterDoesNotDisconnectTheLeader(t *testing.T) {
	c := newRig(t, around(watched("m", "10.0.0.1", 6379, 2), 1, 1)).c
	m := c.byName["m"]
	r, leader := m.replicas[0], m.peers[0]
	c.now.Mono += time.Minute
	for _, i := range []*instance{&m.instance, &r.instance, &leader.instance} {
		markResponding(c, i)
	}
	r.info = replication.Info{Role: replication.Replica, MasterHost: m.addr.Host, MasterPort: m.addr.Port}
	leader.announcedConfig.addr = m.addr
	leader.helloReceivedAt = c.now.Mono
	require.True(t, c.mayDisconnectClients(m, r))

	m.ballot.Answer(c.now.Mono, quorum.Ask{Epoch: 1, Candidate: quorum.RunID(leader.runID)}, c.voteStanding(m))
	require.True(t, c.awaitsLeader(m))
	require.False(t, c.mayDisconnectClients(m, r))
}
