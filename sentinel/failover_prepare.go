package sentinel

import (
	"cmp"
	"slices"
	"time"

	"gosentinel/internal/wire/resp"
	"gosentinel/quorum"
	"gosentinel/sentinel/internal/failovertext"
	"gosentinel/sentinel/internal/refusal"
	"gosentinel/sentinel/internal/switchover"
)

// Before a switchover pauses any writer, the Sentinel checks that the master and its replicas can perform it. It sends
// INFO, and probes each server's switchover command with invalid arguments, which tests the ACL permissions without
// changing anything. A dry run ends after this preparation.
//
// Rule: G-12, I-26.

const (
	// preparationTime is how long the reply to the operator waits for the servers.
	preparationTime = 500 * time.Millisecond
	// maxPreparations limits the number of concurrent preparations.
	maxPreparations = 128
)

// preparation is a failover request that waits for the servers' replies. It is a node, so that it can time out.
type preparation struct {
	scheduleEntry
	id           ReqID
	of           *master
	want         failoverRequest
	startedAt    time.Duration
	awaits       []*instance          // the servers that were queried
	probeReplies map[*instance]string // each server's error reply to its probe
	sendsProbes  bool                 // the servers are sent a probe as well as INFO

	queriedOn map[*instance]LinkID // the connection that carried each query
}

// prepareFailover queries m and the replicas that could be promoted. preparation.act decides on the request when they have
// replied. id is 0 for this Sentinel's own requests: a failback, or a switchover away from a stalled disk.
//
// Rule: G-12.
func (c *Core) prepareFailover(m *master, id ReqID, want failoverRequest) {
	if len(c.preparations) >= maxPreparations {
		c.replyError(id, refusal.TooManyRequests.String())
		return
	}
	p := &preparation{
		id: id, of: m, want: want, startedAt: c.now.Mono, sendsProbes: want.coordinated || want.prefersCoordination(m),
		probeReplies: map[*instance]string{}, queriedOn: map[*instance]LinkID{},
	}
	c.queryAndAwait(p, &m.instance)
	for _, r := range m.replicas {
		if want.to.Port == 0 || want.to.Same(r.addr) {
			c.queryAndAwait(p, &r.instance)
		}
	}
	c.preparations = append(c.preparations, p)
	c.touch(p)
}

// queryAndAwait makes p wait for i, unless i is known to be unresponsive.
func (c *Core) queryAndAwait(p *preparation, i *instance) {
	// The failover would wait for a replica whose connection has just been closed, so its preview does too.
	reconnecting := i.replica != nil && i.replica.reconnectingSince(p.startedAt)
	reachable := i.connected() || reconnecting
	if i.sdown || !reachable {
		return
	}
	p.awaits = append(p.awaits, i)
	c.queryOnce(p, i)
}

// queryOnce sends p's queries once per connection, because a closed connection loses their replies.
func (c *Core) queryOnce(p *preparation, i *instance) {
	if i.isDropped || !i.connected() || p.queriedOn[i] == i.link.cmd.id {
		return
	}
	p.queriedOn[i] = i.link.cmd.id
	c.requestInfoNow(i)
	if p.sendsProbes {
		c.sendSwitchoverProbe(i)
	}
}

// sendSwitchoverProbe tests whether i permits its command of a switchover.
func (c *Core) sendSwitchoverProbe(i *instance) {
	probe := switchover.Probe(i.kind == kindMaster)
	probe[0] = i.of.commandName(probe[0])
	c.sendNow(&i.link.cmd, pending{kind: sendProbe, inst: i}, probe)
}

// handleProbeReply records the reply of i to its probe in all preparations for its master. The probe is the same for each.
func (c *Core) handleProbeReply(i *instance, v resp.Value) {
	for _, p := range c.preparations {
		if p.of == i.of {
			p.probeReplies[i] = c.printableError(i.link, v.Str)
			c.touch(p)
		}
	}
}

// wakePreparations wakes the preparations that may be waiting for the INFO of i.
func (c *Core) wakePreparations(i *instance) {
	for _, p := range c.preparations {
		if p.of == i.of {
			c.touch(p)
		}
	}
}

func (p *preparation) due(*Core) time.Duration { return p.startedAt + preparationTime }

// act waits until the servers have replied or the time is up. It then starts, refuses or describes the failover. The
// refusals are checked again, because the state may have changed during the wait.
func (p *preparation) act(c *Core) {
	for _, i := range p.awaits {
		if i.replica != nil && !i.isDropped {
			c.redialForSelection(i.replica, p.startedAt)
		}
		c.queryOnce(p, i)
	}
	isIncomplete := slices.ContainsFunc(p.awaits, func(i *instance) bool { return !i.isDropped && !p.hasReplied(i) })
	if isIncomplete && c.now.Mono < p.due(c) {
		return
	}
	c.preparations = slices.DeleteFunc(c.preparations, func(o *preparation) bool { return o == p })
	c.unschedule(p)
	m := p.of
	if m.isDropped {
		if !p.want.isOwn() {
			c.replyError(p.id, textNoMaster)
		}
		return
	}
	c.coordinateIfPossible(p)
	target, obstacle := c.evaluatePreparation(p)
	refused := c.failoverRefusal(m, &p.want)
	switch {
	case p.want.stalledDisk:
		c.startDiskSwitchover(m, p.want, cmp.Or(refused, obstacle))
	case p.want.failback:
		c.startFailback(p, cmp.Or(refused, obstacle))
	case p.want.dryRun:
		c.reply(p.id, resp.List(c.dryRunReply(p, target, refused, obstacle)...))
	case refused != nil:
		c.replyError(p.id, refused.String())
	case obstacle != nil:
		c.replyError(p.id, refusal.CannotCoordinate{Obstacle: obstacle}.String())
	default:
		if p.want.coordinated && p.want.timeout == 0 {
			p.useDefaultTimeout(target)
		}
		c.startManualFailover(m, p.id, p.want)
	}
}

// coordinateIfPossible turns a plain request into a coordinated one, unless that would be refused or select another replica.
// It applies only to a synchronous group, whose old master then needs no full sync and stays a member.
//
// Rule: SY-20.
func (c *Core) coordinateIfPossible(p *preparation) {
	if !p.sendsProbes || !p.want.prefersCoordination(p.of) {
		return
	}
	plain, _ := c.evaluatePreparation(p)
	p.want.coordinated = true
	target, obstacle := c.evaluatePreparation(p)
	p.want.coordinated = obstacle == nil && target == plain && !p.refusesAck(target)
	if p.want.coordinated {
		p.want.timeout = selectionTimeout // as long as the plain failover would wait for its replica
	}
}

// hasReplied reports whether i has replied to all the queries of p.
func (p *preparation) hasReplied(i *instance) bool {
	_, probed := p.probeReplies[i]
	return i.infoQueriedAt >= p.startedAt && !i.infoPoll.isAwaited && (probed || !p.sendsProbes)
}

// refusesAck reports whether the probe showed that r rejects REPLCONF GETACK. r then acknowledges its offset only once a
// second, so FAILOVER may pause the writers for that long.
func (p *preparation) refusesAck(r *replica) bool {
	return switchover.RefusesAck(p.probeReplies[&r.instance])
}

// evaluatePreparation returns the replica that would be promoted, or nil, and the first obstacle to a coordinated failover, or
// nil. A plain request has no obstacle.
//
// Rule: G-12.
func (c *Core) evaluatePreparation(p *preparation) (target *replica, obstacle refusal.Reason) {
	m := p.of
	target = c.manualDecision(m, &p.want).replica()
	if !p.want.coordinated {
		return target, nil
	}
	found := switchover.Readiness{
		InTilt: c.tilt, MaxLag: int64(m.options.MaxLag),
		IsMasterUp: !m.sdown && m.connected(), Role: m.role, Master: &m.info, ProbeReply: p.probeReplies[&m.instance],
	}
	if target != nil {
		found.Target, found.TargetOffset = target.name, target.info.Offset
		found.HaveReplied = p.hasReplied(&m.instance) && p.hasReplied(&target.instance)
	}
	return target, found.Obstacle()
}

// dryRunReply describes what the request would do. refused is the error that it would have returned, and obstacle is
// why a coordinated failover is not possible.
//
// Rule: G-13.
func (c *Core) dryRunReply(p *preparation, target *replica, refused, obstacle refusal.Reason) (lines []resp.Value) {
	m := p.of
	d := c.manualDecision(m, &p.want)
	run := failovertext.DryRun{
		Refusal: refused, Obstacle: obstacle, Risk: d.Risk.String(), IsCoordinated: p.want.coordinated, Pause: switchover.MinPause, HasMinReplicas: m.info.MinReplicas,
		Usable: c.usableSentinels(m), Voters: m.voters(), Needed: quorum.Need(m.voters(), m.options.Quorum),
	}
	if chosen := d.chosen(); chosen != nil {
		run.Target = c.replicaName(chosen.addr)
	}
	for k, r := range m.replicas {
		run.Replicas = append(run.Replicas, failovertext.Replica{Name: r.name, IsTarget: r == target, Rejection: d.replicas()[k].Rejection.String()})
	}
	if target != nil && p.refusesAck(target) && !m.failoverEndsPause() {
		run.SlowTarget = target.name // FAILOVER waits for its acknowledgement; on Redis 6.2 the leader reads INFO instead
	}
	for _, line := range append(run.Lines(), c.syncDryRunLines(d)...) {
		lines = append(lines, resp.Str(line))
	}
	return lines
}

// useDefaultTimeout limits the pause of the writers for a request without TIMEOUT. The limit is normally below down-after,
// because a peer whose hello blocks on the paused master would otherwise mark it SDOWN. A target that refuses REPLCONF
// acknowledges only once a second, so it gets 2 s regardless of down-after.
func (p *preparation) useDefaultTimeout(target *replica) {
	p.want.timeout = switchover.DefaultTimeout(p.of.downAfter, p.refusesAck(target))
}
