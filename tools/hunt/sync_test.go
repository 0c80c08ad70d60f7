package main

import "gosentinel/internal/testkit/sim"

// syncDefects each remove one rule of synchronous mode.
var syncDefects = []defect{
	{name: "sync: a barrier needs no replica", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/commit.go", "return acknowledged[len(acknowledged)-r.Replicas]", "return 1 << 62"},
	}},
	{name: "sync: a read trusts any offset of a replica", transcript: "sync-reads.txt", shows: `BROKEN .* SY-5: `, edits: []edit{
		{"internal/proxy/commit/replicas.go", "offsets[k] = info.Offset", "offsets[k] = b.queries.needed"},
	}},
	{name: "sync: a read trusts a replica that is not a member", test: "TestWhichReplicaConfirmsARead", edits: []edit{
		{"internal/proxy/commit/replicas.go", "k := b.record.MemberWith(runID) - 1", "k := max(b.record.MemberWith(runID)-1, 0)"},
	}},
	{name: "sync: a read needs one replica", transcript: "sync-reads.txt", shows: `BROKEN .* SY-5: `, edits: []edit{
		{"internal/proxy/commit/replicas.go", "len(sorted)-b.record.Replicas", "len(sorted)-1"},
	}},
	{name: "sync: one member too few is a quorum", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/record.go", "return len(r.Members) - r.Replicas }", "return max(1, len(r.Members)-r.Replicas-1) }"},
	}},
	{name: "sync: a member that is behind is promoted", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/choose.go", " && a.Required >= 0 && r.Offset >= a.Required", " && a.Required >= 0"},
	}},
	{name: "sync: a restarted member is valid", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/choose.go", "case s.Info.RunID != m.RunID:", "case false:"},
	}},
	{name: "sync: no cold start", rule: "I-44", first: sim.SyncSeeds, edits: []edit{
		{"internal/rules/syncrep/recover.go", "return s.best(entries, ColdStart)", "return none"},
	}},
	{name: "sync: a cold start does not wait for a member", transcript: "sync-cold-start-missing.txt", shows: `BROKEN .* SY-11: `, edits: []edit{
		{"internal/rules/syncrep/recover.go", "if !waited {", "if !waited && !intact {"},
	}},
	{name: "sync: an old snapshot is trusted", ci: true, transcript: "sync-old-snapshot.txt", shows: `BROKEN .* SY-5: `, edits: []edit{
		{"internal/rules/syncrep/choose.go", "case s.Info.RunID != m.RunID:", "case false:"},
	}},
	{name: "sync: a replica that was left behind waits", transcript: "sync-left-behind.txt", shows: `10\.0\.0\.5:6379 slave of 10\.0\.0\.1:`, edits: []edit{
		{"sentinel/failover_stray.go", "if m.synchronous() && c.hasSyncSlot(m)", "if false && c.hasSyncSlot(m)"},
	}},
	{name: "sync: a stale connection keeps a restarted replica out", transcript: "sync-rejoin.txt", shows: `10\.0\.0\.3:6379 slave of 127\.0\.0\.1:1`, edits: []edit{
		{"sentinel/failover_stray.go", " && !m.awaitsRole(&r.info)", ""},
	}},
	{name: "sync: all rejecting replicas take a full sync together", test: "TestNextRepair", edits: []edit{
		{"internal/rules/syncrep/repair.go", "return s.mayBeReplacingData(master) })", "return false })"},
	}},
	{name: "sync: a repair copies a restarted master", test: "TestNextRepair", edits: []edit{
		{"internal/rules/syncrep/repair.go", "return r.Intact(master) && ", "return master.Info != nil && "},
	}},
	{name: "sync: only one Sentinel knows of a repair", transcript: "sync-repair.txt", shows: `\+20\.000s > \n(?:  .*\n){6}  epoch=[4-9]`, edits: []edit{
		{"sentinel/sync_peers.go", "c.acceptRepairs(m, n)", ""},
	}},
	{name: "sync: an interrupted pop returns null", test: "TestInterruptedPopIsRepeatedInSynchronousMode", edits: []edit{
		{"internal/proxy/engine/blocking.go", " && r.blocks != blocksWithTimeout {", " {"},
	}},
	{name: "sync: the engine releases replies without a barrier", ci: true, test: "TestReplyWaitsForAMember", edits: []edit{
		{"internal/proxy/engine/barrier.go", "barrierCovers(r *request) bool {\n\tif ", "barrierCovers(r *request) bool {\n\tif true || "},
	}},
	{name: "sync: a release ignores the barrier", test: "TestRandomSessions", in: "internal/proxy/engine", edits: []edit{
		{"internal/proxy/commit/decide.go", "case t > b.confirmed:", "case false:"},
	}},
	{name: "sync: a release ignores the lease", ci: true, test: "TestConfirmedReplyWaitsForALease", in: "internal/proxy/engine", edits: []edit{
		{"internal/proxy/commit/decide.go", "case !leased:", "case false:"},
	}},
	{name: "sync: the engine releases writes without a lease", test: "TestReplyToAWriteWaitsForALease", edits: []edit{
		{"internal/proxy/engine/release.go", "if !r.counted {", "if true {"},
	}},
	{name: "sync: a probe takes its offset from the barrier's connection", test: "TestEarlyBarrierConfirmsNothing", edits: []edit{
		{"internal/proxy/engine/barrier_send.go", "probe = p\n\t}\n\tc.ask(", "probe = p\n\t}\n\tb.lines[0].conn.ask("},
	}},
	{name: "sync: a probe ignores the replication ID", test: "TestEarlyBarrierConfirmsNothing", in: "internal/proxy/engine", edits: []edit{
		{"internal/proxy/commit/probe.go", "if !b.observe(now, text, failed) {", "if !b.observe(now, text, failed) && failed {"},
	}},
	{name: "sync: acknowledged offsets outlast their record", test: "TestReplyIsConfirmedAgainUnderTheNextRecord", in: "internal/proxy/engine", edits: []edit{
		{"internal/proxy/commit/barrier.go", "b.committed, b.queries = -1, ", "b.queries = "},
	}},
	{name: "sync: confirmations outlast their record", test: "TestReplyIsConfirmedAgainUnderTheNextRecord", in: "internal/proxy/engine", edits: []edit{
		{"internal/proxy/commit/barrier.go", "b.confirmed, b.targets = 0, b.targets[:0]", "b.targets = b.targets[:0]"},
	}},
}
