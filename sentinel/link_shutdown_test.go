package sentinel

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Rule: B-413.
func TestSilenceDuringAShutdownIsNoLossForACompleteReplica(t *testing.T) {
	c, m, r := linkedShard(t)
	c.now.Mono += time.Minute
	m.link.pings.LastValidReply, r.infoAt = c.now.Mono, c.now.Mono
	m.info.ReplID, m.info.MasterOffset = "stream", 100
	r.info.ReplID, r.info.Offset, r.info.LastIO = "stream", 100, 5*time.Second
	require.Equal(t, 5*time.Second, r.missedBeforeFailure(), "a serving master may have written since its INFO")

	m.link.shutdown.SeenAt = c.now.Mono
	require.Zero(t, r.missedBeforeFailure())
	r.info.Offset = 99
	require.Equal(t, 5*time.Second, r.missedBeforeFailure(), "it lacks a write")
	r.info.ReplID, r.info.Offset = "other", 100
	require.Equal(t, 5*time.Second, r.missedBeforeFailure(), "its offset belongs to another stream")
}
