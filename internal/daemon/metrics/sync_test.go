package metrics

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/sentinel/status"
)

func blockedSync() *status.SyncStatus {
	return &status.SyncStatus{State: status.SyncBlocked, Reason: "the master is down", Replicas: 1, Quorum: 2, Members: []status.SyncMember{
		{Address: "a:1", State: "unreachable"}, {Address: "b:1", State: "valid"}, {Address: "c:1", State: "restarted"},
	}}
}

// Rule: SY-14, O-24.
func TestSyncMetrics(t *testing.T) {
	all := []status.Overview{masterNamed("m")}
	e := exporterOf("masters", &all)
	series := func(s *status.SyncStatus) (found []string) {
		all[0].Sync = s
		for line := range strings.Lines(scrape(t, e)) {
			if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "gosentinel_master_sync_"); ok {
				found = append(found, strings.Replace(rest, `master_name="m"`, "", 1))
			}
		}
		return found
	}
	require.ElementsMatch(t, []string{
		`replicas{} 1`, `at_risk{} 0`, `members_valid{} 1`, `members_needed{} 2`,
		`state{,state="activating"} 0`, `state{,state="active"} 0`, `state{,state="blocked"} 1`,
		`member_info{,address="a:1",state="unreachable"} 1`, `member_info{,address="b:1",state="valid"} 1`, `member_info{,address="c:1",state="restarted"} 1`,
	}, series(blockedSync()))
	require.Subset(t, series(&status.SyncStatus{State: status.SyncActive, Risk: "a failover would be blocked"}), []string{`at_risk{} 1`, `state{,state="active"} 1`})
	require.Equal(t, []string{`replicas{} 0`}, series(nil))
}
