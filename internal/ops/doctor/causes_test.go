package doctor

import (
	"testing"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/diagnosis"
)

// diagnosed returns what ByCause makes of some findings, each of which has a check of its own.
func diagnosed(f *Facts, facts diagnosis.Facts, found ...Finding) (all []Finding) {
	facts.Name, facts.Master = f.Sentinels[0].Masters[0].Name, masterAt
	f.Sentinels[0].Masters[0].Diagnosis = diagnosis.Diagnose(facts)
	var results []Result
	for _, one := range found {
		one.Sentence = "found"
		results = append(results, Result{Check: one.Check, Findings: []Finding{one}})
	}
	for _, r := range ByCause(f, results) {
		all = append(all, r.Findings...)
	}
	return all
}

// Rule: O-142.
func TestByCauseLinksOnlySymptoms(t *testing.T) {
	const peer, replica = "10.0.1.3:26379", "10.0.0.3:6379"
	seenByPeer := []string{peer + ": connection to " + masterAt + ": timeout"}
	peerDown := []diagnosis.Finding{{Code: "peer-down", Server: peer, Cause: "down"}}
	for name, tc := range map[string]struct {
		facts     diagnosis.Facts
		prepare   func(*Facts)
		found     []Finding
		cause     string
		unrelated []string
	}{
		"dead Sentinel": {diagnosis.Facts{Findings: peerDown}, func(f *Facts) { f.Sentinels[2].Refusal = "refused" },
			[]Finding{{Check: "sentinel-unreachable", Subject: peer}, {Check: "few-sentinels", Subject: "mm"}, {Check: "writes-refused", Subject: "mm"}, {Check: "no-candidate", Subject: "mm"}},
			"Sentinel " + peer + " is down", []string{"writes-refused", "no-candidate"}},
		"dead Sentinel of a cluster": {diagnosis.Facts{Findings: peerDown}, func(f *Facts) { *f = *sharded(); f.Sentinels[2].Refusal = "refused" },
			[]Finding{{Check: "sync-state", Subject: "drx/m2"}, {Check: "few-sentinels", Subject: "drx"}, {Check: "quorum-now", Subject: "drx/cache"}},
			"Sentinel " + peer + " is down", []string{"quorum-now"}},
		"Sentinel that replies to doctor": {diagnosis.Facts{Findings: peerDown}, func(*Facts) {},
			[]Finding{{Check: "sentinel-unreachable", Subject: peer}, {Check: "few-sentinels", Subject: "mm"}},
			"found", []string{"few-sentinels"}},
		"isolated host": {diagnosis.Facts{Findings: peerDown, Failures: []diagnosis.Failure{{Address: peer, Kind: diagnosis.NoRoute}}},
			func(f *Facts) { f.Sentinels[2].Masters[0].QuorumOK = false },
			[]Finding{{Check: "server-unreachable", Subject: masterAt, Evidence: seenByPeer}, {Check: "sentinel-unreachable", Subject: peer}, {Check: "clock", Subject: peer, Evidence: seenByPeer}},
			"a network partition isolates host 10.0.1.3", []string{"clock"}},
		"full disk": {diagnosis.Facts{Findings: []diagnosis.Finding{{Code: "disk-full", Server: replica, Cause: "full"}}}, func(*Facts) {},
			[]Finding{{Check: "replica-link-down", Subject: replica}, {Check: "journal", Subject: replica}, {Check: "persistence", Subject: masterAt}},
			"full", []string{"persistence"}},
		"import": {diagnosis.Facts{Findings: []diagnosis.Finding{{Code: diagnosis.Importing, Server: masterAt, Cause: masterAt + " is importing"}}}, func(*Facts) {},
			[]Finding{{Check: "no-candidate", Subject: "mm"}, {Check: "rejoin-auth", Subject: masterAt}, {Check: "sync-state", Subject: "mm"}, {Check: "clock", Subject: masterAt}},
			"is importing", []string{"clock"}},
	} {
		f := sound()
		tc.prepare(f)
		all := diagnosed(f, tc.facts, tc.found...)
		require.Contains(t, all[0].Sentence, tc.cause, name)
		require.Equal(t, tc.found[0].Check, all[0].Check, name)
		for k, found := range all[len(all)-len(tc.found):] {
			require.Equal(t, tc.found[k].Check+" found", found.Check+" "+found.Sentence, name)
		}
		var unrelated []string
		for _, found := range all[1:] {
			if found.CausedBy == "" {
				unrelated = append(unrelated, found.Check)
				continue
			}
			require.Equal(t, all[0].ID, found.CausedBy, name)
		}
		require.Equal(t, tc.unrelated, unrelated, name)
	}
}

// Rule: O-142.
func TestFixOfASymptomDefersToItsCause(t *testing.T) {
	const replica, withheld, guarded = "10.0.0.3:6379", "# fix the cause first", "# only if this remains after the cause is fixed:\n#   run"
	for _, tc := range []struct {
		code, check  string
		severity     Severity
		isSupervised bool
		want         string
	}{
		{"replica-down", "stale-replicas", Warning, false, "run"},
		{"replica-down", "stale-replicas", Warning, true, withheld},
		{"replica-down", "sync-state", Warning, true, withheld},
		{"replica-down", "sync-state", Error, true, guarded},
		{"start-failed", "sync-state", Error, true, withheld},
		{"replica-down", "writes-refused", Error, false, guarded},
	} {
		f := sound()
		f.Instances[2] = Instance{Master: "mm", Address: replica, Refusal: "connection refused"}
		f.Sentinels[0].Masters[0].Supervised = tc.isSupervised
		findings := []diagnosis.Finding{{Code: tc.code, Server: replica, Cause: "down"}, {Code: "replica-down", Server: replica, Cause: "down"}}
		all := diagnosed(f, diagnosis.Facts{Findings: findings}, Finding{Check: tc.check, Severity: tc.severity, Subject: "mm", Fix: "run"})
		require.Len(t, all, 2, "%+v", tc)
		require.Equal(t, tc.severity, all[0].Severity, "%+v", tc)
		require.Equal(t, tc.want, all[1].Fix, "%+v", tc)
	}
}
