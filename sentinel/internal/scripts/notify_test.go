package scripts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/event"
)

// Rule: M-57.
func TestNotify(t *testing.T) {
	const hold = NotificationHold
	// Each warning follows one that is held.
	for name, tc := range map[string]struct {
		warning Warning
		starts  []time.Duration
	}{
		"unsupervised":      {Warning{Type: event.Monitor}, []time.Duration{hold, 0}},
		"start":             {Warning{IsSupervised: true, Type: event.Monitor}, []time.Duration{hold}},
		"overtaken vote":    {Warning{IsSupervised: true, Type: event.VoteForLeader, ConfigEpoch: 2}, []time.Duration{hold}},
		"vote":              {Warning{IsSupervised: true, Type: event.VoteForLeader, ConfigEpoch: 1}, []time.Duration{hold, hold}},
		"vote in an outage": {Warning{IsSupervised: true, Type: event.VoteForLeader, IsMasterDown: true}, []time.Duration{0, 0}},
		"seed is down":      {Warning{IsSupervised: true, Type: event.SDown, HasSeedAddress: true, IsMasterDown: true}, []time.Duration{hold, hold}},
		"change of members": {Warning{IsSupervised: true, Type: event.TryFailover, ChangesMembers: true}, []time.Duration{hold, hold}},
		"failover":          {Warning{IsSupervised: true, Type: event.TryFailover}, []time.Duration{0, 0}},
	} {
		var q Queue
		q.Add(Job{HeldFor: "mm", StartAt: hold})
		w := tc.warning
		w.Master, w.Event.Epoch = "mm", 2
		require.Equal(t, len(tc.starts) == 2, q.Notify(w, 0), name)
		var starts []time.Duration
		for _, j := range q.Jobs() {
			starts = append(starts, j.StartAt)
		}
		require.Equal(t, tc.starts, starts, name)
	}
}
