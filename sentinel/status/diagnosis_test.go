package status

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// Rule: O-142.
func TestImportDoesNotHideADeadMaster(t *testing.T) {
	o := Overview{Name: "mm", Address: "a:1", Replicas: 2, Verdict: VerdictMaintenance,
		Health: HealthOf([]ServerProblem{{Address: "a:1", Code: ProblemImporting, Text: "is importing. Finish it"}})}
	e := &Explanation{Service: &Service{DownCause: "it is a replica", MasterResponds: true}}
	require.Contains(t, o.Diagnose(e).Problems[0].Step, "--finish")
	e.Service.MasterResponds = false
	require.Equal(t, "Check that host a is up and reachable. If it is, and no slow command is running, restart it there", o.Diagnose(e).Problems[0].Step)
}

// Rule: O-142.
func TestSuspicionOfRedisSentinelIsNoOutage(t *testing.T) {
	o := Overview{Name: "mm", Address: "a:1", State: "suspected", Usable: 2, Needed: 2}
	require.Nil(t, o.Diagnose(nil))
	o.State = "down"
	require.Contains(t, o.Diagnose(nil).Outage, "writes have stopped")
}

// Rule: O-142.
func TestOnlyShardsShareADeadHost(t *testing.T) {
	names := []string{"prod/a", "prod/b"}
	for _, tc := range []struct {
		groups   []string
		problems int // of the second master
	}{{names, 1}, {[]string{"prod", "prod"}, 0}} {
		var diagnoses []*Diagnosis
		for k, name := range names {
			o := Overview{Name: name, Problems: Problems{{Code: "replica-down", Address: "b:1", Text: "down"}}}
			diagnoses = append(diagnoses, o.Diagnose(&Explanation{Group: tc.groups[k]}))
		}
		MergeShards(diagnoses)
		require.Len(t, diagnoses[1].Problems, tc.problems, tc.groups)
	}
}
