package sentinel

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/conf"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/scripts"
	"gosentinel/sentinel/status"
)

// joiner is a Sentinel with both scripts, the settings of the Helm chart and no state.
func joiner(t *testing.T, change func(*conf.State)) (*rig, *master) {
	boot := watched("mm", "10.0.0.1", 6379, 2)
	boot.StateFile = "state.conf"
	o := &boot.Masters[0].Options
	o.NotificationScript, o.ClientReconfigScript, o.Servers = "/notify", "/reconfigure", "10.0.0.1:6379,10.0.0.2:6379"
	change(&boot)
	r := newRig(t, boot)
	return r, r.c.byName["mm"]
}

// Rule: M-56.
func TestOnlyAJoiningSentinelLearnsTheMasterQuietly(t *testing.T) {
	unchanged := func(*conf.State) {}
	nothing := func(*rig, *master) {}
	for name, tc := range map[string]struct {
		boot     func(*conf.State)
		before   func(*rig, *master)
		failover bool
	}{
		"new host":           {unchanged, nothing, false},
		"another new host":   {unchanged, func(r *rig, _ *master) { r.hear(helloOf(1, 0, "10.0.0.1,6379", 0)) }, false},
		"first host is gone": {unchanged, func(r *rig, m *master) { r.wait(m.downAfter + scripts.NotificationHold/2) }, false},
		"drop-in":            {func(s *conf.State) { s.Masters[0].Servers = "" }, nothing, true},
		"restart":            {func(s *conf.State) { s.Masters[0].ConfigEpoch = 1 }, nothing, true},
		"confirmed address":  {unchanged, func(r *rig, _ *master) { r.hear(helloOf(0, 1, "10.0.0.1,6379", 1)) }, true},
		"voter":              {unchanged, func(r *rig, m *master) { r.c.recordVote(m, "peer", 2) }, true},
		"saw the master": {unchanged, func(r *rig, m *master) {
			m.info.Role = replication.Master
			r.c.observeProcess(&m.instance)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r, m := joiner(t, tc.boot)
			tc.before(r, m)
			require.Contains(t, r.hear(helloOf(0, 2, "10.0.0.2,6379", 2)), "+switch-master mm 10.0.0.1 6379 10.0.0.2 6379")
			require.True(t, tc.failover || m.switched.wall == 0, "joining is no switch") // TestMissedSwitchHasNoTime has the other cases
			require.Equal(t, tc.failover, m.failovers != status.FailoverCounts{})
			require.Equal(t, tc.failover, len(r.c.scripts.Jobs()) > 0)
			require.Equal(t, len(r.c.scripts.Jobs()), r.c.scripts.Running(), "no script is held")
			require.Nil(t, m.openReport)
		})
	}
}

// Rule: M-57.
func TestSentinelThatFindsNoGroupStillNotifies(t *testing.T) {
	r, m := joiner(t, func(*conf.State) {})
	started := runs(r.wait(m.downAfter + 2*scripts.NotificationHold))
	require.Len(t, started, 2, "one for each declared server")
	require.Equal(t, "+sdown", started[0].Argv[1])
}
