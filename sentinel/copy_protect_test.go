package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/replication"
)

func masterWithOneReplica(t *testing.T) (*Core, *master) {
	c := newRig(t, around(watched("m", "10.0.0.1", 6379, 1), 1, 0)).c
	return c, c.byName["m"]
}

// Rule: D-14.
func TestDetachNeedsInfoFromTheOpenConnection(t *testing.T) {
	c, m := masterWithOneReplica(t)
	i := &m.replicas[0].instance
	i.infoAt = c.now.Mono
	require.False(t, c.mayDetach(i), "not connected")
	markResponding(c, i)
	require.True(t, c.mayDetach(i))
	i.link.cmd.dialedAt = i.infoAt + time.Millisecond
	require.False(t, c.mayDetach(i), "reconnected")
}

// Rule: D-3.
func TestEmptyServerThatStartedAsMasterLongAgoIsUnchecked(t *testing.T) {
	c, m := masterWithOneReplica(t)
	i := &m.replicas[0].instance
	i.info = replication.Info{RunID: peerID(0), Role: replication.Master, Empty: true, Uptime: time.Hour}
	c.observeProcess(i)
	require.True(t, i.startedUnchecked())
}
