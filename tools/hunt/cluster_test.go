package main

// inClusters is the first seed of worlds with a Redis Cluster.
const inClusters = 1_000_000_000_000

// withHazards is the first seed of those in which nodes also lose data, replicas move and slots are migrated.
const withHazards = 2 * inClusters

// clusterDefects are those of the table in the specification of Redis Cluster, in its order.
var clusterDefects = []defect{
	{name: "a node that says that all is well is not heard", rule: "I-50", first: inClusters, edits: []edit{
		{"internal/rules/cluster/decide.go", `if s.Witness != "" && !skipsWitness {`, `if s.Witness != "" && !skipsWitness && false {`},
	}},
	{name: "silent masters are not waited for", ci: true, transcript: "cluster-silent.txt", shows: `BROKEN .* I-51: .*`, edits: []edit{
		{"internal/rules/cluster/decide.go", "if until > o.Now {", "if until > o.Now+time.Hour {"},
	}},
	{name: "silence is taken for death", transcript: "cluster-silent.txt", shows: `BROKEN .* I-51: .*`, edits: []edit{
		{"sentinel/cluster_outlook.go", "	return cluster.Silent\n", "	return cluster.Dead\n"},
	}},
	{name: "who needs no full coverage is thought to stop", transcript: "cluster-partial.txt", shows: `BROKEN .* I-51: .*`, edits: []edit{
		{"internal/rules/cluster/decide.go", "	if o.Partial {", "	if false {"},
	}},
	{name: "a takeover is never proven", transcript: "cluster-two-replicas.txt", shows: `aborted: it did not report the master role in time`, edits: []edit{
		{"sentinel/failover.go", "if m.shard != nil && !m.ownsShard(r) {", "if m.shard != nil {"},
	}},
	{name: "epochs are not raised after a rescue", transcript: "cluster-unheard-epoch.txt", shows: `0-5460 10.0.0.1:6381 .* [1-9]\d+ lost`, edits: []edit{
		{"sentinel/cluster_order.go", "	if !bumps.IsPending() || ", "	if bumps.IsPending() || !bumps.IsPending() || "},
	}},
	{name: "a node that knows of no higher node is made to rise alone", transcript: "cluster-equal-epoch.txt", shows: `-failover-abort-`, edits: []edit{
		{"sentinel/cluster_order.go", "if rc.Members.At(r.addr).State.CurrentEpoch <= epoch {", "if false {"},
	}},
	{name: "a second node takes over beside one whose epoch is too low", transcript: "cluster-unproven-owner.txt", shows: `BROKEN .* I-52: .*`, edits: []edit{
		{"internal/rules/cluster/decide.go", `if s.Taken != "" {`, "if false {"},
	}},
	{name: "always the same node is to rise before the owner", transcript: "cluster-turns-to-rise.txt", shows: `-failover-abort-not-elected master`, edits: []edit{
		{"sentinel/cluster_order.go", "rc.Members.Writable(at.addr).BumpedAt = c.now.Mono", ""},
	}},
	{name: "a node is made to rise before it has heard of the take-over", test: "TestEpochIsRaisedOnlyAfterTakeoverIsKnown", edits: []edit{
		{"sentinel/cluster_order.go", "bumps.Require(n.Epoch)", ""},
	}},
	{name: "an owner that was not known makes a new shard", test: "TestOwnerThatWasNotKnown", in: "sentinel", edits: []edit{
		{"internal/rules/cluster/match.go", "return v.continuesShard(s, name, m) },", "return false },"},
	}},
	{name: "an order is delivered when the cut ends", transcript: "cluster-late-order.txt", shows: `0-16383 10.0.0.2:6381`, edits: []edit{
		{"sentinel/link_conn.go", "Abortive: ofShard", "Abortive: ofShard && false"},
	}},
	{name: "an order that was given up stays on its connection", transcript: "cluster-late-order.txt", shows: `0-16383 10.0.0.2:6381`, edits: []edit{
		{"sentinel/failover_wait.go", "c.withdrawOrder(r)", ""},
	}},
	{name: "a former owner is believed after a start", test: "TestFormerOwnerIsNotFollowedAfterStart", edits: []edit{
		{"sentinel/cluster_shard.go", " && !m.mayHaveReplaced(r)", ""},
	}},
	{name: "a slow node that has more is passed over", test: "TestSelectionWaitsForNodeWithMoreData", edits: []edit{
		{"sentinel/failover_select.go", "m.awaitsNodeAheadOf(chosen.replica)", "false"},
	}},
	{name: "a shard waits for one that cannot be rescued", transcript: "cluster-shard-gone.txt", shows: `5461-10922 nobody`, edits: []edit{
		{"internal/rules/cluster/decide.go", "s.Lost && s.Promising && due(s)", "s.Lost && due(s)"},
	}},
	{name: "the rest of a rescue is left to the cluster", rule: "I-54", first: inClusters, edits: []edit{
		{"internal/rules/cluster/decide.go", "case s.Stranded:", "case s.Stranded && false:"},
		{"internal/rules/cluster/decide.go", "case hurry:", "case hurry && false:"},
	}},
	{name: "replicas of two shards ask for votes at once", test: "TestDecide", edits: []edit{
		{"internal/rules/cluster/decide.go", "o.firstForced >= 0 && o.firstForced < of", "false"},
	}},
	{name: "a master is known by its role alone", rule: "I-57", first: inClusters, edits: []edit{
		{"sentinel/failover.go", "if m.shard != nil && !m.ownsShard(r) {", "if false {"},
		{"sentinel/copy_table.go", "case m.shard != nil && r.role == replication.Master && !m.ownsShard(r):", "case false:"},
	}},
	{name: "each Sentinel moves masters to where they belong", transcript: "cluster-roles.txt", shows: `s3 \+\S+ Moving the master of`, edits: []edit{
		{"sentinel/cluster_repair.go", "act := c.isUpkeepLeader(rc)", "act := len(rc.shards) > 0"},
	}},
	{name: "a shard is watched twice when a node that was of none takes it over", rule: "I-6|I-10|I-13", first: inClusters, edits: []edit{
		{"internal/rules/cluster/match.go", "return !v.Owns(m.Owner) && owner.Addr.Same(m.Addr) },", `return m.Owner == "" && owner.Addr.Same(m.Addr) },`},
		{"internal/rules/cluster/match.go", "return !v.Owns(m.Owner) && slices.ContainsFunc(m.Replicas,", `return m.Owner == "" && slices.ContainsFunc(m.Replicas,`},
		{"internal/rules/cluster/match.go", "return v.continuesShard(s, name, m) },", "return false },"},
	}},
	{name: "rescue ignores open slots", rule: "I-58", first: withHazards, edits: []edit{
		{"sentinel/cluster_hold.go", "cmp.Or(migrating[m.shard.Owner], unseen,", "cmp.Or("},
	}},
	{name: "rescue takes over another shard during a migration", ci: true, transcript: "cluster-open-slot.txt", shows: `BROKEN .* I-58: .*`, edits: []edit{
		{"internal/rules/cluster/decide.go", "if o.firstUnsafe >= 0 {", "if false {"},
	}},
	{name: "the open slots of a dead master are forgotten", transcript: "cluster-open-slot-both.txt", shows: `BROKEN .* I-58: .*`, edits: []edit{
		{"sentinel/cluster_hold.go", "if member == nil || len(member.Open) == 0 {", "if member == nil || i.sdown {"},
	}},
	{name: "imported keys are ignored", transcript: "cluster-open-slot-unseen.txt", shows: `BROKEN .* I-58: .*`, edits: []edit{
		{"internal/rules/cluster/member.go", "grew = imports > 0 && imports != m.imports", "grew = false"},
	}},
	{name: "rescue promotes a replica without evidence of its data", rule: "I-59", first: withHazards, edits: []edit{
		{"internal/rules/bestcopy/table.go", "t.evidence(k, r.Copy)", "replication.HasData"},
	}},
	{name: "a late Sentinel trusts a replica with another shard's replication ID", ci: true, transcript: "cluster-moved-replica.txt", shows: `BROKEN .* I-59: .*`, edits: []edit{
		{"internal/rules/cluster/replids.go", "return seen && (reporter != shard || isIncomplete)", "return seen && reporter == shard && isIncomplete"},
	}},
	{name: "a moved replica takes its former shard along", test: "TestMovedReplicaIsPromotedInItsNewShard", in: "sentinel", edits: []edit{
		{"internal/rules/cluster/match.go", "if m.Slots == nil || s.Overlaps(m.Slots) {", "if s != nil {"},
	}},
}
