package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gosentinel/internal/base/plural"
	"gosentinel/internal/rules/health"
	"gosentinel/internal/rules/membership"
	"gosentinel/internal/rules/syncrep"
	"gosentinel/internal/wire/resp"
	"gosentinel/internal/wire/syntax"
	"gosentinel/quorum"
	"gosentinel/sentinel/event"
	"gosentinel/sentinel/internal/problems"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/status"
)

// blockage says what a group is waiting for. The zero value means that it is not waiting.
type blockage struct {
	cause string
	// alternative is the command that accepts a loss instead of waiting for a server, or "". Replies and log lines
	// have it. Findings and explanations do not, because the diagnosis suggests it only where that is safe.
	alternative string
	// isFromInfo says that the only evidence is the master's last INFO.
	isFromInfo bool
}

// syncSettleTime is how long after a new record the master's INFO may still lack its members.
const syncSettleTime = 2 * syncRetry

func (b blockage) String() string {
	if b.alternative == "" {
		return b.cause
	}
	return b.cause + ", or run " + b.alternative
}

func reasonWithAlternative(s *status.SyncStatus) string {
	return blockage{cause: s.Reason, alternative: s.Alternative}.String()
}

func (c *Core) syncStatus(m *master) status.SyncStatus {
	record := &m.sync.record
	s := status.SyncStatus{State: status.SyncOff, Setting: m.options.SyncReplicas}
	if !m.wantsSync() {
		return s
	}
	if !record.On() {
		s.State, s.Reason = status.SyncActivating, c.syncWithheld(m)
		return s
	}
	servers := c.syncServers(m, never)
	a := record.Assess(servers)
	s.State, s.Replicas, s.Quorum, s.Epoch = status.SyncBlocked, record.Replicas, record.Quorum(), record.Epoch
	for k, member := range record.Members {
		s.Members = append(s.Members, status.SyncMember{member.Name(), member.RunID, a.Reports[k].Standing.String(), a.Reports[k].Offset})
	}
	blocked := c.syncBlocked(m, servers)
	// The replicas connect to a new master within moments, but its INFO is read only once a second.
	isNewRecord := m.sync.recordAt > m.monitoredSince // unlike one that was loaded at the start
	if blocked.isFromInfo && isNewRecord && c.now.Mono < m.sync.recordAt+syncSettleTime {
		s.State, s.Reason, s.IsSettling = status.SyncActivating, "the members have just changed, and the master has not reported them online yet", true
		return s
	}
	if blocked.cause != "" {
		s.Reason, s.Alternative = blocked.cause, blocked.alternative
		return s
	}
	if s.State = status.SyncActive; c.enforcingSentinels(m) < quorum.Majority(m.voters()) {
		s.State, s.Reason = status.SyncActivating, "a majority of the Sentinels has not confirmed the mode yet"
	}
	s.Risk, s.Refusal = c.riskOfFailure(m, &a), m.fleet.Refusal(c.now.Mono)
	if absent := c.lostSpare(m, s.Members); absent != nil && s.Risk == "" {
		s.Risk = "the loss of one more server would stop the group, because " + absent.name + " is not a working member"
		s.NoSpare = true
	}
	return s
}

// riskOfFailure says what is wrong with the members of a group that accepts writes, or returns "".
func (c *Core) riskOfFailure(m *master, a *syncrep.Assessment) string {
	const loss = "a failover could lose writes, because "
	record := &m.sync.record
	missing := missingMembers(record, a, 1)
	unfit := c.unfitServer(m, func(i *instance) bool { return m.sync.isMember(i.addr) })
	twin := record.Twin(&m.info)
	barred := slices.IndexFunc(m.replicas, func(r *replica) bool { return record.HasProcess(r.runID) && c.candidacy(r) == notPreferred })
	switch {
	case record.Quorum() > len(record.Members)-1-len(missing):
		return "a failover would be blocked, because " + strings.Join(missing, ", ")
	case unfit != "":
		return loss + "member " + unfit
	case twin != nil:
		return loss + "the master lists several replicas as " + twin.Name() + "; give each its own replica-announce-ip or replica-announce-port"
	case barred >= 0:
		return "a failover could be blocked, because member " + m.replicas[barred].name + " confirms writes but is never promoted. " +
			"It leaves once all Sentinels have that candidate setting and enough other replicas are in sync"
	}
	return ""
}

func (c *Core) enforcingSentinels(m *master) (n int) {
	if c.enforcesSync(m) {
		n++
	}
	for _, p := range m.peers {
		if p.counts() && p.sync.reply.Enforcing {
			n++
		}
	}
	return n
}

// syncWithheld says why the mode keeps this Sentinel from granting leases, or returns "".
//
// Rule: SY-1, SY-7.
func (c *Core) syncWithheld(m *master) string {
	if !m.wantsSync() {
		return ""
	}
	record, k := &m.sync.record, max(m.sync.target, m.options.SyncReplicas)
	switch p := c.unsupportedSyncPeer(m); {
	case p != nil:
		return c.syncPeerProblem(p)
	case m.isNode():
		return "the master is a Redis Cluster node, which synchronous mode does not support"
	case k > record.Replicas:
		return c.whyNotRaised(m, k)
	case !m.hasCurrentRecord():
		return "the Sentinels are agreeing on the members"
	}
	rejecting := m.rejectingMember()
	if rejecting != nil {
		return "member " + rejecting.name + " " + syncrep.Rejecting.Describe() + ", so it confirms no writes. " + textRepair
	}
	older := c.olderMember(m)
	if older != nil {
		return fmt.Sprintf("member %s runs %s and would skip commands of the newer master. Upgrade it, unless enough other replicas are in sync for it to leave",
			c.replicaName(older.addr), older.process.version)
	}
	return ""
}

// whyNotRaised says why m has no record with k replicas yet.
func (c *Core) whyNotRaised(m *master, k int) string {
	servers := c.syncServers(m, never)
	unfit := c.unfitServer(m, func(i *instance) bool { return i.process.fitness.killDenied && c.mayJoin(i) })
	if !m.mayKeepMaster(&servers[0]) {
		return cmp.Or(unfit, "the master is not available")
	}
	next := m.sync.record.Propose(k, servers, m.sync.forgotten)
	inSync := next.Holders(servers, 0)
	if inSync < k {
		return cmp.Or(unfit, fmt.Sprintf("sync-replicas is %d, but the master has %s in sync", k, plural.Count(inSync, "promotable replica")))
	}
	return "the Sentinels are agreeing on the members"
}

// syncBlocked says why a group in synchronous mode accepts no writes.
func (c *Core) syncBlocked(m *master, servers []syncrep.Server) blockage {
	record := &m.sync.record
	if need := quorum.Need(m.voters(), m.options.Quorum); c.usable(m) < need {
		return blockage{cause: fmt.Sprintf("only %d of %s respond, and %d are needed", c.usable(m), plural.Count(m.voters(), "Sentinel"), need)}
	}
	if c.isPartitionedFromMaster(m) {
		return blockage{cause: "this Sentinel cannot reach the master, but a peer can, so other hosts may be serving. Check the network"}
	}
	if m.sdown {
		// A server that is being promoted may not reply, which is no reason to suggest FORCE.
		promoting := m.failover.state == stateWaitPromotion || (c.awaitsLeader(m) && c.lockExtension(m) > 0)
		if b := c.syncFailoverBlocked(m); b.cause != "" && !promoting {
			return blockage{cause: "the master is down, and the failover is blocked: " + b.cause, alternative: b.alternative}
		}
		if why := c.heldBy(m); why != nil {
			return blockage{cause: "the master is down, and the failover is on hold: " + why.String()}
		}
		return blockage{cause: "the master is down"}
	}
	if why := c.syncWithheld(m); why != "" || m.failover.state != stateNone {
		return blockage{cause: why}
	}
	// The last INFO under this record still counts if the master has stopped replying, because that cannot end a blockage.
	if servers[0].Info == nil && !record.Serves(&m.info) {
		return blockage{}
	}
	if !record.Serves(&m.info) {
		return blockage{cause: "the master's role or replication ID has changed, and its replicas have not followed yet", isFromInfo: true}
	}
	if n := record.Online(&m.info); n < record.Replicas {
		return blockage{cause: fmt.Sprintf("the master has %s online, and a write needs %d", plural.Count(n, "member replica"), record.Replicas), isFromInfo: true}
	}
	return blockage{}
}

// syncFailoverBlocked says what a failover is waiting for.
//
// Rule: SY-5.
func (c *Core) syncFailoverBlocked(m *master) blockage {
	d := c.automaticDecision(m)
	if !m.synchronous() || c.syncCanPromote(d) {
		return blockage{}
	}
	force := "SENTINEL FAILOVER " + syntax.RedisWord(m.name) + " FORCE to accept the loss of acknowledged writes"
	a, awaited := d.sync.Assessment, d.server(d.sync.Awaited)
	switch {
	case awaited == nil:
	case membership.Preparing(&awaited.info), awaited.info.RewritingAOF:
		return blockage{cause: c.replicaName(awaited.addr) + " has the best copy, and is promoted once it has written its append-only file"}
	case awaited.replica != nil:
		return blockage{cause: awaited.name + " has the most recent data after the restart, but cannot be promoted: " + d.of(awaited.replica).Rejection + ". Correct that", alternative: force}
	}
	loading := c.loadingMembers(m, &a)
	if len(loading) > 0 {
		return blockage{cause: strings.Join(loading, ", ") + ". The Sentinels compare the copies when loading ends"}
	}
	failing := m.memberWithError(&a)
	if failing != nil {
		return blockage{cause: fmt.Sprintf("%s replies to PING with %s. Correct that first", c.replicaName(failing.addr), failing.link.pingError)}
	}
	if d.sync.IntactFiles && !m.options.WaitForBestCopy.Set {
		return blockage{cause: c.syncShortfall(m, &a) + ". Enough members have loaded intact append-only files, so the cold start continues automatically after failover-timeout (" +
			status.Lasting(m.failoverTimeout) + "). Wait for that, or bring a missing member back"}
	}
	if d.sync.AwaitsFormerMember {
		return blockage{cause: "all members have restarted without data, and a former member that is down or loading may still have it. Bring that server back", alternative: force}
	}
	mayReturn := func(r syncrep.Report) bool { return r.Standing == syncrep.Unreachable || r.Standing == syncrep.Loading }
	if slices.ContainsFunc(a.Reports, mayReturn) {
		return blockage{cause: c.syncShortfall(m, &a) + ". Bring a missing member back", alternative: force}
	}
	if c.isImporting(m) {
		return blockage{cause: "an import or a restore is replacing the data. Let it finish, or repeat its command"}
	}
	return blockage{cause: c.syncShortfall(m, &a) + ". All members respond, so waiting does not help. " + c.forceAdvice(m)}
}

// loadingMembers describes the progress of each member that is loading its data.
func (c *Core) loadingMembers(m *master, a *syncrep.Assessment) (texts []string) {
	// Each change of the text is logged.
	const stepPercent = 10
	for _, report := range a.Reports {
		if report.Standing == syncrep.Loading {
			i := m.syncInstance(report.Server)
			percent := health.LoadedPercent(i.infoText) / stepPercent * stepPercent
			texts = append(texts, fmt.Sprintf("%s is loading its data (%d%%)", c.replicaName(i.addr), percent))
		}
	}
	return texts
}

// memberWithError returns a member that is connected but replies to PING with an error, or nil.
// It still has its data, so accepting a loss would be the wrong advice.
func (m *master) memberWithError(a *syncrep.Assessment) *instance {
	for _, report := range a.Reports {
		i := m.syncInstance(report.Server)
		if i != nil && i.connected() && i.link.pingError != "" {
			return i
		}
	}
	return nil
}

// forceAdvice says what FORCE would do.
func (c *Core) forceAdvice(m *master) string {
	chosen := c.manualDecision(m, &failoverRequest{force: true}).chosen()
	if chosen == nil {
		return "No server may be promoted, even with FORCE"
	}
	return fmt.Sprintf("SENTINEL FAILOVER %s FORCE promotes %s, and discards any acknowledged write that it lacks", syntax.RedisWord(m.name), c.replicaName(chosen.addr))
}

func (c *Core) syncShortfall(m *master, a *syncrep.Assessment) string {
	record := &m.sync.record
	if a.Required >= 0 {
		return "no member that has every acknowledged write may be promoted"
	}
	return fmt.Sprintf("%d of %s must report their data, and %d can: %s", record.Quorum(), plural.Count(len(record.Members), "member"), a.Valid,
		strings.Join(missingMembers(record, a, 0), ", "))
}

// missingMembers describes the members from an index on that are not valid.
func missingMembers(record *syncrep.Record, a *syncrep.Assessment, from int) (missing []string) {
	for k := from; k < len(a.Reports); k++ {
		if standing := a.Reports[k].Standing; standing != syncrep.Valid {
			missing = append(missing, record.Members[k].Name()+" "+standing.Describe())
		}
	}
	return missing
}

// logSyncStatus logs each change of the state. It skips the moments in which an election or a
// new master's replicas are on their way.
func (c *Core) logSyncStatus(m *master) {
	s := &m.sync
	settling := c.now.Mono < s.recordAt+syncSettleTime || m.ballot.Unfinished(m.configEpoch) && c.now.Mono < m.ballot.CastAt()+syncRetry ||
		m.sdown && c.now.Mono < m.sdownSince+syncRetry
	sync := c.syncStatus(m)
	unchecked := sync.State == status.SyncActive && !m.reportedOnThisConnection() // the master may have restarted
	if unchecked || settling && (sync.State == status.SyncBlocked || sync.State == status.SyncActivating) {
		return
	}
	level, text := event.LevelWarning, string(sync.State)+": "+reasonWithAlternative(&sync)
	switch {
	case sync.State == status.SyncOff:
		text = ""
	case sync.State == status.SyncActive:
		level, text = event.LevelNotice, fmt.Sprintf("active with sync-replicas %d", sync.Replicas)
	case m.sdown && c.heldBy(m) != nil:
		text = "blocked: the master is down, and the failover is on hold" // the reason counts down
	}
	if text == s.logged {
		return
	}
	if s.logged = text; text == "" {
		text = "off: a failover can lose acknowledged writes"
	}
	c.logLine(level, "Synchronous mode of '"+m.name+"' is "+text)
}

// syncLeaseFields are the fields that a lease reply has in synchronous mode: the record under
// which the lease is granted, and the reason if there is none.
//
// Rule: SY-3, SY-7.
func (c *Core) syncLeaseFields(m *master, why refusal.Reason) []resp.Value {
	record, reason := "", ""
	if m.synchronous() && m.hasCurrentRecord() {
		record = m.options.SyncRecord
	}
	switch {
	case why == refusal.LeaseSync:
		reason = c.syncWithheld(m)
	case why != nil && m.synchronous() && m.sdown: // also after a vote in an election that promoted no server
		reason = c.syncBlocked(m, c.syncServers(m, never)).String()
	}
	return []resp.Value{resp.Str(record), resp.Str(reason)}
}

// showSync replies to SENTINEL SYNC.
//
// Rule: SY-14.
func (c *Core) showSync(id ReqID, m *master) {
	status := c.syncStatus(m)
	members := make([]resp.Value, len(status.Members))
	for k, member := range status.Members {
		members[k] = resp.Pairs(resp.Str("address"), resp.Str(member.Address), resp.Str("runid"), resp.Str(member.RunID),
			resp.Str("state"), resp.Str(member.State), resp.Str("offset"), resp.Str(fmt.Sprint(member.Offset)))
	}
	c.reply(id, resp.Pairs(
		resp.Str("state"), resp.Str(string(status.State)), resp.Str("reason"), resp.Str(reasonWithAlternative(&status)), resp.Str("risk"), resp.Str(status.Risk),
		resp.Str("setting"), resp.Str(itoa(status.Setting)), resp.Str("replicas"), resp.Str(itoa(status.Replicas)),
		resp.Str("quorum"), resp.Str(itoa(status.Quorum)), resp.Str("epoch"), resp.Str(fmt.Sprint(status.Epoch)),
		resp.Str("members"), resp.List(members...), resp.Str("refusal"), resp.Str(status.Refusal),
	))
}

// logOldProxy reports a proxy that gets no lease because it would not wait for replicas.
func (c *Core) logOldProxy(m *master) {
	c.complain(m.link, problems.OldProxy, m.name, "is in synchronous mode, so a proxy of an older version gets no write lease. Upgrade the proxy")
}

// isPartitionedFromMaster reports whether a peer still reaches a master that does not respond to this Sentinel.
func (c *Core) isPartitionedFromMaster(m *master) bool {
	// Sentinels notice a dead master up to one PING period apart, which is at most a second.
	const detectionSpread = 2 * time.Second
	if !m.sdown || m.odown || c.responds(m) {
		return false
	}
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		isCurrent := p.answered && !p.sdown && p.answeredAt > m.sdownSince+detectionSpread
		return isCurrent && !p.opinionDown
	})
}
