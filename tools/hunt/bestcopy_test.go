package main

import "gosentinel/internal/testkit/sim"

// bestCopyDefects each remove one rule of docs/spec/best-copy.md.
var bestCopyDefects = []defect{
	{name: "best copy: the leader ignores its peers' replicas", transcript: "best-copy-undiscovered.txt", shows: `s2 \S+ \+elected-leader`, edits: []edit{
		{"sentinel/peer_servers.go", "if !comparesCopies ||", "if true || !comparesCopies ||"},
	}},
	{name: "best copy: an unseen replication ID is foreign", test: "TestFirstReplicaUnderUnseenID", edits: []edit{
		{"internal/rules/bestcopy/table.go", "case !t.Last.NoBacklog:", "case true:"},
	}},
	{name: "best copy: a chained replica copies its restarted source", transcript: "best-copy-chain.txt", shows: `BROKEN .* I-60: .*`, edits: []edit{
		{"internal/rules/bestcopy/protect.go", " && !s.SourceRestarted", ""},
	}},
	{name: "best copy: a reconnected replica is skipped", test: "TestSelectionWaitsForTheFirstReplyOnANewConnection", edits: []edit{
		{"sentinel/failover_select.go", "return (reconnected || r.reconnecting()) &&", "return false && reconnected &&"},
	}},
	{name: "best copy: a former member's snapshot wins a cold start", test: "TestMembersLogBeatsFormerMembersSnapshot", edits: []edit{
		{"internal/rules/syncrep/recover.go", "e.Source = bestcopy.Undated", "e.Source = bestcopy.Continuous"},
	}},
	{name: "best copy: no server is detached", rule: "I-60", first: sim.RestartSeeds, edits: []edit{
		{"sentinel/copy_protect.go", "if len(servers) == 0 || c.stopping", "if true || c.stopping"},
	}},
	{name: "best copy: a missing server is not awaited", rule: "I-60", first: sim.RestartSeeds, edits: []edit{
		{"internal/rules/bestcopy/wait.go", "if t.Now < d.Deadline {", "if false {"},
	}},
	{name: "best copy: the wait never ends", transcript: "best-copy-wait.txt", shows: `No server of .m1. can be promoted`, edits: []edit{
		{"sentinel/copy_table.go", "\treturn m.failoverTimeout\n", "\treturn bestcopy.Forever\n"},
	}},
	{name: "best copy: an empty server is promoted", ci: true, transcript: "best-copy-returns.txt", shows: `BROKEN .* I-60: .*`, edits: []edit{
		{"internal/rules/bestcopy/wait.go", "return after(start, t.EmptyWait)", "return start"},
	}},
	{name: "best copy: a non-member is adopted", transcript: "best-copy-other-group.txt", shows: `\+switch-master m1 10\.0\.0\.1 6379 10\.0\.7\.7 6379`, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "case !t.isListed(k) && !t.History.Recent(in.ReplID2):", "case false:"},
	}},
	{name: "best copy: a manual failover takes an unsynchronised replica", transcript: "best-copy-manual.txt", shows: `\+28\.\d+s \+switch-master`, edits: []edit{
		{"internal/rules/bestcopy/table.go", "case t.guardsMaster() && !t.hasMastersData(k):", "case false:"},
	}},
	{name: "best copy: a restore is undone", transcript: "best-copy-may-be-restore.txt", shows: `memory=21`, edits: []edit{
		{"internal/rules/bestcopy/loss.go", "case t.keptRunning(other), s.Waited,", "case true,"},
	}},
	{name: "best copy: a waiting replica is ignored", transcript: "best-copy-waited.txt", shows: `memory=11`, edits: []edit{
		{"internal/rules/bestcopy/loss.go", " s.Waited,", ""},
	}},
	{name: "best copy: a lone Sentinel keeps detaching", transcript: "best-copy-no-majority.txt", shows: `slave of 127\.0\.0\.1:0`, edits: []edit{
		{"internal/rules/bestcopy/restart.go", "return t.Now < t.LossFound+agreementLimit", "return true"},
	}},
	{name: "best copy: a file beats a running member", rule: "SY-11", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/recover.go", "e.Source = bestcopy.Running", "e.Source = bestcopy.Undated"},
	}},
	{name: "best copy: a failover ignores its dry run", rule: "D-1", first: sim.SyncSeeds, edits: []edit{
		{"sentinel/sync_decision.go", "Planned: masterIsUp,", "Planned: masterIsUp && attempt == nil,"},
	}},
}
