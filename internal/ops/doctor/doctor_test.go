package doctor

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	masterAt = "10.0.0.1:6379"
	secret   = "#1a2b"
)

// sound are the facts of three Sentinels, a master and two replicas with nothing wrong.
func sound() *Facts {
	f := &Facts{File: &File{Path: "/etc/redis/sentinel.conf", DenyScripts: true}}
	for i := 1; i <= 3; i++ {
		m := Master{Name: "mm", QuorumOK: true, Quorum: "OK 3 usable Sentinels", Fields: Fields{"name": "mm", "ip": "10.0.0.1", "port": "6379", "flags": "master", "config-epoch": "7",
			"quorum": "2", "num-other-sentinels": "2", "down-after-milliseconds": "6000", "failover-timeout": "180000", "parallel-syncs": "1"}}
		for r := 2; r <= 3; r++ {
			at := fmt.Sprintf("10.0.0.%d", r)
			m.Replicas = append(m.Replicas, Fields{"ip": at, "port": "6379", "flags": "slave", "slave-priority": "100", "master-host": "10.0.0.1", "master-port": "6379",
				"master-link-status": "ok", "role-reported": "slave", "s-down-time": "0"})
			m.Standings = append(m.Standings, Standing{Replica: at + ":6379", Fit: true})
		}
		for s := 1; s <= 3; s++ {
			if s != i {
				m.Sentinels = append(m.Sentinels, Fields{"ip": fmt.Sprintf("10.0.1.%d", s), "port": "26379", "flags": "sentinel", "runid": strings.Repeat(fmt.Sprint(s), 40), "last-hello-message": "300"})
			}
		}
		f.Sentinels = append(f.Sentinels, Sentinel{Address: fmt.Sprintf("10.0.1.%d:26379", i), RunID: strings.Repeat(fmt.Sprint(i), 40), Ours: true, Exposed: "*:26379", Version: "gosentinel 0.2.0",
			Info: Fields{"sentinel_tilt": "0", "sentinel_total_tilt": "1", "uptime_in_seconds": "100000", "connected_clients": "9", "maxclients": "10000"}, Masters: []Master{m},
			Clock: Clock{Known: true, Ahead: time.Duration(i) * time.Millisecond}})
	}
	for i := 1; i <= 3; i++ {
		info := Fields{"role": "slave", "master_host": "10.0.0.1", "master_port": "6379", "master_replid": "a", "redis_version": "7.2.4", "process_supervised": "systemd",
			"latest_fork_usec": "900", "connected_clients": "80", "maxclients": "100"}
		if i == 1 {
			info["role"], info["connected_slaves"] = "master", "2"
			info["slave0"], info["slave1"] = "ip=10.0.0.2,port=6379,state=online", "ip=10.0.0.3,port=6379,state=online"
			delete(info, "master_host")
		}
		f.Instances = append(f.Instances, Instance{Address: fmt.Sprintf("10.0.0.%d:6379", i), Master: "mm", User: "sentinel", Info: info,
			Config: Fields{"requirepass": secret, "masterauth": secret, "masteruser": "", "min-replicas-to-write": "1", "replica-read-only": "yes", "replica-serve-stale-data": "yes",
				"save": "3600 1", "appendonly": "no", "busy-reply-threshold": "5000", "repl-backlog-size": "1048576"},
			Rights: []Right{{"SLAVEOF NO ONE", "+slaveof", "SLAVEOF", "QUEUED"}, {"PUBLISH __sentinel__:hello x", "&__sentinel__:hello", "PUBLISH", "QUEUED"}},
			Clock:  Clock{Known: true}, Rate: 1000})
	}
	return f
}

// all changes what every Sentinel says of the master.
func all(f *Facts, change func(m *Master)) {
	for i := range f.Sentinels {
		for j := range f.Sentinels[i].Masters {
			change(&f.Sentinels[i].Masters[j])
		}
	}
}

// told lists what was found: the check, how bad, and of whom.
func told(results []Result) (list []string) {
	for _, r := range results {
		for _, f := range r.Findings {
			list = append(list, string(f.Severity)+" "+f.Check+" "+f.Subject)
		}
	}
	return list
}

// In a sound deployment every check is made, and finds nothing.
//
// Rule: O-6, O-70, P-115.
func TestSound(t *testing.T) {
	for _, r := range Run(sound(), Checks) {
		require.True(t, r.OK(), "%+v", r)
	}
}

// peers is a change of what Sentinels say of the one with this number.
func peers(f *Facts, number int, change func(p Fields)) {
	all(f, func(m *Master) {
		for _, p := range m.Sentinels {
			if p["ip"] == fmt.Sprintf("10.0.1.%d", number) {
				change(p)
			}
		}
	})
}

func replicas(f *Facts, change func(r Fields, s *Standing)) {
	all(f, func(m *Master) {
		for i, r := range m.Replicas {
			change(r, &m.Standings[i])
		}
	})
}

// Each check finds its own problem, and no other check does. Similar healthy cases give no finding.
//
// Rule: O-70, O-74.
func TestChecks(t *testing.T) {
	for _, tc := range slices.Concat(ofSentinels, ofInstances, ofProcesses) {
		f := sound()
		tc.change(f)
		results := Run(f, Checks)
		require.Equal(t, tc.want, strings.Join(told(results), ", "))
		for _, r := range results {
			for _, found := range r.Findings {
				require.NotEmpty(t, found.Fix, found.Check)
				require.NotEmpty(t, found.Evidence, found.Check)
				pasted(t, found.Fix)
				require.NotContains(t, fmt.Sprint(found), secret)
			}
		}
	}
}

func with(f Fields, name, value string) Fields {
	changed := Fields{name: value}
	for k, v := range f { // in any order: into a map
		if k != name {
			changed[k] = v
		}
	}
	return changed
}

// Every check has a case above.
//
// Rule: O-70.
func TestTable(t *testing.T) {
	require.Len(t, Checks, 70)
	for i, c := range Checks {
		require.NotEmpty(t, c.Means)
		require.Equal(t, i, slices.IndexFunc(Checks, func(o Check) bool { return o.ID == c.ID }))
	}
}

// What could not be asked is no finding, and is not called fine.
//
// Rule: O-6, O-69.
func TestNotChecked(t *testing.T) {
	f := sound()
	f.Instances[1] = Instance{Address: "10.0.0.2:6379", Master: "mm", Refusal: "NOAUTH Authentication required.", Code: "NOAUTH"}
	f.Instances[2].Config = nil
	why := map[string]string{}
	for _, r := range Run(f, Checks) {
		require.Empty(t, r.Findings)
		if r.NotChecked != "" {
			why[r.Check] = r.NotChecked
		}
	}
	require.Equal(t, "10.0.0.3:6379: CONFIG GET is not permitted; 10.0.0.2:6379: NOAUTH Authentication required.", why["rejoin-auth"])
	require.Equal(t, "10.0.0.2:6379: Sentinel's credentials are unknown; pass its configuration file with --config", why["sentinel-acl"])
	require.Equal(t, "10.0.0.2:6379: NOAUTH Authentication required.", why["sentinel-auth"])
	require.NotContains(t, why, "quorum-now")
	require.Equal(t, "a, b, c and 2 more: no; a: yes", gaps([]gap{{"no", "c"}, {"yes", "a"}, {"no", "a"}, {"no", "d"}, {"no", "b"}, {"no", "e"}, {"no", "a"}}))
	for _, r := range Run(&Facts{}, Checks) {
		require.Empty(t, r.Findings)
	}
}

// Rule: O-73.
func TestLasting(t *testing.T) {
	before, after := sound(), sound()
	before.Sentinels[0].Info["sentinel_tilt"] = "1"
	after.Sentinels[0].Info["sentinel_tilt"] = "1"
	after.Instances[1].Info["master_replid"] = "b" // it copies its master just now
	require.Equal(t, []string{"warning tilt 10.0.1.1:26379"}, told(Lasting(Run(before, Checks), Run(after, Checks))))
}

func TestSeverity(t *testing.T) {
	require.True(t, Error.AtLeast(Warning))
	require.True(t, Warning.AtLeast(Warning))
	require.False(t, Info.AtLeast(Warning))
}

// findingRow matches a row of the page that has a code, an observation and a step, both as sentences.
const findingRow = "(?m)^\\| `([a-z-]+)` \\| (.+\\.) \\| .+\\. \\|$"

// The page has a row for each check, in their order, with the words of the table and a step.
//
// Rule: O-70.
func TestPage(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/troubleshooting.md")
	require.NoError(t, err)
	var want, got []string
	for _, c := range Checks {
		want = append(want, c.ID+": "+c.Means)
	}
	checks, _, _ := strings.Cut(string(page), "\n## Applying a fix\n")
	for _, row := range regexp.MustCompile(findingRow).FindAllStringSubmatch(checks, -1) {
		got = append(got, row[1]+": "+row[2])
	}
	require.Equal(t, strings.Join(want, "\n"), strings.Join(got, "\n"))
}

// The page lists every code of SENTINEL FINDINGS under its level, with a step. The core
// does not export its table of codes, so the test reads it from the source.
//
// Rule: G-9.
func TestPageListsSentinelFindings(t *testing.T) {
	page, err := os.ReadFile("../../../docs/guides/troubleshooting.md")
	require.NoError(t, err)
	source, err := os.ReadFile("../../../sentinel/internal/diagnose/code.go")
	require.NoError(t, err)
	matches := func(pattern, text string) (all []string) {
		for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
			all = append(all, m[1])
		}
		require.NotEmpty(t, all, pattern)
		return all
	}
	_, tables, _ := strings.Cut(string(page), "\n### Warning level\n")
	warnings, notices, _ := strings.Cut(tables, "\n### Info level\n")
	for level, table := range map[string]string{"warning": warnings, "info": notices} {
		require.ElementsMatch(t, matches(`\{"([a-z-]+)", `+level+`\}`, string(source)), matches(findingRow, table), level)
	}
}
