package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
)

// Rule: O-142.
func TestByCauseReplacesOnlySymptoms(t *testing.T) {
	const peer, replica, master = "10.0.1.3:26379", "10.0.0.3:6379", "10.0.0.1:6379"
	seenByPeer := []string{peer + ": connection to " + master + ": timeout"}
	peerDown := []diagnosis.Finding{{Code: "peer-down", Server: peer, Cause: "down"}}
	for name, tc := range map[string]struct {
		facts   diagnosis.Facts
		prepare func(*Facts)
		found   []Finding
		want    []string
	}{
		"dead Sentinel": {diagnosis.Facts{Findings: peerDown}, func(f *Facts) { f.Sentinels[2].Refusal = "refused" },
			[]Finding{{Check: "sentinel-unreachable", Subject: peer}, {Check: "few-sentinels", Subject: "mm"}, {Check: "writes-refused", Subject: "mm"}, {Check: "no-candidate", Subject: "mm"}},
			[]string{"sentinel-unreachable", "writes-refused", "no-candidate"}},
		"Sentinel that replies to doctor": {diagnosis.Facts{Findings: peerDown}, func(*Facts) {},
			[]Finding{{Check: "sentinel-unreachable", Subject: peer}, {Check: "few-sentinels", Subject: "mm"}},
			[]string{"sentinel-unreachable", "few-sentinels"}},
		"isolated host": {diagnosis.Facts{Findings: peerDown, Failures: []diagnosis.Failure{{Address: peer, Kind: diagnosis.NoRoute}}},
			func(f *Facts) { f.Sentinels[2].Masters[0].QuorumOK = false },
			[]Finding{{Check: "server-unreachable", Subject: master, Evidence: seenByPeer}, {Check: "sentinel-unreachable", Subject: peer}, {Check: "clock", Subject: peer, Evidence: seenByPeer}},
			[]string{"server-unreachable", "clock"}},
		"full disk": {diagnosis.Facts{Findings: []diagnosis.Finding{{Code: "disk-full", Server: replica, Cause: "full"}}}, func(*Facts) {},
			[]Finding{{Check: "replica-link-down", Subject: replica}, {Check: "persistence", Subject: replica}, {Check: "persistence", Subject: master}},
			[]string{"replica-link-down", "persistence"}},
		"import": {diagnosis.Facts{Findings: []diagnosis.Finding{{Code: diagnosis.Importing, Server: master, Cause: master + " is importing"}}}, func(*Facts) {},
			[]Finding{{Check: "no-candidate", Subject: "mm"}, {Check: "rejoin-auth", Subject: master}, {Check: "sync-state", Subject: "mm"}, {Check: "clock", Subject: master}},
			[]string{"no-candidate", "clock"}},
	} {
		f := sound()
		tc.facts.Name, tc.facts.Master = "mm", master
		f.Sentinels[0].Masters[0].Diagnosis = diagnosis.Diagnose(tc.facts)
		tc.prepare(f)
		var results []Result
		for _, found := range tc.found {
			results = append(results, Result{Check: found.Check, Findings: []Finding{found}})
		}
		var checks []string
		for _, r := range ByCause(f, results) {
			require.False(t, r.OK(), "%s: %s has not passed", name, r.Check)
			if len(r.Findings) > 0 {
				checks = append(checks, r.Check)
			}
		}
		require.Equal(t, tc.want, checks, name)
	}
}
