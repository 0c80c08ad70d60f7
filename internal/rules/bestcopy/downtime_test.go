package bestcopy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/quorum"
	"gosentinel/replication"
)

func TestDowntime(t *testing.T) {
	const s, now, noLoss = time.Second, 100 * time.Second, quorum.DistantPast
	for name, c := range map[string]struct {
		Downtime
		lastLinkLoss, response, served, maxLinkDown time.Duration
	}{
		"up":                    {Downtime{LastValidReply: 99 * s}, noLoss, 99 * s, 99 * s, 10 * s},
		"down":                  {Downtime{LastValidReply: 80 * s, IsSDown: true, SDownSince: 81 * s, ODownSince: 82 * s}, 50 * s, 80 * s, 80 * s, 30 * s},
		"a late ODOWN":          {Downtime{LastValidReply: 80 * s, IsSDown: true, SDownSince: 81 * s, ODownSince: 90 * s}, noLoss, 80 * s, 87 * s, 30 * s},
		"demoted":               {Downtime{LastValidReply: 99 * s, IsSDown: true, SDownSince: 81 * s, ODownSince: 90 * s, IsDemoted: true, RoleSince: 70 * s}, noLoss, 70 * s, 70 * s, 40 * s},
		"down before the start": {Downtime{IsSDown: true, SDownSince: 81 * s, ODownSince: 90 * s}, -20 * s, 0, 0, 130 * s},
		"no replica shows when": {Downtime{IsSDown: true, SDownSince: 81 * s}, noLoss, 0, 0, 29 * s},
	} {
		c.DownAfter = s
		require.Equal(t, c.response, c.LastResponse(), name)
		require.Equal(t, c.response-10*s, c.LinkDeadline(), name)
		require.Equal(t, c.served, c.LastServed(s), name)
		require.Equal(t, c.maxLinkDown, c.MaxLinkDown(now, c.lastLinkLoss), name)
	}
}

func TestEmptyWait(t *testing.T) {
	for usual, want := range map[time.Duration]time.Duration{time.Second: 30 * time.Second, time.Hour: time.Hour, Forever: Forever} {
		require.Equal(t, want, EmptyWait(usual, false))
		require.Equal(t, Forever, EmptyWait(usual, true))
	}
}

func TestPreferenceOrderLeavesOutTheMaster(t *testing.T) {
	var d Decision
	for _, priority := range []int{1, 30, 10, 20} {
		d.Reports = append(d.Reports, Report{Candidate: replication.Candidate{Priority: priority}})
	}
	for server, want := range map[int]int{1: 3, 2: 1, 3: 2} {
		require.Equal(t, want, d.PreferenceOrder(server), "server %d", server)
	}
}
