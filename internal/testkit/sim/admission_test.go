package sim

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/testkit/tier"
	"gosentinel/quorum"
)

// crowd is more masters than three Sentinels admit together.
const crowd = 4 * quorum.MaxUnansweredElections

func (tr *trial) failedOver(m int) bool { return tr.agreed(fmt.Sprintf("m%d", m+1), memberAddr(m, 0)) }

// Rule: E-19.
func TestElectionsQueueUntilPeersReply(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	tr := newTrial(1, crowd).on(slowWrite)
	open, mostOpen := map[*Node]int{}, 0
	tr.w.OnEvent = func(r Record) {
		switch r.Event.Name {
		case "+try-failover":
			open[r.Node]++
			mostOpen = max(mostOpen, open[r.Node])
		case "+elected-leader", "-failover-abort-not-elected":
			open[r.Node]--
		}
	}
	for m := range crowd {
		tr.w.Instance(memberAddr(m, 0)).Crash()
	}
	require.True(t, tr.w.RunUntil(time.Minute, func() bool { return mostOpen >= quorum.MaxUnansweredElections }))
	tr.w.Run(slowWrite / 2)
	queued := 0
	for m := range crowd {
		for _, n := range tr.w.nodes {
			x, _ := n.Explanation(fmt.Sprintf("m%d", m+1))
			queued += strings.Count(x.Text(), "this election is queued until the peers have replied")
		}
	}
	require.Positive(t, queued, "explain names the wait")

	for m := range crowd {
		require.True(t, tr.w.RunUntil(10*time.Second, func() bool { return tr.failedOver(m) }), "m%d", m+1)
	}
	// An election that has its replies still waits for its own vote to be saved.
	require.LessOrEqual(t, mostOpen, 2*quorum.MaxUnansweredElections)
	require.Empty(t, tr.w.Violations())
}

// Rule: E-19.
func TestStuckFailoversLeaveRoomForOthers(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	tr := newTrial(1, crowd+1)
	for m := range crowd {
		tr.w.Instance(memberAddr(m, 1)).IgnoreRole = true
		tr.w.Instance(memberAddr(m, 2)).IgnoreRole = true
		tr.w.Instance(memberAddr(m, 0)).Crash()
	}
	tr.w.Run(time.Second)
	tr.w.Instance(memberAddr(crowd, 0)).Crash()
	// down-after-milliseconds and one PING period.
	require.True(t, tr.w.RunUntil(2*time.Second, func() bool { return tr.failedOver(crowd) }))
	require.False(t, tr.failedOver(0))
}
