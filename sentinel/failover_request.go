package sentinel

import (
	"slices"
	"time"

	"gosentinel/internal/rules/bestcopy"
	"gosentinel/quorum"
	"gosentinel/replication"
	"gosentinel/sentinel/internal/cmdargs"
	"gosentinel/sentinel/internal/refusal"
)

// failoverRequest holds the options of SENTINEL FAILOVER. The zero value is Redis Sentinel's plain command, and is also
// what an automatic failover has.
//
// Rule: G-10.
type failoverRequest struct {
	coordinated           bool
	lossless              bool // COORDINATED for a cluster shard: never take over from a master that is down
	triesSwitchover       bool // a plain request, whose first promotion is a switchover if possible (G-22)
	dryRun                bool
	replacesWorkingMaster bool             // decisionFor sets it for a manual request without FORCE
	stalledDisk           bool             // this Sentinel made the request, so no client awaits a reply (SY-25)
	failback              bool             // this Sentinel made the request, to return to a preferred server (G-99)
	force                 bool             // FORCE: accept a loss of data, and promote without votes even where proxies use leases
	to                    replication.Addr // TO; the zero Addr selects the best replica
	timeout               time.Duration    // how long writers may be paused; 0 = the default
}

// isOwn reports whether this Sentinel has made the request itself. No client then awaits a reply, and a peer may
// want the same switchover at the same time, so the two must not withhold their votes from each other.
func (w *failoverRequest) isOwn() bool { return w.stalledDisk || w.failback }

// adaptedTo returns the request as it applies to m, which differs only if m is a shard of a Redis Cluster.
//
// COORDINATED asks for a switchover that loses no writes, normally through the FAILOVER command, which a cluster node
// lacks. A shard whose master is up always switches over through CLUSTER FAILOVER, which loses none either and takes no
// timeout. What remains of COORDINATED is its guarantee, kept as lossless: no takeover from a master that is down.
//
// Rule: CL-40.
func (w failoverRequest) adaptedTo(m *master) failoverRequest {
	if m.shard != nil {
		w.lossless, w.coordinated, w.timeout = w.coordinated, false, 0
	}
	return w
}

// readFailoverRequest parses the words that follow the master's name, and maps the TO address to a known one if
// possible.
//
// Rule: G-10, G-11.
func (c *Core) readFailoverRequest(words [][]byte) (failoverRequest, refusal.Reason) {
	options, bad := cmdargs.ParseFailover(words)
	want := failoverRequest{coordinated: options.Coordinated, dryRun: options.DryRun, force: options.Force, timeout: options.Timeout}
	if options.Port != 0 {
		var isKnown bool
		if want.to, isKnown = c.cachedAddress(options.Host, options.Port); !isKnown {
			want.to = replication.Addr{Host: options.Host, Port: options.Port}
		}
	}
	return want, bad
}

// whyExcludes returns why this request excludes r from promotion, or nil.
//
// Rule: G-16, G-22.
func (w *failoverRequest) whyExcludes(m *master, r *replica) refusal.Reason {
	switch {
	case w.to.Port != 0 && !w.to.Same(r.addr):
		return refusal.NotTarget
	case w.coordinated && !m.streamsTo(r):
		return refusal.NotOnline
	case w.stalledDisk && !r.process.fsyncs.Healthy(r.infoAt):
		return refusal.DiskUnproven
	case w.stalledDisk && w.lossless && !r.isInSync():
		return refusal.OutOfSync // a node would pause its writes for seconds
	case w.replacesWorkingMaster && !m.synchronous() && r.hasOutdatedFiles():
		return refusal.OutdatedFiles // syncrep has this rule for a synchronous group
	}
	return nil
}

// failoverCommand handles SENTINEL FAILOVER. A request that needs fresh replies from the servers is prepared first, and
// any other is started or refused immediately.
//
// Rule: K-2.5, B-740, G-10.
func (c *Core) failoverCommand(in Request) {
	m := c.masterOrRefuse(in)
	if m == nil {
		return
	}
	want, bad := c.readFailoverRequest(in.Args[3:])
	if bad == nil && want.force && m.shard != nil {
		bad = refusal.ForceShard
	}
	want = want.adaptedTo(m)
	// A replica may have finished its sync since its last INFO, so prepareFailover queries it again.
	// Guarded says that the request would be refused only to protect a healthy master from a replica that is not in sync.
	recheck := bad == nil && m.failover.state == stateNone && c.manualDecision(m, &want).Guarded
	if bad == nil && !want.dryRun && !recheck {
		bad = c.failoverRefusal(m, &want)
	}
	switch {
	case bad != nil:
		c.replyError(in.ID, bad.String())
	case want.coordinated, want.dryRun, recheck, want.prefersCoordination(m):
		c.prepareFailover(m, in.ID, want)
	default:
		c.startManualFailover(m, in.ID, want)
	}
}

// failoverRefusal returns why a requested failover cannot start now, or nil. It uses only what is
// already known, because the operator is waiting for the reply.
//
// Rule: B-740, K-2.5, G-11.
func (c *Core) failoverRefusal(m *master, want *failoverRequest) refusal.Reason {
	switch {
	case m.failover.state != stateNone && !want.replacesElection(m):
		return refusal.InProgress
	// A restart may have lost a vote, so this Sentinel could vote twice in one epoch (E-45).
	case c.now.Mono < c.votingSuspended.Until:
		return refusal.VotingSuspended
	case c.warnIfOutOfEpochs(m):
		return refusal.EpochsExhausted
	case want.lossless && m.sdown:
		return refusal.CannotCoordinate{Obstacle: refusal.MasterDown}
	}
	if want.to.Port != 0 {
		if why := c.targetRefusal(m, want); why != nil {
			return why
		}
	}
	if m.shard != nil && !m.sdown {
		if why := c.shardSwitchoverRefusal(m, c.manualDecision(m, want).replica()); why != nil {
			return why
		}
	}
	// The other options exclude further replicas. evaluatePreparation applies them, on fresh INFO.
	d := c.manualDecision(m, &failoverRequest{to: want.to, force: want.force})
	hasOutdatedFiles := func(r bestcopy.Report) bool {
		return r.Candidate.AwaitsRewrite && !r.Candidate.Tried && !r.Candidate.Node
	}
	switch {
	case d.chosen() == nil && m.synchronous() && m.sdown && !want.force:
		return refusal.SyncBlocked{Cause: c.syncFailoverBlocked(m)}
	case d.Guarded:
		return refusal.NoReplicaInSync
	case d.chosen() == nil && slices.ContainsFunc(d.replicas(), hasOutdatedFiles):
		return refusal.AwaitsRewrite
	case d.chosen() == nil:
		return refusal.NoGoodReplica
	// A cluster node that is monitored as a plain master can only be followed to a node that its cluster has promoted.
	case m.shard == nil && m.belongsToCluster() && c.successor(m) == nil:
		return refusal.NoGoodReplica
	}
	if c.usableSentinels(m) < quorum.Need(m.voters(), m.options.Quorum) {
		switch {
		case want.coordinated || m.shard != nil:
			return refusal.NoQuorum{Reply: c.quorumReply(m).Str}
		case want.protectsLeases(m):
			return refusal.NoQuorum{Reply: c.quorumReply(m).Str, ForLeases: true}
		}
	}
	return nil
}

// prefersCoordination reports whether a plain failover of a synchronous group becomes COORDINATED if the servers allow it. The
// old master then needs no full sync, and stays a member, whose acknowledgements count for writes.
//
// Rule: SY-20.
func (w *failoverRequest) prefersCoordination(m *master) bool {
	return m.synchronous() && !m.sdown && !w.force && !w.coordinated
}

// replacesElection reports whether FORCE may end the current attempt. A partitioned
// Sentinel keeps starting elections that it cannot win, and they must not block the operator.
func (w *failoverRequest) replacesElection(m *master) bool {
	return w.force && m.failover.state == stateWaitStart
}

// protectsLeases reports whether the failover must win an election because of proxies. A lease lets a proxy write to the
// master, and its grantor delays its vote until it ends. Leases therefore cannot stop a promotion that needs no votes.
//
// Rule: P-29.
func (w *failoverRequest) protectsLeases(m *master) bool { return !w.force && m.usesLeases() }

// targetRefusal returns why the replica named by TO cannot be promoted, or nil.
//
// Rule: G-11.
func (c *Core) targetRefusal(m *master, want *failoverRequest) refusal.Reason {
	target := cmdargs.Echo(replication.Join(want.to.Host, want.to.Port))
	r := m.findReplica(want.to)
	if r == nil {
		return refusal.UnknownTarget{Target: target}
	}
	if s := c.successor(m); s != nil && s != r {
		return refusal.ReplacedAlready{Target: target, Successor: s.name}
	}
	d := c.manualDecision(m, &failoverRequest{to: want.to, force: want.force})
	if d.Guarded || d.replica() != r {
		return refusal.RejectedTarget{Target: target, Rejection: d.reportOf(r).Rejection.String(), ForceAccepts: d.Guarded}
	}
	return nil
}
