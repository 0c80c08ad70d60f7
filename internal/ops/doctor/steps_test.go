package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
)

// Rule: O-142.
func TestOnlyAnAlternativeToTheCausesStepIsShown(t *testing.T) {
	const replica, live = "10.0.0.3:6379", "10.0.0.2:6379"
	for _, tc := range []struct {
		found               Finding
		inMinority, isShown bool
	}{
		{found: Finding{Check: "server-unreachable", Subject: replica, Severity: Error}},
		{found: Finding{Check: "no-candidate", Subject: "mm", Severity: Error}},
		{found: Finding{Check: "sync-state", Subject: "mm", Severity: Warning}},
		{found: Finding{Check: "stale-replicas", Subject: "mm", Severity: Warning}},
		{found: Finding{Check: "stale-replicas", Subject: "mm", Severity: Warning}, inMinority: true, isShown: true},
		{found: Finding{Check: "sync-state", Subject: "mm", Severity: Error}, isShown: true},
		{found: Finding{Check: "writes-refused", Subject: "mm", Severity: Error}, isShown: true},
		{found: Finding{Check: "persistence", Subject: live, Severity: Error}, isShown: true},
	} {
		f := sound()
		f.Instances[2] = Instance{Master: "mm", Address: replica, Refusal: "connection refused"}
		facts := diagnosis.Facts{Findings: []diagnosis.Finding{{Code: "replica-down", Server: replica, Cause: "down"}}}
		facts.InMinority, tc.found.Fix = tc.inMinority, "run"
		all := diagnosed(f, facts, tc.found)
		require.Equal(t, tc.isShown, !all[len(all)-1].FixIsRedundant, "%+v", tc)
		require.False(t, all[0].FixIsRedundant, "%+v", tc)
	}
}

// Rule: O-142.
func TestOutageNamesTheReportingSentinel(t *testing.T) {
	f := sound()
	f.Sentinels[0].Masters[0].Diagnosis = diagnosis.Diagnose(diagnosis.Facts{Service: diagnosis.Service{InMinority: true, Proxied: true}})
	require.Contains(t, Outages(f)[0], "unless only Sentinel "+f.Sentinels[0].Address+" is isolated")
}
