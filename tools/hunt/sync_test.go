package main

import "gosentinel/internal/testkit/sim"

// syncDefects each remove one rule of synchronous mode.
var syncDefects = []defect{
	{name: "sync: a barrier needs no replica", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/syncrep/commit.go", "return acknowledged[len(acknowledged)-r.Replicas]", "return 1 << 62"},
	}},
	{name: "sync: one member too few is a quorum", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/syncrep/record.go", "return len(r.Members) - r.Replicas }", "return max(1, len(r.Members)-r.Replicas-1) }"},
	}},
	{name: "sync: a member that is behind is promoted", rule: "SY-5", first: sim.SyncSeeds, edits: []edit{
		{"internal/syncrep/choose.go", " && a.Required >= 0 && r.Offset >= a.Required", " && a.Required >= 0"},
	}},
}
