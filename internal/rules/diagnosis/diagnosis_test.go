package diagnosis

import (
	"strings"
	"testing"

	"gosentinel/internal/rules/advice"

	"github.com/stretchr/testify/require"
)

// outline has a line for each problem: its host, its codes and those of its consequences.
func outline(d *Diagnosis) (lines []string) {
	for _, p := range d.Problems {
		line := p.Code + "@" + p.Host + " " + strings.Join(p.Codes, ",")
		for _, c := range p.Consequences {
			line += " >" + c.Code
		}
		lines = append(lines, line)
	}
	return lines
}

// Rule: O-142.
func TestDiagnose(t *testing.T) {
	replicaDown := Finding{"replica-down", "b:1", "replica b:1 is down", "Start it"}
	peerDown := Finding{"peer-down", "b:2", "Sentinel b:2 is down", "Start it"}
	noSpare := Finding{"sync-no-spare", "b:1", "no spare, because b:1 is missing", ""}
	noMajority := Finding{"no-majority", "", "1 of 3 Sentinels usable", ""}
	down := Service{DownCause: "no reply"}
	for name, tc := range map[string]struct {
		facts        Facts
		want         []string
		outage, step string // parts of the outage and of the first step
	}{
		"dead host": {Facts{Group: advice.Group{Name: "mm", Deployment: advice.Init}, Findings: []Finding{replicaDown, peerDown, {"stale-peer", "b:2", "for 10 minutes", ""}, noSpare}},
			[]string{"peer-down@b replica-down,peer-down,stale-peer >sync-no-spare"}, "", "--remove b`"},
		"full disk": {Facts{Findings: []Finding{replicaDown, {"rewrite-needed", "b:1", "x", "Keep it running"}, {"disk-full", "b:1", "x", "Free space"}, noSpare}, Failures: []Failure{{Address: "b:1"}}},
			[]string{"disk-full@b disk-full,replica-down >rewrite-needed >sync-no-spare"}, "", "Free space"},
		"full disk of the master": {Facts{Service: down, Findings: []Finding{{"persistence", "a:1", "a:1 cannot write", ""}}, Failures: []Failure{{Address: "a:1", Kind: Erring}}},
			[]string{"persistence@a persistence"}, "the master cannot serve", "On host a, free space"},
		"wrong password": {Facts{Findings: []Finding{replicaDown}, Failures: []Failure{{Address: "b:1", Kind: LockedOut, Advice: "set auth-pass"}}},
			[]string{"replica-down@b replica-down"}, "", "set auth-pass"},
		"only the Sentinel's password is wrong": {Facts{Service: down, Failures: []Failure{{Address: "a:1", Kind: LockedOut, Advice: "set auth-pass"}}},
			[]string{"connection@a "}, "", "set auth-pass"},
		"a Sentinel does not explain too few replicas": {Facts{Findings: []Finding{peerDown, {"few-good-replicas", "", "text", ""}}},
			[]string{"peer-down@b peer-down", "few-good-replicas@ few-good-replicas"}, "", "restart it"},
		"no majority": {Facts{Service: Service{InMinority: true}, Findings: []Finding{noMajority, {"replica-down", "c:1", "down", ""}, peerDown}},
			[]string{"replica-down@c replica-down", "peer-down@b peer-down >no-majority"}, "", "Check that host c"},
		"no majority for proxies": {Facts{Service: Service{InMinority: true, Proxied: true}, Findings: []Finding{noMajority, peerDown}},
			[]string{"peer-down@b peer-down >no-majority"}, "the proxies cannot write", "Check that host b"},
		"maintenance": {Facts{Service: down, InMaintenance: true, Findings: []Finding{{"held", "", "failover blocked", ""}}},
			[]string{"master-down@a master-down >held"}, "the master cannot serve", "`gosentinel maintenance off mm`"},
		"partial partition": {Facts{Service: Service{DownCause: "no reply", PeerReachesMaster: true}, Failures: []Failure{{Address: "a:1", Kind: NoRoute, Advice: "check the route"}}},
			[]string{"connection@a "}, "", "check the route"},
		"lost writes come first": {Facts{Findings: []Finding{replicaDown, {"lost-writes", "a:1", "the promotion of a:1 may have lost writes", "Copy the files"}}},
			[]string{"lost-writes@a lost-writes", "replica-down@b replica-down"}, "", "Copy the files"},
		"loading has just begun": {Facts{Findings: []Finding{{"master-loading", "", "the master is loading", ""}}},
			[]string{"master-loading@ master-loading"}, "writes have stopped", ""},
		"unrelated faults": {Facts{Findings: []Finding{peerDown, {"no-candidate", "", "none: c:1: priority 0", ""}, {"of-a-later-release", "", "text", ""}}},
			[]string{"peer-down@b peer-down", "of-a-later-release@ of-a-later-release", "no-candidate@ no-candidate"}, "", "forget sentinel"},
	} {
		tc.facts.Name, tc.facts.Group.Name, tc.facts.Master = "mm", "mm", "a:1"
		d := Diagnose(tc.facts)
		require.Equal(t, tc.want, outline(d), name)
		require.Equal(t, tc.outage == "", d.Outage == "", name)
		require.Contains(t, d.Outage, tc.outage, name)
		require.Contains(t, d.Problems[0].Step, tc.step, name)
		if d.Outage != "" || tc.facts.InMinority {
			require.NotContains(t, d.Problems[0].Step, "permanently", "%s: a removal would be refused", name)
		}
	}
	require.Nil(t, Diagnose(Facts{Name: "mm", Master: "a:1"}))
}

// Rule: O-145.
func TestSpareHosts(t *testing.T) {
	for _, tc := range []struct {
		voters, servers                   string // a letter for each member's host
		neededVoters, neededServers, want int
	}{
		{"abc", "abc", 2, 1, 1}, {"abcde", "abc", 3, 1, 2}, {"abcde", "abc", 3, 2, 1},
		{"aab", "abc", 2, 1, 0}, {"abc", "aa", 2, 1, 0}, {"ab", "ab", 2, 1, 0},
	} {
		r := Redundancy{strings.Split(tc.voters, ""), strings.Split(tc.servers, ""), tc.neededVoters, tc.neededServers}
		require.Equal(t, tc.want, r.SpareHosts(), tc)
	}
}

// Rule: O-142.
func TestFormerMasterIsCopiedBeforeItStarts(t *testing.T) {
	d := Diagnose(Facts{Findings: []Finding{{"replica-down", "b:1", "down", ""}, {"lost-writes", "b:1", "lost", "Copy the files of b:1 before it starts"}}})
	require.True(t, strings.HasPrefix(d.Problems[1].Step, "First copy"), d.Problems[1].Step)
}

// Rule: O-142.
func TestDeadHostOfAClusterIsOneProblem(t *testing.T) {
	peer := Finding{"peer-down", "b:2", "down", ""}
	c := advice.Group{Name: "c", IsCluster: true, Deployment: advice.Init}
	shards := []*Diagnosis{
		Diagnose(Facts{Group: c, Name: "c/1", Master: "a:1", Findings: []Finding{peer, {"replica-down", "b:1", "down", ""}, {"host-loss", "", "without a: start b:1", ""}}}),
		Diagnose(Facts{Group: c, Name: "c/2", Master: "b:3", Service: Service{DownCause: "no reply"}, Findings: []Finding{peer}}),
		Diagnose(Facts{Group: c, Name: "c/3", Master: "d:1", Findings: []Finding{peer, {"cluster-down", "", "CLUSTERDOWN", ""}}}),
		nil,
	}
	shared := shards[0].Problems[0].dead
	MergeShards(shards)
	require.Len(t, shared.Servers, 1, "the dashboard's readers share the unmerged problem")
	require.Equal(t, []string{"peer-down@b replica-down,peer-down,master-down >host-loss >cluster-down"}, outline(shards[0]))
	require.Equal(t, "master b:3 and replica b:1 and Sentinel b:2 are down: no reply", shards[0].Problems[0].Cause)
	require.Contains(t, shards[0].Problems[0].Step, "`sudo systemctl kill -s KILL gosentinel@c gosentinel-server@c.1 gosentinel-server@c.2`")
	require.Empty(t, append(shards[1].Problems, shards[2].Problems...))
	require.NotEmpty(t, shards[1].Outage)
}

// Rule: O-142.
func TestMissingMemberComesFirst(t *testing.T) {
	d := Diagnose(Facts{Service: Service{DownCause: "restarted", MasterResponds: true}, Name: "mm", Master: "a:1", NeedsForce: true, MissingMembers: []string{"c:1"},
		Findings: []Finding{{"replica-down", "b:1", "down", ""}, {"replica-down", "c:1", "down", ""}, {"sync-blocked", "", "c:1 is not responding", ""}}})
	require.Equal(t, "c", d.Problems[0].Host)
	require.Contains(t, d.Problems[0].Step, "--force")
}

// Rule: O-142.
func TestOutageOmitsDetailsThatAProblemHas(t *testing.T) {
	f := Facts{Service: Service{Refusal: "synchronous mode is blocked: no member responds"}}
	require.Equal(t, "writes have stopped: synchronous mode is blocked: no member responds", Diagnose(f).Outage)
	f.Findings = []Finding{{"sync-blocked", "", "no member responds", ""}}
	require.Equal(t, "writes have stopped: synchronous mode is blocked", Diagnose(f).Outage)
}

// Rule: O-142.
func TestStepFollowsTheConnectionErrors(t *testing.T) {
	findings := []Finding{{Code: "replica-down", Server: "b:1"}, {Code: "peer-down", Server: "b:2"}}
	for want, failures := range map[string][]Failure{
		"systemctl start":           {{Address: "b:1", Kind: Refused}, {Address: "b:2", Kind: Refused}},
		"run `sudo systemctl start": {{Address: "b:2", Kind: Refused}},
		"systemctl kill":            nil,
		"repair the network":        {{Address: "b:1", Kind: NoRoute}},
	} {
		d := Diagnose(Facts{Group: advice.Group{Name: "mm", Deployment: advice.Init}, Name: "mm", Findings: findings, Failures: failures})
		require.Contains(t, d.Problems[0].Step, want)
	}
}

// Rule: O-142.
func TestFullDiskExplainsOnlyItsHostsSentinel(t *testing.T) {
	d := Diagnose(Facts{Findings: []Finding{{"not-saved", "b:2", "no space", ""}, {"not-saved", "c:2", "no space", ""}, {"disk-full", "b:1", "full", ""}}})
	require.Equal(t, []string{"disk-full@b disk-full >not-saved", "not-saved@c not-saved"}, outline(d))
}
