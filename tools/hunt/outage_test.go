package main

// outageDefects each replace a healthy master, or lose the best candidate, when a network outage ends.
var outageDefects = []defect{
	{name: "outage: a silent replica is promoted", transcript: "outage-silent-replica.txt", shows: `\+selected-slave slave`, edits: []edit{
		{"sentinel/failover_candidate.go", "return r.infoAt < f.stateSince && !r.infoError", "return false"},
	}},
	{name: "outage: a sent promotion dooms the master", transcript: "outage-late-promotion.txt", shows: `\+switch-master m1`, edits: []edit{
		{"sentinel/failover.go", "return !f.promotionWasSent || !m.synchronous()", "return !f.promotionWasSent"},
	}},
	{name: "outage: the master is not retried after a late reply", transcript: "outage-same-connection.txt", shows: `\+switch-master m1`, edits: []edit{
		{"sentinel/failover_retry.go", "if !isNewConnection && !mayBeAwaited {", "if _ = mayBeAwaited; !isNewConnection {"},
		{"sentinel/failover_wait.go", "if m.sdown && m.abortsOnRecovery() {", "if false {"},
	}},
	{name: "outage: a slow candidate loses its place", transcript: "candidate-slow.txt", shows: `\+selected-slave slave 10\.0\.0\.2:`, edits: []edit{
		{"sentinel/failover_candidate.go", "case r.isDropped, !f.needsReplyFrom(r):", "case r.isDropped, !f.needsReplyFrom(r), c.now.Mono > f.stateSince+replyWait:"},
	}},
}
