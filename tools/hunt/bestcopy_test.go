package main

import "gosentinel/internal/testkit/sim"

// bestCopyDefects each remove one rule of docs/spec/best-copy.md.
var bestCopyDefects = []defect{
	{name: "best copy: the leader ignores its peers' replicas", transcript: "best-copy-undiscovered.txt", shows: `BROKEN .* I-60: .*`, edits: []edit{
		{"sentinel/peer_servers.go", "if !comparesCopies ||", "if true || !comparesCopies ||"},
	}},
	{name: "best copy: an unseen replication ID is foreign", test: "TestFirstReplicaUnderUnseenID", edits: []edit{
		{"internal/bestcopy/table.go", "return t.Last.NoBacklog && ", "return false && "},
	}},
	{name: "best copy: a chained replica copies its restarted source", transcript: "best-copy-chain.txt", shows: `BROKEN .* I-60: .*`, edits: []edit{
		{"internal/bestcopy/protect.go", " || t.Servers[k].SourceRestarted", ""},
	}},
	{name: "best copy: a reconnected replica is skipped", test: "TestSelectionWaitsForTheFirstReplyOnANewConnection", edits: []edit{
		{"sentinel/failover_select.go", "return (reconnected || r.reconnecting()) &&", "return false && reconnected &&"},
	}},
	{name: "best copy: a former member's snapshot blocks a cold start", test: "TestMembersLogBeatsFormerMembersSnapshot", edits: []edit{
		{"internal/syncrep/recover.go", "if member.Standing != Restarted ||", "if true ||"},
	}},
	{name: "best copy: no server is detached", rule: "I-60", first: sim.RestartSeeds, edits: []edit{
		{"sentinel/copy_protect.go", "if len(servers) == 0 || c.stopping", "if true || c.stopping"},
	}},
	{name: "best copy: a missing server is not awaited", rule: "I-60", first: sim.RestartSeeds, edits: []edit{
		{"internal/bestcopy/wait.go", "if t.Now >= deadline {", "if true {"},
	}},
	{name: "best copy: the wait never ends", transcript: "best-copy-wait.txt", shows: `No server of .m1. can be promoted`, edits: []edit{
		{"sentinel/copy_table.go", "\treturn m.failoverTimeout\n", "\treturn bestcopy.Forever\n"},
	}},
	{name: "best copy: an empty server is promoted", ci: true, transcript: "best-copy-returns.txt", shows: `BROKEN .* I-60: .*`, edits: []edit{
		{"internal/bestcopy/wait.go", "if !t.hasKeys(best) && !t.mayPromoteEmpty(rivals) {", "if false {"},
	}},
	{name: "best copy: a non-member is adopted", transcript: "best-copy-other-group.txt", shows: `\+switch-master m1 10\.0\.0\.1 6379 10\.0\.7\.7 6379`, edits: []edit{
		{"internal/bestcopy/decide.go", "case !isMember:", "case !isMember && false:"},
	}},
	{name: "best copy: a manual failover takes an unsynchronised replica", transcript: "best-copy-manual.txt", shows: `\+28\.\d+s \+switch-master`, edits: []edit{
		{"internal/bestcopy/table.go", "case t.guardsMaster() && !t.hasMastersData(k):", "case false:"},
	}},
}
