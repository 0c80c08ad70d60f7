package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"gosentinel/internal/rules/health"
)

// neverReached are the facts of a Sentinel that has never reached its master.
func neverReached(e *ConnectionError, own Instance) *Facts {
	f := sound()
	f.Sentinels = f.Sentinels[:1]
	own.Address, own.Master = masterAt, "mm"
	f.Instances = []Instance{own}
	m := &f.Sentinels[0].Masters[0]
	m.Replicas, m.Sentinels, m.Standings = nil, nil, nil
	m.QuorumOK, m.NeverReplied = false, true
	if e == nil {
		m.Fields["flags"] = "s_down,master,disconnected"
		return f
	}
	m.ConnectionErrors = map[string]ConnectionError{masterAt: *e}
	return f
}

// Rule: O-131.
func TestNeverReachedMasterIsTheOnlyFinding(t *testing.T) {
	refused := &ConnectionError{Fault: "refused", Text: "Connection refused", Advice: "check bind"}
	for name, tc := range map[string]struct {
		facts       *Facts
		check, text string
	}{
		"wrong port":         {neverReached(refused, Instance{Refusal: "connection refused"}), "server-unreachable", "Connection refused"},
		"only doctor can":    {neverReached(refused, Instance{Refusal: "NOAUTH", Code: "NOAUTH"}), "server-unreachable", "Connection refused"},
		"Redis Sentinel":     {neverReached(nil, Instance{Refusal: "connection refused"}), "server-unreachable", "it does not reply"},
		"protected mode":     {neverReached(&ConnectionError{Fault: "protected", Text: "DENIED x"}, Instance{Refusal: "DENIED x", Code: "DENIED"}), "server-unreachable", "DENIED x"},
		"before it is SDOWN": {neverReached(&ConnectionError{Fault: faultAuth, Text: "WRONGPASS"}, Instance{Refusal: "NOAUTH", Code: "NOAUTH"}), "sentinel-auth", "wrong or missing"},
		"TLS":                {neverReached(nil, Instance{Refusal: "EOF", Mismatch: "TLS mismatch"}), "tls-mismatch", "TLS mismatch"},
	} {
		t.Run(name, func(t *testing.T) {
			results := Run(tc.facts, Checks)
			require.Equal(t, []string{"error " + tc.check + " " + masterAt}, told(results))
			for _, r := range results {
				switch r.Check {
				case tc.check:
					require.Contains(t, r.Findings[0].Sentence, tc.text)
					require.NotEmpty(t, r.Findings[0].Consequences)
				case "quorum-setting", "few-sentinels", "no-candidate":
					require.Equal(t, "mm: "+undiscoveredReason, r.NotChecked)
				}
			}
		})
	}
}

// Rule: O-131.
func TestReplicaLinkDown(t *testing.T) {
	linkDown := func() *Facts {
		f := sound()
		f.Instances[2].Info["master_link_status"] = "down"
		all(f, func(m *Master) { m.Replicas[1]["master-link-status"], m.Replicas[1]["runid"] = "err", "r" })
		return f
	}
	want := []string{"warning replica-link-down 10.0.0.3:6379"}
	require.Equal(t, want, told(Run(linkDown(), Checks)))

	f := linkDown()
	f.Instances[2] = Instance{Address: "10.0.0.3:6379", Master: "mm", Refusal: "NOAUTH", Code: "NOAUTH"}
	require.Equal(t, want, told(Run(f, Checks)), "the Sentinel's view is enough")

	f = linkDown()
	f.Instances[2].Info["master_sync_in_progress"] = "1"
	require.Empty(t, told(Run(f, Checks)))

	f = linkDown()
	f.Instances[0] = Instance{Address: masterAt, Master: "mm", Refusal: "connection refused"}
	all(f, func(m *Master) { m.Fields["flags"] = "s_down,master" })
	require.Equal(t, []string{"error server-unreachable " + masterAt}, told(Run(f, Checks)))

	f = linkDown()
	for i := range f.Instances {
		f.Instances[i].Config["requirepass"] = ""
	}
	require.Contains(t, fixes(t, f), "[-h][10.0.0.3][-p][6379][CONFIG][SET][masterauth][]")
}

// Rule: O-69.
func TestChecksThatNeedALoginAreMarked(t *testing.T) {
	needLogin := func(code string) (checks []string) {
		f := sound()
		f.Instances[0] = Instance{Address: masterAt, Master: "mm", Refusal: code + " refused", Code: code}
		for _, r := range Run(f, Checks) {
			if r.NeedsLogin {
				checks = append(checks, r.Check)
			}
		}
		return checks
	}
	require.Subset(t, needLogin("NOAUTH"), []string{"rejoin-auth", "backlog", "announced-replica"})
	require.NotContains(t, needLogin("WRONGPASS"), "quorum-now")
	require.Empty(t, needLogin(""))
}

// Rule: O-132.
func TestProxyThatCannotReachItsMaster(t *testing.T) {
	f := sound()
	failing := Fields{"id": "a", "name": "mm", "listen": ":6380", "state": "rests", "master-error": "connection refused"}
	for i := range f.Sentinels {
		f.Sentinels[i].Standalone = []Fields{failing}
	}
	f.Sentinels[2].Proxies = []Fields{failing}
	require.Equal(t, []string{"error proxies :6380"}, told(Run(f, Checks)))
	f.Sentinels[2].Problems = []Problem{{Code: "proxy-error", Master: "mm", Address: "10.0.1.3:6380"}}
	f.Sentinels[0].Problems = f.Sentinels[2].Problems
	require.ElementsMatch(t, []string{"error proxies :6380", "error proxies 10.0.1.3:6380"}, told(Run(f, Checks)))

	f = neverReached(&ConnectionError{Fault: "refused", Text: "Connection refused"}, Instance{Refusal: "connection refused"})
	f.Sentinels[0].Standalone = []Fields{failing}
	results := Run(f, Checks)
	require.Equal(t, []string{"error server-unreachable " + masterAt}, told(results))
	require.Contains(t, results[0].Findings[0].Consequences, "the proxy on :6380 refuses commands")
}

// Rule: O-133.
func TestProxyThatExposesAServer(t *testing.T) {
	f := sound()
	exposing := Fields{"id": "a", "name": "mm", "listen": ":6380", "state": "rests", "exposed-server": "127.0.0.1:6379"}
	for i := range f.Sentinels {
		f.Sentinels[i].Standalone = []Fields{exposing, {"id": "b", "name": "mm", "listen": ":6381"}}
	}
	f.Sentinels[2].Proxies = []Fields{exposing}
	require.Equal(t, []string{"warning proxy-exposure :6380", "warning proxy-exposure 10.0.1.3:26379"}, told(Run(f, Checks)))
}

// Rule: R-9.
func TestOnlyRedisSentinelEntersTiltForAClockStep(t *testing.T) {
	for _, ours := range []bool{true, false} {
		f := sound()
		f.Sentinels[0].Ours = ours
		f.Sentinels[0].Info["sentinel_tilt"] = "1"
		l := newLook(f)
		l.tilt()
		require.Equal(t, !ours, strings.Contains(l.findings[0].Fix, "clock"))
	}
}

// Rule: SY-22.
func TestSyncLoopIsReportedOnce(t *testing.T) {
	f := sound()
	for i := range f.Sentinels {
		f.Sentinels[i].Problems = []Problem{
			{"sync-loop", "mm", "10.0.0.3:6379", "has a check of its own", "", ""},
			{"persistence", "mm", "10.0.0.2:6379", "has a check that does not see it", "", ""},
			{"of-a-later-release", "mm", "", "has no check", "", ""},
		}
	}
	require.Equal(t, []string{"error sync-loop 10.0.0.3:6379", "warning sentinel-findings 10.0.0.2:6379", "warning sentinel-findings mm"}, told(Run(f, Checks)))
}

// Rule: M-46.
func TestBackupOverdue(t *testing.T) {
	f := sound()
	f.BackupAges = map[string]time.Duration{"mm": backupPeriod, "other": 9 * backupPeriod}
	require.Empty(t, told(Run(f, Checks)))
	f.BackupAges["mm"]++
	require.Equal(t, []string{"warning backup-overdue mm"}, told(Run(f, Checks)))
}

// Rule: M-53.
func TestMemoryAdvice(t *testing.T) {
	f := sound()
	f.Instances[0].Resources = &health.Resources{MemoryBytes: 1 << 30}
	require.Equal(t, []string{"info memory mm"}, told(Run(f, Checks)))

	f.Instances[0].Resources.MaxMemoryBytes = 1 << 30
	fix := func() string { return newLook(f).preview([]func(*look){(*look).memory})[0].Fix }
	require.Contains(t, fix(), "allkeys-lru")
	all(f, func(m *Master) { m.Sync = &Sync{State: "active", Replicas: 1} })
	require.NotContains(t, fix(), "allkeys-lru")
}

// Rule: O-74.
func TestMergedShardsKeepEveryFix(t *testing.T) {
	findings := []Finding{{Subject: "c/1", Fix: "# same\n# add to a:1"}, {Subject: "c/2", Fix: "# same\n# add to b:1"}}
	merged := merge(findings, []Cluster{{Name: "c", Shards: []string{"c/1", "c/2"}}})
	require.Equal(t, []Finding{{Subject: "c", Fix: "# same\n# add to a:1\n# add to b:1"}}, merged)
}

// Rule: O-140, O-146.
func TestEachSentinelsOwnProblemsAppearOnce(t *testing.T) {
	f := sound()
	var want []string
	for _, check := range []string{"save-failing", "proxies"} {
		for k := range f.Sentinels {
			want = append(want, "error "+check+" "+f.Sentinels[k].Address)
		}
	}
	for k := range f.Sentinels {
		s := &f.Sentinels[k]
		s.Info["gosentinel_save_error"] = "read-only file system"
		// A proxy on a Unix socket has no address.
		s.Problems = []Problem{{Code: "not-saved", Cause: "not saved"}, {Code: "proxy-error", Master: "mm", Cause: "the proxy app is full"}}
	}
	f.Sentinels[0].Proxies = []Fields{{"id": "app", "name": "mm", "state": "no master is known", "master-error": "connection refused"}}
	require.ElementsMatch(t, want, told(Run(f, Checks)))
}

// Rule: O-140.
func TestRelayedFindingHasItsStepAsTheFix(t *testing.T) {
	f := sound()
	f.Sentinels[0].Problems = []Problem{{Code: "new", Master: "mm", Cause: "a. b", Step: "Do this"}}
	require.Equal(t, []string{"warning sentinel-findings mm"}, told(Run(f, Checks)))
	for _, r := range Run(f, Checks) {
		for _, found := range r.Findings {
			require.Equal(t, []string{"a. b", "# Do this"}, []string{found.Sentence, found.Fix})
		}
	}
}
