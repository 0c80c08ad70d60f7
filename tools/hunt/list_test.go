package main

// otherStands matches an attempt of another than s1.
const otherStands = `s[23] \S+ \+try-failover`

// defects are those of election.md section 10, in its order, then ours.
var defects = []defect{
	{name: "minority", rule: "I-6", edits: []edit{
		{"sentinel/elect.go", "return quorum.Need(max(m.failover.voters, m.voters()), m.options.Quorum)", "return quorum.Need(max(m.failover.voters, m.voters()), m.options.Quorum) - 1"},
	}},
	{name: "any epoch", ci: true, transcript: "vote-of-old-epoch.txt", shows: `BROKEN .* I-6: .*`, edits: []edit{
		{"quorum/tally.go", "case leader == self && epoch == failover:", "case leader == self:"},
		{"sentinel/detect_odown.go", " && sent.epoch == m.failover.epoch", ""},
	}},
	{name: "double vote", rule: "I-1|I-2", edits: []edit{
		{"quorum/ballot.go", "invariant.That(epoch > b.Epoch,", "invariant.That(true,"},
		{"quorum/ballot.go", "case ask.Epoch <= b.Epoch:", "case ask.Epoch < b.Epoch:"},
	}},
	{name: "no guard", transcript: "original-late-epoch.txt", shows: `BROKEN .* I-1: .*`, edits: []edit{
		{"quorum/ballot.go", "b.guarded(now, ask, s) || b.locked(now, ask, s)", "b.locked(now, ask, s)"},
	}},
	{name: "a confirmed master ends the guard", test: "TestOriginalsAreGuardedAgainst", edits: []edit{
		{"quorum/ballot.go", "b.Epoch == 0 || b.moved && !b.Unfinished(s.Config)", "!b.Unfinished(s.Config)"},
	}},
	{name: "a choice outlasts the votes", test: "TestSelectionEndsBeforeTheVotesExpire", edits: []edit{
		{"sentinel/failover_select.go", "return min(end, bound)", "return end"},
	}},
	{name: "exchange", rule: "I-1|I-2", edits: []edit{
		{"quorum/ballot.go", "invariant.That(epoch > b.Epoch,", "invariant.That(true,"},
		{"quorum/ballot.go", "case ask.Epoch <= b.Epoch:", `case ask.Epoch == b.Epoch && b.Vote == s.Self && s.SelfLocked && ask.Candidate < s.Self:
		b.cast(now, ask.Epoch, ask.Candidate, false)
		return Cast
	case ask.Epoch <= b.Epoch:`},
	}},
	{name: "reply early", rule: "I-2|I-10", edits: []edit{
		{"sentinel/elect_gate.go", "c.emit(Respond{ID: v.id, Value: opinion.Reply()", "c.emitNow(Respond{ID: v.id, Value: opinion.Reply()"},
	}},
	{name: "forget leader epoch", rule: "I-2|I-4", edits: []edit{
		{"sentinel/elect_epoch.go", "quorum.Restore(c.now.Mono, quorum.Epoch(f.LeaderEpoch), f.LeaderEpoch > f.ConfigEpoch)", "quorum.Restore(c.now.Mono, quorum.Epoch(f.ConfigEpoch), false)"},
	}},
	{name: "REMOVE and MONITOR forget the leader epoch", transcript: "remove-monitor-votes.txt", shows: `BROKEN .* I-2: .*`, edits: []edit{
		{"sentinel/master_list.go", "quorum.Restore(c.now.Mono, c.epoch, false)", "quorum.Restore(c.now.Mono, 0, false)"},
	}},
	{name: "count early", rule: "I-3", edits: []edit{
		{"sentinel/elect.go", "return m.failover.voteSeq <= c.durableSeq", "return true"},
	}},
	{name: "hello early", rule: "I-4|I-10", edits: []edit{
		{"sentinel/peer_hello.go", "c.sendGated(cn, pending{kind: sendHello", "c.sendNow(cn, pending{kind: sendHello"},
	}},
	{name: "force without asking", rule: "I-5", edits: []edit{
		{"sentinel/failover_manual.go", "case !awaitsReply || c.now.Mono >= c.manualVoteDeadline(m):", "case true || awaitsReply:"},
	}},
	{name: "no odown", rule: "I-6", edits: []edit{
		{"sentinel/detect_odown.go", "odown := quorum.Agreed(m.sdown, agree, m.options.Quorum)", "odown := m.sdown"},
	}},
	{name: "trust +OK", transcript: "liar.txt", shows: `BROKEN .* I-7: .*`, edits: []edit{
		{"sentinel/failover_order.go", `	if refused == "" {`, `	if r := i.replica; refused == "" && r != nil {
		r.role = replication.Master
		c.considerPromotion(i.of, r, c.now.Mono)
	}
	if refused == "" {`},
	}},
	{name: "a master in a circle waits for ever", transcript: "master-in-circle.txt", shows: `slave of 10\.0\.0\.2`, edits: []edit{
		{"internal/rules/bestcopy/table.go", "s.Info.Role != replication.Replica, s.Info.LinkUp", "s.Info.Role != replication.Master, s.Info.LinkUp"},
	}},
	{name: "by hand the empty one goes before the data", transcript: "master-in-circle.txt", shows: `\+promoted-slave`, edits: []edit{
		{"internal/rules/bestcopy/table.go", "case t.Target != 0, t.Promoting,", "case t.Manual, t.Promoting,"},
	}},
	{name: "a peer's direct hello needs a current stamp", transcript: "signed-clock-set-back.txt", shows: `s2 \+1\d\d\.\d+s \+switch-master`, edits: []edit{
		{"sentinel/command.go", "nil, in.MayVote)", "nil, false)"},
	}},
	{name: "an instance that refuses the transaction is left as it is", rule: "I-11", first: 11, edits: []edit{
		{"sentinel/failover_order.go", "case to.Same(m.announcedAddr()) && !i.addr.Same(to) && i.link.cmd.state != connClosed:", "case false && to.Same(to):"},
	}},
	{name: "the switch waits for who cannot link", transcript: "straggler.txt", shows: `no \+switch-master within|s1 \+5\d\.\d+s \+switch-master`, edits: []edit{
		{"sentinel/failover_repoint.go", "min(reconfWait, m.failoverTimeout)", "m.failoverTimeout"},
	}},
	{name: "what a switch has left is forgotten", transcript: "straggler.txt", shows: `(?s)10.0.0.4:6379 slave of 10.0.0.1:6379 \(down\)`, edits: []edit{
		{"sentinel/failover_repoint.go", "r.awaitsRepoint, r.reconf, r.sentAt = true, was.reconf, was.sentAt", "r.awaitsRepoint = false"},
		{"sentinel/info_stray.go", "if c.now.Mono < c.repointTime(m, r) {", "if true {"},
	}},
	{name: "a node of a cluster is ordered about", transcript: "cluster-node.txt", shows: `BROKEN .* E-83: .*`, edits: []edit{
		{"sentinel/failover.go", "	case r.isClusterNode():\n	case f.kind", "	case false:\n	case f.kind"},
		{"sentinel/failover_order.go", "invariant.That(!i.isClusterNode(),", "invariant.That(true,"},
	}},
	{name: "one node among its replicas makes a master a cluster's", transcript: "stray-node.txt", shows: `switch-master m1 10.0.0.1 6379 10.0.0.3 6379`, edits: []edit{
		{"sentinel/failover_cluster.go", "if m.infoAt != never {", "if m.isClusterNode() {"},
		{"sentinel/failover_cluster.go", "if r.infoAt != never && !r.isClusterNode() {", "if false {"},
	}},
	{name: "a node of another cluster is a candidate", test: "TestReject", edits: []edit{
		{"replication/reject.go", "case c.Node:", "case false:"},
	}},
	{name: "an INFO that was refused is asked for a period later", transcript: "busy-old-master.txt", shows: `\+27\.\d+s \+convert-to-slave`, edits: []edit{
		{"sentinel/detect_sdown.go", "\t\tc.requestInfoNow(i)\n\t\tc.event(", "\t\tc.event("},
		{"sentinel/link_ping.go", "if pong && l.lacksPong {", "if false {"},
		{"sentinel/info.go", "lacksInfo := i.infoError || i.infoAt == never", "lacksInfo := false"},
		{"sentinel/failover.go", "if m.link.cmd.state == connClosed || m.isClusterNode() || ", "if m.sdown || m.isClusterNode() || "},
	}},
	{name: "a promotion is judged by the reply", transcript: "no-multi.txt", shows: `aborted: it replied ERR EXEC`, edits: []edit{
		{"sentinel/failover_order.go", "	if p.order.alone {\n", `	if refused := roleChangeError(v); refused != "" && p.order.promotes() {
		c.abandonPromotion(i.of, "it replied "+refused)
		return
	}
	if p.order.alone {
`},
	}},
	{name: "no lease", ci: true, transcript: "leader-cut-off.txt", shows: ` [1-9] begun after a later leader`, edits: []edit{
		{"sentinel/failover.go", "c.freshVotes(m),", "m.votesNeeded(),"},
	}},
	{name: "bind shorter than lease", transcript: "leader-cut-briefly.txt", shows: ` [1-9] begun after a later leader`, edits: []edit{
		{"quorum/timing.go", "return min(leaseBase, t.Election()/4) + 2*r", "return 2 * r"},
	}},
	{name: "drop E-54 (a)", transcript: "promotion-unseen.txt", shows: ` [1-9] outages with a second one`, edits: []edit{
		{"sentinel/failover_select.go", "rolesMatter := c.mayHaveBeenPromoted(m) || ", "rolesMatter := "},
	}},
	{name: "announce a tried replica", transcript: "chosen-hangs.txt", shows: `BROKEN .* I-(7|9): .*`, edits: []edit{
		{"sentinel/failover_wait.go", "r.tried = m.failover.promotionWasSent", `r.tried = m.failover.promotionWasSent
	c.event(event.PromotedSlave, &r.instance, "")`},
	}},
	{name: "silence is loss", transcript: "slow-disk.txt", shows: `s1 \S+ -failover-abort-not-elected`, edits: []edit{
		{"quorum/tally.go", "if !contended {", "if false {"},
	}},
	{name: "no renew", transcript: "leader-slow-disk.txt", shows: otherStands, edits: []edit{
		{"sentinel/detect_odown.go", "next := p.opinion.QueriedAt + m.timing(c).Renew()", "next := p.opinion.QueriedAt + time.Hour"},
	}},
	{name: "a promotion that is kept secret is not defended", transcript: "leader-slow-disk.txt", shows: otherStands, edits: []edit{
		{"sentinel/detect_odown.go", "case c.promotionUnpublished(m) && !c.disk.Stalled:\n\t\treturn max", "case false:\n\t\treturn max"},
	}},
	{name: "no ear for what waits behind a vote", transcript: "mass-slow-disk.txt", shows: `s\d \S+ -failover-abort-not-elected`, edits: []edit{
		{"sentinel/elect_schedule.go", "if p.link.voteReplyGate > c.durableSeq {", "if false {"},
	}},
	{name: "epoch test of E-21", transcript: "mass-twelve.txt", shows: `s\d \S+ -failover-abort-not-elected`, edits: []edit{
		{"sentinel/elect_vote.go", "m.ballot.Answer(c.now.Mono, request, c.voteStanding(m))", `m.ballot.Answer(c.now.Mono, request, func() quorum.Standing {
		s := c.voteStanding(m)
		if epoch < c.epoch {
			s.Config = max(s.Config, epoch)
		}
		return s
	}())`},
	}},
	{name: "voters replace a leader during a slow promotion", transcript: "promotion-slow.txt", shows: `s2 \S+ \+elected-leader`, edits: []edit{
		{"sentinel/failover_wait.go", "return m.failoverTimeout //", "return 0 //"},
	}},
	{name: "bind without limit", transcript: "endless-candidate.txt", shows: `BROKEN .* I-12: .*|no \+switch-master within 8s`, edits: []edit{
		{"quorum/ballot.go", "return min(b.heardAt+s.Lock, b.since+s.Timing.Limit()+s.Extension)", "return b.heardAt + s.Lock"},
	}},
	{name: "a Redis Sentinel binds again in each epoch", transcript: "original-robs.txt", shows: `s3 \S+ \+vote-for-leader <s1> 9`, edits: []edit{
		{"quorum/ballot.go", "if !same {", "if same || !same {"},
	}},
	{name: "force while others are silent", transcript: "manual-refused.txt", shows: `forced in epoch 1 with 1 of 3 votes`, edits: []edit{
		{"sentinel/failover_manual.go", "case !awaitsReply ||", "case !awaitsReply || outcome == quorum.Lost ||"},
		{"sentinel/failover_manual.go", "decideManualElection(m *master) {", "decideManualElection(m *master, outcome quorum.Outcome) {"},
		{"sentinel/elect.go", "c.decideManualElection(m)", "c.decideManualElection(m, outcome)"},
	}},

	{name: "no bind while a vote is written", transcript: "voters-slow-disk.txt", shows: `s\d \S+ -failover-abort-not-elected`, edits: []edit{
		{"quorum/ballot.go", "if b.writing {\n\t\treturn", "if false {\n\t\treturn"},
	}},
	{name: "the worst replica", rule: "B-711", edits: []edit{
		{"internal/rules/bestcopy/decide.go", "Better(t.reports[k].Candidate, t.reports[best].Candidate)", "Better(t.reports[best].Candidate, t.reports[k].Candidate)"},
	}},
	{name: "a replica of another data set", test: "TestBest", edits: []edit{
		{"replication/rank.go", "case a.Foreign != b.Foreign:", "case false:"},
	}},
	{name: "a replica that never synchronised", ci: true, transcript: "never-synchronised.txt", shows: `s1 \S+ \+selected-slave`, edits: []edit{
		{"internal/rules/bestcopy/table.go", "r.Candidate.Evidence != replication.HasData", "false"},
	}},
	{name: "a replica that never synchronised, in a random world", rule: "B-711", first: 1, edits: []edit{
		{"internal/rules/bestcopy/table.go", "r.Candidate.Evidence != replication.HasData", "false"},
	}},
	{name: "a configuration that is newer than the current epoch", test: "TestConfigurationByHello", edits: []edit{
		{"sentinel/peer_hello.go", "c.adoptEpoch(h.ConfigEpoch, m)", "_ = 0"},
	}},
	{name: "votes that come too late", test: "TestVotesThatComeTooLate", edits: []edit{
		{"sentinel/elect.go", " && (!over || !f.kind.HasTimeLimit()) {", " {"},
	}},
	{name: "an opinion asked for in the moment of a switch", test: "TestAnOpinionIsOfTheAddressAskedAbout", edits: []edit{
		{"sentinel/detect_odown.go", "sent.switchCount != m.switched.count", "sent.sentAt < m.switched.at"},
	}},
	{name: "nothing is learnt of the data set in an outage", test: "TestTheDataSetIsLearntInTheOutage", in: "sentinel", edits: []edit{
		{"internal/rules/bestcopy/table.go", "ids = g.followerIDs()", "ids = nil"},
	}},
	{name: "a forced failover goes on after a vote for another", transcript: "forced-voted-since.txt", shows: `s1 \S+ \+selected-slave slave 10.0.0.3`, edits: []edit{
		{"sentinel/failover.go", "m.ballot.Epoch != f.epoch || m.ballot.Vote != c.self()", "!f.forced && (m.ballot.Epoch != f.epoch || m.ballot.Vote != c.self())"},
		{"sentinel/failover_order.go", "invariant.That(m.ballot.Epoch == f.epoch", "invariant.That(f.forced || m.ballot.Epoch == f.epoch"},
	}},
	{name: "a vote without a name holds nothing back", transcript: "voter-restarts-isolated.txt", shows: `< s2: SLAVEOF 10.0.0.1 6379`, edits: []edit{
		{"sentinel/info_stray.go", "if m.ballot.Unfinished(m.configEpoch) || !c.isConfirmedByMajority(m)", `if m.ballot.Unfinished(m.configEpoch) && m.ballot.Vote != "" || !c.isConfirmedByMajority(m)`},
	}},
	{name: "forced for having waited in TILT", transcript: "manual-in-tilt.txt", shows: `BROKEN .* I-5: .*`, edits: []edit{
		{"sentinel/failover_state.go", "f.startedAt = c.now.Mono", ""},
	}},
	{name: "a start that cannot write its file votes at once", rule: "E-45", edits: []edit{
		{"sentinel/durable_written.go", "c.votingSuspended.Until = c.now.Mono + disk.SuspensionSpan", "_ = disk.SuspensionSpan"},
	}},
	{name: "a start that cannot write its file stands by hand", rule: "E-45", first: 230, edits: []edit{
		{"sentinel/failover_request.go", "case c.now.Mono < c.votingSuspended.Until:", "case false:"},
	}},
	{name: "the wait ends without asking", rule: "E-18", fresh: true, edits: []edit{
		{"sentinel/peer_discovery.go", "HasList: p.hasDiscoveryList()", "HasList: true"},
	}},
	{name: "a peer that has not answered counts", rule: "E-18", fresh: true, edits: []edit{
		{"sentinel/peer_discovery.go", "HasList: p.hasDiscoveryList()", "HasList: p.connected()"},
	}},
	{name: "who is named and unknown does not matter", rule: "E-18", fresh: true, edits: []edit{
		{"sentinel/internal/census/census.go", "if !listed.IsDown && !ids[listed.RunID] {", "if false {"},
	}},
	{name: "a lone Sentinel does not wait", rule: "E-18", fresh: true, edits: []edit{
		{"sentinel/internal/census/census.go", "case known == 1:", "case known == 0:"},
	}},
	{name: "a master that has recovered is failed over", transcript: "hang-short.txt", shows: `BROKEN .* E-34: .*`, edits: []edit{
		{"sentinel/failover.go", "if c.mustAbortForRecovery(m) {", "if false {"},
	}},
	{name: "no Sentinel waits for a candidate that has failed", transcript: "no-replica.txt", shows: `(?m)^([4-9]|\d\d+) elected`, edits: []edit{
		{"quorum/schedule.go", "HoldNoReplica, c.VoteOpen,", "HoldNoReplica, false,"},
	}},
	{name: "show early", rule: "I-10", edits: []edit{
		{"sentinel/emit.go", "c.emit(c.viewEffect(m))", "c.emitNow(c.viewEffect(m))"},
	}},
	{name: "its own configuration is shown early", rule: "I-10", edits: []edit{
		{"sentinel/failover.go", "\tc.publishView(m)\n", "\tc.publishPeerView(m)\n"},
	}},
	{name: "its own switch is told early", rule: "I-10", edits: []edit{
		{"sentinel/failover_repoint.go", "c.recordAndPublishSwitch(m, c.announcedEndpoint(m.addr), c.announcedEndpoint(to))", "c.publishPeerSwitch(m, c.announcedEndpoint(to))"},
	}},
	{name: "voters are kept though the disk is sick", rule: "I-14", edits: []edit{
		{"sentinel/detect_odown.go", "if m.failover.wantsVotes() && !c.disk.Stalled {", "if m.failover.wantsVotes() {"},
		{"sentinel/detect_odown.go", `"*", m.failover.wantsVotes() && !c.disk.Stalled`, `"*", m.failover.wantsVotes()`},
	}},
	{name: "a sick disk is kept from the peers", rule: "I-14", edits: []edit{
		{"sentinel/durable_stall.go", "Silent: !c.disk.Failing", "Silent: false"},
	}},
	{name: "a hello's word is taken for who answers", rule: "I-13", edits: []edit{
		{"sentinel/internal/peermsg/identity.go", "		return ProofConfirmed\n	}\n	return ProofRefuted", "		return ProofConfirmed\n	}\n	return ProofConfirmed"},
	}},
	{name: "a peer with a refuted identity stops counting as a voter", transcript: "hello-forged.txt", shows: `BROKEN .* I-13: .*`, edits: []edit{
		{"sentinel/peer_identity.go", "return p.link.identity.Proof != peermsg.ProofRefuted || p.isEstablished", "return p.link.identity.Proof != peermsg.ProofRefuted"},
	}},
	{name: "any replica that was moved counts as left behind", transcript: "fix-slave-config.txt", shows: `s1 \+3\d\.\d+s \+fix-slave-config`, edits: []edit{
		{"sentinel/failover_stray.go", "if r.joinedAt != never && !r.restartedWithOtherSource() {\n\t\treturn false", "if r.joinedAt != never && !r.restartedWithOtherSource() {\n\t\treturn true"},
	}},
	{name: "a replica is torn between two masters", transcript: "replica-moved.txt", shows: `s1 \+93\.\d+s \+fix-slave-config`, edits: []edit{
		{"sentinel/internal/pacing/departures.go", "k < *d", "k < 1"},
	}},
	{name: "a replica is promoted though the master only has another name", transcript: "master-is-replica.txt", shows: `\+selected-slave`, edits: []edit{
		{"internal/rules/bestcopy/decide.go", "case upstream != None:", "case false:"},
	}},
	{name: "any server that the master follows takes its place", transcript: "master-is-replica.txt", shows: `s\d \+1[45]\S+ \+elected-leader.*\ns\d \S+ \+switch-master`, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "case in.Role != replication.Master, in.RunID == master.Info.RunID:", "case false:"},
	}},
	{name: "a restored file names a replica until down-after", transcript: "restored-file.txt", shows: `> \[10\.0\.0\.1 6379\]`, edits: []edit{
		{"sentinel/failover_seed.go", "m.seed.isReplaced = true", "m.seed.isReplaced = false"},
	}},
	{name: "the source of a migration is adopted", transcript: "seed-migration.txt", shows: `\+switch-master m1 \S+ 6379 10\.0\.7\.7`, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "return !t.mayBeMigrating() &&", "return true &&"},
	}},
	{name: "a source is adopted without evidence", transcript: "seed-unlisted.txt", shows: `\+switch-master m1 \S+ 6379 10\.0\.7\.7`, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "return t.Listing == Permitted", "return true"},
	}},
	{name: "time asleep is not counted", rule: "I-16", first: 801333, edits: []edit{
		{"sentinel/core.go", "\t\tc.handleSuspension(in.For)\n", ""},
		{"sentinel/core.go", "case Slept:", "case Slept: _ = in"},
		{"sentinel/detect_sleep.go", "\t\tc.ageObservations(jump.Abs())\n", ""},
	}},
	{name: "what was asked before a sleep is as old as its answer", test: "TestWhatWasAskedBeforeASleepIsOlder", edits: []edit{
		{"sentinel/link_pending.go", "if queue[k].kind != sendPing {", "if false {"},
	}},
	{name: "a refused SLAVEOF is repeated after a vote", test: "TestNoSlaveOfAloneAfterAVote", edits: []edit{
		{"sentinel/failover_order.go", "i.replica != nil && c.mayBePromotedByPeer(m, i.replica):", "false:"},
	}},
	{name: "no replica is repointed", rule: "I-11", edits: []edit{
		{"sentinel/failover_repoint.go", "c.sendFollow(m, r, event.SlaveReconfSent)", ""},
		{"sentinel/info_stray.go", "if c.now.Mono < c.repointTime(m, r) {", "if true {"},
	}},
	{name: "a master that has handed over is kept", rule: "I-24", first: 3, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "case !t.AdoptHandover,", "case true,"},
	}},
	{name: "a successor is a replica like any other", transcript: "handover-then-dies.txt", shows: `switch-master m1 10.0.0.1 6379 10.0.0.2 6379`, edits: []edit{
		{"internal/rules/bestcopy/adopt.go", "if k != None {\n\t\treturn k, Handover", "if k != None && !t.Down {\n\t\treturn k, Handover"},
	}},
	{name: "a replica is promoted however far it is behind", transcript: "max-lag.txt", shows: `BROKEN .* G-45: .*`, edits: []edit{
		{"replication/reject.go", "case l.MaxLag > 0 &&", "case false &&"},
	}},
	{name: "promise is enough", transcript: "coordinated.txt", shows: `-role-change slave 10\.0\.0\.1:6379 .* is master`, edits: []edit{
		{"sentinel/failover_coordinated.go", "h.Accept(c.now.Mono)", "h.Accept(c.now.Mono)\n\t\tif h.Step != switchover.Pausing {\n\t\t\tc.sendOrder(&f.promoted.instance, replication.Addr{})\n\t\t}"},
	}},
	{name: "no ABORT", transcript: "coordinated-target-hangs.txt", shows: `failover-in-progress offset`, edits: []edit{
		{"sentinel/failover_coordinated.go", "	if abort {", "	if false {"},
	}},
	{name: "no end of a FAILOVER that hangs", transcript: "coordinated-both-die.txt", shows: `longest answer took 2\d`, edits: []edit{
		{"sentinel/internal/switchover/command.go", "return c.since + stuckInProgress", "return -1 << 60"},
	}},
	{name: "hellos wait at a master that hands over", transcript: "coordinated-both-die.txt", shows: `\+17\.\d+s < s1: SUBSCRIBE`, edits: []edit{
		{"sentinel/peer_hello.go", "if i.kind != kindPeer && c.mayBlockHellos(i) {", "if false {"},
	}},
	{name: "probe by an ABORT", transcript: "coordinated.txt", shows: `FAILOVER ABORT`, edits: []edit{
		{"sentinel/internal/switchover/readiness.go", `"TIMEOUT", "0"`, `"ABORT"`},
	}},
	{name: "no order lies in wait", transcript: "hang.txt", shows: `slave 10.0.0.1:6379 .* new reported role is master`, edits: []edit{
		{"sentinel/failover.go", "if m.link.cmd.state == connClosed || m.isClusterNode() || ", "if m.sdown || !m.connected() || m.isClusterNode() || "},
	}},
	{name: "timeouts count as refusals", transcript: "refused-after.txt", shows: `\+[34]\d\.\d+s \+sdown master`, edits: []edit{
		{"sentinel/internal/pacing/refusals.go", "	if !refused {", "	if false {"},
	}},
	{name: "claims of others are not heard", transcript: "ip-reuse-other-name.txt", shows: `< s\d: SLAVEOF 10.0.0.1 6379`, edits: []edit{
		{"sentinel/replica_claim.go", "> 0 && !c.isMember(r)", "> 0 && false"},
	}},
	{name: "a master that has lost its data is as good as any", transcript: "issue-2087-failover.txt", shows: `10.0.0.1:6379 master`, edits: []edit{
		{"internal/rules/bestcopy/restart.go", "slices.ContainsFunc(t.restart.ahead, t.isPromotable)", "false"},
	}},
	{name: "a clean restart is a loss", transcript: "rdb-rolled-back.txt", shows: `restarted 0 bytes behind`, edits: []edit{
		{"internal/rules/bestcopy/loss.go", "if order <= 0 {", "if order < 0 {"},
	}},
	{name: "a restart forgets maintenance", transcript: "maintenance-restart.txt", shows: `s1 \+2\d\.\d+s \+try-failover`, edits: []edit{
		{"sentinel/maintenance.go", "if m.options.Maintenance.End > 0 && left > 0 {", "if false {"},
	}},
	{name: "maintenance attaches a replica to any master", transcript: "maintenance-master-restarts-empty.txt", shows: `10\.0\.0\.2:6379 memory=0`, edits: []edit{
		{"sentinel/maintenance_rejoin.go", "return m.copies.history.Contains(&m.info, &r.info)", "return true"},
	}},
	{name: "a restarted master ends an import", transcript: "maintenance-sync-import-stop.txt", shows: `s \+switch-master m1`, edits: []edit{
		{"sentinel/copy_memory.go", "m.copies.wasImporting = true", "m.copies.wasImporting = false"},
	}},
	{name: "failover-limit limits nothing", transcript: "failover-limit.txt", shows: `\+3[4-9]\.\d+s \+switch-master`, edits: []edit{
		{"sentinel/elect_hold.go", "if limit.Most == 0 || len(m.switches) < limit.Most {", "if true {"},
	}},
	{name: "a signature is not looked at", ci: true, transcript: "forged-hello.txt", shows: `10\.0\.5\.5:6379 \+\S+ < s`, edits: []edit{
		{"sentinel/hello_signed.go", "	if signed.SignedWith(c.helloAuth().Secrets()) == nil {", "	if false {"},
	}},
	{name: "who is never to be promoted is the last choice", transcript: "candidates.txt", shows: `10.0.0.2:6379: (eligible|would be promoted)`, edits: []edit{
		{"sentinel/copy_table.go", "case c.candidateSetting(r) == names.CandidateNever:", "case false && c.candidateSetting(r) == names.CandidateNever:"},
	}},
	{name: "a lease is granted after the vote", rule: "I-40", proxies: true, first: 54, edits: []edit{
		{"sentinel/lease.go", "o.leases != nil && len(o.leases.votes) > 0 || o.ballot.Unfinished(o.configEpoch)", "o.leases != nil && len(o.leases.votes) > 0"},
		{"sentinel/lease.go", "invariant.That(!m.ballot.Unfinished(m.configEpoch),", "invariant.That(true,"},
	}},
	{name: "votes do not wait for leases", ci: true, test: "TestVotesWaitForLeases", edits: []edit{
		{"sentinel/lease.go", "if c.now.Mono >= c.leasedUntil(m) || v.epoch", "if true || v.epoch"},
	}},
	{name: "leases last however long the master has been silent", test: "TestWhenALeaseIsGranted", edits: []edit{
		{"sentinel/lease.go", "granted = min(requested, m.announcedInstance().link.pings.LastOK+m.downAfter/2-c.now.Mono)", "granted = requested"},
	}},
	{name: "REMOVE and MONITOR end leases", test: "TestVotesWaitForLeases", edits: []edit{
		{"sentinel/master_list.go", "leases:         c.leases[name],", "leases:         nil,"},
	}},
	{name: "a late RELEASE ends what was renewed", test: "TestVotesWaitForLeases", in: "sentinel", edits: []edit{
		{"sentinel/internal/lease/ledger.go", "|| held.serial > serial {", "|| held.serial <= 0 {"},
	}},
	{name: "the leases of a former life are forgotten", test: "TestRestartWaitsForEarlierLeases", edits: []edit{
		{"sentinel/core.go", "c.bootLeases = now.Mono + leaseRestartWait", "_ = leaseRestartWait"},
	}},
	{name: "the own vote does not wait for leases", test: "TestTheOwnVoteWaitsForLeases", edits: []edit{
		{"sentinel/elect.go", "return m.failover.voteSeq <= c.durableSeq && c.now.Mono >= c.leasedUntil(m)", "return m.failover.voteSeq <= c.durableSeq"},
	}},
	{name: "a lease counts from its answer", test: "TestNoLeaseIsReleasedWhileInUse", shows: "withhold their votes", edits: []edit{
		{"internal/proxy/guard/guard.go", "s.grant = grant{in.Route, req.sentAt + ", "s.grant = grant{in.Route, g.now + "},
	}},
	{name: "replies are passed on without a lease", rule: "I-40", proxies: true, edits: []edit{
		{"internal/testkit/sim/proxy.go", "case p.clock() < p.lease.Until:", "case true:"},
	}},
	{name: "one lease too few", rule: "I-40|I-41", proxies: true, edits: []edit{
		{"internal/proxy/guard/guard.go", "need := g.leasesNeeded()", "need := max(1, g.leasesNeeded()-1)"},
	}},
	{name: "a lease counts for all its time, whatever the clocks", test: "TestLeaseNeedsEnoughSentinelsToPreventAnElection", edits: []edit{
		{"internal/proxy/guard/guard.go", "in.Granted*98/100", "in.Granted"},
	}},
	{name: "leases of any configuration count", test: "TestLeaseNeedsEnoughSentinelsToPreventAnElection", edits: []edit{
		{"internal/proxy/guard/observe.go", "return s.grant.route == g.route && s.grant.until > g.now", "return s.grant.until > g.now"},
	}},
	{name: "a lease is given back and goes on counting", rule: "I-40", proxies: true, edits: []edit{
		{"internal/proxy/guard/guard.go", "s.grant, s.releasedSerial = grant{}, g.serial", "s.releasedSerial = g.serial"},
	}},
	{name: "a RELEASE ends what was promised while it waited", test: "TestReleaseKeepsNewerLeases", edits: []edit{
		{"internal/proxy/guard/guard.go", "out = append(out, r.Release)", "out = append(out, Release{Source: r.Source, Serial: g.serial})"},
	}},
	{name: "votes of originals that a later one hides are forgotten", test: "TestRedisSentinelsCountWhileTheyShowNoFailover", edits: []edit{
		{"internal/proxy/guard/observe.go", "append(s.observed.openVotes, openVote{in.Vote, g.now})", "[]openVote{{in.Vote, g.now}}"},
	}},
	{name: "an original that leads by hand is not heeded", test: "TestRedisSentinelsCountWhileTheyShowNoFailover", edits: []edit{
		{"internal/proxy/guard/observe.go", "return !s.observed.leads && len(s.observed.openVotes) == 0", "return len(s.observed.openVotes) == 0"},
	}},
	{name: "originals count whatever ours promise", test: "TestMixedGroupNeedsALeaseFromEveryGosentinel", edits: []edit{
		{"internal/proxy/guard/observe.go", "case !s.isRedisSentinel() && !g.hasLease(s):", "case false:"},
	}},
	{name: "an unfinished vote ends leases permanently", rule: "I-44", proxies: true, edits: []edit{
		{"sentinel/elect_schedule.go", "case c.needsConfirmingElection(m):", "case false:"},
	}},
	{name: "a replica that discarded its data is promoted", ci: true, transcript: "evidence-diskless.txt", shows: `\+switch-master m1 10.0.0.1 6379 10.0.0.2`, edits: []edit{
		{"replication/evidence.go", "case r.discarded:", "case false:"},
		{"internal/rules/bestcopy/table.go", "if t.holdsCopy(k) {", "if !s.Info.Loading {"},
	}},
	{name: "an old snapshot counts as evidence", test: "TestAssess", edits: []edit{
		{"replication/evidence.go", "stoppedLast && in.position() >= max(h.Newest(), r.offset)", "stoppedLast"},
	}},
	{name: "stale INFO counts towards min-good-replicas", ci: true, transcript: "min-good-stale.txt", shows: `\+selected-slave`, edits: []edit{
		{"sentinel/failover_prefer.go", "(!m.sdown || c.hasFreshInfo(m, r))", "(true || c.hasFreshInfo(m, r))"},
	}},
	{name: "an unchecked restarted master gets leases", transcript: "lost-master-one-write.txt", shows: `:250 :3`, edits: []edit{
		{"sentinel/lease.go", "case c.awaitsRestartCheck(m):", "case false:"},
	}},
	{name: "a failover is forced behind proxies", ci: true, transcript: "proxy-force.txt", shows: `\+18\.\d+s Failover of 'm1' is forced`, edits: []edit{
		{"sentinel/failover_request.go", "return !w.force && m.usesLeases()", "return false"},
	}},
	{name: "deployment: all passwords are one constant", test: "TestInitGeneratesDistinctPasswords", in: "internal/cli", shows: "is used twice", edits: []edit{
		{"internal/ops/bootstrap/bootstrap.go", `[]byte(rand.Text() + "\n")`, `bytes.Repeat([]byte("A"), len(rand.Text()))`},
	}},
	{name: "deployment: a server needs no password", test: "TestGeneratedGroup", in: "integration/restarts", shows: "the server serves an anonymous client", edits: []edit{
		{"internal/ops/bootstrap/templates/server.conf", "user default off resetpass", "user default on nopass"},
	}},
	{name: "deployment: a Sentinel needs no password", test: "TestGeneratedGroup", in: "integration/restarts", shows: "the Sentinel serves an anonymous client", edits: []edit{
		{"internal/ops/bootstrap/templates/sentinel.conf", "user default off resetpass", "user default on nopass +@all"},
	}},
	{name: "transfer: a failed backup prunes and succeeds", test: "TestRetentionKeepsAUsefulBackup", in: "integration/transfer", shows: `Saved .* \(0 keys\)`, edits: []edit{
		{"internal/ops/transfer/prune.go", "case failure == nil:", "case true:"},
	}},
	{name: "transfer: the write pause ends before the backup", test: "TestUndoHasEveryAcknowledgedWrite", in: "integration/transfer", shows: "Not equal", edits: []edit{
		{"internal/ops/transfer/restore_group.go", "err = r.saveUndo(", "_ = master.do(ctx, `CLIENT`, `UNPAUSE`)\nerr = r.saveUndo("},
	}},
	{name: "transfer: the write pause is not renewed", test: "TestUndoHasEveryAcknowledgedWrite", in: "integration/transfer", shows: "Not equal", edits: []edit{
		{"internal/ops/transfer/restore_group.go", "err = r.saveUndo(", "endPause()\nerr = r.saveUndo("},
	}},
	{name: "journal: a cut includes the next second", test: "TestTruncationNeverGivesAnotherMoment", edits: []edit{
		{"internal/data/journal/reader.go", "return stamp <= at", "return stamp <= at+1"},
	}},
	{name: "journal: nothing expires", test: "TestJournalYieldsASmallDisk", in: "integration/transfer", shows: "No space left", edits: []edit{
		{"internal/serverd/journal.go", "store.Prune()", ""},
	}},
	{name: "journal: HPERSIST is not repaired", test: "TestPrintedCommandUndoesAFlush", in: "integration/transfer", shows: "Not equal", edits: []edit{
		{"internal/data/datafile/replay.go", "if r.RepairPersist &&", "if false &&"},
	}},
	{name: "journal: a cluster backup does not pause", test: "TestOneMasterIntoThreeShardsIntoFour", in: "integration/transfer", shows: "is not greater than or equal", edits: []edit{
		{"internal/ops/transfer/cluster_backup.go", "\tc.paused, err =", "\t_ = c.resume(ctx)\n\tc.paused, err ="},
		{"internal/ops/transfer/cluster_backup.go", "if c.paused.replID !=", "if false && c.paused.replID !="},
	}},
	{name: "deployment: three hosts are asynchronous", test: "TestInitDerivesModeAndQuorum", in: "internal/cli", shows: "sentinel.conf of a b c", edits: []edit{
		{"internal/ops/bootstrap/group.go", "len(g.Servers()) < ToleratesLoss", "len(g.Servers()) <= ToleratesLoss"},
	}},
	{name: "deployment: a certificate lacks the endpoint", test: "TestInitCertificatesHaveTheEndpoint", in: "internal/cli", shows: "not Redis.test", edits: []edit{
		{"internal/ops/bootstrap/certificate.go", "host, g.Endpoint, ", "host, "},
	}},
	{name: "deployment: a server keeps a rotated password", test: "TestGeneratedGroup", in: "integration/restarts", shows: "the server accepts the old password", edits: []edit{
		{"internal/serverd/secrets.go", "passwordRules(file.Values)...)", "passwordRules(file.Values)[1:]...)"},
	}},
	{name: "deployment: a Sentinel keeps a rotated password", test: "TestGeneratedGroup", in: "integration/restarts", shows: "the Sentinel accepts the old password", edits: []edit{
		{"internal/daemon/secrets.go", "p.server.SetFilePasswords(user, passwords)", `for _, atStartup := range p.conf.State.SecretFiles {
			name, old := fileUser(atStartup)
			if name == user {
				p.server.SetFilePasswords(user, append(passwords, old...))
			}
		}`},
	}},
	{name: "deployment: a stopping server stays promotable", test: "TestStoppingServerIsNotPromoted", in: "integration/restarts", shows: "the stopping replica was promoted", edits: []edit{
		{"internal/serverd/stop.go", `_, _ = s.command(ctx, "CONFIG", "SET", "replica-priority", "0")`, ""},
	}},
	{name: "deployment: the lease clock ignores suspend", test: "TestLeaseClockCountsSuspend", in: "internal/proxy/engine", shows: "the clock on which leases", edits: []edit{
		{"internal/sys/platform/clock_linux.go", "unix.CLOCK_BOOTTIME", "unix.CLOCK_MONOTONIC"},
	}},
	{name: "every hello is vouched for", rule: "I-62", edits: []edit{
		{"sentinel/peer_hello.go", "if from == nil || isVerified {", "if from == nil || isVerified || true {"},
	}},
}
